//! Resolves `Ciphers`, `MACs`, `KexAlgorithms` and the lists of key algorithms to the supported
//! algorithms that a host may use.
use super::{
    algorithm_names::{CIPHERS, KEX, KEYS, MACS},
    file_parser::ConfigLine,
    glob_pattern::glob,
    host_matching::EffectiveDirectives,
};
use crate::transport_fault::TransportFault;
use russh::{
    Preferred, cipher, kex,
    keys::{Algorithm, HashAlg},
    mac,
};

/// The algorithms for one host, by preference.
#[derive(Clone, Debug)]
pub(crate) struct Algorithms {
    /// Key exchange algorithms.
    pub(crate) kex: Vec<kex::Name>,
    /// Encryption algorithms.
    pub(crate) ciphers: Vec<cipher::Name>,
    /// Message authentication algorithms.
    pub(crate) macs: Vec<mac::Name>,
    /// Host key algorithms.
    pub(crate) host_keys: Vec<Algorithm>,
    /// `HostKeyAlgorithms` was set: its order is the operator's.
    pub(crate) host_key_order_configured: bool,
    /// Host certificate algorithms.
    pub(crate) host_certificates: Vec<Algorithm>,
    /// `PubkeyAcceptedAlgorithms`: of the user's keys and certificates; `None`: all.
    pub(crate) user_keys: Option<Vec<String>>,
    /// `CASignatureAlgorithms`: of the signatures of authorities; `None`: all that are safe.
    pub(crate) authorities: Option<Vec<String>>,
    /// `RequiredRSASize`, in bits.
    pub(crate) min_rsa_bits: u32,
}

/// Extension markers among the names of key exchanges. The operator's lists do not affect them.
const EXTENSIONS: [kex::Name; 4] = [
    kex::EXTENSION_SUPPORT_AS_CLIENT,
    kex::EXTENSION_SUPPORT_AS_SERVER,
    kex::EXTENSION_OPENSSH_STRICT_KEX_AS_CLIENT,
    kex::EXTENSION_OPENSSH_STRICT_KEX_AS_SERVER,
];

/// Key exchanges that OpenSSH offers and russh doesn't by itself, since they take much CPU. Some
/// hardened servers have no others. They are offered last.
const LARGE_GROUPS: [kex::Name; 2] = [kex::DH_G16_SHA512, kex::DH_G18_SHA512];

/// OpenSSH's names of algorithms for users' keys and authorities' signatures that can be used here,
/// by preference.
const SIGNATURES: [&str; 8] = [
    "ssh-ed25519",
    "ecdsa-sha2-nistp256",
    "ecdsa-sha2-nistp384",
    "ecdsa-sha2-nistp521",
    "sk-ssh-ed25519@openssh.com",
    "sk-ecdsa-sha2-nistp256@openssh.com",
    "rsa-sha2-512",
    "rsa-sha2-256",
];

/// Key algorithms of hosts without SHA-1, as in OpenSSH.
pub(crate) fn host_keys() -> Vec<Algorithm> {
    let all = Preferred::DEFAULT.key.iter();
    all.filter(|algorithm| **algorithm != Algorithm::Rsa { hash: None }).cloned().collect()
}

