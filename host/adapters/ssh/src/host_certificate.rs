//! Checks a host certificate (OpenSSH's PROTOCOL.certkeys) whose authority a `known_hosts` line
//! names.
use crate::{config::glob, known_hosts_parser::KnownHostEntry, transport_fault::TransportFault};
use quorate_ports::TransportErrorKind;
use russh::keys::{
    Algorithm, HashAlg,
    ssh_key::certificate::{CertType, Certificate},
};
use std::time::{SystemTime, UNIX_EPOCH};

/// Checks everything about a certificate except its signer, which the caller has looked up.
///
/// # Errors
/// The certificate is invalid. No policy overrides this, because the authority was set up for this
/// check.
pub(crate) fn check_certificate(
    certificate: &Certificate,
    authority: &KnownHostEntry,
    principal: &str,
    signatures: Option<&[String]>,
) -> Result<(), TransportFault> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    let found = find_problem(certificate, principal, now)
        .or_else(|| disallowed_signature(certificate, signatures));
    let Some((problem, hint)) = found else { return Ok(()) };
    let signer = authority.key.fingerprint(HashAlg::Sha256);
    Err(TransportFault::new(
        TransportErrorKind::HostKey,
        format!(
            "the host certificate {:?} (serial {}, signed by the CA {signer} from {}) {problem}",
            certificate.key_id(),
            certificate.serial(),
            authority.location(),
        ),
    )
    .hint(hint))
}

/// Returns the certificate's problem and a hint, if it has one.
fn find_problem(
    certificate: &Certificate,
    principal: &str,
    now: u64,
) -> Option<(String, &'static str)> {
    let sign = "sign the host's key again: ssh-keygen -s CA -I ID -h -n NAMES -V +52w KEY.pub";
    if certificate.cert_type() != CertType::Host {
        return Some(("is a user certificate, not a host certificate".into(), sign));
    }
    if certificate.signature().algorithm() == (Algorithm::Rsa { hash: None }) {
        return Some(("is signed with SHA-1, which is not secure".into(), sign));
    }
    if certificate.verify_signature().is_err() {
        return Some((
            "has an invalid CA signature".into(),
            "check the host's certificate before you connect again: this may be a \
             man-in-the-middle attack",
        ));
    }
    if let Some((name, _)) = certificate.critical_options().iter().next() {
        return Some((format!("has the unknown critical option {name:?}"), sign));
    }
    if now < certificate.valid_after() {
        let ahead = certificate.valid_after() - now;
        return Some((
            format!("is not valid yet: it becomes valid in {}", format_duration(ahead)),
            "check the clock of this machine and of the machine that signed the certificate",
        ));
    }
    if now >= certificate.valid_before() {
        let ago = now - certificate.valid_before();
        return Some((format!("expired {} ago", format_duration(ago)), sign));
    }
    let names = certificate.valid_principals();
    // OpenSSH accepts patterns here, and treats a certificate without names as valid for every
    // host.
    let named = |name: &String| glob(&name.to_lowercase(), principal);
    if !names.is_empty() && !names.iter().any(named) {
        return Some((
            format!("is for {}, not for {principal}", names.join(", ")),
            "set HostName or HostKeyAlias to a name in the certificate, or sign the host's key \
             again with this name",
        ));
    }
    None
}

/// Returns a problem and a hint if `CASignatureAlgorithms` lacks the signature's algorithm.
fn disallowed_signature(
    certificate: &Certificate,
    allowed: Option<&[String]>,
) -> Option<(String, &'static str)> {
    let algorithm = certificate.signature().algorithm();
    let name = algorithm.as_str();
    let is_allowed = allowed.is_none_or(|allowed| allowed.iter().any(|known| known == name));
    (!is_allowed).then(|| {
        let problem = format!("is signed with {name}, which CASignatureAlgorithms does not allow");
        (
            problem,
            "sign it with a CA key of another type, or add the algorithm to CASignatureAlgorithms",
        )
    })
}

fn format_duration(seconds: u64) -> String {
    match seconds {
        0..120 => format!("{seconds} s"),
        120..7200 => format!("{} min", seconds / 60),
        7200..172_800 => format!("{} h", seconds / 3600),
        _ => format!("{} days", seconds / 86_400),
    }
}
