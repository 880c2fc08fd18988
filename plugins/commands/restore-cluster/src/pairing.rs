//! Decides which node of the backup each host becomes.
//!
//! A host takes its tokens and its files from the same part, so no pairing can put rows on a node
//! that does not own them. Replicas stay where they were because each rack keeps its tokens.
use quorate_backup_store::Part;
use quorate_sdk::{Failure, NodeFacts};
use std::collections::{BTreeMap, BTreeSet};

/// The new hosts and the old nodes of one rack.
type Rack<'h, 'p> = (Vec<&'h NodeFacts>, Vec<&'p Part>);

/// Returns the part for the host with this key. In each rack, a host at an old address gets that
/// node's part; the others are paired in the order of their keys and of the parts' names.
pub(crate) fn part_of<'a>(
    key: &str,
    hosts: &[&NodeFacts],
    parts: &'a [Part],
) -> Result<&'a Part, Failure> {
    let mut racks: BTreeMap<(&str, &str), Rack<'_, 'a>> = BTreeMap::new();
    for host in hosts {
        racks.entry((&host.data_center, &host.rack)).or_default().0.push(host);
    }
    for part in parts {
        racks.entry((&part.data_center, &part.rack)).or_default().1.push(part);
    }
    let uneven = racks.iter().filter(|(_, (hosts, parts))| hosts.len() != parts.len());
    let uneven = Vec::from_iter(uneven.take(8).map(|((center, rack), (hosts, parts))| {
        format!("dc={center} rack={rack} needs {} and has {}", parts.len(), hosts.len())
    }));
    if !uneven.is_empty() {
        let why = format!(
            "each rack needs as many hosts as in the backup: {}. For another ring, create a \
             cluster and use `quorate restore --stream`",
            uneven.join("; ")
        );
        return Err(Failure::new("refused", why));
    }
    let is_own = |(hosts, _): &Rack<'_, '_>| hosts.iter().any(|host| host.key == key);
    let (mut hosts, mut parts) = racks.into_values().find(is_own).unwrap_or_default();
    let new_addresses = BTreeSet::from_iter(hosts.iter().map(|host| &host.address));
    let old_addresses = BTreeSet::from_iter(parts.iter().map(|part| &part.address));
    let kept = |address: &String| {
        let is_kept = new_addresses.contains(address) && old_addresses.contains(address);
        is_kept.then(|| address.clone())
    };
    hosts.sort_by_cached_key(|host| (kept(&host.address), &host.key));
    parts.sort_by_cached_key(|part| (kept(&part.address), &part.name));
    let pair = hosts.iter().zip(parts).find(|(host, _)| host.key == key);
    pair.map(|(_, part)| part).ok_or_else(|| Failure::usage(format!("{key} is not a new host")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_node_data::FileList;
    use quorate_sdk::testing::facts;

    /// Each word is a rack's letter and an address. Returns the old address that each host gets.
    fn pair(hosts: &str, parts: &str) -> Result<String, Failure> {
        let host = |word: &str| NodeFacts {
            key: word[1..].into(),
            address: word[1..].into(),
            data_center: "dc".into(),
            rack: word[..1].into(),
            ..facts("--")
        };
        let part = |word: &str| Part {
            name: format!("token_{word}"),
            host_id: String::new(),
            address: word[1..].into(),
            data_center: "dc".into(),
            rack: word[..1].into(),
            release: String::new(),
            token_count: 1,
            files: FileList { sha256: String::new(), count: 0, bytes: 0 },
            uploaded_bytes: 0,
            manifest_sha256: String::new(),
        };
        let hosts = Vec::from_iter(hosts.split(' ').map(host));
        let (listed, parts) = (Vec::from_iter(&hosts), Vec::from_iter(parts.split(' ').map(part)));
        hosts.iter().map(|host| Ok(part_of(&host.key, &listed, &parts)?.address.as_str())).collect()
    }

    #[test]
    fn pairing_ignores_the_order_of_the_lists() {
        assert_eq!(pair("a7 a2 b9 a8", "a1 a2 a3 b4").unwrap(), "1243");
        assert_eq!(pair("a8 b9 a2 a7", "b4 a3 a2 a1").unwrap(), "3421");
    }

    #[test]
    fn rack_wins_over_an_old_address() {
        assert_eq!(pair("a2 b1", "a1 b2").unwrap(), "12");
    }

    #[test]
    fn other_rack_sizes_are_refused() {
        let message = pair("a1 a2", "a1 b2").unwrap_err().message;
        assert!(message.contains("rack=a needs 1 and has 2; dc=dc rack=b needs 1 and has 0"));
    }
}
