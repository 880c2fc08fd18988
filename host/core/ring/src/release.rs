//! Release versions.

/// Whether a release such as `4.0.17` is older than a major and a minor version. A release that
/// can't be read isn't.
pub fn is_before(release: &str, version: (u32, u32)) -> bool {
    let mut numbers = release.split(['.', '-']).map(|part| part.parse().ok());
    numbers.next().flatten().zip(numbers.next().flatten()).is_some_and(|own| own < version)
}
