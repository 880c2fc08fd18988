//! Some of Cassandra's metrics and of the JVM's beans, with the figures that nodetool prints.
use super::java_value::Java;
use crate::nodetool::CallContext;
use crate::ring::finished_ranges::transfers_table;
use crate::stored_rows::{live_bytes, live_sstable_count};
use std::collections::{BTreeMap, BTreeSet};

pub(super) const TABLE_PREFIX: &str = "org.apache.cassandra.db:type=Tables,keyspace=";
/// The value of `CompactionParametersJson` that a table has until it is set.
const USUAL_COMPACTION: &str = r#"{"class":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","max_threshold":"32","min_threshold":"4"}"#;

/// A bean's name and its attributes.
pub(super) type Bean = (String, Vec<(&'static str, Java)>);

pub(super) fn of_jvm(call: &CallContext<'_>) -> Vec<Bean> {
    let uptime_s = call.state().uptime_s(call.now);
    let heap = Java::Composite(vec![
        ("committed", Java::Long(259_522_560)),
        ("init", Java::Long(268_435_456)),
        ("max", Java::Long(call.max_heap_bytes())),
        ("used", Java::Long(137_206_170)),
    ]);
    let collections = |count: u64| {
        vec![("CollectionCount", Java::Long(count)), ("CollectionTime", Java::Long(count * 12))]
    };
    let runtime = vec![
        ("StartTime", Java::Long(call.state().generation * 1000)),
        ("Uptime", Java::Long(uptime_s * 1000)),
    ];
    let beans = [
        ("Memory", vec![("HeapMemoryUsage", heap)]),
        ("GarbageCollector,name=G1 Young Generation", collections(uptime_s / 10)),
        ("GarbageCollector,name=G1 Old Generation", collections(0)),
        ("Runtime", runtime),
        ("Threading", vec![("ThreadCount", Java::Int(64))]),
    ];
    beans.map(|(keys, attributes)| (format!("java.lang:type={keys}"), attributes)).into()
}

fn metric(group: &str, name: &str, attributes: Vec<(&'static str, Java)>) -> Bean {
    (format!("org.apache.cassandra.metrics:type={group},name={name}"), attributes)
}

fn gauge(value: usize) -> Vec<(&'static str, Java)> {
    vec![("Value", Java::Int(value as i32))]
}

pub(super) fn of_pools(call: &CallContext<'_>) -> Vec<Bean> {
    let (state, mut beans) = (call.state(), Vec::new());
    for pool in call.cluster.pools(call.node) {
        let path = match pool.as_str() {
            "MutationStage" | "ReadStage" => "request",
            "Native-Transport-Requests" => "transport",
            _ => "internal",
        };
        let group = format!("ThreadPools,path={path},scope={pool}");
        beans.push(metric(&group, "ActiveTasks", gauge(state.active_tasks(&pool))));
        beans.push(metric(&group, "PendingTasks", gauge(0)));
    }
    beans
}

fn compaction_manager(call: &CallContext<'_>) -> Bean {
    let keys =
        ["compactionId", "taskType", "keyspace", "columnfamily", "completed", "total", "unit"];
    let task = call.running_compaction().map(|row| {
        Java::Map(keys.into_iter().map(String::from).zip(row.map(Java::text)).collect())
    });
    let attributes = vec![("Compactions", Java::List(Vec::from_iter(task)))];
    ("org.apache.cassandra.db:type=CompactionManager".into(), attributes)
}

/// With a `scope`, only its beans are complete. A client reads each table with a call of its own.
pub(super) fn of_cassandra(call: &CallContext<'_>, scope: Option<&str>) -> Vec<Bean> {
    let is_wanted = |table: &str| scope.is_none_or(|wanted| wanted == table);
    let (state, mut beans) = (call.state(), Vec::new());
    let counter = |count: u64| vec![("Count", Java::Long(count))];
    beans.push(metric("Compaction", "PendingTasks", gauge(state.pending_compactions)));
    let tasks = Java::Map(vec![("orders".into(), Java::Int(state.pending_compactions as i32))]);
    let busy = Vec::from_iter((state.pending_compactions > 0).then(|| ("shop".into(), tasks)));
    beans.push(metric("Compaction", "PendingTasksByTableName", vec![("Value", Java::Map(busy))]));
    beans.push(compaction_manager(call));
    let dropped = vec![("DroppedMessages", Java::Map(vec![("READ_RSP".into(), Java::Int(0))]))];
    beans.push(("org.apache.cassandra.net:type=MessagingService".into(), dropped));
    beans.extend(of_pools(call));
    let mut add = |group: &str, name: &str, attributes| beans.push(metric(group, name, attributes));
    add("Storage", "Load", counter(call.member().load_bytes));
    add("Storage", "Exceptions", counter(0));
    for group in ["ClientRequest,scope=Read", "ClientRequest,scope=Write"] {
        let mut latency = counter(0);
        let figures = ["50thPercentile", "99thPercentile", "Max", "OneMinuteRate"];
        latency.extend(figures.map(|name| (name, Java::Double(0.0))));
        add(group, "Latency", latency);
        add(group, "Timeouts", counter(0));
        add(group, "Unavailables", counter(0));
    }
    let transfers = format!("Table,keyspace=system,scope={}", transfers_table(call.version()));
    add(&transfers, "WriteLatency", counter(state.ring.finished.is_dirty.into()));
    add(&transfers, "LiveSSTableCount", gauge(state.ring.finished.sstables));
    let (schema, disk) = (call.world.schema(), call.world.disks.get(call.node));
    let keyspaces = || schema.keyspaces.iter().map(|placed| &placed.0.name);
    // The system tables on the disk are not in the schema.
    let on_disk = disk.iter().flat_map(|disk| disk.tables());
    let on_disk = on_disk.map(|table| (table.keyspace.as_str(), table.name.as_str()));
    let in_schema = schema.tables.keys().map(|(keyspace, name)| (keyspace.as_str(), name.as_str()));
    add(
        "Table,keyspace=system,scope=paxos",
        "MemtableColumnsCount",
        vec![("Value", Java::Long(0))],
    );
    let wanted =
        on_disk.chain(in_schema).chain([("system", "paxos")]).filter(|(_, name)| is_wanted(name));
    let tables = BTreeSet::from_iter(wanted);
    for &(keyspace, name) in &tables {
        let count = live_sstable_count(disk, &schema, keyspace, name);
        add(&format!("Table,keyspace={keyspace},scope={name}"), "LiveSSTableCount", gauge(count));
    }
    for keyspace in keyspaces() {
        let mut bytes = 0;
        let own = schema.tables.iter().filter(|(key, _)| key.0 == *keyspace && is_wanted(&key.1));
        for (key @ (_, name), table) in own {
            let size = live_bytes(disk, key, table);
            let group = format!("Table,keyspace={keyspace},scope={name}");
            add(&group, "LiveDiskSpaceUsed", counter(size));
            add(&group, "WriteLatency", counter(table.write_count(call.node, state.generation)));
            add(&group, "MemtableColumnsCount", vec![("Value", Java::Long(0))]);
            bytes += size;
        }
        let group = format!("Keyspace,keyspace={keyspace}");
        add(&group, "LiveDiskSpaceUsed", vec![("Value", Java::Long(bytes))]);
    }
    for (keyspace, name) in tables {
        let bean = format!("{TABLE_PREFIX}{keyspace},table={name}");
        let options = state.compaction_options.get(&bean).map_or(USUAL_COMPACTION, String::as_str);
        let members: BTreeMap<String, String> = serde_json::from_str(options).unwrap_or_default();
        // The order of the keys differs between real nodes.
        let mut pairs =
            Vec::from_iter(members.iter().map(|(key, value)| format!("{key:?}:{value:?}")));
        pairs.rotate_left(call.node % members.len().max(1));
        let attributes = vec![
            ("CompactionParameters", Java::text_map(members)),
            ("CompactionParametersJson", Java::Text(format!("{{{}}}", pairs.join(",")))),
            ("TableName", Java::text(name)),
        ];
        beans.push((bean, attributes));
    }
    for keyspace in keyspaces() {
        for index in schema.indexes(keyspace) {
            let keys = format!("type=IndexTables,keyspace={keyspace},table={index}");
            beans.push((
                format!("org.apache.cassandra.db:{keys}"),
                vec![("TableName", Java::Text(index))],
            ));
        }
    }
    beans
}
