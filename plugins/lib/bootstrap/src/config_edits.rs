//! The edits that turn a donor's configuration into a new node's. No input or output.
pub(crate) use quorate_confedit::is_true;
use quorate_confedit::{Refusal, Yaml};
use quorate_membership::endpoint::{Endpoint, same};

/// System properties (after `-Dcassandra.`) that change how a node joins. They are never copied.
pub(crate) const JOIN_PROPERTIES: [&str; 12] = [
    "replace_address",
    "replace_address_first_boot",
    "replace_node",
    "replace_token",
    "initial_token",
    "auto_bootstrap",
    "allow_unsafe_replace",
    "allow_unsafe_join",
    "join_ring",
    "write_survey",
    "consistent.rangemovement",
    "override_decommission",
];
/// The first of these keys that is set holds the address that gossip shows.
pub(crate) const GOSSIP_KEYS: [&str; 2] = ["broadcast_address", "listen_address"];
pub(crate) const TRANSPORT_KEY: &str = "start_native_transport";
const CLIENT_KEYS: [&str; 2] = ["broadcast_rpc_address", "rpc_address"];
/// Addresses that mean the same on every machine.
pub(crate) const NEUTRAL: [&str; 5] = ["0.0.0.0", "::", "localhost", "127.0.0.1", "::1"];

/// Returns a setting, or `None` if it is unset or not a single value.
pub(crate) fn setting<'a>(yaml: &'a Yaml, key: &str) -> Option<&'a str> {
    yaml.scalar(key).ok().flatten().filter(|value| !value.is_empty())
}

/// Returns an address as a YAML value.
pub(crate) fn quote_address(address: &str) -> String {
    if address.contains(':') { format!("'{address}'") } else { address.into() }
}

/// The result of [`set_addresses`].
#[derive(Default)]
pub(crate) struct AddressChanges {
    /// Each address or name of the donor, with the new host's.
    pub(crate) pairs: Vec<(String, String)>,
    /// Keys that hold a second address of the donor, for which the new host's is unknown.
    pub(crate) unknown: Vec<&'static str>,
}

/// Replaces the donor's addresses. An address on a second network comes from the host's `own` file.
pub(crate) fn set_addresses(
    yaml: &mut Yaml,
    own: Option<&Yaml>,
    donor: &str,
    host: &str,
) -> Result<AddressChanges, Refusal> {
    let alias = GOSSIP_KEYS.iter().find_map(|key| setting(yaml, key)).unwrap_or(donor).to_owned();
    let mut changes = AddressChanges::default();
    changes.pairs.push((donor.into(), host.into()));
    for key in GOSSIP_KEYS.into_iter().chain(CLIENT_KEYS) {
        let Some(old) = setting(yaml, key).map(str::to_owned) else { continue };
        let new = match own.and_then(|own| setting(own, key)) {
            // Behind NAT, a literal address may not be the one that gossip shows.
            _ if old == alias && Endpoint::parse(&old).ip().is_none() || same(&old, donor) => host,
            _ if NEUTRAL.contains(&old.as_str()) => continue,
            Some(own) if own != old && !NEUTRAL.contains(&own) => own,
            _ => {
                changes.unknown.push(key);
                continue;
            }
        };
        yaml.set(key, &quote_address(new))?;
        changes.pairs.push((old, new.into()));
    }
    Ok(changes)
}

/// Makes a node stream its data at its first start, given seeds that do not include it.
pub(crate) fn enable_bootstrap(yaml: &mut Yaml, seeds: &[String]) -> Result<(), Refusal> {
    yaml.unset("auto_bootstrap")?;
    yaml.unset("initial_token")?;
    yaml.set_seeds(seeds)
}

/// Replaces an address or a path wherever it is not part of a longer name.
pub(crate) fn replace_word(text: &str, old: &str, new: &str) -> String {
    let is_name = |c: char| c.is_alphanumeric() || "._-".contains(c);
    let (mut result, mut copied) = (String::new(), 0);
    for (start, _) in text.match_indices(old) {
        let end = start + old.len();
        if !text[..start].ends_with(is_name) && !text[end..].starts_with(is_name) {
            result.extend([&text[copied..start], new]);
            copied = end;
        }
    }
    result + &text[copied..]
}

/// Replaces the donor's addresses in a JVM file.
pub(crate) fn replace_addresses(text: &str, pairs: &[(String, String)]) -> String {
    pairs.iter().fold(text.to_owned(), |text, (old, new)| {
        // A short host name such as `cassandra` may also be an ordinary word.
        let prefix = if old.contains(['.', ':']) { "" } else { "-Djava.rmi.server.hostname=" };
        replace_word(&text, &format!("{prefix}{old}"), &format!("{prefix}{new}"))
    })
}

