//! Values of the elements of a `config.xml`.

use std::borrow::Cow;

use roxmltree::Node;

pub(super) fn child<'a>(node: Node<'a, 'a>, name: &str) -> Option<Node<'a, 'a>> {
    node.children().find(|child| child.has_tag_name(name))
}

/// The text of a child element; empty without one.
pub(super) fn text<'a>(node: Node<'a, 'a>, name: &str) -> &'a str {
    let text = child(node, name).and_then(|child| child.text());
    text.unwrap_or_default().trim()
}

/// Whether a switch is on. In `pfSense` and the older parts of `OPNsense`, the element only has to exist. The other parts
/// have a version, and write `1`.
pub(super) fn is_set(node: Node<'_, '_>, name: &str) -> bool {
    let has_version = |node: Node<'_, '_>| node.has_attribute("version");
    match text(node, name) {
        "" => child(node, name).is_some() && !node.ancestors().any(has_version),
        value => value != "0",
    }
}

pub(super) fn is_disabled(node: Node<'_, '_>) -> bool {
    text(node, "enabled") == "0"
}

/// The items of a list that is separated by commas.
pub(super) fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',')
        .map(str::trim)
        .filter(|item| !item.is_empty())
}

/// The name of a host in a domain, one of which may be empty.
pub(super) fn joined(host: &str, domain: &str) -> String {
    match (host, domain.trim_matches('.')) {
        ("", domain) => domain.to_owned(),
        (host, "") => host.to_owned(),
        (host, domain) => format!("{host}.{domain}"),
    }
}

/// The text of a child element that people write. Inside a CDATA section, `pfSense` writes entities of HTML.
pub(super) fn prose<'a>(node: Node<'a, 'a>, name: &str) -> Cow<'a, str> {
    let source = child(node, name).and_then(|one| one.document().input_text().get(one.range()));
    let text = text(node, name);
    if !source.is_some_and(|source| source.contains("<![CDATA[")) {
        return text.into();
    }
    html_escape::decode_html_entities(text)
}
