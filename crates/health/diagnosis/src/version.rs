//! The versions that can be in one cluster with this one.

/// Whether `version`, as in `0.9.2`, is one before 0.10.0. A text that is no version proves nothing.
pub fn is_too_old(version: &str) -> bool {
    let mut numbers = version.split('.').map(str::parse::<u32>);
    matches!(
        (numbers.next(), numbers.next()),
        (Some(Ok(0)), Some(Ok(..10)))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_versions_before_0_10_are_too_old() {
        for version in ["0.1.0", "0.9.12"] {
            assert!(is_too_old(version), "{version}");
        }
        for version in ["0.10.0", "1.2.0", "", "0", env!("CARGO_PKG_VERSION")] {
            assert!(!is_too_old(version), "{version}");
        }
    }
}
