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
    if !text.contains('&') || !source.is_some_and(|source| source.contains("<![CDATA[")) {
        return text.into();
    }
    let mut parts = text.split('&');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let entity = part.split_once(';');
        match entity.and_then(|(name, rest)| Some((character(name)?, rest))) {
            Some((character, rest)) => {
                plain.push(character);
                plain.push_str(rest);
            }
            None => plain.extend(["&", part]),
        }
    }
    plain.into()
}

/// The character of an entity: a number, a letter of Latin-1, or common punctuation.
fn character(entity: &str) -> Option<char> {
    if let Some(number) = entity.strip_prefix('#') {
        let code = match number.strip_prefix(['x', 'X']) {
            Some(hex) => u32::from_str_radix(hex, 16),
            None => number.parse(),
        };
        return char::from_u32(code.ok()?);
    }
    let latin = ('\u{a0}'..).zip(LATIN_1.split(' '));
    let mut known = PUNCTUATION.into_iter().chain(latin);
    known.find_map(|(character, name)| (name == entity).then_some(character))
}

const PUNCTUATION: [(char, &str); 14] = [
    ('&', "amp"),
    ('<', "lt"),
    ('>', "gt"),
    ('"', "quot"),
    ('\'', "apos"),
    ('–', "ndash"),
    ('—', "mdash"),
    ('‘', "lsquo"),
    ('’', "rsquo"),
    ('“', "ldquo"),
    ('”', "rdquo"),
    ('„', "bdquo"),
    ('…', "hellip"),
    ('€', "euro"),
];

/// The entities of U+00A0 to U+00FF (HTML 4.01, section 24.2).
const LATIN_1: &str = "nbsp iexcl cent pound curren yen brvbar sect uml copy ordf laquo not shy reg macr deg plusmn \
    sup2 sup3 acute micro para middot cedil sup1 ordm raquo frac14 frac12 frac34 iquest Agrave \
    Aacute Acirc Atilde Auml Aring AElig Ccedil Egrave Eacute Ecirc Euml Igrave Iacute Icirc Iuml \
    ETH Ntilde Ograve Oacute Ocirc Otilde Ouml times Oslash Ugrave Uacute Ucirc Uuml Yacute THORN \
    szlig agrave aacute acirc atilde auml aring aelig ccedil egrave eacute ecirc euml igrave iacute \
    icirc iuml eth ntilde ograve oacute ocirc otilde ouml divide oslash ugrave uacute ucirc uuml \
    yacute thorn yuml";
