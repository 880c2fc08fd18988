//! `check-in`: prints the machines' script, manages its join tokens, and lists the machines.
use super::{
    api_client::{ApiClient, encoded, with_query},
    connection_settings::ServerUrl,
    listing::{cell, print_as, time_cell, titled_table},
    received::Received,
};
use crate::{
    args::{CheckInVerb, JoinTokenArgs, JoinTokenVerb, ScriptArgs, cluster_of_variable},
    clock::now,
    ui::stdout_stderr::{eprint_line, print_line},
};
use data_encoding::BASE64;
use quorate_engine::{EngineError, INSTALLATION_FUNCTIONS};
use quorate_rest::{Cluster, JoinToken, Machine, NewJoinToken};
use quorate_spec::shell_quote;
use serde_json::json;
use std::{env, fs::File, io::Read, path::Path};
use ureq::tls::{PemItem, parse_pem};
use zeroize::Zeroizing;

const SCRIPT: &str = include_str!("check_in.sh");

const MAX_PEM_BYTES: u64 = 64 << 10;

pub(super) fn run(verb: CheckInVerb, client: &ApiClient) -> Result<(), EngineError> {
    match verb {
        CheckInVerb::List { cluster, format } => {
            if let Some(cluster) = &cluster {
                client.get::<Cluster>(&format!("/clusters/{}", encoded(cluster)))?;
            }
            let machines =
                client.list(&with_query("/check-ins", cluster.map(|it| ("cluster", it))))?;
            print_as(format, &machines_text(&machines), json!({ "machines": machines }));
        }
        CheckInVerb::Script(args) => print_line(script(args, client.url())?.trim_end()),
        CheckInVerb::Forget { machine } => {
            client.call("DELETE", &format!("/check-ins/{}", encoded(&machine)), &[], None)?;
            print_line(&format!(
                "forgot machine {machine}; it needs a join token to check in again"
            ));
        }
        CheckInVerb::Token(JoinTokenVerb::Create(args)) => create_token(args, client)?,
        CheckInVerb::Token(JoinTokenVerb::List(format)) => {
            let tokens = client.list("/join-tokens")?;
            print_as(format, &tokens_text(&tokens, now()), json!({ "tokens": tokens }));
        }
        CheckInVerb::Token(JoinTokenVerb::Revoke { name }) => {
            client.call("DELETE", &format!("/join-tokens/{}", encoded(&name)), &[], None)?;
            print_line(&format!("revoked join token {name}"));
        }
    }
    Ok(())
}

fn create_token(args: JoinTokenArgs, client: &ApiClient) -> Result<(), EngineError> {
    let JoinTokenArgs { name, cluster, dc, uses, expires_in } = args;
    let cluster = cluster.or_else(cluster_of_variable).ok_or_else(|| {
        EngineError::usage("no cluster is given").hint("add -c NAME; see `quorate cluster list`")
    })?;
    let body =
        NewJoinToken { name: name.clone(), cluster, data_center: dc, uses: Some(uses), expires_in };
    let token = client.post::<JoinToken>("/join-tokens", &body)?;
    eprint_line(&format!(
        "quorate: created join token {name}, valid until {} UTC; its secret is shown only once",
        time_cell(&token.expires)
    ));
    print_line(&cell(&token.secret));
    Ok(())
}

/// Returns only the certificates of a PEM file, which may also hold a private key.
fn read_certificates(path: &Path) -> Result<String, EngineError> {
    let cannot_use = |why: &dyn std::fmt::Display| {
        EngineError::usage(format!("--ca: cannot use {}: {why}", path.display()))
    };
    let mut pem = Zeroizing::new(Vec::new());
    let read = File::open(path).and_then(|file| file.take(MAX_PEM_BYTES + 1).read_to_end(&mut pem));
    if read.map_err(|error| cannot_use(&error))? as u64 > MAX_PEM_BYTES {
        return Err(cannot_use(&"it is larger than 64 KiB")
            .hint("name only the CA that signed the server's certificate"));
    }
    let mut text = String::new();
    for item in parse_pem(pem.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&pem)) {
        let item = item.map_err(|_| cannot_use(&"a block of the PEM file is damaged"))?;
        let PemItem::Certificate(certificate) = item else { continue };
        let lines = certificate.der().chunks(48).map(|chunk| BASE64.encode(chunk) + "\n");
        let lines = String::from_iter(lines);
        text += &format!("-----BEGIN CERTIFICATE-----\n{lines}-----END CERTIFICATE-----\n");
    }
    match text.is_empty() {
        true => Err(cannot_use(&"expected a certificate in PEM format, as UTF-8 text")),
        false => Ok(text),
    }
}

