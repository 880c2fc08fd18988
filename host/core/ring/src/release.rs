//! Release versions.

/// Returns whether a release such as `4.0.17` is older than a major and minor version; `false` if
/// it cannot be parsed.
pub fn is_release_before(release: &str, version: (u32, u32)) -> bool {
    let mut numbers = release.split(['.', '-']).map(|part| part.parse().ok());
    numbers.next().flatten().zip(numbers.next().flatten()).is_some_and(|own| own < version)
}
