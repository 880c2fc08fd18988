//! Finds the certificates of the server and of its database's URL that are about to expire.
use super::expiry::near_end;
use crate::{
    alarms::AlarmKind,
    http::tls::{Tls, read_certificates},
    state::State,
};
use rustls::pki_types::CertificateDer;
use std::{ops::Range, path::Path};
use x509_cert::{Certificate, der::Decode, time::Time};

fn lifetime(certificate: &[u8]) -> Option<Range<u64>> {
    let validity = *Certificate::from_der(certificate).ok()?.tbs_certificate().validity();
    let ms = |time: Time| time.to_unix_duration().as_millis() as u64;
    Some(ms(validity.not_before)..ms(validity.not_after))
}

/// A chain ends with its first certificate to expire. A list of CAs ends with its last, because it
/// often still has retired ones.
fn fault(path: &Path, all: &[CertificateDer<'_>], is_chain: bool, now: u64) -> Option<String> {
    let mut lifetimes = Vec::from_iter(all.iter().filter_map(|certificate| lifetime(certificate)));
    lifetimes.sort_by_key(|life| life.end);
    let decisive = if is_chain { lifetimes.first() } else { lifetimes.last() };
    let ends = match decisive {
        Some(life) => near_end(life, now)?,
        None => "has no readable expiry".into(),
    };
    Some(format!("the certificate from {} {ends}; replace the file", path.display()))
}

/// Blocks.
pub(super) fn check(state: &State, tls: Option<&Tls>) {
    let (mut found, now) = (Vec::new(), state.now());
    // A renewed file does not count until it is loaded.
    for (path, all, is_chain) in tls.map(Tls::certificates).unwrap_or_default() {
        let text = fault(&path, &all, is_chain, now).map(|it| it + ", and send the server SIGHUP");
        found.extend(text.map(|text| (path.display().to_string(), text)));
    }
    let database = state.options.shared.as_ref().map(|shared| &shared.database);
    let chain = database.and_then(|database| database.client_certificate());
    let roots = database.and_then(|database| database.root_certificates());
    for (path, is_chain) in [(chain, true), (roots, false)] {
        let Some(path) = path else { continue };
        let text = match read_certificates(path) {
            Ok(all) => fault(path, &all, is_chain, now),
            Err(error) => Some(format!(
                "{}; fix the file, or the next connection to the database fails",
                error.message
            )),
        };
        found.extend(text.map(|text| (path.display().to_string(), text)));
    }
    state.set_alarms(AlarmKind::Certificate, found);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_certificate_ends_a_chain_but_no_list_of_authorities() {
        let all = [2040, 2030].map(|year| {
            let mut parameters = rcgen::CertificateParams::default();
            parameters.not_after = rcgen::date_time_ymd(year, 1, 1);
            parameters.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap().der().clone()
        });
        let on = |date, is_chain| {
            fault(Path::new("a.pem"), &all, is_chain, quorate_views::parse_date_time(date).unwrap())
        };
        assert_eq!([on("2029-12-17", true), on("2031-01-01", false)], [None, None]);
        assert!(on("2029-12-18", true).unwrap().contains("a.pem expires on 2030-01-01"));
        assert!(on("2041-01-01", false).unwrap().contains("expired on 2040-01-01"));
    }
}
