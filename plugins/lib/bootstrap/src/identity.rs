//! Keeps a host's own TLS stores and JMX name in a copied configuration, and finds what still names
//! the donor. No input or output.
use crate::config_edits::{NEUTRAL, encrypts_internode, is_true, setting};
use core::ops::Range;
use quorate_confedit::{Refusal, Yaml};
use quorate_membership::endpoint::{Endpoint, same};

/// The settings that belong to each store. The cluster decides whether and how TLS is used.
const STORE_KEYS: [&[&str]; 2] = [
    &[
        "keystore",
        "keystore_password",
        "outbound_keystore",
        "outbound_keystore_password",
        "store_type",
        "ssl_context_factory",
    ],
    &["truststore", "truststore_password"],
];
const HOST_OPTIONS: [&str; 2] =
    ["-Djava.rmi.server.hostname", "-Dcom.sun.management.jmxremote.host"];
const STORE_OPTIONS: [&str; 2] = ["-Djavax.net.ssl.keyStore", "-Djavax.net.ssl.trustStore"];

/// Takes the stores and their passwords from the host's `own` file, unless they are the stock ones.
pub(crate) fn keep_stores(yaml: &mut Yaml, own: &Yaml) -> Result<(), Refusal> {
    let is_on = |key| setting(own, key).is_some_and(is_true);
    let mut kept = Vec::new();
    for (section, is_used) in [
        ("server_encryption_options", encrypts_internode(own)),
        ("client_encryption_options", is_on("client_encryption_options.enabled")),
    ] {
        for keys in STORE_KEYS {
            let is_own = match setting(own, &format!("{section}.{}", keys[0])) {
                Some(path) => is_used || !path.ends_with(&format!("conf/.{}", keys[0])),
                None => own.has(&format!("{section}.ssl_context_factory")),
            };
            kept.extend(keys.iter().filter(|_| is_own).map(|key| format!("{section}.{key}")));
        }
    }
    if is_on("transparent_data_encryption_options.enabled") {
        let keys = ["key_alias", "key_provider"];
        kept.extend(keys.map(|key| format!("transparent_data_encryption_options.{key}")));
    }
    for key in kept {
        match own.one_line(&key)? {
            value if value == yaml.one_line(&key)? => {}
            Some(value) => yaml.set(&key, &value)?,
            None => yaml.unset(&key)?,
        }
    }
    Ok(())
}

/// Returns whether a JVM file has an option that differs from host to host.
pub(crate) fn has_host_options(text: &str) -> bool {
    HOST_OPTIONS.iter().chain(&STORE_OPTIONS).any(|name| last_value(text, name).is_some())
}

/// The edit of a donor's JVM files for one host.
pub(crate) struct JvmIdentity<'a> {
    /// The text of the host's own JVM files.
    pub(crate) own: &'a str,
    /// The host's addresses, beginning with the one that gossip shows.
    pub(crate) addresses: &'a [String],
    /// The donor's names. Those that an edit finds are added.
    pub(crate) donor_names: &'a mut Vec<String>,
}

