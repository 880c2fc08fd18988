//! Reads the tokens and the replication of a backup, and judges its damage with them.
use crate::{
    Backup, Damage, Part, Store,
    judge::{Loss, Placement, ReplicationMap},
    remains::is_among,
};
use quorate_membership::endpoint::Endpoint;
use quorate_sdk::{Failure, Files, Host, NodeFacts, Script};
use std::collections::{BTreeMap, BTreeSet};

/// The shell functions that write and read `placement.txt`.
pub const PLACEMENT_SCRIPT: &str = include_str!("placement.sh");

/// Returns the member that owns each token; `None` unless the owners are exactly the members.
fn parse_owners(numbers: &str, addresses: &str, members: &[NodeFacts]) -> Option<Vec<usize>> {
    let hosts = members.iter().map(|node| Endpoint::parse(&node.address).host);
    let hosts = BTreeMap::from_iter(hosts.zip(0..));
    let find = |address| hosts.get(&Endpoint::parse(address).host).copied();
    let known: Vec<usize> = addresses.split_whitespace().map(find).collect::<Option<_>>()?;
    if known.len() != members.len() {
        return None;
    }
    numbers.split_whitespace().map(|word| known.get(word.parse::<usize>().ok()?).copied()).collect()
}

/// Reads the map of a `CREATE KEYSPACE`, as DESCRIBE prints it.
fn parse_replication(statement: &str) -> Option<ReplicationMap> {
    let map = statement.get(statement.find('{')?..=statement.find('}')?)?;
    serde_json::from_str(&map.replace('\'', "\"").replace("org.apache.cassandra.locator.", "")).ok()
}

impl<H: Host + Script + Files> Store<'_, H> {
    fn ask_placement(&self, tag: &str, name: &str, words: &[String]) -> Result<String, Failure> {
        self.read_any_copy(tag, |store| {
            store.document(store.step(PLACEMENT_SCRIPT, name, words).env("TAG", tag))
        })
    }

    fn placement(&self, backup: &Backup) -> Result<Placement, Failure> {
        let members = self.members(&backup.start.tag)?;
        let text = self.ask_placement(&backup.start.tag, "read_owners", &[])?;
        let mut lines = text.lines();
        let [recorded, numbers, addresses] = [(); 3].map(|()| lines.next().unwrap_or_default());
        let owners = parse_owners(numbers, addresses, &members).unwrap_or_default();
        let mut replication = self.with_schema(backup, recorded)?;
        replication.retain(|name, _| is_among(name, backup.start.names()));
        replication.entry("system_auth".into()).or_default();
        Ok(Placement { members, owners, replication })
    }

    /// Returns the `replication` of each keyspace, as far as the backup records it.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn saved_replication(
        &self,
        backup: &Backup,
    ) -> Result<BTreeMap<String, ReplicationMap>, Failure> {
        self.with_schema(backup, &self.ask_placement(&backup.start.tag, "read_replication", &[])?)
    }

    /// Returns the keyspaces in the first whole list of these parts.
    fn stored_keyspaces(&self, tag: &str, parts: &[Part]) -> Result<Vec<String>, Failure> {
        for part in parts {
            let call = self.part_step(PLACEMENT_SCRIPT, "read_keyspaces", &[], tag, part);
            let names = Vec::from_iter(self.document(call)?.lines().map(String::from));
            if !names.is_empty() {
                return Ok(names);
            }
        }
        Ok(Vec::new())
    }

    /// The CQL schema lacks Cassandra's own keyspaces. For the others it wins, because `recorded`
    /// may date from the creation of the job, or be inferred.
    fn with_schema(
        &self,
        backup: &Backup,
        recorded: &str,
    ) -> Result<BTreeMap<String, ReplicationMap>, Failure> {
        let mut replication: BTreeMap<String, ReplicationMap> =
            serde_json::from_str(recorded).unwrap_or_default();
        for object in self.schema(backup)?.into_iter().flatten() {
            if object.kind == "keyspace" {
                let known = replication.entry(object.keyspace).or_default();
                if let Some(map) = parse_replication(&object.statements) {
                    *known = map;
                }
            }
        }
        Ok(replication)
    }

    /// Returns a member's tokens, sorted as text; none if the backup does not record them.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn tokens_of(&self, tag: &str, address: &str) -> Result<Vec<String>, Failure> {
        let spellings = [address.to_owned(), Endpoint::parse(address).java_host()];
        let text = self.ask_placement(tag, "read_tokens", &spellings)?;
        Ok(BTreeSet::from_iter(text.lines()).into_iter().map(Into::into).collect())
    }

    /// Returns those of `names`, or of all data, that have a range without a whole copy. `damage`
    /// is keyed by the parts' addresses. A node without a part counts as missing.
    ///
    /// # Errors
    /// The backup's records cannot be read.
    pub fn judge(
        &self,
        backup: &Backup,
        damage: &BTreeMap<String, Damage>,
        names: &[String],
    ) -> Result<Vec<Loss>, Failure> {
        let (mut parts, mut damage) = (self.parts(backup)?, damage.clone());
        if parts.len() >= backup.start.members as usize && damage.values().all(Damage::is_empty) {
            return Ok(Vec::new());
        }
        let mut placement = self.placement(backup)?;
        let stored = BTreeSet::from_iter(parts.iter().map(|part| &part.address));
        let missing = placement.members.iter().filter(|node| !stored.contains(&node.address));
        damage.extend(missing.map(|node| (node.address.clone(), Damage::total())));
        // A missing node also had the keyspaces whose replication is not recorded.
        if names.is_empty() && damage.values().any(|damage| damage.is_total) {
            parts.sort_by_key(|part| damage.get(&part.address).is_some_and(|own| own.is_total));
            for name in self.stored_keyspaces(&backup.start.tag, &parts)? {
                placement.replication.entry(name).or_default();
            }
        }
        let mut losses = placement.losses(&damage, names);
        let positions = BTreeSet::from_iter(losses.iter().filter_map(|loss| loss.position));
        if !positions.is_empty() {
            let words = Vec::from_iter(positions.iter().map(usize::to_string));
            let text = self.ask_placement(&backup.start.tag, "read_ranges", &words)?;
            let ranges = BTreeMap::from_iter(text.lines().filter_map(|line| line.split_once(' ')));
            for loss in &mut losses {
                let range =
                    loss.position.and_then(|at| ranges.get(at.to_string().as_str()).copied());
                loss.range = range.map(Into::into);
            }
        }
        Ok(losses)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::facts;

    #[test]
    fn tokens_of_another_set_of_nodes_are_not_used() {
        let members = ["::1", "::2"].map(|text| NodeFacts { address: text.into(), ..facts("UN") });
        assert_eq!(parse_owners("0 1 0", "0:0:0:0:0:0:0:2 ::1", &members), Some(vec![1, 0, 1]));
        assert_eq!(parse_owners("0", "::1", &members), None);
        assert_eq!(parse_owners("0 1", "::1 ::3", &members), None);
    }

    #[test]
    fn replication_is_read_from_the_schema() {
        let text = "CREATE KEYSPACE k WITH replication = {'class': 'S', 'dc 1': '3/1'}  AND x;";
        assert_eq!(parse_replication(text).unwrap()["dc 1"], "3/1");
    }
}
