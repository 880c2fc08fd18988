//! Fuzz targets of the parsers. Nothing may panic, and a parsed value must survive printing and
//! parsing again. `kept.rs` runs the same targets over the stored corpus, without libFuzzer.
use quorate_confedit::{Yaml, env, jvm, properties};
use quorate_ring::{
    ClusterDescription, HostId, Keyspace, KeyspaceName, Partitioner, Replication,
    parse::{self, CqlKeyspaces, DescribeClusterOutput, OutputStart, StatusRow},
};
use std::{collections::BTreeMap, fmt::Write as _};

/// A target and its name, which is that of its corpus' folder.
pub(crate) type NamedTarget = (&'static str, fn(&str));

/// Every target.
pub(crate) const ALL: [NamedTarget; 14] = [
    ("status", status),
    ("ring", ring),
    ("describecluster", describecluster),
    ("describering", describering),
    ("info", info),
    ("netstats", netstats),
    ("cms", cms),
    ("gossipinfo", gossipinfo),
    ("cqlsh", cqlsh),
    ("tablestats", tablestats),
    ("short", short),
    ("replication", replication),
    ("failure", failure),
    ("confedit", confedit),
];

/// What a JVM may say before an answer.
const NOISE: &str = "Picked up JAVA_TOOL_OPTIONS: -Dx\n\nSLF4J: y\n";

fn status(text: &str) {
    if let Ok(rows) = parse::status(text) {
        assert!(!rows.is_empty());
        assert_eq!(parse::status(&format!("{NOISE}{text}")).as_ref(), Ok(&rows));
        assert_eq!(parse::status(&print_status(&rows)), Ok(rows));
    }
}

fn print_status(rows: &[StatusRow]) -> String {
    let mut text = String::new();
    for block in rows.chunk_by(|a, b| a.data_center == b.data_center) {
        let tokens = block[0].tokens.is_some();
        let columns = if tokens { "Tokens  Owns  Host ID" } else { "Owns  Host ID  Token" };
        let _ = writeln!(
            text,
            "Datacenter: {}\n===\nStatus=Up/Down\n|/ State=Normal/Leaving/Joining/Moving\n--  Address  Load  {columns}  Rack",
            block[0].data_center
        );
        for row in block {
            let host = row.host_id.as_ref().map_or("null", HostId::as_str);
            let cells = match (row.tokens, &row.token) {
                (Some(count), _) => format!("{count}  {}  {host}", row.owns),
                (_, token) => format!("{}  {host}  {}", row.owns, token.as_deref().unwrap_or("")),
            };
            let _ = writeln!(
                text,
                "{}  {}  {}  {cells}  {}",
                row.status, row.address, row.load, row.rack
            );
        }
        text.push('\n');
    }
    text
}

fn ring(text: &str) {
    for partitioner in [Partitioner::Murmur3, Partitioner::Random, Partitioner::ByteOrdered] {
        if let Ok(rows) = parse::ring(partitioner, text) {
            for row in rows {
                assert_eq!(partitioner.parse_token(&row.token.to_string()), Some(row.token));
            }
        }
    }
}

fn describecluster(text: &str) {
    let strict = parse::describecluster(text);
    match parse::describecluster_of_any_version(text) {
        Ok(DescribeClusterOutput::Full(parsed)) => {
            assert_eq!(strict.as_ref(), Ok(&parsed));
            assert_eq!(parse::describecluster(&print_cluster(&parsed)), Ok(parsed));
        }
        Ok(DescribeClusterOutput::SchemaOnly(_)) | Err(_) => assert!(strict.is_err()),
    }
}

fn print_cluster(parsed: &ClusterDescription) -> String {
    let list = |nodes: &[quorate_ring::Address]| {
        nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
    };
    let mut text = format!(
        "Cluster Information:\n\tName: {}\n\tSnitch: s\n\tPartitioner: {}\n\tSchema versions:\n",
        parsed.name, parsed.partitioner
    );
    for (version, nodes) in &parsed.schema_versions {
        let _ = writeln!(text, "\t\t{version}: [{}]\n", list(nodes));
    }
    let _ = writeln!(text, "\t\tUNREACHABLE: [{}]\n", list(&parsed.unreachable));
    text += "Stats for all nodes:\n\tLive: 0\n\tJoining: 0\n\tMoving: 0\n\tLeaving: 0\n\tUnreachable: 0\n\nData Centers: \n";
    for (name, count) in &parsed.data_centers {
        let _ = writeln!(text, "\t{name} #Nodes: {count} #Down: 0");
    }
    text += "\nDatabase versions:\n";
    for (version, nodes) in &parsed.versions {
        let _ = writeln!(text, "\t{version}: [{}]\n", list(nodes));
    }
    text += "Keyspaces:\n";
    for Keyspace { name, replication } in &parsed.keyspaces {
        let _ = writeln!(text, "\t{name} -> Replication class: {replication}");
    }
    text
}

fn describering(text: &str) {
    let keyspace = KeyspaceName::new("k");
    let Ok(described) = parse::describering(&keyspace, text) else { return };
    let mut printed =
        String::from("Schema Version:4631f8b1-ca56-39c7-8dd5-52ba2e8b8a76\nTokenRange: \n");
    for range in &described.ranges {
        let hosts: Vec<String> = range.endpoints.iter().map(ToString::to_string).collect();
        let details: Vec<String> = hosts
            .iter()
            .map(|h| format!("EndpointDetails(host:{h}, datacenter:d, rack:r)"))
            .collect();
        let _ = writeln!(
            printed,
            "\tTokenRange(start_token:{}, end_token:{}, endpoints:[{}], rpc_endpoints:[], endpoint_details:[{}])",
            range.start,
            range.end,
            hosts.join(", "),
            details.join(", ")
        );
    }
    let again = parse::describering(&keyspace, &printed).expect("it is what was read");
    assert_eq!(again.ranges, described.ranges);
}

fn info(text: &str) {
    let _ = parse::info(text);
}

fn netstats(text: &str) {
    if let Ok(stats) = parse::netstats(text) {
        assert!(stats.topology_streams().count() <= stats.streams.len());
    }
}

fn cms(text: &str) {
    let _ = parse::cms(text);
}

fn gossipinfo(text: &str) {
    if let Ok(endpoints) = parse::gossipinfo(text) {
        assert!(!endpoints.is_empty());
    }
}

fn cqlsh(text: &str) {
    if let Ok(parsed) = parse::cql_keyspaces(text) {
        assert_eq!(parse::cql_keyspaces(&print_cql(&parsed)), Ok(parsed));
    }
}

fn print_cql(parsed: &CqlKeyspaces) -> String {
    let mut text = format!(
        "\n host_id | schema_version\n---------+---------------\n {} | {}\n\n(1 rows)\n\n keyspace_name | replication\n---------------+-------------\n",
        parsed.host_id.as_str(),
        parsed.schema_version
    );
    let quoted = |text: &str| format!("'{}'", text.replace('\\', "\\\\").replace('\'', "''"));
    for Keyspace { name, replication } in &parsed.keyspaces {
        let (class, options) = match replication {
            Replication::NetworkTopology(factors) => {
                let option = |(dc, factor): (&quorate_ring::DataCenter, _)| {
                    format!(", {}: '{factor}'", quoted(dc.as_str()))
                };
                ("NetworkTopologyStrategy", factors.iter().map(option).collect())
            }
            Replication::Simple(factor) => {
                ("SimpleStrategy", format!(", 'replication_factor': '{factor}'"))
            }
            Replication::Everywhere => ("EverywhereStrategy", String::new()),
            Replication::Local => ("LocalStrategy", String::new()),
            // Its options are kept as they are, in another form.
            Replication::Meta(_) => ("MetaStrategy", String::new()),
        };
        let _ = writeln!(text, " {name} | {{'class': '{class}'{options}}}");
    }
    let _ = writeln!(text, "\n({} rows)", parsed.keyspaces.len());
    text
}

fn tablestats(text: &str) {
    let Ok(names) = parse::tablestats_keyspaces(text) else { return };
    let mut printed = String::new();
    for name in &names {
        let _ = writeln!(printed, "Keyspace: {name}\n\tRead Count: 0\n\n----------------");
    }
    assert_eq!(parse::tablestats_keyspaces(&printed), Ok(names));
}

fn short(text: &str) {
    let _ = (parse::compactionstats(text), parse::tpstats(text), parse::listpendinghints(text));
    let _ = (parse::statusbinary(text), parse::running_compactions(text));
    if let Ok(version) = parse::version(text) {
        assert_eq!(parse::version(&format!("ReleaseVersion: {version}\n")), Ok(version));
    }
}

/// `--rf`, and how a replication is printed.
fn replication(text: &str) {
    let Ok(keyspace) = parse::replication_from_flag(text) else { return };
    let again = match &keyspace.replication {
        Replication::NetworkTopology(factors) => {
            let one = |(dc, factor): (&quorate_ring::DataCenter, _)| format!("{dc}={factor}");
            let factors: Vec<String> = factors.iter().map(one).collect();
            format!("{}:{}", keyspace.name, factors.join(","))
        }
        Replication::Simple(factor) => format!("{}={factor}", keyspace.name),
        other => panic!("{other}"),
    };
    assert_eq!(parse::replication_from_flag(&again), Ok(keyspace.clone()));
    // A name with a line end or more can be typed, but not be printed.
    let name = keyspace.replication.to_string();
    if !name.contains(char::is_control) {
        let parsed = ClusterDescription {
            name: quorate_ring::ClusterName::new("c"),
            partitioner: "Murmur3Partitioner".into(),
            schema_versions: BTreeMap::new(),
            unreachable: Vec::new(),
            data_centers: BTreeMap::new(),
            versions: BTreeMap::new(),
            keyspaces: ["system", "system_schema"]
                .map(|name| Keyspace {
                    name: KeyspaceName::new(name),
                    replication: Replication::Local,
                })
                .into_iter()
                .filter(|local| local.name != keyspace.name)
                .chain([keyspace.clone()])
                .collect(),
        };
        if let Ok(read) = parse::describecluster(&print_cluster(&parsed)) {
            assert_eq!(read, parsed);
        }
    }
}

/// Takes the stderr and stdout of a failure, separated by a line of three dashes. Checks that the
/// message is safe for a terminal and that banners don't change it.
fn failure(text: &str) {
    let (stderr, stdout) = text.split_once("\n---\n").unwrap_or((text, ""));
    for command in ["status", "info", "gossipinfo", "cqlsh"] {
        let failure = parse::classify_failure(command, stderr, stdout);
        assert!(!failure.message.contains(parse::is_unprintable), "{failure:?}");
        assert!(failure.message.chars().count() <= 300, "{failure:?}");
        if failure.cause.is_some() && stderr.lines().count() < 900 {
            assert_eq!(
                parse::classify_failure(command, &format!("{NOISE}{stderr}"), stdout),
                failure
            );
        }
        let start = parse::classify_start(command, text);
        if let OutputStart::NoiseBefore(line) | OutputStart::NoAnswer(line) = start {
            assert!(text.contains(line) && !parse::is_noise(line));
        }
        assert_eq!(parse::classify_start(command, &format!("{NOISE}{text}")), start);
    }
    if let Some(word) = parse::missing_program(stderr, stdout) {
        assert!(!word.is_empty() && !word.contains(parse::is_unprintable), "{word:?}");
    }
}

/// An edit can be read back; a refusal names a line and changes nothing.
fn confedit(text: &str) {
    if let Ok(yaml) = Yaml::parse(text) {
        edit_yaml(&yaml);
    }
    if let Ok(new) = properties::set(text, "dc", "x") {
        assert_eq!(properties::get(&new, "dc"), Ok(Some("x".into())));
    }
    if let Ok(new) = jvm::set(text, "-Xmx8G") {
        assert_eq!(jvm::set(&new, "-Xmx8G").as_ref(), Ok(&new));
        assert_eq!(jvm::unset(&new, "-Xmx").map(|rest| jvm::has(&rest, "-Xmx")), Ok(false));
    }
    if let Ok(new) = env::mark(text, "j", "-ea") {
        assert!(env::unmark(&new, "j").lines().eq(env::unmark(text, "j").lines()));
    }
}

fn edit_yaml(old: &Yaml) {
    for key in ["a", "a.b"] {
        let mut new = old.clone();
        match new.set(key, "7") {
            Ok(()) => assert_eq!(
                (new.scalar(key), new.list("z").ok()),
                (Ok(Some("7")), old.list("z").ok())
            ),
            Err(refusal) => assert!(refusal.line.is_some() && new.text() == old.text()),
        }
        let mut new = old.clone();
        assert!(new.unset(key).is_err() || !new.has(key));
        let mut new = old.clone();
        assert!(new.set_list(key, &["x y"]).is_err() || new.list(key) == Ok(Some(vec!["x y"])));
    }
    let mut new = old.clone();
    assert!(new.set_seeds(&["s"]).is_err() || new.seeds() == Ok(vec!["s"]));
}