impl JvmIdentity<'_> {
    /// Puts the host's values into a file. Returns the options for which that is not possible.
    pub(crate) fn apply(&mut self, text: &mut String) -> Vec<String> {
        let mut failed = Vec::new();
        for option in HOST_OPTIONS {
            if !self.set_host(text, option) {
                failed.push(option.into());
            }
        }
        for store in STORE_OPTIONS {
            if last_value(self.own, store).is_some() && last_value(text, store).is_some() {
                let options = ["", "Password", "Type"].map(|part| format!("{store}{part}"));
                failed.extend(options.into_iter().filter(|option| !self.keep(text, option)));
            }
        }
        failed
    }

    /// Returns `false` if the option has a second address of the donor, and the host has none.
    fn set_host(&mut self, text: &mut String, option: &str) -> bool {
        let is_specific = |value: &&str| is_literal(value) && !NEUTRAL.contains(value);
        let is_name = |value: &str| Endpoint::parse(value).ip().is_none();
        let own = last_value(self.own, &source_of(self.own, option)).filter(is_specific);
        for place in places(text, &source_of(text, option)).into_iter().rev() {
            let Some(old) = Some(&text[place.clone()]).filter(is_specific) else { continue };
            let is_replaced = self.addresses.iter().any(|address| address == old);
            self.donor_names.extend((!is_replaced).then(|| old.to_owned()));
            let is_donors = |own: &str| self.donor_names.iter().any(|name| same(name, own));
            let new = match own.filter(|own| !is_donors(own)) {
                Some(own) if is_name(own) || !is_replaced => own,
                _ if is_replaced => continue,
                _ if is_name(old) => &self.addresses[0],
                _ => return false,
            };
            text.replace_range(place, new);
        }
        true
    }

    /// Returns `false` if the host has another value that cannot be moved between the files.
    fn keep(&self, text: &mut String, option: &str) -> bool {
        let own = last_value(self.own, &source_of(self.own, option));
        let source = source_of(text, option);
        if own == last_value(text, &source) {
            return true;
        }
        let places = places(text, &source);
        for place in places.iter().rev() {
            let Some(own) = own else { return false };
            // Both paths may begin with the same variable, such as $CASSANDRA_CONF.
            let old = &text[place.clone()];
            let (old_rest, own_rest) = match old.split_once('/').zip(own.split_once('/')) {
                Some((old, own)) if old.0 == own.0 => (old.1, own.1),
                _ => (old, own),
            };
            if !is_literal(old_rest) || !is_literal(own_rest) {
                return false;
            }
            text.replace_range(place.clone(), own);
        }
        !places.is_empty()
    }
}

/// Returns a line of a shell script or of JVM options without its comment.
pub(crate) fn without_comment(line: &str) -> &str {
    let starts_word = |at: &usize| *at == 0 || line[..*at].ends_with(char::is_whitespace);
    &line[..line.match_indices('#').map(|(at, _)| at).find(starts_word).unwrap_or(line.len())]
}

/// Finds the values of an option or of a shell variable, without their quotes.
fn places(text: &str, name: &str) -> Vec<Range<usize>> {
    let (mut found, mut offset, prefix) = (Vec::new(), 0, format!("{name}="));
    for line in text.split_inclusive('\n') {
        let code = without_comment(line);
        for (at, _) in code.match_indices(&prefix) {
            if !code[..at].ends_with(is_variable_char) {
                let rest = code[at + prefix.len()..].trim_start_matches(['"', '\'']);
                let word = rest.split(char::is_whitespace).next().unwrap_or_default();
                let value = word.trim_end_matches(';').trim_end_matches(['"', '\'']);
                let start = offset + code.len() - rest.len();
                if found.last().is_none_or(|last: &Range<usize>| last.end <= start) {
                    found.push(start..start + value.len());
                }
            }
        }
        offset += line.len();
    }
    found
}

fn last_value<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    places(text, name).pop().map(|place| &text[place])
}

/// Returns the variable of this text from which an option gets its whole value, or else the option.
fn source_of(text: &str, option: &str) -> String {
    let variable = last_value(text, option).and_then(|value| value.strip_prefix('$'));
    let is_set = |name: &&str| name.chars().all(is_variable_char) && !places(text, name).is_empty();
    variable.map(|name| name.trim_matches(['{', '}'])).filter(is_set).unwrap_or(option).into()
}

fn is_variable_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Returns whether a value means the same with and without quotes.
fn is_literal(value: &str) -> bool {
    !value.is_empty() && !value.contains(|c| "$`\\\"';&|<>()".contains(c))
}

/// Returns the words that name only the donor: its addresses, and its names with and without their
/// domain.
pub(crate) fn donor_words(donor_names: &[String], own_names: &[String]) -> Vec<String> {
    let forms = |name: &String| {
        let name = Endpoint::parse(name);
        let short = name.host.split_once('.').filter(|_| name.ip().is_none());
        short.map(|(short, _)| short.to_owned()).into_iter().chain([name.host.clone()])
    };
    let own = Vec::from_iter(own_names.iter().flat_map(forms));
    // A name such as `cassandra`, or the `1` of `1.db.example.com`, is also an ordinary value.
    let is_ordinary =
        |word: &str| word.chars().all(char::is_alphabetic) || word.chars().all(char::is_numeric);
    let is_distinct = |word: &String| !own.contains(word) && !is_ordinary(word);
    donor_names.iter().flat_map(forms).filter(is_distinct).collect()
}

