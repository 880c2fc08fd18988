//! SHA-256 digests in OCI notation, and bounded reads that compute them.
use crate::RegistryError;
use data_encoding::HEXLOWER;
use serde::{Deserialize, Deserializer, de};
use sha2::{Digest as _, Sha256};
use std::{
    fmt,
    io::{self, Read},
    str::FromStr,
};

/// `sha256:` and 64 lower-case hexadecimal digits.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OciDigest(String);

impl OciDigest {
    /// Hashes `bytes`.
    pub fn from_bytes(bytes: &[u8]) -> Self {
        Self::from_hash(Sha256::digest(bytes).as_slice())
    }

    fn from_hash(hash: &[u8]) -> Self {
        Self(format!("sha256:{}", HEXLOWER.encode(hash)))
    }

    /// Returns the digest with its algorithm: `sha256:…`.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns only the digits, which name a file in a layout directory.
    pub fn hex(&self) -> &str {
        &self.0["sha256:".len()..]
    }
}

impl fmt::Display for OciDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for OciDigest {
    type Err = RegistryError;

    fn from_str(text: &str) -> Result<Self, RegistryError> {
        let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        match text.split_once(':') {
            Some(("sha256", hex)) if hex.len() == 64 && hex.bytes().all(is_digit) => {
                Ok(Self(text.to_owned()))
            }
            Some((other, _)) if other != "sha256" && other.chars().all(char::is_alphanumeric) => {
                Err(RegistryError::new(format!(
                    "unsupported digest algorithm in {:?}: only sha256 is supported",
                    crate::error::sanitize(text)
                )))
            }
            _ => Err(RegistryError::new(format!(
                "invalid digest {:?}: expected sha256: followed by 64 digits of 0-9 and a-f",
                crate::error::sanitize(text)
            ))),
        }
    }
}

impl<'de> Deserialize<'de> for OciDigest {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        String::deserialize(from)?
            .parse()
            .map_err(|error: RegistryError| de::Error::custom(error.message))
    }
}

/// Reads to the end, and returns the bytes with their digest. Fails as soon as more than
/// `max_bytes` arrive.
pub(crate) fn read_and_hash(
    mut from: impl Read,
    max_bytes: u64,
) -> Result<(Vec<u8>, OciDigest), ReadError> {
    let (mut bytes, mut hash) = (Vec::new(), Sha256::new());
    let mut buffer = vec![0; 64 * 1024];
    loop {
        let length = match from.read(&mut buffer) {
            Ok(0) => return Ok((bytes, OciDigest::from_hash(hash.finalize().as_slice()))),
            Ok(length) => length,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(ReadError::Io(error)),
        };
        if (bytes.len() + length) as u64 > max_bytes {
            return Err(ReadError::TooLong);
        }
        hash.update(&buffer[..length]);
        bytes.extend_from_slice(&buffer[..length]);
    }
}

/// The reason why an input was not read to its end.
#[derive(Debug)]
pub(crate) enum ReadError {
    /// The input exceeds its limit.
    TooLong,
    Io(io::Error),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_only_complete_sha256_digests() {
        let good = OciDigest::from_bytes(b"abc");
        assert_eq!(good.hex(), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
        assert_eq!(good.as_str().parse::<OciDigest>(), Ok(good.clone()));
        for (bad, why) in [
            (format!("sha512:{0}{0}", good.hex()), "only sha256"),
            (good.as_str().to_uppercase(), "only sha256"),
            (format!("sha256:{}", good.hex().to_uppercase()), "invalid digest"),
            (format!("sha256:../{}", &good.hex()[3..]), "invalid digest"),
            (good.as_str()[..70].to_owned(), "invalid digest"),
            (good.hex().to_owned(), "invalid digest"),
        ] {
            let error = bad.parse::<OciDigest>().unwrap_err();
            assert!(error.message.contains(why), "{bad}: {error}");
        }
    }

    #[test]
    fn read_stops_at_size_limit() {
        assert!(matches!(read_and_hash(io::repeat(0), 100_000), Err(ReadError::TooLong)));
        assert_eq!(
            read_and_hash(&b"abc"[..], 3).unwrap(),
            (b"abc".to_vec(), OciDigest::from_bytes(b"abc"))
        );
        assert!(matches!(read_and_hash(&b"abc"[..], 2), Err(ReadError::TooLong)));
    }
}
