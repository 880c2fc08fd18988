//! The spellings of booleans in YAML 1.1, which Cassandra reads. Other values are neither.

/// Returns whether a value is a spelling of `true`.
pub fn is_true(value: &str) -> bool {
    ["true", "yes", "on"].iter().any(|word| value.eq_ignore_ascii_case(word))
}

/// Returns whether a value is a spelling of `false`.
pub fn is_false(value: &str) -> bool {
    ["false", "no", "off"].iter().any(|word| value.eq_ignore_ascii_case(word))
}