/// Returns whether a text has one of the words, and not as a part of a longer name or number.
pub(crate) fn mentions(text: &str, words: &[String]) -> bool {
    let text = text.to_ascii_lowercase();
    words.iter().flat_map(|word| text.match_indices(word.as_str())).any(|(at, word)| {
        let after = &text[at + word.len()..];
        !text[..at].ends_with(char::is_alphanumeric)
            && !after.starts_with(char::is_alphanumeric)
            && !after.strip_prefix('.').is_some_and(|rest| rest.starts_with(char::is_numeric))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the edited text, or the options that failed. `H` and `K` stand for two options.
    fn edit(donor: &str, own: &str) -> String {
        let expand = |text: &str| text.replace('H', HOST_OPTIONS[0]).replace('K', STORE_OPTIONS[0]);
        let (mut text, own, addresses) = (expand(donor), expand(own), ["192.0.2.4".into()]);
        let failed = JvmIdentity { own: &own, addresses: &addresses, donor_names: &mut Vec::new() }
            .apply(&mut text);
        let result = if failed.is_empty() { text } else { format!("failed: {}", failed.join(" ")) };
        result.replace(HOST_OPTIONS[0], "H").replace(STORE_OPTIONS[0], "K")
    }

    #[test]
    fn jvm_options_get_the_hosts_values() {
        for (donor, own, expected) in [
            ("O=\"$O H=db1.test\"", "H=db2.test", "O=\"$O H=db2.test\""),
            ("H=db1.test", "# H=<public name>", "H=192.0.2.4"),
            ("H=alpha", "H=alpha", "H=192.0.2.4"),
            ("H=node.a1.test", "H=node.a2.test", "H=node.a2.test"),
            ("N='db1'\nH=${N}", "H=db2", "N='db2'\nH=${N}"),
            ("H=$(hostname -f)", "H=db2", "H=$(hostname -f)"),
            ("H=127.0.0.1", "H=db2", "H=127.0.0.1"),
            ("H=192.0.2.4", "H=192.0.2.9", "H=192.0.2.4"),
            ("H=203.0.113.1", "H=203.0.113.4", "H=203.0.113.4"),
            ("H=203.0.113.1", "", "failed: H"),
            ("K=$C/a KPassword=a", "K=$C/b\nKPassword=b#", "K=$C/b KPassword=b#"),
            ("K=/a KPassword=a", "", "K=/a KPassword=a"),
            ("K=/a KPassword=a", "K=/b KPassword=$(cat p)", "failed: KPassword"),
        ] {
            assert_eq!(edit(donor, own), expected, "{donor} with {own}");
        }
    }

    #[test]
    fn names_match_only_as_whole_words() {
        let names = ["db1.test", "192.0.2.1", "cassandra", "cassandra-4"].map(String::from);
        assert_eq!(donor_words(&names[..1], &["db1.other".into()]), ["db1.test"]);
        assert_eq!(donor_words(&["1.db.test".into()], &[]), ["1.db.test"]);
        let names = donor_words(&names, &[]);
        for text in ["/ssl/DB1.jks", "-Dhost=keys_db1", "192.0.2.1.p12"] {
            assert!(mentions(text, &names), "{text}");
        }
        for text in ["db10 sdb1 192.0.2.10 192", "/var/lib/cassandra", "apache-cassandra-4.1.9"] {
            assert!(!mentions(text, &names), "{text}");
        }
    }

    #[test]
    fn inline_keys_stay_and_stock_stores_do_not() {
        let parse = |body| Yaml::parse(&format!("client_encryption_options:\n{body}")).unwrap();
        let mut yaml = parse("  enabled: true\n  keystore: /shared\n");
        keep_stores(&mut yaml, &parse("  keystore: conf/.keystore\n")).unwrap();
        assert!(yaml.text().contains("/shared"));
        let pem = "  ssl_context_factory:\n    parameters:\n      key: |\n        a\"\n        b\n";
        keep_stores(&mut yaml, &parse(pem)).unwrap();
        assert!(yaml.text().contains(r#"{"parameters": {"key": "a\"\u000ab\u000a"}}"#));
        assert!(yaml.text().contains("enabled: true") && !yaml.text().contains("/shared"));
    }
}
