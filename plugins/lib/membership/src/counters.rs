//! Decides whether a node that has lost writes, but kept its host id, may lead counter writes. It
//! does so once CQL is open, and needs the newest copy of its own shards first.
use crate::{MembershipHost, nodes, repair};
use quorate_lifecycle::{Paths, Release, ScriptReport, with_schema_snapshot};
use quorate_sdk::{
    Condition, Failure, Host, Node, NodeFacts, NodeFactsExt, OnLost, RepairQuery, Repairs, Replicas,
};

const SCRIPT: &str = include_str!("counters.sh");
const SCHEMA_TIMEOUT_MS: u64 = 600_000;

/// Returns the replicated keyspaces that can have counters.
fn candidates(host: &impl Replicas) -> Result<Vec<String>, Failure> {
    Ok(repair::keyspaces(host)?.into_iter().filter(|name| name != "system_auth").collect())
}

/// Returns the replicated keyspaces with counter tables, from the schema of the run's node. That
/// must run, but needs no CQL. Unlike SSTables, the schema also shows new and unflushed tables.
///
/// # Errors
/// The answer is unknown: the node's schema may be outdated, or cannot be read.
pub fn read_keyspaces(
    node: &Node<impl MembershipHost>,
    paths: &Paths,
    members: &[NodeFacts],
) -> Result<Vec<String>, Failure> {
    let keyspaces = candidates(node.host())?;
    if keyspaces.is_empty() {
        return Ok(keyspaces);
    }
    if nodes::observers(members, node.facts()).is_empty() {
        return Err(Failure::new("not-ready", "no other node is up to confirm the schema"));
    }
    node.progress("looking for counter tables");
    node.wait(Condition::SchemaAgreed {}, Some(SCHEMA_TIMEOUT_MS))?;
    let tag = format!("schema-{}", node.context().job);
    let mut words = vec![tag.clone(), keyspaces.join(" ")];
    let directories = paths.directory_settings(node)?.data()?;
    words.extend(directories.iter().cloned());
    // If the job dies here, the snapshot would come to hold a second copy of the node.
    let release = Release::of(node.facts()).or_else(|_| Release::of(&node.refresh()?))?;
    let ttl = if release.has_snapshot_ttl() { vec!["--ttl".into(), "1h".into()] } else { vec![] };
    let report =
        with_schema_snapshot(node, &tag, &directories, &ttl, "cannot take a snapshot", || {
            let call = node.script(SCRIPT, words).titled("reading the schema");
            call.on_lost(OnLost::Again).internal().check()?.stdout.text().map(ScriptReport)
        })?;
    Ok(report.values("counters").map(str::to_owned).collect())
}

/// Describes a replica that is down and may have newer shards than all others, if there is one. The
/// stage needs `all_ranges`.
///
/// `counter_keyspaces` is called only if a down node shares a range with the run's node. If it
/// fails, every keyspace may have counters.
///
/// # Errors
/// The host cannot list the node's ranges.
pub fn find_missing_replica(
    node: &Node<impl Host + Repairs + Replicas>,
    members: &[NodeFacts],
    counter_keyspaces: impl FnOnce() -> Result<Vec<String>, Failure>,
) -> Result<Option<String>, Failure> {
    let mut missing = incomplete_keyspaces(node, members)?;
    if missing.is_empty() {
        return Ok(None);
    }
    match counter_keyspaces() {
        Ok(names) => missing.retain(|(keyspace, _)| names.contains(keyspace)),
        Err(failure) => node.warn(&format!("cannot check for counter tables: {failure}")),
    }
    Ok(missing.first().map(|(keyspace, member)| {
        format!("{} is down and may have newer counters of {keyspace}", member.address)
    }))
}

