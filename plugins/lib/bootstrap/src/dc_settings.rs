//! The settings that the hosts of a new data center get: tokens, `--set`, and a closed CQL port.
use crate::{
    config_edits::{TRANSPORT_KEY, is_true, quote_address, setting},
    installation::in_file,
    token_settings::{self, BY_FACTOR_KEY, BY_KEYSPACE_KEY},
    tokens::{REPLICAS, TokenLayout, token},
};
use quorate_confedit::{Refusal, Yaml};
use quorate_lifecycle::{
    Line, Release,
    settings::{self, Support},
};
use quorate_membership::endpoint::Endpoint;
use quorate_sdk::{Args, Failure, Host, Node, NodeFacts};

pub(crate) const DEFAULT_TOKENS: i64 = 16;
/// Cassandra's own limit.
const MAX_TOKENS: i64 = 1536;
const MAX_IMBALANCE_PERCENT: usize = 10;

/// The values of `--num-tokens` and `--set`.
pub(crate) struct DcSettings {
    token_count: u64,
    /// The command has no `--num-tokens`, because a backup's tokens replace these later.
    pub(crate) is_for_restore: bool,
    pub(crate) keeps_config: bool,
    values: Vec<(String, String)>,
}

impl DcSettings {
    pub(crate) fn read(args: &Args) -> Result<Self, Failure> {
        let given = args.integer("num-tokens")?;
        let count = given.unwrap_or(DEFAULT_TOKENS);
        if !(1..=MAX_TOKENS).contains(&count) {
            return Err(Failure::usage(format!("--num-tokens must be from 1 to {MAX_TOKENS}"))
                .for_argument("num-tokens"));
        }
        let mut values: Vec<(String, String)> = Vec::new();
        for text in args.texts("set")? {
            if settings::holds_secret(&text) {
                let why = "--set takes no passwords, because the journal stores its values";
                return Err(Failure::usage(why).for_value("set", &text));
            }
            let (key, value) = text.split_once('=').ok_or_else(|| {
                Failure::usage(format!("--set {text}: expected KEY=VALUE")).for_value("set", &text)
            })?;
            let refuse =
                |why: &str| Failure::usage(format!("--set {key}: {why}")).for_value("set", key);
            Yaml::parse("").and_then(|mut it| it.set(key, value)).map_err(|it| refuse(&it.why))?;
            reserved(key, value).map_or(Ok(()), |why| Err(refuse(why)))?;
            let names = settings::other_names(key);
            if values.iter().any(|(other, _)| other == key || names.contains(&other.as_str())) {
                return Err(refuse("this setting is given twice"));
            }
            values.push((key.into(), value.into()));
        }
        Ok(Self {
            token_count: count.unsigned_abs(),
            is_for_restore: given.is_none(),
            keeps_config: args.flag("keep-config")?,
            values,
        })
    }

    /// Refuses `--set` for a top-level key.
    pub(crate) fn forbid(&self, key: &str, why: &str) -> Result<(), Failure> {
        match self.values.iter().any(|(name, _)| settings::top(name) == key) {
            true => Err(Failure::usage(format!("--set {key}: {why}")).for_value("set", key)),
            false => Ok(()),
        }
    }

    /// Refuses keys with which the release would not start.
    pub(crate) fn check_keys(&self, release: &Release) -> Result<(), Failure> {
        let mut keys = self.values.iter().map(|(key, _)| key);
        keys.find(|key| settings::support(key, release) == Support::Rejected).map_or(
            Ok(()),
            |key| {
                let advice = settings::advice(key, release.line());
                Err(Failure::usage(format!(
                    "--set: Cassandra {release} has no setting {key}{advice}"
                ))
                .for_value("set", key))
            },
        )
    }

    /// Edits the cassandra.yaml of the run's node, which is one of the job's new `hosts`.
    pub(crate) fn apply(
        &self,
        node: &Node<impl Host>,
        hosts: &[&NodeFacts],
        release: &Release,
        yaml: &mut Yaml,
    ) -> Result<(), Failure> {
        self.check_keys(release)?;
        let (host, refused) = (node.facts(), in_file("cassandra.yaml"));
        let layout = TokenLayout::new(hosts, &host.data_center);
        if !self.keeps_config {
            set_allocator(yaml, release, layout.rack_count).map_err(&refused)?;
        }
        self.set_values(yaml, host).map_err(&refused)?;
        if setting(yaml, "start_rpc").is_some_and(is_true) {
            node.warn("Thrift stays off on this node; `quorate configure` can set start_rpc later");
            yaml.set("start_rpc", "false").map_err(&refused)?;
        }
        if self.is_for_restore && self.keeps_config {
            return Ok(());
        }
        yaml.set("num_tokens", &self.token_count.to_string()).map_err(&refused)?;
        if !self.is_for_restore && !token_settings::chosen(yaml).is_empty() {
            node.warn("this host takes its own initial_token, so the ring may be uneven");
            return Ok(());
        }
        let positions = layout.positions(host, self.token_count).ok_or_else(|| {
            Failure::new("refused", format!("{} is not a new host of this job", host.key))
        })?;
        let partitioner = setting(yaml, "partitioner").unwrap_or("a missing partitioner");
        let tokens: Option<Vec<_>> = positions.iter().map(|it| token(partitioner, *it)).collect();
        let tokens = tokens.ok_or_else(|| {
            Failure::new("configuration", format!("cannot compute tokens for {partitioner}"))
        })?;
        token_settings::set_for_job(yaml, &tokens).map_err(refused)
    }