impl EffectiveDirectives<'_> {
    /// Returns the algorithms that the effective lines allow. Adds a message about unknown names to
    /// `ignored`.
    ///
    /// # Errors
    /// A list leaves no supported algorithm.
    pub(super) fn algorithms(
        &self,
        ignored: &mut Vec<String>,
    ) -> Result<Algorithms, TransportFault> {
        let line = |keyword: &str| self.first.get(keyword).copied();
        let (mut base, extensions): (Vec<_>, Vec<_>) =
            Preferred::DEFAULT.kex.iter().copied().partition(|name| !EXTENSIONS.contains(name));
        base.extend(LARGE_GROUPS);
        let all: Vec<_> = kex::ALL_KEX_ALGORITHMS.iter().copied().copied().collect();
        let mut kex =
            apply_list(line("kexalgorithms"), &base, &without_none(all, &kex::NONE), KEX, ignored)?;
        kex.extend(extensions);
        let all: Vec<_> = cipher::ALL_CIPHERS.iter().copied().copied().collect();
        let all: Vec<_> = without_none(all, &cipher::NONE)
            .into_iter()
            .filter(|name| *name != cipher::CLEAR)
            .collect();
        let ciphers =
            apply_list(line("ciphers"), &Preferred::DEFAULT.cipher, &all, CIPHERS, ignored)?;
        let all: Vec<_> = mac::ALL_MAC_ALGORITHMS.iter().copied().copied().collect();
        let all = without_none(all, &mac::NONE);
        let macs = apply_list(line("macs"), &Preferred::DEFAULT.mac, &all, MACS, ignored)?;
        let (host_keys, host_certificates) = self.host_keys(ignored)?;
        let names: Vec<AlgorithmName> =
            SIGNATURES.iter().map(|name| AlgorithmName((*name).to_owned())).collect();
        let mut of_keys =
            |keyword: &str, ending: &str| -> Result<Option<Vec<String>>, TransportFault> {
                let Some(line) = line(keyword) else { return Ok(None) };
                let mut all = names.clone();
                if !ending.is_empty() {
                    all.extend(SIGNATURES.iter().map(|name| AlgorithmName(certificate_name(name))));
                }
                let selected = apply_list(Some(line), &all, &all, &openssh_key_names(), ignored)?;
                Ok(Some(selected.into_iter().map(|name| name.0).collect()))
            };
        Ok(Algorithms {
            kex,
            ciphers,
            macs,
            host_keys,
            host_key_order_configured: line("hostkeyalgorithms").is_some(),
            host_certificates,
            user_keys: of_keys("pubkeyacceptedalgorithms", "cert")?,
            authorities: of_keys("casignaturealgorithms", "")?,
            min_rsa_bits: line("requiredrsasize").map_or(Ok(1024), ConfigLine::number)?,
        })
    }

    /// Returns the algorithms for host keys and for host certificates.
    fn host_keys(
        &self,
        ignored: &mut Vec<String>,
    ) -> Result<(Vec<Algorithm>, Vec<Algorithm>), TransportFault> {
        let all = host_keys();
        let Some(line) = self.first.get("hostkeyalgorithms") else { return Ok((all.clone(), all)) };
        // One list for both, as in OpenSSH; either may be left empty by it.
        let mut names: Vec<AlgorithmName> = all
            .iter()
            .map(|algorithm| AlgorithmName(certificate_name(algorithm.as_str())))
            .collect();
        names.extend(all.iter().map(|algorithm| AlgorithmName(algorithm.as_str().to_owned())));
        let selected = apply_list(Some(line), &names, &names, &openssh_key_names(), ignored)?;
        let of = |certificates: bool| {
            let named = |name: &AlgorithmName| {
                all.iter().find(|algorithm| match certificates {
                    true => certificate_name(algorithm.as_str()) == name.0,
                    false => algorithm.as_str() == name.0,
                })
            };
            selected.iter().filter_map(named).cloned().collect::<Vec<_>>()
        };
        Ok((of(false), of(true)))
    }
}

impl Algorithms {
    /// Returns the algorithms for an empty configuration.
    #[cfg(test)]
    pub(crate) fn defaults() -> Self {
        EffectiveDirectives::default().algorithms(&mut Vec::new()).unwrap()
    }

    /// Whether `PubkeyAcceptedAlgorithms` allows this algorithm for the user's key or certificate.
    pub(crate) fn allows(&self, algorithm: &Algorithm, is_certificate: bool) -> bool {
        let Some(allowed) = &self.user_keys else { return true };
        let name = match is_certificate {
            true => certificate_name(algorithm.as_str()),
            false => algorithm.as_str().to_owned(),
        };
        allowed.contains(&name)
    }

    /// The hashes that an RSA key may sign with.
    pub(crate) fn rsa_hashes(&self, is_certificate: bool) -> Vec<HashAlg> {
        let hashes = [HashAlg::Sha512, HashAlg::Sha256];
        let allowed =
            |hash: &HashAlg| self.allows(&Algorithm::Rsa { hash: Some(*hash) }, is_certificate);
        hashes.into_iter().filter(allowed).collect()
    }
}

