//! The JSON of a request, one for all services: each reads one of `text`, `message` and `content`.

use super::Url;
use crate::alarms::{Message, OpenAlarm};
use serde_json::json;

/// The body with which the node `sender` posts `message` to `url`.
pub(super) fn body(message: &Message, sender: &str, url: &Url) -> String {
    let (OpenAlarm { id, kind, node, .. }, state) = (&message.alarm, message.state());
    let text = without_mentions(message.text());
    let text = text.get(..text.floor_char_boundary(TEXT_BYTES_MAX));
    let node = if node.is_empty() { sender } else { node };
    let mut body = json!({
        "alarm": kind, "state": state, "node": node, "id": id, "alarm_id": id, "sender": sender,
        "title": format!("{kind} {state}"), "text": text, "message": text, "content": text,
        "allowed_mentions": { "parse": [] },
    });
    if let Some((fields, finding)) = body.as_object_mut().zip(message.alarm.finding.as_ref()) {
        let subject =
            json!({ "kind": finding.subject.kind.as_str(), "name": finding.subject.name });
        fields.extend([
            ("code".to_owned(), json!(finding.code)),
            ("subject".to_owned(), subject),
        ]);
    }
    // Gotify before 3.0 rejects a message whose `id` is no number.
    if let Some(fields) = body.as_object_mut().filter(|_| url.is_gotify()) {
        fields.remove("id");
    }
    body.to_string()
}

/// Puts a space without width into each mention. Other text stays as it is, because it may be a command to copy.
fn without_mentions(text: &str) -> String {
    let mut safe = String::new();
    for (index, sign) in text.char_indices() {
        let is_here = |mention: &&str| {
            let found = text.get(index..index + mention.len());
            found.is_some_and(|it| it.eq_ignore_ascii_case(mention))
        };
        safe.push(sign);
        safe.extend(MENTIONS.iter().any(is_here).then_some('\u{200b}'));
    }
    safe
}

/// How a mention of a channel or a group begins in Slack, Mattermost and Discord. Mattermost decodes character references
/// first. Discord also obeys `allowed_mentions`.
const MENTIONS: [&str; 8] = [
    "@all",
    "@channel",
    "@everyone",
    "@here",
    "<!",
    "<@",
    "&#",
    "&commat;",
];

/// Three copies of the text fit into the 4 KiB that ntfy takes as a message.
const TEXT_BYTES_MAX: usize = 1000;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::alarms::Phase;
    use crate::alarms::destinations::test_message;
    use serde_json::Value;

    fn sent(text: &str, url: &str) -> Value {
        let mut message = test_message("", false);
        message.phase = Phase::Begins(text.to_owned());
        body(&message, "n1", &url.parse().unwrap()).parse().unwrap()
    }

    #[test]
    fn only_gotify_gets_no_id() {
        for (target, has_id) in [
            ("/message?token=A", false),
            ("/gotify/message?a=b&token=A", false),
            ("/message", true),
            ("/message?mytoken=A", true),
            ("/sendmessage?token=A", true),
        ] {
            let body = sent("", &format!("https://push.example{target}"));
            assert_eq!(body["alarm_id"], "0".repeat(16));
            assert_eq!(
                body.get("id"),
                has_id.then_some(&body["alarm_id"]),
                "{target}"
            );
        }
    }

    #[test]
    fn no_text_mentions_a_channel_and_a_command_stays_as_it_is() {
        let text =
            "é@everyone @HERE @all. @channel <!channel> <!subteam^S1> <@&7> &#64;all &commat;all";
        let body = sent(text, "https://chat.example/");
        let expected = "é@|everyone @|HERE @|all. @|channel <|!channel> <|!subteam^S1> <|@&7> &|#64;all &|commat;all";
        for field in ["text", "message", "content"] {
            assert_eq!(body[field], expected.replace('|', "\u{200b}"));
        }
        let command = "`router-hosts backup schedule /volume1/@backup` && a < b";
        assert_eq!(sent(command, "https://chat.example/")["text"], command);
        assert!(
            sent(&"@all".repeat(1000), "https://chat.example/")
                .to_string()
                .len()
                < 4096
        );
    }
}
