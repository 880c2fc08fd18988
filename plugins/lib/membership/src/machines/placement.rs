//! Parses `--new-machines`, and gives each machine a data center and a rack.
use quorate_sdk::{Failure, NewMachine, NodeFacts};
use std::collections::BTreeMap;

/// The host's limit for the new hosts of a job.
const MAX_MACHINES: usize = 1000;
const MAX_NAME_BYTES: usize = 128;

/// The part of a cluster that new machines are for. It decides the defaults of `dc=` and `zones=`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placement {
    /// `dc1` and `rack1`.
    NewCluster,
    /// `dc=` is required; the rack is `rack1`.
    NewDataCenter,
    /// The only data center, and its smallest racks.
    Existing,
}

/// One value of the flag.
pub(super) struct MachineGroup {
    count: usize,
    data_center: Option<String>,
    zones: Vec<String>,
}

pub(super) fn parse(values: &[String], placement: Placement) -> Result<Vec<MachineGroup>, Failure> {
    let mut groups = Vec::new();
    for value in values {
        let invalid = |why| {
            Failure::usage(format!("--new-machines {value:?}: {why}"))
                .for_value("new-machines", value)
        };
        groups.push(parse_group(value, placement).map_err(invalid)?);
    }
    match groups.iter().map(|group| group.count).sum() {
        0..=MAX_MACHINES => Ok(groups),
        total => Err(Failure::usage(format!(
            "--new-machines asks for {total} machines, but a job creates at most {MAX_MACHINES}"
        ))
        .for_argument("new-machines")),
    }
}

fn parse_group(value: &str, placement: Placement) -> Result<MachineGroup, String> {
    let words = quorate_service::split(value).map_err(|why| why.to_string())?;
    let count = words.first().and_then(|word| word.parse().ok());
    let count = count
        .filter(|count| (1..=MAX_MACHINES).contains(count))
        .ok_or_else(|| format!("it must begin with a count from 1 to {MAX_MACHINES}"))?;
    let mut group = MachineGroup { count, data_center: None, zones: Vec::new() };
    for word in &words[1..] {
        match word.split_once('=') {
            Some(("dc", name)) if group.data_center.is_none() => {
                group.data_center = Some(checked_name("data center", name)?);
            }
            Some(("zones", names)) if group.zones.is_empty() => {
                for name in names.split(',') {
                    if group.zones.iter().any(|zone| zone == name) {
                        return Err(format!("the zone {name} is named twice"));
                    }
                    group.zones.push(checked_name("zone", name)?);
                }
            }
            Some((key @ ("dc" | "zones"), _)) => return Err(format!("{key}= is given twice")),
            _ => return Err(format!("expected dc=NAME or zones=A,B,C, found {word:?}")),
        }
    }
    if group.zones.len() > count {
        return Err("there are more zones than machines; COUNT is the total of all zones".into());
    }
    if placement == Placement::NewDataCenter && group.data_center.is_none() {
        return Err("name the new data center with dc=NAME".into());
    }
    Ok(group)
}

fn checked_name(kind: &str, name: &str) -> Result<String, String> {
    if !(1..=MAX_NAME_BYTES).contains(&name.len()) {
        return Err(format!("the name of a {kind} must have 1 to {MAX_NAME_BYTES} bytes"));
    }
    if name.trim() != name || name.contains(char::is_control) {
        return Err(format!("the {kind} {name:?} has a control character, or a space at one end"));
    }
    Ok(name.into())
}

/// Places the machines of all groups. Named zones take turns.
pub(super) fn place(
    groups: &[MachineGroup],
    nodes: &[NodeFacts],
    placement: Placement,
) -> Result<Vec<NewMachine>, Failure> {
    let mut rack_sizes: BTreeMap<(&str, &str), usize> = BTreeMap::new();
    for node in nodes {
        *rack_sizes.entry((&node.data_center, &node.rack)).or_default() += 1;
    }
    let mut centers: Vec<_> = rack_sizes.keys().map(|(center, _)| *center).collect();
    centers.dedup();
    let mut machines = Vec::new();
    for group in groups {
        let named = group.data_center.as_deref();
        let center = match placement {
            Placement::Existing => existing_center(named, &centers)?,
            Placement::NewCluster | Placement::NewDataCenter => named.unwrap_or("dc1"),
        };
        let mut zones = group.zones.iter().map(String::as_str).cycle();
        for _ in 0..group.count {
            let local = rack_sizes.iter().filter(|((other, _), _)| *other == center);
            let smallest = local.min_by_key(|(_, size)| **size).map(|((_, rack), _)| *rack);
            let rack = zones.next().or(smallest).unwrap_or("rack1");
            *rack_sizes.entry((center, rack)).or_default() += 1;
            machines.push(NewMachine { data_center: center.into(), rack: rack.into() });
        }
    }
    Ok(machines)
}

fn existing_center<'a>(named: Option<&'a str>, centers: &[&'a str]) -> Result<&'a str, Failure> {
    let problem = match (named, centers) {
        (Some(name), _) if centers.contains(&name) => return Ok(name),
        (None, [only]) => return Ok(only),
        (Some(name), _) => format!("there is no data center {name}; `quorate add-dc` adds one"),
        (None, _) => "choose a data center with dc=NAME".into(),
    };
    let centers = centers.join(", ");
    Err(Failure::usage(format!("--new-machines: {problem} (the cluster has {centers})"))
        .for_argument("new-machines"))
}

#[cfg(test)]
mod tests {
    use super::{Placement::*, *};
    use crate::testing::ring;

    fn placed(values: &[&str], rows: &[&str], placement: Placement) -> Result<String, String> {
        let groups = parse(&Vec::from_iter(values.iter().map(|&it| it.into())), placement);
        let machines = groups.and_then(|groups| place(&groups, &ring(rows), placement));
        let machines = machines.map_err(|failure| failure.message)?.into_iter();
        Ok(Vec::from_iter(machines.map(|it| format!("{}/{}", it.data_center, it.rack))).join(" "))
    }

    #[test]
    fn named_zones_take_turns() {
        let machines = placed(&["3 zones=b,a dc='u s'", "1"], &[], NewCluster);
        assert_eq!(machines.unwrap(), "u s/b u s/a u s/b dc1/rack1");
    }

    #[test]
    fn fills_smallest_racks_without_zones() {
        let rows = ["UN x a", "UN x a", "UN x a", "UN x b", "UN x b", "UN x c"];
        assert_eq!(placed(&["1", "3"], &rows, Existing).unwrap(), "x/c x/b x/c x/a");
    }

    #[test]
    fn names_the_cause_of_invalid_values() {
        for (values, cause) in [
            (&[""][..], "a count from 1 to 1000"),
            (&["0"], "a count from"),
            (&["99999999999999999999"], "a count from"),
            (&["600", "401"], "asks for 1001 machines"),
            (&["2 rack=a"], "found \"rack=a\""),
            (&["2 dc=x dc=y"], "dc= is given twice"),
            (&["2 zones=a,a"], "named twice"),
            (&["2 zones=a,"], "1 to 128 bytes"),
            (&["2 zones='a\nb'"], "control character"),
            (&["1 zones=a,b"], "more zones than machines"),
            (&["1 dc=z"], "no data center z"),
            (&["1"], "dc=NAME (the cluster has x, y)"),
        ] {
            let message = placed(values, &["UN x", "UN y"], Existing).unwrap_err();
            assert!(message.contains(cause), "{message}");
        }
        assert!(placed(&["1"], &["UN"], NewDataCenter).unwrap_err().ends_with("dc=NAME"));
    }
}