/// OpenSSH's name of the certificates of an algorithm.
fn certificate_name(name: &str) -> String {
    match name.strip_suffix("@openssh.com") {
        Some(plain) => format!("{plain}-cert-v01@openssh.com"),
        None => format!("{name}-cert-v01@openssh.com"),
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct AlgorithmName(String);

impl AsRef<str> for AlgorithmName {
    fn as_ref(&self) -> &str {
        &self.0
    }
}

/// Removes the `none` algorithm, which protects nothing.
fn without_none<T: PartialEq>(all: Vec<T>, none: &T) -> Vec<T> {
    all.into_iter().filter(|name| name != none).collect()
}

/// The names that OpenSSH has for keys and for their certificates.
fn openssh_key_names() -> Vec<String> {
    let certificates = KEYS.iter().map(|name| certificate_name(name));
    KEYS.iter().map(|name| (*name).to_owned()).chain(certificates).collect()
}

/// Applies an algorithm list: `+` adds to the defaults, `-` removes from them, `^` puts names
/// first, and anything else replaces them. `all` are the supported algorithms; `known` are
/// OpenSSH's names, which may also appear. A name in neither may be newer than this program and is
/// ignored. Such names are reported in `ignored`, unless they come from the system's file.
fn apply_list<T: AsRef<str> + Clone + PartialEq>(
    line: Option<&ConfigLine>,
    defaults: &[T],
    all: &[T],
    known: &[impl AsRef<str>],
    ignored: &mut Vec<String>,
) -> Result<Vec<T>, TransportFault> {
    let Some(line) = line else { return Ok(defaults.to_vec()) };
    let value = line.arguments[0].as_str();
    let (how, patterns) = match value.split_at_checked(1) {
        Some((how @ ("+" | "-" | "^"), patterns)) => (how, patterns),
        _ => ("", value),
    };
    let is_recognised = |pattern: &str| {
        // The suffix of a GSSAPI name identifies its mechanism.
        let is = |name: &str| {
            glob(pattern, name) || name.starts_with("gss-") && pattern.starts_with(name)
        };
        all.iter().any(|name| is(name.as_ref())) || known.iter().any(|name| is(name.as_ref()))
    };
    let words =
        patterns.split(',').filter(|pattern| !pattern.is_empty() && !is_recognised(pattern));
    let unknown: Vec<String> = words.map(|word| format!("{word:?}")).collect();
    let unknown = match unknown.as_slice() {
        [] => String::new(),
        [one] => format!("unknown algorithm {one}"),
        more => format!("unknown algorithms {}", more.join(", ")),
    };
    let named: Vec<T> = (patterns.split(','))
        .flat_map(|pattern| all.iter().filter(move |name| glob(pattern, name.as_ref())))
        .cloned()
        .collect();
    let others = defaults.iter().filter(|name| !named.contains(name)).cloned();
    let mut selected: Vec<T> = Vec::new();
    let wanted: Vec<T> = match how {
        "+" => defaults.iter().cloned().chain(named).collect(),
        "-" => others.collect(),
        "^" => named.iter().cloned().chain(others).collect(),
        _ => named,
    };
    for name in wanted {
        if !selected.contains(&name) {
            selected.push(name);
        }
    }
    if selected.is_empty() {
        let because = if unknown.is_empty() { String::new() } else { format!(": {unknown}") };
        let message = format!(
            "{} {value:?} allows no algorithm that quorate supports{because}",
            line.keyword
        );
        let names: Vec<&str> = all.iter().map(AsRef::as_ref).collect();
        return Err(line.fault(message).hint(format!("use one of these: {}", names.join(", "))));
    }
    if !unknown.is_empty() && !line.in_system_file {
        let location = format!("{}:{}", line.file.display(), line.number);
        ignored.push(format!("{location}: {}: ignoring {unknown}", line.keyword));
    }
    Ok(selected)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{ConfigFile, ConfigResolver, HostConfig, MatchExecCache};
    use crate::options::SshOptions;

    fn algorithms_for(text: &str) -> Result<Algorithms, TransportFault> {
        Ok(config(text)?.algorithms)
    }

    fn config(text: &str) -> Result<HostConfig, TransportFault> {
        resolved(ConfigFile::from_text(text).unwrap())
    }

    fn resolved(file: ConfigFile) -> Result<HostConfig, TransportFault> {
        let options = SshOptions::new("/home/ann", "ann");
        let commands = MatchExecCache::disabled();
        ConfigResolver { files: &[file], options: &options, commands: &commands }.resolve("n1")
    }

    #[test]
    fn lists_append_remove_prepend_or_replace() {
        let macs = |text: &str| {
            let macs = algorithms_for(text).unwrap().macs;
            macs.iter().map(AsRef::as_ref).collect::<Vec<_>>().join(" ")
        };
        let defaults = "hmac-sha2-512-etm@openssh.com hmac-sha2-256-etm@openssh.com hmac-sha2-512 hmac-sha2-256";
        assert_eq!(macs(""), defaults);
        assert_eq!(macs("MACs +hmac-sha1"), format!("{defaults} hmac-sha1"));
        assert_eq!(macs("MACs -*-etm*"), "hmac-sha2-512 hmac-sha2-256");
        assert_eq!(
            macs("MACs ^hmac-sha2-256,hmac-md5"),
            "hmac-sha2-256 hmac-sha2-512-etm@openssh.com hmac-sha2-256-etm@openssh.com hmac-sha2-512"
        );
        assert_eq!(macs("MACs hmac-sha1,hmac-sha2-256"), "hmac-sha1 hmac-sha2-256");
        let kex = algorithms_for("KexAlgorithms diffie-hellman-group1-sha1").unwrap().kex;
        assert_eq!(kex[0], kex::DH_G1_SHA1);
        assert!(kex.contains(&kex::EXTENSION_OPENSSH_STRICT_KEX_AS_CLIENT));
        assert_eq!(algorithms_for("Ciphers ^aes128-cbc").unwrap().ciphers[0], cipher::AES_128_CBC);
    }

    #[test]
    fn accepts_red_hat_default_lists() {
        let algorithms = algorithms_for("Ciphers aes256-gcm@openssh.com,chacha20-poly1305@openssh.com,aes256-ctr,aes128-gcm@openssh.com,aes128-ctr
            MACs hmac-sha2-256-etm@openssh.com,hmac-sha1-etm@openssh.com,umac-128-etm@openssh.com,hmac-sha2-512-etm@openssh.com,hmac-sha2-256
            GSSAPIKexAlgorithms gss-curve25519-sha256-,gss-nistp256-sha256-
            KexAlgorithms curve25519-sha256,curve25519-sha256@libssh.org,ecdh-sha2-nistp256,diffie-hellman-group14-sha256
            PubkeyAcceptedAlgorithms ecdsa-sha2-nistp256,ecdsa-sha2-nistp256-cert-v01@openssh.com,ssh-ed25519,rsa-sha2-256,rsa-sha2-512
            HostKeyAlgorithms ecdsa-sha2-nistp256,ecdsa-sha2-nistp256-cert-v01@openssh.com,ssh-ed25519,rsa-sha2-512
            HostbasedAcceptedAlgorithms ssh-ed25519
            CASignatureAlgorithms ecdsa-sha2-nistp256,sk-ssh-ed25519@openssh.com,rsa-sha2-512
            RequiredRSASize 2048").unwrap();
        assert_eq!(algorithms.min_rsa_bits, 2048);
        let names: Vec<_> = algorithms.host_keys.iter().map(Algorithm::as_str).collect();
        assert_eq!(names, ["ecdsa-sha2-nistp256", "ssh-ed25519", "rsa-sha2-512"]);
        assert_eq!(algorithms.host_certificates.len(), 1);
        assert!(algorithms.allows(&Algorithm::Ed25519, false));
        assert!(!algorithms.allows(&Algorithm::Ed25519, true));
        assert_eq!(algorithms.rsa_hashes(false), [HashAlg::Sha512, HashAlg::Sha256]);
        assert!(algorithms.rsa_hashes(true).is_empty());
        assert_eq!(algorithms.authorities.unwrap().len(), 3);
    }

    /// `ssh` silently ignores unknown names after `-`, and refuses the others.
    #[test]
    fn unknown_algorithm_is_ignored_and_reported() {
        for (text, names) in [
            ("Ciphers +aes128-crt", r#"unknown algorithm "aes128-crt""#),
            ("Ciphers ^aes256-ctr,aes128-crt", r#"unknown algorithm "aes128-crt""#),
            ("Ciphers aes256-ctr,AES128-ctr", r#"unknown algorithm "AES128-ctr""#),
            (
                "KexAlgorithms -diffie-helman-group14-sha1",
                r#"unknown algorithm "diffie-helman-group14-sha1""#,
            ),
            ("MACs -hmac-sha,*-md6*", r#"unknown algorithms "hmac-sha", "*-md6*""#),
            ("MACs +none", r#"unknown algorithm "none""#),
            ("HostKeyAlgorithms ssh-mldsa-65,ssh-ed25519", r#"unknown algorithm "ssh-mldsa-65""#),
            ("PubkeyAcceptedAlgorithms +rsa-sha2-265", r#"unknown algorithm "rsa-sha2-265""#),
            ("CASignatureAlgorithms -ssh-rsaa", r#"unknown algorithm "ssh-rsaa""#),
        ] {
            let config = config(&format!("Port 7\n{text}\n")).unwrap();
            let [notice] = config.ignored.as_slice() else {
                panic!("{text}: {:?}", config.ignored)
            };
            assert!(notice.starts_with("text:2: "), "{notice}");
            assert!(notice.contains(names), "{text}: {notice}");
            assert!(notice.contains(": ignoring unknown"), "{notice}");
        }
        let ciphers = algorithms_for("Ciphers aes128-crt,aes256-ctr").unwrap().ciphers;
        assert_eq!(ciphers, [cipher::AES_256_CTR]);
        let kex = algorithms_for("KexAlgorithms ^none-such,ecdh-sha2-nistp256").unwrap().kex;
        assert_eq!(kex[0], kex::ECDH_SHA2_NISTP256);
        // Names that OpenSSH knows or once knew, and patterns that match them, are not reported
        // even if quorate lacks them.
        for text in [
            "Ciphers -arcfour*,blowfish-cbc",
            "Ciphers aes256-ctr,,3des-cbc,",
            "MACs +umac-64@openssh.com,hmac-ripemd160",
            "KexAlgorithms +sntrup761x25519-sha512,gss-gex-sha1-toWM5Slw5Ew8Mqkay+al2g==",
            "KexAlgorithms -gss-*,*-sha1",
            "HostKeyAlgorithms +ssh-dss,ssh-xmss-cert-v01@openssh.com",
            "PubkeyAcceptedAlgorithms +webauthn-sk-*",
            "CASignatureAlgorithms -ssh-rsa",
            // It isn't in effect.
            "Host other\nCiphers +aes128-crt",
        ] {
            let config = config(text).unwrap();
            assert!(config.ignored.is_empty(), "{text}: {:?}", config.ignored);
        }
    }

    #[test]
    fn unknown_algorithm_in_system_file_is_silent() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("50-redhat.conf");
        let read = |text: &str| {
            std::fs::write(&path, text).unwrap();
            ConfigFile::read_system(&path, directory.path()).unwrap()
        };
        // The last name is of a release to come.
        let config = resolved(read(
            "KexAlgorithms mlkem768x25519-sha256,mlkem768nistp256-sha256,mlkem1024nistp384-sha384,curve25519-sha256,mlkem1536-sha512
            MACs -hmac-sha9
            RequiredRSASize 2048\n",
        ))
        .unwrap();
        assert!(config.algorithms.kex.contains(&kex::CURVE25519));
        assert_eq!(config.algorithms.macs.len(), 4);
        assert!(config.ignored.is_empty(), "{:?}", config.ignored);
        // Nothing would protect the connection as the file wants it.
        let fault = resolved(read("KexAlgorithms mlkem1536-sha512\n")).unwrap_err();
        assert!(fault.message.contains("allows no algorithm that quorate supports"), "{fault:?}");
    }

    /// Whichever release is installed.
    #[test]
    fn knows_all_algorithms_of_installed_ssh() {
        for (query, keyword) in [
            ("kex", "KexAlgorithms"),
            ("cipher", "Ciphers"),
            ("mac", "MACs"),
            ("HostKeyAlgorithms", "HostKeyAlgorithms"),
            ("sig", "CASignatureAlgorithms"),
        ] {
            let printed = std::process::Command::new("ssh").args(["-Q", query]).output().unwrap();
            let printed = String::from_utf8(printed.stdout).unwrap();
            let names: Vec<&str> = printed.lines().collect();
            assert!(names.len() > 5, "{query}: {names:?}");
            let config = config(&format!("{keyword} +{}", names.join(","))).unwrap();
            assert!(config.ignored.is_empty(), "{:?}", config.ignored);
        }
    }

    #[test]
    fn rejects_list_without_supported_algorithm() {
        for (text, keyword) in [
            ("MACs hmac-md5", "macs"),
            ("MACs hmac-sha,*-md6*", "macs"),
            ("KexAlgorithms none-such", "kexalgorithms"),
            ("Ciphers none", "ciphers"),
            ("KexAlgorithms -*", "kexalgorithms"),
            ("HostKeyAlgorithms ssh-dss,ssh-rsa", "hostkeyalgorithms"),
            ("PubkeyAcceptedKeyTypes ssh-rsa", "pubkeyacceptedkeytypes"),
            ("CASignatureAlgorithms ssh-rsa", "casignaturealgorithms"),
        ] {
            let fault = algorithms_for(text).unwrap_err();
            assert!(fault.message.contains(&format!("{keyword} ")), "{}", fault.message);
            assert!(fault.message.contains(" allows no algorithm"), "{}", fault.message);
            assert!(fault.hint.starts_with("use one of these: "), "{}", fault.hint);
        }
    }
}
