//! The command `compaction-report`: compares the compaction options of all tables on all nodes.
use quorate_sdk::*;
use std::collections::{BTreeMap, BTreeSet};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);

const TABLES: &str = "org.apache.cassandra.db:type=Tables,*";

/// The options of each table, by KEYSPACE.TABLE.
type Tables = BTreeMap<String, String>;

pub fn manifest() -> Manifest {
    Manifest {
        beans: vec![TABLES.into()],
        roles: Some(Vec::new()),
        report: true,
        ..quorate_sdk::manifest(
            "compaction-report",
            "0.1.0",
            "Compare compaction options",
            Impact::None,
        )
    }
}

pub fn plan(_: &PlanContext) -> Result<PlanDocument, Failure> {
    let read =
        Stage { after_failure: AfterFailure::GoOn, ..Stage::at_once("read", "read the options") };
    let compare = Stage { once: true, ..Stage::at_once("compare", "compare the options") };
    Ok(PlanDocument { stages: vec![read, compare] })
}

pub fn run<H: Host + Jmx + Results>(node: &Node<H>, _: &Args) -> Result<Outcome, Failure> {
    if node.context().stage == "read" {
        let beans = node.host().bean_names(TABLES, &JmxOptions::default())?;
        let asked: Vec<_> =
            beans.iter().map(|bean| (bean.as_str(), "CompactionParameters")).collect();
        let mut tables = Tables::new();
        for (bean, value) in
            beans.iter().zip(node.host().read_attributes(&asked, &JmxOptions::default())?)
        {
            let key = |key| bean_property(bean, key).unwrap_or("?");
            let options = value?.to_string();
            tables.insert(format!("{}.{}", key("keyspace"), key("table")), options);
        }
        node.set_value(&tables)?;
        return Ok(Outcome::done(format!("read {} tables", tables.len())));
    }
    let nodes: Vec<Tables> =
        node.values::<Tables>("read")?.into_iter().filter_map(|result| result.value).collect();
    let mut rows = Vec::new();
    for table in nodes.iter().flat_map(Tables::keys).collect::<BTreeSet<_>>() {
        let mut counts = BTreeMap::<&str, usize>::new();
        for tables in &nodes {
            *counts
                .entry(tables.get(table).map_or("(no such table)", String::as_str))
                .or_default() += 1;
        }
        if counts.len() > 1 {
            node.add_finding(format!(
                "{table} has {} different sets of compaction options",
                counts.len()
            ))?;
        }
        let variants: Vec<_> =
            counts.iter().map(|(options, n)| format!("{n}x {options}")).collect();
        rows.push([table.clone(), variants.join(" | ")]);
    }
    node.print_table(["TABLE", "OPTIONS"], rows)?;
    Ok(Outcome::done("compared"))
}