    fn set_values(&self, yaml: &mut Yaml, host: &NodeFacts) -> Result<(), Refusal> {
        for (key, value) in &self.values {
            // Cassandra refuses a file that has two names of one setting.
            settings::other_names(key).into_iter().try_for_each(|name| yaml.unset(name))?;
            yaml.set(key, value)?;
            if key == "rpc_address" && setting(yaml, "broadcast_rpc_address").is_none() {
                let address = Endpoint::parse(&host.address).host;
                yaml.set("broadcast_rpc_address", &quote_address(&address))?;
            }
        }
        yaml.set(TRANSPORT_KEY, "false")
    }
}

/// Says why `--set` cannot have this setting.
fn reserved(key: &str, value: &str) -> Option<&'static str> {
    Some(match settings::top(key) {
        "num_tokens" => "use --num-tokens",
        "rpc_address" if value == "0.0.0.0" => return None,
        "rpc_address"
        | "rpc_interface"
        | "broadcast_rpc_address"
        | "listen_address"
        | "listen_interface"
        | "broadcast_address" => {
            "each host needs its own address, which --config-script can change"
        }
        "cluster_name" | "seed_provider" | "initial_token" | "auto_bootstrap" | "start_rpc"
        | TRANSPORT_KEY => "the job sets this itself",
        _ => return None,
    })
}

/// Sets the allocator for the nodes that `grow` adds later. It fails if there are several racks,
/// but fewer than replicas.
fn set_allocator(yaml: &mut Yaml, release: &Release, racks: usize) -> Result<(), Refusal> {
    let factor = if racks == 1 { REPLICAS } else { racks.min(REPLICAS) };
    yaml.unset(BY_KEYSPACE_KEY)?;
    match release.line() >= Line(4, 0) {
        true => yaml.set(BY_FACTOR_KEY, &factor.to_string()),
        false if factor == REPLICAS => yaml.set(BY_KEYSPACE_KEY, "system_auth"),
        false => Ok(()),
    }
}

/// Warns, on the first host of a data center, if no tokens can give its nodes even shares.
pub(crate) fn warn_of_uneven_racks(node: &Node<impl Host>, hosts: &[&NodeFacts]) {
    let name = &node.facts().data_center;
    let first = hosts.iter().find(|it| it.data_center == *name);
    let percent = TokenLayout::new(hosts, name).imbalance_percent();
    if percent > MAX_IMBALANCE_PERCENT && first.is_some_and(|it| it.key == node.facts().key) {
        node.warn(&format!(
            "the racks of {name} differ in size: with {REPLICAS} replicas, a node's share of the \
             data is up to {percent}% from the mean"
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::facts;

    fn read(set: &[&str]) -> Result<DcSettings, Failure> {
        DcSettings::read(&Args::new([("set".into(), set.to_vec().into())].into()))
    }

    #[test]
    fn unsafe_settings_are_refused() {
        for (set, expected) in [
            (&["start_native_transport=true"][..], "the job sets this itself"),
            (&["rpc_address=192.0.2.1"], "its own address"),
            (&["client_encryption_options={keystore_password: x}"], "no passwords"),
            (&["a=1\nstart_rpc: true"], "line break"),
            (&["concurrent_reads"], "KEY=VALUE"),
            (&["request_timeout=1s", "request_timeout_in_ms=5"], "twice"),
        ] {
            let message = read(set).err().unwrap().message;
            assert!(message.contains(expected), "{message}");
        }
    }

    #[test]
    fn values_leave_a_file_that_starts() {
        let mut yaml = Yaml::parse("request_timeout: 10s\n").unwrap();
        let settings = read(&["request_timeout_in_ms=5", "rpc_address=0.0.0.0"]).unwrap();
        settings.set_values(&mut yaml, &facts("--")).unwrap();
        assert!(!yaml.has("request_timeout"));
        assert_eq!(setting(&yaml, "broadcast_rpc_address"), Some("192.0.2.1"));
    }

    #[test]
    fn allocator_fits_release_and_racks() {
        for (release, racks, expected) in [
            ("5.0.4", 1, [Some("3"), None]),
            ("4.0.17", 2, [Some("2"), None]),
            ("3.11.19", 4, [None, Some("system_auth")]),
            ("3.11.19", 2, [None, None]),
        ] {
            let mut yaml = Yaml::parse("a: 1\nallocate_tokens_for_keyspace: old\n").unwrap();
            set_allocator(&mut yaml, &Release::parse(release).unwrap(), racks).unwrap();
            assert_eq!([BY_FACTOR_KEY, BY_KEYSPACE_KEY].map(|key| setting(&yaml, key)), expected);
        }
    }
}
