//! Release versions.
use alloc::{format, string::String};

/// Returns whether a release such as `4.0.17` is older than a major and minor version; `false` if
/// it cannot be parsed.
pub fn is_release_before(release: &str, version: (u32, u32)) -> bool {
    release_line(release).is_some_and(|own| own < version)
}

/// Returns the major and minor version of a release, or `None` if it cannot be parsed.
pub fn release_line(release: &str) -> Option<(u32, u32)> {
    let mut numbers = release.split(['.', '-']).map(|part| part.parse().ok());
    numbers.next().flatten().zip(numbers.next().flatten())
}

/// Returns a release as gossip spells it, with three numbers. A node reports its own pre-release as
/// `6.0-alpha2`, and its peers report it as `6.0.0-alpha2`.
pub fn canonical_release(release: &str) -> String {
    match release.split_once('-') {
        Some((numbers, label)) if numbers.split('.').count() == 2 => format!("{numbers}.0-{label}"),
        _ => release.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pre_release_gets_its_third_number() {
        assert_eq!(canonical_release("6.0-alpha2"), "6.0.0-alpha2");
        for unchanged in ["6.0.0-alpha2", "5.0.4", "6.0", "4.0.0.2284", "5.0.9-SNAPSHOT"] {
            assert_eq!(canonical_release(unchanged), unchanged);
        }
    }
}
