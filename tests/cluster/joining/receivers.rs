//! Mocks of services that get alarms. Each answers as the source or the manual of its service says.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;

use serde_json::Value;

use super::*;

/// Serves on loopback, and returns the origin. `answer` gets the target and the body, and returns status and text.
fn mock(answer: impl Fn(&str, &Value) -> (u16, &'static str) + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    let serve = move |mut stream: std::net::TcpStream| {
        let mut reader = BufReader::new(&stream);
        let lines = reader.by_ref().lines().map_while(Result::ok);
        let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
        let length = head
            .iter()
            .find_map(|it| it.strip_prefix("Content-Length: "))?;
        let body = serde_json::from_reader(reader.take(length.parse().ok()?)).ok()?;
        let (status, text) = answer(head[0].split(' ').nth(1)?, &body);
        write!(
            stream,
            "HTTP/1.1 {status} \r\nContent-Length: {}\r\n\r\n{text}",
            text.len()
        )
        .ok()
    };
    thread::spawn(move || listener.incoming().flatten().filter_map(serve).count());
    origin
}

/// Gotify 2 checks the token, and decodes the body into `MessageExternal` (`model/message.go`). Go ignores unknown fields
/// and the case of names, and rejects a value of another type.
fn gotify(target: &str, body: &Value) -> (u16, &'static str) {
    let fits = |(name, value): (&String, &Value)| match &*name.to_lowercase() {
        "id" | "appid" => value.is_u64(),
        "priority" => value.is_i64(),
        "message" | "title" | "date" => value.is_string(),
        "extras" => value.is_object(),
        _ => true,
    };
    let has_message = body["message"].as_str().is_some_and(|it| !it.is_empty());
    match target.split_once('?') {
        Some(("/message", "token=hush"))
            if has_message && body.as_object().unwrap().iter().all(fits) =>
        {
            (200, "{}")
        }
        Some(("/message", "token=hush")) => (400, r#"{"error":"Bad Request"}"#),
        Some(("/message", _)) => (401, r#"{"error":"Unauthorized"}"#),
        _ => (404, r#"{"error":"Not Found"}"#),
    }
}

/// The hosted healthchecks.io answers 200 to each ping with a UUID.
fn healthchecks(target: &str, _: &Value) -> (u16, &'static str) {
    match target {
        "/5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278" => (200, "OK"),
        "/5bf66975-d4c7-4bf5-bcc8-b8d8a82ea200" => (200, "OK (rate limited)"),
        _ => (200, "OK (not found)"),
    }
}

#[test]
fn the_test_of_a_destination_succeeds_only_if_its_service_takes_the_message() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let mut attic = Machine::new(&home, "attic");
    attic.start(&["init"]);
    wait_for("the node answers", || {
        let output = attic.client().run(&["host", "list"]);
        (output.status == 0).then_some(()).ok_or(output.stderr)
    });
    let (gotify, check) = (
        mock(gotify),
        mock(healthchecks) + "/5bf66975-d4c7-4bf5-bcc8-b8d8a82ea2",
    );
    let with_password = gotify.replace("//", "//ada:4711#hush@");
    for (number, (url, status, words)) in [
        (format!("{gotify}/message?token=hush"), 0, "deliveries"),
        (
            format!("{gotify}/message?token=hush2"),
            1,
            "check the token",
        ),
        (format!("{gotify}/hush"), 1, "check the path"),
        (format!("{with_password}/message"), 2, "# as %23"),
        (format!("{check}78"), 0, "deliveries"),
        (format!("{check}79"), 1, "knows no such check"),
        (format!("{check}00"), 1, "has ignored the message"),
    ]
    .into_iter()
    .enumerate()
    {
        let output = attic
            .client()
            .run(&["alarm", "add", &url, "--name", &format!("d{number}")]);
        let all = format!("{}{}", output.stdout, output.stderr);
        assert!(
            output.status == status && all.contains(words),
            "{url}: {output:?}"
        );
        assert!(!all.contains("hush") && !all.contains("ada:"), "{all}");
    }
}
