//! What a caller of the server may ask for: a command, its nodes, its order and its limits.
//!
//! Unlike a [`Spec`], a request names no login, local path or local program. Its values are written
//! as on the command line.
use crate::refusal::Refusal;
use quorate_ring::parse::replication_from_flag;
use quorate_schedule::{Impact, Windows};
use quorate_spec::{
    ArgumentValue, ClusterSelection, ClusterSpec, FlagSpellings, JMX_SETTINGS, Spec, Targets,
    check_job_id, find_setting, parse_duration, parse_failure_budget, parse_max_out,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, fmt::Display, net::IpAddr};

/// The saved settings that a request may ignore. All others say how the cluster is reached.
const OPTIONAL_SETTINGS: [&str; 10] = [
    "between",
    "not-between",
    "keep",
    "rf",
    "accept-outage",
    "max-out",
    "stable",
    "round-pause",
    quorate_spec::STORE_KEY_SETTING,
    quorate_spec::HEALTH_CHECK_SETTING,
];

/// The maximum size of a request as JSON. The journal keeps a copy with each task for ever.
const MAX_REQUEST_KIB: usize = 256;

/// The names of commands, tokens and labels, as the API's schemas describe them.
pub const NAME_PATTERN: &str = "^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$";

/// The value of one of a command's own arguments.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected true, false, a string or an array of strings")]
#[schemars(inline)]
pub enum ArgumentInput {
    /// A flag.
    Flag(bool),
    /// One value.
    Text(String),
    /// The values of an argument that may be repeated.
    List(Vec<String>),
}

impl ArgumentInput {
    /// Returns the values. A flag has none.
    pub fn texts(&self) -> &[String] {
        match self {
            Self::Flag(_) => &[],
            Self::Text(text) => std::slice::from_ref(text),
            Self::List(texts) => texts,
        }
    }
}

/// One command on the nodes of a cluster. Each field is the flag of the same name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[expect(missing_docs, reason = "the flags' help describes the fields")]
#[schemars(rename = "Request")]
pub struct TaskRequest {
    #[schemars(pattern(NAME_PATTERN), extend("examples" = ["status"]))]
    pub command: String,
    /// The command's own arguments, by name. A file is `DIGEST/NAME` of a blob.
    #[serde(default, skip_serializing_if = "is_default")]
    pub arguments: BTreeMap<String, ArgumentInput>,
    /// The words after `--`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub words: Vec<String>,
    /// As `--node`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub host: Vec<String>,
    /// As `--dc`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub dc_filter: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub rack: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub except: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub without: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub strategy: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub strategy_arg: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub dc_parallel: Option<bool>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub max_concurrency: Option<u32>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub stop_after: Option<u32>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub yes_through: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub max_failures: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub node_done_pause: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub between: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub not_between: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub ignore_down_nodes: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub allow_long_down: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub keep: Vec<String>,
    /// As `--quorum-keyspace`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub keyspace: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub rf: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub accept_outage: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub max_out: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub allow_topology_change: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    #[schemars(with = "Option<String>")]
    #[schemars(extend("enum" = [Impact::None, Impact::Load, Impact::Down]))]
    pub impact: Option<Impact>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub gate: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub no_gate: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub timeout: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub stable: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub round_pause: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub force: bool,
    /// The protected clusters on which the job may stop nodes, or do what cannot be undone.
    #[serde(default, skip_serializing_if = "is_default")]
    pub confirm: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub steal_lease: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub accept_missing_leases: bool,
}

