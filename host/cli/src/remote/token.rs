//! `token`: creates, lists and revokes the server's tokens.
use super::{
    api_client::ApiClient,
    listing::{cell, joined, print_as, time_cell, titled_table},
    received::Received,
    token_work,
};
use crate::{
    args::{TokenCreateArgs, TokenVerb},
    clock::now,
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_engine::EngineError;
use quorate_rest::{NewToken, Token};
use quorate_store::sha256_hex;
use quorate_views::Timestamp;
use serde_json::json;
use std::{collections::BTreeMap, fs::File, io::Read, path::Path};
use ureq::tls::Certificate;
use zeroize::Zeroizing;

const MAX_PEM_BYTES: u64 = 1 << 20;

pub(super) fn run(verb: TokenVerb, client: &ApiClient) -> Result<(), EngineError> {
    match verb {
        TokenVerb::Create(args) => create(*args, client)?,
        TokenVerb::People(format) => super::login::list_people(client, format)?,
        TokenVerb::List(format) => {
            let tokens = client.list("/tokens")?;
            print_as(format, &list_text(&tokens, now()), json!({ "tokens": tokens }));
        }
        TokenVerb::Revoke { name, pause, format } => {
            token_work::revoke(client, &name, pause, format)?
        }
        TokenVerb::Pause { name, dry_run, format } => {
            token_work::pause(client, &name, dry_run, format)?
        }
    }
    Ok(())
}

fn create(args: TokenCreateArgs, client: &ApiClient) -> Result<(), EngineError> {
    let mut labels = BTreeMap::new();
    for (key, value) in &args.label {
        if labels.insert(key.clone(), value.clone()).is_some() {
            return Err(EngineError::usage(format!("--label {key} is given twice"))
                .hint("create one token for each value"));
        }
    }
    let body = NewToken {
        name: args.name.clone(),
        role: serde_json::from_value(args.role.into()).map_err(EngineError::usage)?,
        labels,
        commands: args.command.into_iter().collect(),
        allow_shell: args.allow_shell,
        allow_cql: args.allow_cql,
        allow_stress: args.allow_stress,
        expires_in: args.expires_in,
        person: args.person,
        certificate: args.certificate.as_deref().map(certificate_digest).transpose()?,
    };
    if body.person.is_some() {
        super::login::check_knows_people(client)?;
    }
    let token = client.post::<Token>("/tokens", &body)?;
    let owner = token.person.as_ref().map(|person| format!(" for {}", cell(person)));
    eprint_line(&format!(
        "quorate: created token {}{}, valid until {} UTC; its secret is shown only once",
        args.name,
        owner.unwrap_or_default(),
        time_cell(&token.expires)
    ));
    print_line(&cell(&token.secret));
    Ok(())
}

/// Returns the SHA-256 of the first certificate of a PEM file, in DER, as the server sees it.
fn certificate_digest(path: &Path) -> Result<String, EngineError> {
    let cannot_read = |why: &dyn std::fmt::Display| {
        EngineError::usage(format!("--certificate: cannot read {}: {why}", path.display()))
    };
    // The file may also hold the private key.
    let mut pem = Zeroizing::new(Vec::new());
    let read = File::open(path).and_then(|file| file.take(MAX_PEM_BYTES).read_to_end(&mut pem));
    read.map_err(|error| cannot_read(&error))?;
    let certificate = Certificate::from_pem(pem.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&pem))
        .map_err(|_| cannot_read(&"expected a certificate in PEM format"))?;
    Ok(sha256_hex(certificate.der()))
}

fn list_text(tokens: &[Received<Token>], now: u64) -> String {
    let row = |token: &Received<Token>| {
        let labels =
            Vec::from_iter(token.labels.iter().map(|(key, value)| format!("{key}={value}")));
        let expires = match token.expires.as_ref().and_then(Timestamp::to_ms) {
            None => "never".into(),
            // With the time of day, the cell would be wrapped on a page of the usual width.
            Some(at) if at <= now => format!("{:.10} EXPIRED", time_cell(&token.expires)),
            Some(_) if token.suspended == Some(true) => {
                format!("{} SUSPENDED", time_cell(&token.expires))
            }
            Some(_) => time_cell(&token.expires),
        };
        let yes_no = |is_set: bool| String::from(if is_set { "yes" } else { "no" });
        [
            match &token.person {
                Some(person) => format!("{} ({})", cell(&token.name), cell(person)),
                None => cell(&token.name),
            },
            cell(&token.role),
            joined(&labels).unwrap_or("all".into()),
            joined(&token.commands).unwrap_or("all".into()),
            yes_no(token.allow_shell),
            yes_no(token.allow_cql),
            yes_no(token.allow_stress),
            yes_no(token.certificate.is_some()),
            joined(&token.makers).unwrap_or("-".into()),
            expires,
        ]
    };
    let titles = [
        "TOKEN",
        "ROLE",
        "CLUSTERS",
        "COMMANDS",
        "SHELL",
        "CQL",
        "STRESS",
        "CERTIFICATE",
        "MADE BY",
        "EXPIRES (UTC)",
    ];
    titled_table(titles, tokens.iter().map(row))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::received::received;

    #[test]
    fn list_shows_scope_and_expiry() {
        let tokens = [
            json!({ "name": "admin", "role": "admin", "allow_shell": true, "allow_cql": true }),
            json!({
                "name": "ci", "role": "operator", "labels": { "env": "test" },
                "commands": ["repair"], "certificate": "ab", "expires": "1970-01-02T00:00:00.000Z",
                "makers": ["ann"],
            }),
        ];
        assert_eq!(
            list_text(&tokens.map(received), 86_400_000),
            "TOKEN  ROLE      CLUSTERS  COMMANDS  SHELL  CQL  STRESS  CERTIFICATE  MADE BY  EXPIRES (UTC)\n\
             admin  admin     all       all       yes    yes  no      no           -        never\n\
             ci     operator  env=test  repair    no     no   no      yes          ann      1970-01-02 EXPIRED"
        );
    }

    #[test]
    fn digest_covers_der_of_first_certificate() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let block = |kind, body| format!("-----BEGIN {kind}-----\n{body}\n-----END {kind}-----\n");
        let key = block("PRIVATE KEY", "a2V5");
        let chain = [key.clone(), block("CERTIFICATE", "b25l"), block("CERTIFICATE", "dHdv")];
        std::fs::write(file.path(), chain.concat()).unwrap();
        assert_eq!(certificate_digest(file.path()).unwrap(), sha256_hex(b"one"));
        std::fs::write(file.path(), key).unwrap();
        assert!(certificate_digest(file.path()).unwrap_err().message.contains("PEM format"));
    }
}
