//! Finds and removes passwords in CQL text.
//!
//! A mistyped statement holds a real password too. So from the point at which a password may
//! follow, only known keywords are kept, instead of only the expected literal being removed.
use crate::cql_tokens::{Token, TokenKind, tokens};

const MASK: &str = "'***'";

/// Keywords and columns that a password follows.
const SECRET_WORDS: &[&str] = &["PASSWORD", "salted_hash"];

/// The words of role statements that are not secret.
const ROLE_WORDS: &str = "WITH AND = ; PASSWORD HASHED GENERATED OPTIONS LOGIN SUPERUSER \
                          NOSUPERUSER TRUE FALSE ACCESS TO FROM ALL DATACENTERS CIDRS";

/// Returns `true` if the text may hold a password, its hash, or the `OPTIONS` of a role.
pub fn cql_has_secret(text: &str) -> bool {
    redact_cql(text) != text
}

/// Returns the statement with `'***'` in place of everything that may be secret. Text without a
/// secret is returned unchanged.
pub fn redact_cql(statement: &str) -> String {
    let all: Vec<Token<'_>> = tokens(statement).collect();
    let code: Vec<Token<'_>> = all.iter().copied().filter(Token::is_code).collect();
    // With a quote missing, the inside and the outside of quotes are swapped.
    let is_malformed = code.last().is_some_and(|last| last.kind == TokenKind::Unclosed)
        && statement.to_ascii_lowercase().contains("password");
    let (mut redacted, mut seen) = (String::new(), 0);
    let (mut is_sensitive, mut has_masked, mut in_list, mut in_insert) =
        (false, false, false, false);
    for token in &all {
        let (before, after) = (&code[..seen], &code[(seen + 1).min(code.len())..]);
        let follows = |words: &[&str]| before.last().is_some_and(|last| last.is_any(words));
        in_list |= token.text == "{" && follows(&["DATACENTERS", "CIDRS"]) && !has_masked;
        in_insert |= token.is_any(&["INSERT"]);
        is_sensitive |=
            is_malformed && matches!(token.kind, TokenKind::Quoted | TokenKind::Unclosed);
        let is_harmless = token.kind == TokenKind::Space
            || ROLE_WORDS.split(' ').any(|word| token.is_any(&[word]))
            || in_list && !is_malformed;
        if quotes_a_password(token) || is_sensitive && !is_harmless {
            has_masked = true;
            match redacted.trim_end().ends_with(MASK) {
                true => redacted.truncate(redacted.trim_end().len()),
                false => redacted.push_str(MASK),
            }
        } else {
            redacted.push_str(token.text);
        }
        if !token.is_code() {
            continue;
        }
        seen += 1;
        in_list &= token.text != "}" && !token.is_any(SECRET_WORDS);
        let has_value = after.first().is_some_and(|next| {
            next.text == "=" || matches!(next.kind, TokenKind::Quoted | TokenKind::Unclosed)
        });
        is_sensitive |= is_role_name(before, token)
            || SECRET_WORDS
                .iter()
                .any(|word| token.text.trim_matches('"').eq_ignore_ascii_case(word))
                && (has_value || in_insert || follows(&["WITH", "HASHED"]));
        // After a mask, a semicolon may be a part of a password without quotes.
        if token.text == ";" && !has_masked {
            (is_sensitive, in_list, in_insert) = (false, false, false);
        }
    }
    redacted
}

/// Returns `true` if `token` is the name in `CREATE ROLE`, `ALTER USER` and the like.
fn is_role_name(before: &[Token<'_>], token: &Token<'_>) -> bool {
    let is_condition = |token: &Token<'_>| token.is_any(&["IF", "NOT", "EXISTS"]);
    let mut head = before.iter().rev().take(5).skip_while(|token| is_condition(token));
    !is_condition(token)
        && head.next().is_some_and(|noun| noun.is_any(&["ROLE", "USER"]))
        && head.next().is_some_and(|verb| verb.is_any(&["CREATE", "ALTER"]))
}

/// Returns `true` for a comment or a quote that has `password =`, `password '` or `password":`.
fn quotes_a_password(token: &Token<'_>) -> bool {
    let lower = token.text.to_ascii_lowercase();
    let inside = lower.strip_suffix('\'').unwrap_or(&lower);
    inside.split("password").skip(1).any(|rest| {
        let is_json_key = rest.strip_prefix('"').is_some_and(|it| it.trim_start().starts_with(':'));
        is_json_key || rest.trim_start().starts_with(['=', '\''])
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_and_options_are_masked() {
        let cases = [
            (
                "CREATE ROLE IF NOT EXISTS bob WITH password = 'it''s' AND LOGIN = true",
                "CREATE ROLE IF NOT EXISTS bob WITH password = '***' AND LOGIN = true",
            ),
            (
                "ALTER USER 'b' WITH HASHED PASSWORD $$x$$;",
                "ALTER USER 'b' WITH HASHED PASSWORD '***';",
            ),
            ("ALTER ROLE b WITH OPTIONS = { 'k' : 'v' }", "ALTER ROLE b WITH OPTIONS = '***'"),
        ];
        for (statement, expected) in cases {
            assert_eq!(redact_cql(statement), expected);
            assert!(cql_has_secret(statement));
        }
    }

    #[test]
    fn mistyped_statements_leak_nothing() {
        let statements = [
            "CREATE ROLE bob WITH PASWORD = 'hunter2'",
            "CRATE ROLE bob WITH PASSWORD hunter2",
            "CREATE ROLE bob WITH PASSWORD = \"hunter2\"",
            "CREATE ROLE bob WITH PASSWORD = 'a'hunter2'",
            "CREATE ROLE bob WITH PASSWORD = a;hunter2",
            "CREATE ROLE bob WITH PASSWORD = a--hunter2",
            "CREATE ROLE 'bob WITH PASSWORD = 'hunter2'",
            "CRATE ROLE 'bob WITH PASSWORD = 'hunter2'",
            "CREATE ROLE b WITH ACCESS TO DATACENTERS {'a' AND PASSWORD = 'hunter2'",
            "USE k -- ALTER ROLE bob WITH PASSWORD = 'hunter2'",
            "cql \"ALTER ROLE bob WITH PASSWORD = 'hunter2'\"",
            "UPDATE system_auth.roles SET salted_hash = 'hunter2' WHERE role = 'bob'",
            "INSERT INTO users JSON '{\"password\": \"hunter2\"}'",
            "UPDATE users SET \"password\" = 'hunter2' WHERE name = 'bob'",
            "INSERT INTO users (name, password) VALUES ('bob', 'hunter2')",
        ];
        for statement in statements {
            assert!(cql_has_secret(statement), "{statement}");
            assert!(!redact_cql(statement).contains("hunter2"), "{}", redact_cql(statement));
        }
    }

    #[test]
    fn statements_without_secrets_stay_unchanged() {
        let statements = [
            "SELECT password FROM users WHERE name = 'password'",
            "CREATE TABLE users (name text PRIMARY KEY, password text)",
            "CREATE ROLE bob WITH LOGIN = true AND ACCESS TO DATACENTERS {'a', 'b'}; SELECT 'x'",
            "CREATE CUSTOM INDEX ON t (c) USING 'sai' WITH OPTIONS = {'a': 'b'}",
            "SELECT 'unclosed",
        ];
        for statement in statements {
            assert!(!cql_has_secret(statement), "{}", redact_cql(statement));
        }
    }
}
