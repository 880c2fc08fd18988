//! Java's modified UTF-8: each UTF-16 unit is encoded by itself, and NUL takes two bytes.
use std::borrow::Cow;

/// Decodes text, or returns `None` if it is invalid. A lone surrogate becomes U+FFFD.
pub(super) fn decode(mut bytes: &[u8]) -> Option<Cow<'_, str>> {
    if let Ok(text) = str::from_utf8(bytes) {
        return Some(text.into());
    }
    let mut units = Vec::new();
    while let [first, rest @ ..] = bytes {
        let (bits, following) = match first {
            0x00..=0x7f => (*first, 0),
            0xc0..=0xdf => (first & 0x1f, 1),
            0xe0..=0xef => (first & 0x0f, 2),
            _ => return None,
        };
        units.push(rest.get(..following)?.iter().try_fold(u16::from(bits), |unit, byte| {
            (byte & 0xc0 == 0x80).then(|| unit << 6 | u16::from(byte & 0x3f))
        })?);
        bytes = &rest[following..];
    }
    Some(String::from_utf16_lossy(&units).into())
}

/// Iterates over the encoded bytes, so that no copy of a password is left behind.
pub(super) fn encode(text: &str) -> impl Iterator<Item = u8> {
    text.encode_utf16().flat_map(|unit| {
        let six_bits = |shift: u16| 0x80 | ((unit >> shift) & 0x3f) as u8;
        let (bytes, count) = match unit {
            1..=0x7f => ([unit as u8, 0, 0], 1),
            0 | 0x80..=0x7ff => ([0xc0 | (unit >> 6) as u8, six_bits(0), 0], 2),
            _ => ([0xe0 | (unit >> 12) as u8, six_bits(6), six_bits(0)], 3),
        };
        bytes.into_iter().take(count)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nul_and_surrogates_are_encoded_as_in_java() {
        let bytes = b"a\xc0\x80\xc3\xa9\xe2\x82\xac\xed\xa0\xbd\xed\xb8\x80";
        assert_eq!(encode("a\0é€\u{1f600}").collect::<Vec<_>>(), bytes);
        assert_eq!(decode(bytes).unwrap(), "a\0é€\u{1f600}");
        assert_eq!(decode(b"\xed\xa0\xbd").unwrap(), "\u{fffd}");
        for invalid in [&b"\x80"[..], b"\xc3", b"\xe2\x82a", b"\xff"] {
            assert_eq!(decode(invalid), None);
        }
    }
}
