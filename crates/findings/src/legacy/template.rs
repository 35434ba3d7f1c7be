//! Sentences with gaps. A gap is `{}`, or has a label as in `{node}`.

/// The label and the content of each gap, if `text` fits `template`. Each gap but the last ends as early as it can.
pub(super) fn gaps<'a, 'b>(template: &'a str, text: &'b str) -> Option<Vec<(&'a str, &'b str)>> {
    let (start, parts) = split(template);
    let mut rest = text.strip_prefix(start)?;
    let mut found = Vec::new();
    for (index, &(label, words)) in parts.iter().enumerate() {
        let content;
        (content, rest) = if index + 1 == parts.len() {
            (rest.strip_suffix(words)?, "")
        } else {
            rest.split_once(words)?
        };
        found.push((label, content));
    }
    rest.is_empty().then_some(found)
}

/// The sentence with these values in its gaps.
pub(super) fn filled(template: &str, values: &[impl AsRef<str>]) -> String {
    let (start, parts) = split(template);
    let mut text = start.to_owned();
    for ((_, words), value) in parts.into_iter().zip(values) {
        text.extend([value.as_ref(), words]);
    }
    text
}

/// The words before the first gap, and the label of each gap with the words after it.
fn split(template: &str) -> (&str, Vec<(&str, &str)>) {
    let mut pieces = template.split('{');
    let start = pieces.next().unwrap_or_default();
    (start, pieces.filter_map(|it| it.split_once('}')).collect())
}