/// The options of a task's next run. Each field is the flag of `continue` with the same name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[expect(missing_docs, reason = "the flags' help describes the fields")]
#[schemars(rename = "Continue")]
pub struct ContinueOptions {
    #[serde(skip_serializing_if = "is_default")]
    pub stop_after: Option<u32>,
    #[serde(skip_serializing_if = "is_default")]
    pub yes_through: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    pub retry_failed: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub retry_lost: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub retry: Vec<String>,
    #[serde(skip_serializing_if = "is_default")]
    pub reopen: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub allow_long_down: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub steal_lease: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    pub accept_missing_leases: bool,
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

fn parse_all<T, E: Display>(
    key: &str,
    texts: &[String],
    parse: impl Fn(&str) -> Result<T, E>,
) -> Result<Vec<T>, Refusal> {
    texts.iter().map(|text| parse(text).map_err(|why| Refusal::invalid(key, why))).collect()
}

fn parse_one<T>(
    key: &str,
    text: &Option<String>,
    parse: fn(&str) -> Result<T, String>,
) -> Result<Option<T>, Refusal> {
    Ok(parse_all(key, text.as_slice(), parse)?.pop())
}

/// Accepts an address, a host id or a host name. A user or a port would redirect the login.
fn check_host(text: &str) -> Result<String, &'static str> {
    let is_name = text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    match is_name || text.parse::<IpAddr>().is_ok() {
        true => Ok(text.to_owned()),
        false => Err("expected an address, a host name or a host id, without a user or a port"),
    }
}

fn check_optional(key: &str) -> Result<String, String> {
    match find_setting(key).is_none() || OPTIONAL_SETTINGS.contains(&key) {
        true => Ok(key.to_owned()),
        false if key == quorate_spec::PROTECT_SETTING => {
            Err("a request cannot turn the protection off; give consent with --confirm".into())
        }
        false => {
            Err(format!("{key} belongs to the cluster's login, which a request cannot change"))
        }
    }
}

impl TaskRequest {
    /// Checks that the request is small enough to be stored.
    pub(crate) fn check_size(&self) -> Result<(), Refusal> {
        let json = serde_json::to_vec(self).map_err(|why| Refusal::invalid("request", why))?;
        let size = json.len().div_ceil(1024);
        if size <= MAX_REQUEST_KIB {
            return Ok(());
        }
        let why = format!("it has {size} KiB, and the maximum is {MAX_REQUEST_KIB} KiB");
        Err(Refusal::invalid("request", why).with_hint("use fewer or shorter arguments"))
    }

    /// Returns the spec of this request on a named cluster. File arguments are still references to
    /// blobs.
    ///
    /// The spec is strict, because nobody is there to confirm an outage.
    ///
    /// # Errors
    /// A value is invalid.
    pub fn to_spec(&self, cluster: &str) -> Result<Spec, Refusal> {
        // Both names select files on the server.
        check_job_id(&self.command).map_err(|why| Refusal::invalid("command", why))?;
        parse_all("strategy", self.strategy.as_slice(), check_job_id)?;
        let hosts = parse_all("host", &self.host, check_host)?;
        let targets = Targets {
            hosts,
            data_centers: self.dc_filter.clone(),
            racks: self.rack.clone(),
            except: parse_all("except", &self.except, check_host)?,
            ..Targets::default()
        };
        let mut spec = Spec::new(&self.command, targets);
        spec.cluster = Some(self.selection(cluster)?);
        for (name, input) in &self.arguments {
            let value = match input {
                ArgumentInput::Flag(is_on) => ArgumentValue::Flag(*is_on),
                ArgumentInput::Text(_) | ArgumentInput::List(_) => {
                    ArgumentValue::Texts(input.texts().to_vec())
                }
            };
            spec.arguments.insert(name.clone(), value);
        }
        spec.words.clone_from(&self.words);
        spec.confirm.clone_from(&self.confirm);
        self.set_order(&mut spec)?;
        self.set_guarantee(&mut spec)?;
        let limits = &mut spec.limits;
        limits.timeout_ms = parse_one("timeout", &self.timeout, parse_duration)?;
        limits.stable_ms =
            parse_one("stable", &self.stable, parse_duration)?.unwrap_or(limits.stable_ms);
        limits.set_round_pause(parse_one("round_pause", &self.round_pause, parse_duration)?);
        Ok(spec)
    }

    /// Like [`Self::to_spec`], for a spec that will run. Only the cluster shows whether
    /// `--without jmx` means a saved argument or a part of the login.
    ///
    /// # Errors
    /// A value is invalid.
    pub fn to_job_spec(&self, cluster: &str, saved: &ClusterSpec) -> Result<Spec, Refusal> {
        self.check_without(|key| saved.argument_hides_setting(&self.command, key))?;
        self.to_spec(cluster)
    }

    fn check_without(&self, is_argument: impl Fn(&str) -> bool) -> Result<(), Refusal> {
        let mut keys = self.without.clone();
        keys.retain(|key| !is_argument(key));
        parse_all("without", &keys, check_optional).map(drop)
    }

