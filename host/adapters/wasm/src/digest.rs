//! SHA-256 in lower-case hexadecimal. Every job hashes megabytes at its start, and `ring` is
//! quicker than `sha2` on processors without SHA instructions.
use ring::digest::{Context, SHA256, digest};
use std::fmt::Write as _;

/// The digest of some bytes.
pub(crate) fn sha256(bytes: &[u8]) -> String {
    hex(digest(&SHA256, bytes).as_ref())
}

/// The digest of what a value feeds to a hasher. Equal within one build of this program and, as far
/// as the value allows, beyond.
pub(crate) fn sha256_of_hash(value: impl std::hash::Hash) -> String {
    struct Sha256Hasher(Context);

    impl std::hash::Hasher for Sha256Hasher {
        fn write(&mut self, bytes: &[u8]) {
            self.0.update(bytes);
        }

        fn finish(&self) -> u64 {
            // Only asked for by callers that want 64 bits; this one takes the digest itself.
            0
        }
    }

    let mut hasher = Sha256Hasher(Context::new(&SHA256));
    value.hash(&mut hasher);
    hex(hasher.0.finish().as_ref())
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().fold(String::with_capacity(bytes.len() * 2), |mut text, byte| {
        // Writing to a string can't fail.
        let _ = write!(text, "{byte:02x}");
        text
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_are_those_of_fips_180() {
        let abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(sha256(b"abc"), abc);
    }

    #[test]
    fn different_values_have_different_digests() {
        assert_eq!(sha256_of_hash("a"), sha256_of_hash("a"));
        assert_ne!(sha256_of_hash("a"), sha256_of_hash("b"));
    }
}
