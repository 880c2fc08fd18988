//! Parses and checks the answers of a provider. Unknown fields are ignored.
use quorate_ports::{MachineRequest, ProvidedMachine};
use quorate_ring::{Address, parse::is_unprintable};
use serde::{Deserialize, de::DeserializeOwned};
use ssh_key::PublicKey;
use std::{collections::BTreeMap, net::IpAddr};

const MAX_TEXT_BYTES: usize = 240;
const MAX_HOST_KEYS: usize = 16;

#[derive(Deserialize, PartialEq)]
#[serde(rename_all = "kebab-case")]
enum PowerState {
    Running,
    Stopped,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case", expecting = "a JSON object")]
struct MachineAnswer {
    name: String,
    id: String,
    tag: String,
    zone: String,
    address: Option<String>,
    other_addresses: Option<Vec<String>>,
    state: PowerState,
    #[serde(default)]
    host_keys: Vec<String>,
}

#[derive(Deserialize)]
#[serde(expecting = "a JSON object")]
struct ListAnswer {
    machines: Vec<MachineAnswer>,
}

fn parse_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    serde_json::from_slice(bytes).map_err(|error| match error.is_data() {
        true => {
            error.to_string().replace(is_unprintable, " ").chars().take(MAX_TEXT_BYTES).collect()
        }
        false => format!("expected one JSON object, and nothing else, on standard output: {error}"),
    })
}

/// Returns the machine without its host keys.
fn check_machine(answer: &MachineAnswer, own_tag: &str) -> Result<ProvidedMachine, String> {
    let MachineAnswer { name, id, tag, zone, address, state, .. } = answer;
    for (field, text) in [("name", name), ("id", id), ("tag", tag), ("zone", zone)] {
        // A machine that failed to start may be in no zone.
        let is_missing = text.is_empty() && field != "zone";
        if is_missing || text.len() > MAX_TEXT_BYTES || text.contains(is_unprintable) {
            return Err(format!("`{field}` must have 1 to {MAX_TEXT_BYTES} printable bytes"));
        }
    }
    if tag != own_tag {
        return Err(format!("{name} has the tag {tag}, but the cluster's tag is {own_tag}"));
    }
    let parse_address = |field: &str, text: &String| {
        let ip = text.parse::<IpAddr>().ok().map(|ip| Address(ip.to_canonical()));
        ip.filter(|it| !it.0.is_unspecified() && !it.0.is_multicast() && !it.is_placeholder())
            .ok_or_else(|| format!("{field} of {name} is not the IP address of a machine"))
    };
    let others = answer.other_addresses.iter().flatten();
    Ok(ProvidedMachine {
        name: name.clone(),
        id: id.clone(),
        address: address.as_ref().map(|text| parse_address("the `address`", text)).transpose()?,
        other_addresses: others
            .map(|text| parse_address("one of the `other-addresses`", text))
            .collect::<Result<_, _>>()?,
        zone: zone.clone(),
        is_running: *state == PowerState::Running,
        host_keys: Vec::new(),
    })
}

/// Returns a key as `TYPE BASE64`, without its comment.
fn check_host_key(text: &str) -> Result<String, String> {
    let key = text.split_whitespace().take(2).collect::<Vec<_>>().join(" ");
    match PublicKey::from_openssh(&key) {
        Ok(_) => Ok(key),
        Err(error) => Err(format!("`host-keys` must hold public keys as `TYPE BASE64`: {error}")),
    }
}

/// Parses the answer to `create`.
pub(crate) fn parse_created(
    bytes: &[u8],
    tag: &str,
    request: &MachineRequest,
) -> Result<ProvidedMachine, String> {
    let answer: MachineAnswer = parse_json(bytes)?;
    let machine = check_machine(&answer, tag)?;
    if machine.name != request.name {
        return Err(format!("it describes another machine, {}", machine.name));
    }
    if machine.zone != request.zone {
        return Err(format!("the machine is in zone {}, not in {}", machine.zone, request.zone));
    }
    if !machine.is_running {
        return Err("the machine is stopped; start it or delete it".into());
    }
    if machine.address.is_none() {
        return Err("the machine has no `address`".into());
    }
    if !(1..=MAX_HOST_KEYS).contains(&answer.host_keys.len()) {
        return Err(format!("`host-keys` must have 1 to {MAX_HOST_KEYS} keys"));
    }
    let host_keys =
        answer.host_keys.iter().map(|it| check_host_key(it)).collect::<Result<_, _>>()?;
    Ok(ProvidedMachine { host_keys, ..machine })
}

/// Parses the answer to `list`. Duplicates are refused, because the wrong one might be deleted.
pub(crate) fn parse_list(bytes: &[u8], tag: &str) -> Result<Vec<ProvidedMachine>, String> {
    let ListAnswer { machines } = parse_json(bytes)?;
    let machines: Vec<_> =
        machines.iter().map(|it| check_machine(it, tag)).collect::<Result<_, _>>()?;
    let mut seen = BTreeMap::new();
    for ProvidedMachine { name, id, address, is_running, .. } in &machines {
        // A stopped machine may have lost its address to another.
        let address = address.filter(|_| *is_running).map(|it| ("address", it.to_string()));
        for (field, value) in
            [("id", id.clone()), ("name", name.clone())].into_iter().chain(address)
        {
            if let Some(other) = seen.insert((field, value.clone()), id) {
                return Err(format!("the machines {other} and {id} both have the {field} {value}"));
            }
        }
    }
    Ok(machines)
}

/// Parses the answer to `stop` or `delete`. An empty output is refused, because a shell script
/// prints that for an operation which it lacks.
pub(crate) fn parse_empty(bytes: &[u8]) -> Result<(), String> {
    parse_json::<serde_json::Map<_, _>>(bytes).map(drop)
}