/// Returns each keyspace in which the run's node shares a range with a down node, and that node.
fn incomplete_keyspaces<'a>(
    node: &Node<impl Host + Repairs + Replicas>,
    members: &'a [NodeFacts],
) -> Result<Vec<(String, &'a NodeFacts)>, Failure> {
    let others = members.iter().filter(|member| member.key != node.facts().key);
    let others = others.filter(|member| nodes::is_member(member));
    let mut found = Vec::new();
    if others.clone().all(|member| member.is_up()) {
        return Ok(found);
    }
    for keyspace in candidates(node.host())? {
        let query = RepairQuery { keyspace, ..RepairQuery::default() };
        if let Some(member) = repair::down_replicas(node.host(), others.clone(), &query)?.first() {
            found.push((query.keyspace, *member));
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{ring, yaml_calls};
    use quorate_sdk::testing::{Reply, Scripted, args, exit, facts, ok, printed};
    use serde_json::json;
    use std::{fs, process::Command};

    fn keyspaces() -> (&'static str, Reply) {
        let all = [("single", 1), ("shop", 2), ("system_auth", 2)];
        let all = all.map(|(name, replicas)| json!({"name": name, "replicas": replicas}));
        ("keyspaces", Reply::Json(json!(all)))
    }

    #[test]
    fn only_a_down_replica_of_counters_is_missed() {
        for (counters, replica, is_missed) in [
            (Some("shop"), "n2", true),
            (None, "n2", true),
            (Some("shop"), "n3", false),
            (None, "n3", false),
            (Some("single"), "n2", false),
        ] {
            let range = json!({"start": "0", "end": "9", "replicas": ["n1", replica]});
            let ranges = ("repairs remaining shop", Reply::Json(json!({"ranges": [range]})));
            let node = Scripted::new([keyspaces(), ranges]).node("DN");
            let answer = counters.map(|name| vec![name.into()]).ok_or(Failure::new("exit", "no"));
            let found = find_missing_replica(&node, &ring(&["DN", "DN", "UN"]), || answer);
            assert_eq!(found.unwrap().is_some(), is_missed, "{counters:?} {replica}");
        }
    }

    #[test]
    fn reads_only_a_schema_that_a_peer_confirms() {
        let clear = || ("nodetool clearsnapshot -t schema-job", ok());
        for (reply, expected) in
            [(printed("counters shop\n"), Some("shop")), (ok(), Some("")), (exit(1, "no"), None)]
        {
            let mut files = yaml_calls("a: 1\n");
            let host = Scripted::new([
                files.remove(0),
                keyspaces(),
                keyspaces(),
                ("wait schema-agreed", Reply::Node(facts("UN"))),
                files.remove(0),
                clear(),
                ("nodetool snapshot --skip-flush -t schema-job --ttl 1h", ok()),
                ("script [] schema-job shop /s/data", reply),
                clear(),
                ("script [] schema-job /s/data", ok()),
            ]);
            let node = host.node("DN");
            let paths = Paths::find(&node, &args([])).unwrap();
            let read = |peer| read_keyspaces(&node, &paths, &ring(&["DN", peer]));
            assert_eq!(read("DN").unwrap_err().code, "not-ready");
            assert_eq!(read("UN").ok().map(|names| names.concat()).as_deref(), expected);
            host.assert_finished();
        }
    }

    #[test]
    fn script_finds_counter_columns_or_fails() {
        let disk = tempfile::tempdir().unwrap();
        let write = |snapshot: &str, name: &str, text: &str| {
            fs::create_dir_all(disk.path().join(snapshot)).unwrap();
            fs::write(disk.path().join(snapshot).join(name), text).unwrap();
        };
        let run = || {
            let words = ["-c", SCRIPT, "sh", "tag", "empty shop", "a", "b *"];
            let end = Command::new("sh").args(words).current_dir(&disk).output().unwrap();
            end.status.success().then(|| String::from_utf8(end.stdout).unwrap())
        };
        let table = |column: &str| format!("CREATE TABLE shop.counter (\n{column}\n");
        write("a/shop/dropped-1/snapshots/old", "schema.cql", &table("    hits counter"));
        assert_eq!(run(), None, "no snapshot");
        write("a/shop/counter-2/snapshots/tag", "manifest.json", "{}");
        assert_eq!(run(), None, "no schema");
        for (column, expected) in [
            ("    hits counter", "counters shop\n"),
            ("\thits counter)", "counters shop\n"),
            ("    \"My hits\" counter static,", "counters shop\n"),
            ("\t\"\" map<blob, counter>,", "counters shop\n"),
            ("    counter int,\n    a counter_type,\n    PRIMARY KEY (a, counter)", ""),
            ("    AND comment = 'a counter of hits'", ""),
        ] {
            write("b */shop/counter-2/snapshots/tag", "schema.cql", &table(column));
            assert_eq!(run().as_deref(), Some(expected), "{column}");
        }
    }
}
