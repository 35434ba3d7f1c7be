//! JSON objects as lists of keys and values, so that the keys can be interpreted like the header of a CSV file.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

use serde::de::{Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use hosts::limits::FILE_KEYS_MAX;

/// The entries of an object, in its order.
pub(super) struct Entries<'a, V>(pub(super) Vec<(Cow<'a, str>, V)>);

/// A text that is borrowed from the file if it has no escapes.
#[derive(Deserialize)]
struct Key<'a>(#[serde(borrow)] Cow<'a, str>);

impl<'a, V: Deserialize<'a>> Deserialize<'a> for Entries<'a, V> {
    fn deserialize<D: Deserializer<'a>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_map(ObjectVisitor(PhantomData)).map(Self)
    }
}

struct ObjectVisitor<V>(PhantomData<V>);

impl<'a, V: Deserialize<'a>> Visitor<'a> for ObjectVisitor<V> {
    type Value = Vec<(Cow<'a, str>, V)>;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("an object with the keys of a host")
    }

    fn visit_map<A: MapAccess<'a>>(self, mut object: A) -> Result<Self::Value, A::Error> {
        let mut entries = Vec::with_capacity(EXPORTED_KEYS);
        while let Some((Key(key), value)) = object.next_entry()? {
            if entries.len() == FILE_KEYS_MAX {
                let words = format!("it has more than {FILE_KEYS_MAX} keys");
                return Err(A::Error::custom(words));
            }
            entries.push((key, value));
        }
        Ok(entries)
    }
}

/// Keys of an exported host.
const EXPORTED_KEYS: usize = 10;

/// The value of a key.
pub(super) enum Field<'a> {
    /// A text, or another single value as text; `null` is an empty text.
    Text(Cow<'a, str>),
    /// A list of such texts.
    List(Vec<Cow<'a, str>>),
    /// An object, or a list with other items.
    Other,
}

impl Field<'_> {
    pub(super) fn text(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            Self::List(_) | Self::Other => None,
        }
    }

    /// The items of a list, or a text with all items.
    pub(super) fn list(&self) -> Option<Vec<&str>> {
        match self {
            Self::Text(text) => Some(vec![text]),
            Self::List(items) => Some(items.iter().map(|item| &**item).collect()),
            Self::Other => None,
        }
    }
}

impl<'a> Deserialize<'a> for Field<'a> {
    fn deserialize<D: Deserializer<'a>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(FieldVisitor)
    }
}

struct FieldVisitor;

impl<'a> Visitor<'a> for FieldVisitor {
    type Value = Field<'a>;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a value")
    }

    fn visit_unit<E: Error>(self) -> Result<Field<'a>, E> {
        Ok(Field::Text(Cow::Borrowed("")))
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<Field<'a>, E> {
        Ok(Field::Text(if value { "true" } else { "false" }.into()))
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<Field<'a>, E> {
        Ok(Field::Text(value.to_string().into()))
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<Field<'a>, E> {
        Ok(Field::Text(value.to_string().into()))
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<Field<'a>, E> {
        Ok(Field::Text(value.to_string().into()))
    }

    fn visit_borrowed_str<E: Error>(self, text: &'a str) -> Result<Field<'a>, E> {
        Ok(Field::Text(text.into()))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Field<'a>, E> {
        Ok(Field::Text(text.to_owned().into()))
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut list: A) -> Result<Field<'a>, A::Error> {
        let mut texts = Vec::new();
        let mut has_others = false;
        while let Some(item) = list.next_element()? {
            match item {
                Field::Text(text) => texts.push(text),
                Field::List(_) | Field::Other => has_others = true,
            }
        }
        Ok(match has_others {
            true => Field::Other,
            false => Field::List(texts),
        })
    }

    fn visit_map<A: MapAccess<'a>>(self, mut object: A) -> Result<Field<'a>, A::Error> {
        while object.next_entry::<IgnoredAny, IgnoredAny>()?.is_some() {}
        Ok(Field::Other)
    }
}