/// Removes [`JOIN_PROPERTIES`] from cassandra-env.sh or a file of JVM options. The rest of a line
/// stays, since a shell's `if` needs its body.
pub(crate) fn remove_join_properties(text: &str) -> Result<String, Refusal> {
    let mut result = String::new();
    for (index, line) in text.split_inclusive('\n').enumerate() {
        let (mut rest, is_comment) = (line, line.trim_start().starts_with('#'));
        while let Some((before, after)) = rest.split_once("-Dcassandra.").filter(|_| !is_comment) {
            let end = after.find(|c: char| c.is_whitespace() || "\"';".contains(c));
            let (option, tail) = after.split_at(end.unwrap_or(after.len()));
            let name = option.split('=').next().unwrap_or(option);
            result.push_str(before);
            if !JOIN_PROPERTIES.contains(&name) {
                result.extend(["-Dcassandra.", option]);
            } else if option.ends_with('=') || option.contains(['(', ')', '`', '\\']) {
                let why = format!("cannot remove -Dcassandra.{name} safely; remove it by hand");
                return Err(Refusal { line: Some(index + 1), why });
            }
            rest = tail;
        }
        result.push_str(rest);
    }
    Ok(result)
}

/// Returns whether nodes encrypt any of the traffic between them.
pub(crate) fn encrypts_internode(yaml: &Yaml) -> bool {
    setting(yaml, "server_encryption_options.internode_encryption").is_some_and(|it| it != "none")
}

/// Returns the TLS stores that Cassandra loads at its start, as the file names them.
pub(crate) fn tls_stores(yaml: &Yaml) -> Vec<&str> {
    let is_on = |key| setting(yaml, key).is_some_and(is_true);
    let clients = is_on("client_encryption_options.enabled");
    let verifies_clients = clients && is_on("client_encryption_options.require_client_auth");
    let stores = [
        ("server_encryption_options.keystore", encrypts_internode(yaml)),
        ("server_encryption_options.outbound_keystore", encrypts_internode(yaml)),
        ("server_encryption_options.truststore", encrypts_internode(yaml)),
        ("client_encryption_options.keystore", clients),
        ("client_encryption_options.truststore", verifies_clients),
    ];
    stores.into_iter().filter_map(|(key, is_used)| setting(yaml, key).filter(|_| is_used)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn donor_name_and_address_are_replaced() {
        let text = "listen_address: db1 # ours\nrpc_address: 0.0.0.0\n\
                    broadcast_rpc_address: 192.0.2.1\n";
        let mut yaml = Yaml::parse(text).unwrap();
        let changes = set_addresses(&mut yaml, None, "192.0.2.1", "192.0.2.4").unwrap();
        assert_eq!(yaml.text(), text.replace("2.1", "2.4").replace("db1", "192.0.2.4"));
        let jvm = "-Djava.rmi.server.hostname=db1 /db1 192.0.2.1:80 192.0.2.10";
        assert_eq!(
            replace_addresses(jvm, &changes.pairs),
            "-Djava.rmi.server.hostname=192.0.2.4 /db1 192.0.2.4:80 192.0.2.10"
        );
    }

    #[test]
    fn second_network_needs_own_address() {
        for (own, is_known) in [("localhost", false), ("10.0.0.1", false), ("10.0.0.4", true)] {
            let text = "listen_address: 10.0.0.1\n";
            let mut yaml = Yaml::parse(text).unwrap();
            let own = Yaml::parse(&format!("listen_address: {own}\n")).unwrap();
            let changes = set_addresses(&mut yaml, Some(&own), "192.0.2.1", "192.0.2.4").unwrap();
            assert_eq!(changes.unknown.is_empty(), is_known);
            assert_eq!(yaml.text().contains("10.0.0.4"), is_known);
        }
    }

    #[test]
    fn only_paths_below_home_move() {
        let moved = replace_word("/opt/c/data /opt/c2 /x/opt/c file:///opt/c", "/opt/c", "/n");
        assert_eq!(moved, "/n/data /opt/c2 /x/opt/c file:///n");
    }

    #[test]
    fn join_properties_are_removed() {
        let text = "#-Dcassandra.join_ring=true|false\n-Dcassandra.initial_token=1,2\n\
                    O=\"$O -Dcassandra.replace_address=$OLD -Dcassandra.ring_delay_ms=5\"\n";
        assert_eq!(
            remove_join_properties(text).unwrap(),
            "#-Dcassandra.join_ring=true|false\n\nO=\"$O  -Dcassandra.ring_delay_ms=5\"\n"
        );
        let computed = remove_join_properties("\nO=\"-Dcassandra.replace_address=$(cat old)\"");
        assert_eq!(computed.unwrap_err().line, Some(2));
    }

    #[test]
    fn unused_tls_stores_are_not_required() {
        let text = "server_encryption_options: {internode_encryption: none, keystore: a}\n\
                    client_encryption_options: {enabled: true, keystore: b, truststore: c}\n";
        assert_eq!(tls_stores(&Yaml::parse(text).unwrap()), ["b"]);
        assert_eq!(tls_stores(&Yaml::parse(&text.replace("none", "dc")).unwrap()), ["a", "b"]);
    }
}
