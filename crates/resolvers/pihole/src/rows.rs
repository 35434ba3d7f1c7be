//! The rows of `dns.hosts`, which Pi-hole's page calls Local DNS Records, and the marker of a shared list (ADR 81).

use std::collections::BTreeSet;
use std::net::IpAddr;

/// The name in the row that marks a shared list.
pub const MARKER_NAME: &str = "shared-by.router-hosts.invalid";

/// An address and one of its names, both in canonical form.
pub type Pair = (IpAddr, String);

/// The pairs of a row, in its order. It has none unless each of them passes [`can_list`].
pub fn pairs(row: &str) -> Vec<Pair> {
    let mut words = words(row);
    let Some(Ok(address)) = words.next().map(str::parse::<IpAddr>) else {
        return Vec::new();
    };
    let pair = |word: &str| {
        let name = word.strip_suffix('.').unwrap_or(word).to_ascii_lowercase();
        can_list(address, &name).then_some((address.to_canonical(), name))
    };
    words.map(pair).collect::<Option<_>>().unwrap_or_default()
}

/// Whether a shared list can have this pair. A row that blocks a name stays on its Pi-hole. From FTL 6.7.1 on, one invalid
/// name in the file empties the whole list.
pub fn can_list(address: IpAddr, name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    let is_label = |label: &str| (1..=63).contains(&label.len()) && label.bytes().all(is_allowed);
    let last = name.rsplit('.').next().unwrap_or_default();
    let address = address.to_canonical();
    let is_blocking = address.is_unspecified() || address.is_loopback() || address.is_multicast();
    name.len() <= 255
        && name.split('.').all(is_label)
        && !last.starts_with('-')
        && !last.ends_with('-')
        && name != MARKER_NAME
        && !is_blocking
}

/// The row that marks one version of a shared list. Tools delete rows by address and name, so the comment protects it.
pub fn marker_row(cluster: &str, token: &str) -> String {
    format!("0.0.0.0 {MARKER_NAME} # {cluster} {token}")
}

/// The cluster and the token of a marker. They are empty if a tool has dropped the comment.
pub fn marker(row: &str) -> Option<(&str, &str)> {
    if !words(row).skip(1).eq([MARKER_NAME]) {
        return None;
    }
    let (_, comment) = row.split_once('#').unwrap_or_default();
    Some(comment.trim().split_once(' ').unwrap_or_default())
}

/// Whether a row is the marker of any cluster.
pub fn is_marker(row: &str) -> bool {
    marker(row).is_some()
}

/// Whether a list has a marker. A copy of a shared list has one, too.
pub fn is_shared(rows: &[&str]) -> bool {
    rows.iter().copied().any(is_marker)
}

/// The rows of an ordinary list with the same names.
pub fn without_marker<'a>(rows: &[&'a str]) -> Vec<&'a str> {
    rows.iter().copied().filter(|row| !is_marker(row)).collect()
}

/// The rows for the `wanted` pairs, without a marker. The `present` rows keep their order and their spelling, unless they
/// have another pair.
pub fn spelled(present: &[String], wanted: &BTreeSet<Pair>) -> Vec<String> {
    let mut missing = wanted.clone();
    let mut rows = Vec::new();
    for row in present {
        let pairs = pairs(row);
        if !is_marker(row) && pairs.iter().all(|pair| wanted.contains(pair)) {
            rows.push(row.clone());
            for pair in &pairs {
                missing.remove(pair);
            }
        }
    }
    rows.extend(missing.iter().map(|(ip, name)| format!("{ip} {name}")));
    rows
}

/// Whether Pi-hole has these rows in its memory, from which it generates `hosts/custom.list`.
pub fn are_loaded(rows: &[String], custom_list: &str) -> bool {
    fn content(text: &str) -> impl Iterator<Item = &str> {
        let lines = text.lines().filter(|line| words(line).next().is_some());
        lines.flat_map(str::split_ascii_whitespace)
    }
    content(&rows.join("\n")).eq(content(custom_list))
}

/// The `new` rows without the names that the `present` ones have at the same address.
pub fn missing(new: &[String], present: &[&str]) -> Vec<String> {
    let listed = present.iter().flat_map(|row| pairs(row)).collect();
    new.iter()
        .filter_map(|row| without_pairs(row, &listed))
        .collect()
}

/// The row without the `unwanted` names; `None` if it loses all.
pub fn without_pairs(row: &str, unwanted: &BTreeSet<Pair>) -> Option<String> {
    let mut kept = pairs(row);
    if !kept.iter().any(|pair| unwanted.contains(pair)) {
        return Some(row.to_owned());
    }
    kept.retain(|pair| !unwanted.contains(pair));
    let (address, _) = kept.first()?;
    let mut text = address.to_string();
    for (_, name) in &kept {
        text.extend([" ", name.as_str()]);
    }
    if let Some((_, comment)) = row.split_once('#') {
        text.extend([" #", comment]);
    }
    Some(text)
}

fn words(row: &str) -> impl Iterator<Item = &str> {
    row.split('#').take(1).flat_map(str::split_ascii_whitespace)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_and_unknown_rows_keep_their_spelling() {
        let marker = marker_row("C", "1");
        let present = [
            "FD00::01 NAS.lan. nas # mine",
            "10.0.0.2 a b",
            "what?",
            &marker,
        ];
        let wanted = ["fd00::1 nas.lan nas", "10.0.0.2 b"];
        let wanted = wanted.into_iter().flat_map(pairs).collect();
        assert_eq!(
            spelled(&present.map(str::to_owned), &wanted),
            ["FD00::01 NAS.lan. nas # mine", "what?", "10.0.0.2 b"]
        );
    }

    #[test]
    fn kept_names_repeat_no_row() {
        let new = ["fd00::8 nas box", "10.0.0.7 tv set"].map(str::to_owned);
        let present = ["FD00:0::8 NAS", "fd00::8 box", "10.0.0.7 tv"];
        assert_eq!(missing(&new, &present), ["10.0.0.7 set"]);
    }

    #[test]
    fn a_row_that_blocks_a_name_is_not_shared() {
        for address in ["0.0.0.0", "::", "127.0.0.1", "::1", "ff02::1"] {
            assert_eq!(pairs(&format!("{address} ads.example.com")), []);
        }
    }

    #[test]
    fn a_marker_is_no_host_even_without_its_comment() {
        let bare = format!("0.0.0.0 {MARKER_NAME}");
        assert_eq!(marker(&marker_row("C", "1")), Some(("C", "1")));
        assert_eq!(marker(&bare), Some(("", "")));
        assert_eq!(pairs(&bare), []);
    }

    #[test]
    fn a_list_is_loaded_only_with_its_own_token() {
        let generated = format!("# header\n\n{}\n", marker_row("C", "1"));
        assert!(are_loaded(&[marker_row("C", "1")], &generated));
        assert!(!are_loaded(&[marker_row("C", "2")], &generated));
    }
}
