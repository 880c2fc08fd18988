//! The code that `quorate login` shows. It is 72 bits of the digest of the client's secret, so the
//! server stores nothing until a person confirms it. One more byte reveals a typing error.
use data_encoding::BASE32_NOPAD;
use ring::digest::{SHA256, digest};

const DIGEST_BYTES: usize = 9;

fn with_check(bytes: &[u8]) -> Vec<u8> {
    let start = &bytes[..DIGEST_BYTES];
    [start, &digest(&SHA256, start).as_ref()[..1]].concat()
}

fn spell(bytes: &[u8]) -> String {
    let text = BASE32_NOPAD.encode(bytes);
    [0, 4, 8, 12].map(|at| &text[at..at + 4]).join("-")
}

pub(crate) fn of_secret(secret: &str) -> String {
    spell(&with_check(digest(&SHA256, secret.as_bytes()).as_ref()))
}

/// Returns a typed code in its usual spelling; `None` if it has a typing error.
pub(crate) fn parse(typed: &str) -> Option<String> {
    let mut text = typed.to_ascii_uppercase().replace('0', "O").replace('1', "I").replace('8', "B");
    text.retain(char::is_alphanumeric);
    let bytes = BASE32_NOPAD.decode(text.as_bytes()).ok()?;
    (bytes.len() > DIGEST_BYTES && with_check(&bytes) == bytes).then(|| spell(&bytes))
}
