//! The parameters of a health check, such as `?verbose&exclude=hooks`.

use std::time::Duration;

/// The parameters of a request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query {
    /// Whether the answer lists all checks.
    pub(super) verbose: bool,
    /// Checks that are left out.
    pub(super) exclude: Vec<String>,
    /// How long the hosts file may lack a change.
    pub(super) behind: Option<Duration>,
    /// How long the node may be without a leader.
    pub(super) contact: Option<Duration>,
    /// Whether the resolver must have caught up with the cluster.
    pub(super) current: bool,
}

impl Query {
    /// Reads the part of a URL after `?`. A misspelt parameter is an error: without it, the check would mean something
    /// else.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut query = Self::default();
        for parameter in text.split('&').filter(|text| !text.is_empty()) {
            let (name, value) = parameter.split_once('=').unwrap_or((parameter, ""));
            match name {
                "verbose" => query.verbose = true,
                "current" => query.current = true,
                "exclude" => query.exclude.push(value.to_owned()),
                "behind" => query.behind = Some(duration(parameter, value)?),
                "contact" => query.contact = Some(duration(parameter, value)?),
                _ => {
                    return Err(format!(
                        "`{name}` is unknown: the parameters are verbose, exclude, behind, contact and current"
                    ));
                }
            }
        }
        Ok(query)
    }
}

fn duration(parameter: &str, value: &str) -> Result<Duration, String> {
    let parsed = humantime::parse_duration(value);
    parsed.map_err(|_| format!("`{parameter}`: write the duration as 30s or 10min"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_are_read_in_any_order() {
        assert_eq!(Query::parse(""), Ok(Query::default()));
        let query =
            Query::parse("verbose&current&exclude=hooks&behind=30s&exclude=late&contact=10min");
        let expected = Query {
            verbose: true,
            current: true,
            exclude: vec!["hooks".into(), "late".into()],
            behind: Some(Duration::from_secs(30)),
            contact: Some(Duration::from_secs(600)),
        };
        assert_eq!(query, Ok(expected));
    }

    #[test]
    fn an_unknown_parameter_or_an_invalid_duration_is_refused_by_name() {
        for (text, word) in [("behnd=30s", "`behnd`"), ("behind=soon", "`behind=soon`")] {
            let error = Query::parse(text).unwrap_err();
            assert!(error.contains(word), "{error}");
        }
    }
}
