//! Signs with RSA key files. `ring` does that in constant time, and much faster than the crate that
//! russh uses, which matters when there are thousands of logins.
use ring::{
    rand::SystemRandom,
    rsa::{KeyPair, KeyPairComponents, PublicKeyComponents},
    signature::{RSA_PKCS1_SHA256, RSA_PKCS1_SHA512},
};
use russh::keys::{
    Algorithm, HashAlg,
    signature::{Error, Signer as _},
    ssh_encoding::{Mpint, Uint},
    ssh_key::{Signature, private::RsaKeypair},
};
use zeroize::Zeroizing;

/// Signs `text`. Keys that `ring` does not support are left to russh's crate.
///
/// # Errors
/// The key is invalid, or the hash is not supported.
pub(crate) fn sign_with_rsa(
    pair: &RsaKeypair,
    hash: Option<HashAlg>,
    text: &[u8],
) -> Result<Signature, Error> {
    sign_with_ring(pair, hash, text).map_or_else(|| (pair, hash).try_sign(text), Ok)
}

/// Returns `None` unless the key is valid, has 2048, 3072 or 4096 bits, and has a public exponent
/// of at least 65537.
fn sign_with_ring(pair: &RsaKeypair, hash: Option<HashAlg>, text: &[u8]) -> Option<Signature> {
    let padding = match hash {
        Some(HashAlg::Sha256) => &RSA_PKCS1_SHA256,
        Some(HashAlg::Sha512) => &RSA_PKCS1_SHA512,
        _ => return None,
    };
    let (public, private) = (pair.public(), pair.private());
    let p_exponent = crt_exponent(private.d(), private.p())?;
    let q_exponent = crt_exponent(private.d(), private.q())?;
    let components = KeyPairComponents {
        public_key: PublicKeyComponents { n: public.n().as_bytes(), e: public.e().as_bytes() },
        d: private.d().as_bytes(),
        p: private.p().as_bytes(),
        q: private.q().as_bytes(),
        dP: &p_exponent[..],
        dQ: &q_exponent[..],
        qInv: private.iqmp().as_bytes(),
    };
    let key = KeyPair::from_components(&components).ok()?;
    let mut signature = vec![0; key.public().modulus_len()];
    key.sign(padding, &SystemRandom::new(), text, &mut signature).ok()?;
    Signature::new(Algorithm::Rsa { hash }, signature).ok()
}

/// Returns `exponent` modulo (`prime` - 1) as big-endian bytes. OpenSSH's key files leave it out.
fn crt_exponent(exponent: &Mpint, prime: &Mpint) -> Option<Zeroizing<Box<[u8]>>> {
    let order = Uint::from(prime).wrapping_sub(Uint::one()).into_nz().into_option()?;
    let (_, remainder) = Uint::from(exponent).div_rem(&order);
    Some(Zeroizing::new(remainder.to_be_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use russh::keys::PrivateKey;
    use std::{fs, process::Command};

    fn new_key(bits: &str) -> RsaKeypair {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("key");
        let flags = ["-q", "-t", "rsa", "-b", bits, "-N", "", "-f"];
        assert!(Command::new("ssh-keygen").args(flags).arg(&path).status().unwrap().success());
        let key = PrivateKey::from_openssh(fs::read(path).unwrap().as_slice()).unwrap();
        key.key_data().rsa().unwrap().clone()
    }

    /// These signatures are deterministic.
    #[test]
    fn both_crates_make_the_same_signature() {
        let pair = new_key("2048");
        for hash in [Some(HashAlg::Sha256), Some(HashAlg::Sha512)] {
            let expected: Signature = (&pair, hash).try_sign(b"login").unwrap();
            assert_eq!(sign_with_ring(&pair, hash, b"login"), Some(expected));
        }
    }

    #[test]
    fn key_of_an_unusual_size_still_signs() {
        let (pair, hash) = (new_key("2112"), Some(HashAlg::Sha256));
        assert_eq!(sign_with_ring(&pair, hash, b"login"), None);
        assert_eq!(sign_with_rsa(&pair, hash, b"login").unwrap().as_bytes().len(), 2112 / 8);
    }
}