    fn selection(&self, cluster: &str) -> Result<ClusterSelection, Refusal> {
        self.check_without(|key| JMX_SETTINGS.contains(&key))?;
        let given = [
            ("between", !self.between.is_empty()),
            ("accept-outage", !self.accept_outage.is_empty()),
            ("max-out", self.max_out.is_some()),
            ("stable", self.stable.is_some()),
            ("round-pause", self.round_pause.is_some()),
            ("strict", true),
        ];
        Ok(ClusterSelection {
            name: cluster.into(),
            overrides: given.iter().filter(|it| it.1).map(|it| it.0.to_owned()).collect(),
            without: self.without.iter().cloned().collect(),
            ..ClusterSelection::default()
        })
    }

    fn set_order(&self, spec: &mut Spec) -> Result<(), Refusal> {
        let order = &mut spec.order;
        order.strategy.clone_from(&self.strategy);
        order.strategy_args.clone_from(&self.strategy_arg);
        order.dcs_in_parallel = self.dc_parallel;
        (order.max_concurrency, order.stop_after) = (self.max_concurrency, self.stop_after);
        order.yes_through.clone_from(&self.yes_through);
        order.max_failures = parse_one("max_failures", &self.max_failures, parse_failure_budget)?
            .unwrap_or(order.max_failures);
        order.node_done_pause_ms =
            parse_one("node_done_pause", &self.node_done_pause, parse_duration)?.unwrap_or(0);
        order.windows = Windows {
            between: parse_all("between", &self.between, str::parse)?,
            not_between: parse_all("not_between", &self.not_between, str::parse)?,
        };
        order.ignore_down_nodes = self.ignore_down_nodes;
        order.allow_long_down = self.allow_long_down;
        Ok(())
    }

    fn set_guarantee(&self, spec: &mut Spec) -> Result<(), Refusal> {
        let guarantee = &mut spec.guarantee;
        guarantee.keep = parse_all("keep", &self.keep, str::parse)?;
        guarantee.keyspaces.clone_from(&self.keyspace);
        guarantee.replications = parse_all("rf", &self.rf, replication_from_flag)?;
        guarantee.accept_outage.clone_from(&self.accept_outage);
        guarantee.max_out = parse_one("max_out", &self.max_out, parse_max_out)?.unwrap_or_default();
        guarantee.allow_topology_change = self.allow_topology_change;
        guarantee.strict = true;
        (spec.impact, spec.force) = (self.impact, self.force);
        spec.set_gates(parse_all("gate", &self.gate, str::parse)?);
        spec.disabled_gates.clone_from(&self.no_gate);
        spec.lease.steal.clone_from(&self.steal_lease);
        spec.lease.accept_missing = self.accept_missing_leases;
        Ok(())
    }

    /// Returns the values that this request gives an argument of its command.
    pub fn texts_mut(&mut self, argument: &quorate_contract::Argument) -> &mut [String] {
        match self.arguments.get_mut(&argument.name) {
            _ if argument.trailing => &mut self.words,
            Some(ArgumentInput::Text(text)) => std::slice::from_mut(text),
            Some(ArgumentInput::List(texts)) => texts,
            Some(ArgumentInput::Flag(_)) | None => &mut [],
        }
    }

    /// Returns `true` if none of quorate's flags leaves out a node.
    pub fn selects_all_nodes(&self) -> bool {
        [&self.host, &self.dc_filter, &self.rack, &self.except].into_iter().all(Vec::is_empty)
    }

    /// Returns the command line of this request, without the cluster, in released spellings.
    pub fn command_line(&self) -> String {
        self.command_line_for(None)
    }

    /// Like [`Self::command_line`], with the command's spellings if they are known.
    pub fn command_line_for(&self, spellings: Option<&FlagSpellings>) -> String {
        let Ok(mut spec) = self.to_spec("") else { return self.command.clone() };
        spec.guarantee.strict = false;
        let without = spec.cluster.take().into_iter().flat_map(|it| it.without);
        let mut words = spec.to_words_for(spellings.unwrap_or(&FlagSpellings::released()));
        words.splice(1..1, without.flat_map(|key| ["--without".to_owned(), key]));
        let quoted: Vec<String> = words.iter().map(|it| quorate_spec::shell_quote(it)).collect();
        quoted.join(" ")
    }
}
