//! Loads SSTables into the run's node: over JMX, or else with one nodetool for each table.
use quorate_sdk::{
    BeanValue, Failure, Host, JMX_UNAVAILABLE, JmxOperation, JmxOptions, Node, Nodetool,
};

/// The JMX operations that load SSTables.
pub(crate) const OPERATIONS: [&str; 3] = ["bulk-load", "import-sstables", "load-new-sstables"];

pub(crate) const MAX_LOSSES: u32 = 3;
/// A node that SSH cannot reach gets this many pauses.
const MAX_PAUSES: u32 = 30;
const PAUSE_MS: u64 = 10_000;

/// Loads each `KEYSPACE/TABLE` from its directory below `links`, or without `has_import` from the
/// table's own directory.
///
/// Returns the tables whose load lost its answer. Those may lack rows: Cassandra can fail
/// after it has taken the files, and the repeated call then finds none.
pub(crate) fn load_tables<'t, H: Host + Nodetool>(
    node: &Node<H>,
    has_import: bool,
    links: &str,
    tables: &[&'t str],
) -> Result<Vec<&'t str>, Failure> {
    let (mut uses_jmx, mut unconfirmed) = (true, Vec::new());
    for (done, path) in (0..).zip(tables) {
        let (keyspace, table) = path.split_once('/').unwrap_or((path, ""));
        node.progress_of(&format!("loading {keyspace}.{table}"), done, tables.len() as u64);
        let source = format!("{links}/{path}");
        if uses_jmx {
            let what = format!("cannot load {keyspace}.{table} (see system.log)");
            let (keyspace, table, directory) = (keyspace.into(), table.into(), source.clone());
            // Cassandra's check of the tokens would refuse an SSTable that awaited a cleanup.
            let verify_tokens = false;
            let operation = match has_import {
                true => JmxOperation::ImportSstables { keyspace, table, directory, verify_tokens },
                false => JmxOperation::LoadNewSstables { keyspace, table },
            };
            let mut losses = 0;
            let result = invoke_counting(node, &operation, &mut losses);
            unconfirmed.extend((losses > 0).then_some(*path));
            match result.map_err(|failure| failure.because(&what))? {
                Some(failed) if failed.get(0).is_some() => {
                    let why = format!("{what}: Cassandra refused the SSTables in {source}");
                    return Err(Failure::new("jmx", why));
                }
                Some(_) => continue,
                None => uses_jmx = false,
            }
        }
        match has_import {
            true => node.nodetool(["import", "--no-tokens", keyspace, table, &source]),
            false => node.nodetool(["refresh", keyspace, table]),
        }
        .check()?;
    }
    Ok(unconfirmed)
}

/// Returns the result of a load, or `None` if a program must do it instead.
///
/// A lost load is safe to repeat. A second import waits for the first, and takes the files that are
/// left. Rows that are streamed twice merge, also those of counters.
pub(crate) fn invoke_load(
    node: &Node<impl Host>,
    operation: &JmxOperation,
) -> Result<Option<BeanValue>, Failure> {
    invoke_counting(node, operation, &mut 0)
}

fn invoke_counting(
    node: &Node<impl Host>,
    operation: &JmxOperation,
    losses: &mut u32,
) -> Result<Option<BeanValue>, Failure> {
    let Some(jmx) = node.optional_jmx_change() else { return Ok(None) };
    let mut pauses = 0;
    loop {
        let error = match jmx.invoke(operation, &JmxOptions::default()) {
            Ok(result) => return Ok(Some(result)),
            Err(error) => error,
        };
        match error.code.as_str() {
            "lost" if *losses < MAX_LOSSES => {
                *losses += 1;
                node.warn(&format!("repeating the load: {}", error.message));
            }
            "unreachable" if pauses < MAX_PAUSES => {
                pauses += 1;
                node.host().sleep_ms(PAUSE_MS);
            }
            JMX_UNAVAILABLE | "jmx-denied" | "no-bean" | "no-operation" => {
                let why = error.message;
                node.warn(&format!(
                    "the load is slow, because it starts a JVM for each table: {why}"
                ));
                return Ok(None);
            }
            _ => return Err(error.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::{
        CallError,
        testing::{Reply, Scripted, ok},
    };

    const FIRST: &str = "jmx invoke import-sstables k a /l/k/a";
    const SECOND: &str = "jmx invoke import-sstables k b /l/k/b";

    fn failed(directories: &[&str]) -> Reply {
        Reply::Json(directories.into())
    }

    fn error(code: &str) -> Reply {
        Reply::Error(CallError::new(code, "why"))
    }

    fn load<const N: usize>(
        has_import: bool,
        script: [(&'static str, Reply); N],
    ) -> Result<Vec<&'static str>, Failure> {
        let host = Scripted::new(script);
        let node = host.node("UN").with_jmx_change();
        let result = load_tables(&node, has_import, "/l", &["k/a", "k/b"]);
        host.assert_finished();
        result
    }

    #[test]
    fn lost_import_is_awaited_and_stays_unconfirmed() {
        let script = [
            (FIRST, error("lost")),
            (FIRST, error("unreachable")),
            ("sleep 10000", ok()),
            (FIRST, failed(&[])),
            (SECOND, failed(&[])),
        ];
        assert_eq!(load(true, script).unwrap(), ["k/a"]);
        assert_eq!(
            load(true, [FIRST; 4].map(|call| (call, error("lost")))).unwrap_err().code,
            "lost"
        );
    }

    #[test]
    fn refused_files_and_exceptions_fail_the_load() {
        for reply in [failed(&["/l/k/a"]), error("jmx")] {
            assert!(load(true, [(FIRST, reply)]).unwrap_err().message.contains("cannot load k.a"));
        }
    }

    #[test]
    fn nodetool_loads_what_jmx_cannot() {
        let first = ("jmx invoke load-new-sstables k a", Reply::Json(BeanValue::Null));
        load(false, [first, ("nodetool refresh k b", ok())]).unwrap();
    }
}