/// Returns the script. It has no secret, so it may be part of an image.
fn script(ScriptArgs { url, ca }: ScriptArgs, own_url: &str) -> Result<String, EngineError> {
    let given = if url.is_empty() { vec![own_url.to_owned()] } else { url };
    let urls = ServerUrl::parse_list(&given.join(","))?;
    let ca =
        ca.or_else(|| env::var_os("QUORATE_SERVER_CA").filter(|it| !it.is_empty()).map(Into::into));
    let ca = match ca {
        Some(path) => read_certificates(&path)?,
        None if urls.iter().any(|url| url.is_secure) => {
            return Err(EngineError::usage("the script needs the CA of the server's certificate")
                .hint("add --ca FILE; for a self-signed certificate, name that certificate"));
        }
        None => String::new(),
    };
    if urls.iter().any(|url| url.is_loopback) {
        eprint_line("warning: other machines cannot reach a loopback address; use --url");
    }
    let urls = Vec::from_iter(urls.into_iter().map(|url| url.base)).join(" ");
    let settings = format!("urls={}\nca='{}'", shell_quote(&urls), ca.trim_end());
    let functions = INSTALLATION_FUNCTIONS.replace("# shellcheck shell=sh\n", "");
    let functions = functions.trim_end();
    Ok(SCRIPT.replacen("# @FUNCTIONS@", functions, 1).replacen("# @SETTINGS@", &settings, 1))
}

fn machines_text(machines: &[Received<Machine>]) -> String {
    if machines.is_empty() {
        return "no machine has checked in; see `quorate check-in --help`".into();
    }
    let row = |machine: &Received<Machine>| {
        let Machine { id, cluster, address, state, data_center, .. } = &**machine;
        let [id, cluster, address, state, dc] =
            [id, cluster, address, state, data_center].map(cell);
        let (rack, release) = (cell(&machine.rack), cell(&machine.release));
        let data = String::from(if machine.has_data { "yes" } else { "no" });
        [id, cluster, address, state, dc, rack, release, data, time_cell(&machine.changed)]
    };
    let mut rows = Vec::from_iter(machines.iter().map(row));
    rows.sort_by_key(|row| (row[1].clone(), row[2].parse::<std::net::IpAddr>().ok()));
    let titles = [
        "MACHINE",
        "CLUSTER",
        "ADDRESS",
        "STATE",
        "DC",
        "RACK",
        "RELEASE",
        "DATA",
        "CHANGED (UTC)",
    ];
    titled_table(titles, rows)
}

fn tokens_text(tokens: &[Received<JoinToken>], now: u64) -> String {
    let row = |token: &Received<JoinToken>| {
        let [name, cluster, dc] =
            [cell(&token.name), cell(&token.cluster), cell(&token.data_center)];
        let has_expired = token.expires.to_ms().is_some_and(|at| at <= now);
        let expires = time_cell(&token.expires) + if has_expired { " EXPIRED" } else { "" };
        [name, cluster, dc, format!("{} of {}", token.used, token.uses), expires]
    };
    titled_table(["TOKEN", "CLUSTER", "DC", "USED", "EXPIRES (UTC)"], tokens.iter().map(row))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn script_gets_certificates_but_no_private_key() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let block = |kind, body| format!("-----BEGIN {kind}-----\n{body}\n-----END {kind}-----\n");
        let pem = [block("PRIVATE KEY", "a2V5"), "it's\n".into(), block("CERTIFICATE", "b25l")];
        std::fs::write(file.path(), pem.concat().replace('\n', "\r\n")).unwrap();
        let args = ScriptArgs { url: Vec::new(), ca: Some(file.path().into()) };
        let text = script(args, "https://q.example:1").unwrap();
        assert!(text.contains(&format!("ca='{}'", pem[2].trim_end())), "{text}");
        assert!(!text.contains("a2V5") && !text.contains("# @"));
    }

    #[test]
    fn script_reports_addresses_behind_nat() {
        let directory = tempfile::tempdir().unwrap();
        let (functions, _) = SCRIPT.split_once("command -v curl").unwrap();
        let test = r#"
            ip() { echo '2: eth0 inet 10.0.0.4/24'; }
            conf=. PATH=$PWD:$PATH QUORATE_ADDRESS=
            printf '#!/bin/sh\necho 203.0.113.4\n' >cloud-init && chmod +x cloud-init
            for own in 10.0.0.4 10.0.0.5 ''; do
              printf 'listen_address: %s\nbroadcast_address: 192.0.2.4\n' "$own" >cassandra.yaml
              addresses | paste -s -d ' ' -
            done"#;
        let output = std::process::Command::new("sh")
            .args(["-c", &[INSTALLATION_FUNCTIONS, functions, test].concat()])
            .current_dir(directory.path())
            .output()
            .unwrap();
        assert_eq!(
            String::from_utf8(output.stdout).unwrap(),
            "10.0.0.4 192.0.2.4 203.0.113.4\n10.0.0.4 203.0.113.4\n10.0.0.4 203.0.113.4\n"
        );
    }

    #[test]
    fn script_refuses_plain_http_to_another_machine() {
        let args = ScriptArgs { url: vec!["http://q.example".into()], ca: None };
        assert!(script(args, "").unwrap_err().message.contains("unencrypted"));
    }
}
