//! SHA-256 as registries write it, and bytes that must have it.
use crate::Error;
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
pub struct Digest(String);

impl Digest {
    /// That of some bytes.
    pub fn of(bytes: &[u8]) -> Self {
        Self::made(Sha256::digest(bytes).as_slice())
    }

    fn made(hash: &[u8]) -> Self {
        Self(format!("sha256:{}", HEXLOWER.encode(hash)))
    }

    /// With its algorithm: `sha256:…`.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The digits alone: a file's name in a layout directory.
    pub fn hex(&self) -> &str {
        &self.0["sha256:".len()..]
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for Digest {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        match text.split_once(':') {
            Some(("sha256", hex)) if hex.len() == 64 && hex.bytes().all(is_digit) => {
                Ok(Self(text.to_owned()))
            }
            Some((other, _)) if other != "sha256" && other.chars().all(char::is_alphanumeric) => {
                Err(Error::new(format!(
                    "{:?} is a digest of an algorithm that isn't read here: only sha256 is",
                    crate::error::short(text)
                )))
            }
            _ => Err(Error::new(format!(
                "{:?} is no digest: one is sha256: and 64 digits of 0-9 and a-f",
                crate::error::short(text)
            ))),
        }
    }
}

impl<'de> Deserialize<'de> for Digest {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        String::deserialize(from)?.parse().map_err(|error: Error| de::Error::custom(error.what))
    }
}

/// Reads all of something. More than `most` bytes are an error as soon as the next one arrives.
/// The bytes have the digest that is returned.
pub(crate) fn read(mut from: impl Read, most: u64) -> Result<(Vec<u8>, Digest), Unread> {
    let (mut bytes, mut hash) = (Vec::new(), Sha256::new());
    let mut piece = vec![0; 64 * 1024];
    loop {
        let length = match from.read(&mut piece) {
            Ok(0) => return Ok((bytes, Digest::made(hash.finalize().as_slice()))),
            Ok(length) => length,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(Unread::Broken(error)),
        };
        if (bytes.len() + length) as u64 > most {
            return Err(Unread::Longer);
        }
        hash.update(&piece[..length]);
        bytes.extend_from_slice(&piece[..length]);
    }
}

/// Why something wasn't read to its end.
#[derive(Debug)]
pub(crate) enum Unread {
    /// It is longer than it may be.
    Longer,
    Broken(io::Error),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_digests_of_sha_256_are_read() {
        let good = Digest::of(b"abc");
        assert_eq!(good.hex(), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
        assert_eq!(good.as_str().parse::<Digest>(), Ok(good.clone()));
        for (bad, why) in [
            (format!("sha512:{0}{0}", good.hex()), "only sha256"),
            (good.as_str().to_uppercase(), "only sha256"),
            (format!("sha256:{}", good.hex().to_uppercase()), "no digest"),
            (format!("sha256:../{}", &good.hex()[3..]), "no digest"),
            (good.as_str()[..70].to_owned(), "no digest"),
            (good.hex().to_owned(), "no digest"),
        ] {
            let error = bad.parse::<Digest>().unwrap_err();
            assert!(error.what.contains(why), "{bad}: {error}");
        }
    }

    #[test]
    fn what_never_ends_is_left_after_the_most_that_it_may_have() {
        assert!(matches!(read(io::repeat(0), 100_000), Err(Unread::Longer)));
        assert_eq!(read(&b"abc"[..], 3).unwrap(), (b"abc".to_vec(), Digest::of(b"abc")));
        assert!(matches!(read(&b"abc"[..], 2), Err(Unread::Longer)));
    }
}
