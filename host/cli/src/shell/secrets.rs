//! Recognises lines that may hold a secret. It works on the text, so that a line with a mistake is
//! recognised too, and prefers a false alarm to a miss.
use super::{
    line::{CQL_VERB, verb_index},
    tokens::tokenize,
};
use quorate_contract::Manifest;
use quorate_spec::{SECRET_FLAGS, SecretReference, cql_has_secret};

/// The parts of a flag's or a setting's name that mark its value as secret.
const SECRET_NAMES: [&str; 7] =
    ["password", "passwd", "passphrase", "secret", "token", "api-key", "access-key"];

/// Returns `true` if the value of this flag, variable or setting is secret.
fn is_secret_name(name: &str, commands: &[Manifest]) -> bool {
    let name = name.trim_start_matches('-');
    let own = name.rsplit('.').next().unwrap_or(name);
    let mut arguments = commands.iter().flat_map(|command| &command.arguments);
    let lower = own.to_ascii_lowercase().replace('_', "-");
    let is_harmless = lower.ends_with("file") || lower.starts_with("ask-");
    arguments.any(|argument| argument.secret && argument.name == own)
        || SECRET_FLAGS.iter().any(|(flag, _)| *flag == lower)
        || !is_harmless && SECRET_NAMES.iter().any(|part| lower.contains(part))
}

/// Returns `true` for a URL with a user's name or password, or with a query, which may be signed.
fn is_secret_url(word: &str) -> bool {
    word.split("://").skip(1).any(|rest| rest.contains(['@', '?']))
}

fn has_cql_secret(line: &str) -> bool {
    let tokens = tokenize(line);
    let verb = tokens.get(verb_index(&tokens)).filter(|verb| verb.text == CQL_VERB);
    // A statement in quotes is one word, also in the command of `run`.
    let mut quoted = tokens.iter().filter(|token| token.text.contains(char::is_whitespace));
    verb.is_some_and(|verb| cql_has_secret(&line[verb.span.end..]))
        || quoted.any(|token| {
            let lower = token.text.to_ascii_lowercase();
            cql_has_secret(&token.text) || lower.contains("with password")
        })
}

/// Returns `true` if a line may hold a secret. `commands` may declare secret arguments.
pub(super) fn has_secret(line: &str, commands: &[Manifest]) -> bool {
    let bare = line.replace(['\'', '"', '\\'], "");
    let words: Vec<&str> = bare.split_whitespace().collect();
    let is_secret = |(index, word): (usize, &&str)| {
        let (name, value) = word.split_once('=').unwrap_or((word, ""));
        if name.ends_with("-password-from") {
            // A value that names no source is probably the password itself.
            let value = if value.is_empty() { words.get(index + 1) } else { Some(&value) };
            return value.is_some_and(|it| {
                it.parse::<SecretReference>().is_err() || ["exec:echo", "exec:printf"].contains(it)
            });
        }
        let has_value = usize::from(word.starts_with('-') || word.ends_with(':'));
        let mut names = word.split('=').take(word.matches('=').count().max(has_value));
        let is_login = *word == "-pw" || *word == "-p" && bare.contains("cqlsh");
        is_login || is_secret_url(word) || names.any(|name| is_secret_name(name, commands))
    };
    ["qrt_", "qrj_", "qrm_"].iter().any(|prefix| bare.contains(prefix))
        || words.iter().enumerate().any(is_secret)
        || has_cql_secret(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_with_secrets_are_recognised() {
        let deploy = serde_json::json!({
            "name": "deploy", "version": "1.0.0", "summary": "s", "impact": "none",
            "arguments": [{"name": "licence", "help": "h", "kind": "text", "secret": true}],
        });
        let commands = [serde_json::from_value(deploy).unwrap()];
        for line in [
            "token revoke qrt_hunter2",
            "check-in token revoke qrj_hunter2",
            "restart --ssh-password hunter2",
            "restart '--jmx-password=hunter2",
            "restart --jmx-pasword x --cql-password hunter2",
            "restart --ssh-password-from hunter2",
            "restart --ssh-password-from 'exec:echo hunter2'",
            "restart --notify-url https://chat.example/hunter2",
            "upgrade --tarball-url https://ann:hunter2@example.org/c.tgz",
            "configure --set client_encryption_options.keystore_password=hunter2",
            "configure --jvm=-Djavax.net.ssl.keyStorePassword=hunter2",
            "backup --upload 'AWS_SECRET_ACCESS_KEY=hunter2 aws s3 cp'",
            "run -- nodetool -u ops -pw hunter2 status",
            "run --command 'cqlsh -u ops -p hunter2'",
            "run --command \"cqlsh -e \\\"ALTER ROLE a WITH PASSWORD = 'hunter2'\\\"\"",
            "deploy --licence hunter2",
            "cluster set prod --arg deploy.licence=hunter2",
            "@eu cql -c prod CREATE ROLE a WITH password = 'hunter2'",
            "cql \"ALTER USER a WITH PASSWORD 'hunter2'\"",
        ] {
            assert!(has_secret(line, &commands), "{line}");
        }
        for line in [
            "token create ops --role operator > ops.token",
            "restart -c prod --ssh-password-file pw --jmx-password-from env:JMX_PW",
            "restart --ask-ssh-password --notify-url-file hook",
            "upgrade --tarball-url https://example.org/c.tgz",
            "run --command 'mkdir -p /data'",
            "cql SELECT * FROM shop.orders WHERE id = 'x' AND token(id) > 1",
        ] {
            assert!(!has_secret(line, &commands), "{line}");
        }
    }
}
