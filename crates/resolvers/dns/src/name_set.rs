//! A set of names in two allocations. A tree of strings would take three times the memory.

use std::ops::Range;

/// Distinct names in the order of their bytes.
#[derive(Clone, Debug, Default)]
pub struct NameSet {
    text: String,
    places: Vec<Range<u32>>,
}

impl NameSet {
    /// The names, in order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &str> + Clone {
        self.places.iter().map(|place| name_at(&self.text, place))
    }

    /// The number of names.
    pub const fn len(&self) -> usize {
        self.places.len()
    }

    /// Whether it has no name.
    pub const fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// Whether it has `name`. O(log n).
    pub fn contains(&self, name: &str) -> bool {
        has(&self.text, &self.places, name)
    }
}

/// Each call that adds a name sorts the set, so add many names at once.
impl<T: AsRef<str>> Extend<T> for NameSet {
    fn extend<I: IntoIterator<Item = T>>(&mut self, names: I) {
        let Self { text, places } = self;
        let sorted = places.len();
        let end_of = |text: &str| {
            u32::try_from(text.len()).expect("the names of a cluster take less than 4 GiB")
        };
        for name in names {
            if !has(text, places.split_at(sorted).0, name.as_ref()) {
                let start = end_of(text);
                text.push_str(name.as_ref());
                places.push(start..end_of(text));
            }
        }
        if places.len() > sorted {
            sort(text, places);
        }
    }
}

impl<T: AsRef<str>> FromIterator<T> for NameSet {
    fn from_iter<I: IntoIterator<Item = T>>(names: I) -> Self {
        let mut set = Self::default();
        set.extend(names);
        set
    }
}

fn sort(text: &str, places: &mut Vec<Range<u32>>) {
    places.sort_by(|one, other| name_at(text, one).cmp(name_at(text, other)));
    places.dedup_by(|one, other| name_at(text, one) == name_at(text, other));
}

fn has(text: &str, places: &[Range<u32>], name: &str) -> bool {
    places
        .binary_search_by(|place| name_at(text, place).cmp(name))
        .is_ok()
}

fn name_at<'a>(text: &'a str, place: &Range<u32>) -> &'a str {
    &text[place.start as usize..place.end as usize]
}
