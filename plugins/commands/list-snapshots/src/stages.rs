//! The manifest and the stages of `list-snapshots`.
use crate::listing;
use quorate_lifecycle::{Paths, TableChoice};
use quorate_sdk::{
    AfterFailure, Args, ArgumentRole, CommandHelp, CommandRole, Failure, Files, HelpGroup, Host,
    Impact, Manifest, Node, Outcome, PlanContext, PlanDocument, Results, Script, Select, Stage,
};

const READ: &str = "read";

/// Returns the manifest of `list-snapshots`.
pub fn manifest() -> Manifest {
    let mut arguments = TableChoice::arguments("Only the snapshots of this keyspace or table");
    arguments.retain(|argument| argument.name == "table");
    // With this role, the host would refuse a keyspace that was dropped.
    arguments[0].roles.retain(|role| *role != ArgumentRole::Keyspaces);
    arguments.push(Paths::argument());
    let summary = "List the snapshots of all nodes";
    Manifest {
        arguments,
        dc_parallel: true,
        report: true,
        help: CommandHelp::new(
            HelpGroup::Sstables,
            65,
            &["-c prod", "-c prod --table shop.orders"],
        ),
        no_canary: Some("it changes nothing".into()),
        roles: Some(vec![CommandRole::OnlyReads]),
        ..quorate_sdk::manifest("list-snapshots", env!("CARGO_PKG_VERSION"), summary, Impact::None)
    }
}

/// Plans to read all nodes, and then to print one table. A failed node does not hold that back.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    Paths::check(&args)?;
    TableChoice::parse(&[], &args.texts("table")?)?;
    let read = Stage::at_once(READ, "Find and measure the snapshots");
    let select = Select { done_of: Some(READ.into()), ..Select::default() };
    let list = Stage { select, once: true, ..Stage::at_once("list", "Print the table") };
    Ok(PlanDocument { stages: vec![Stage { after_failure: AfterFailure::GoOn, ..read }, list] })
}

/// Runs one stage on one node.
///
/// # Errors
/// The node's configuration or data directories cannot be read.
pub fn run<H: Host + Script + Files + Results>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    if node.context().stage == READ {
        let found = listing::read(node, args)?;
        node.set_value(&found)?;
        return Ok(Outcome::done(format!("snapshots found: {}", found.0)));
    }
    let results = node.values(READ)?;
    let rows = listing::rows(&results, node.host().now_ms());
    if rows.is_empty() {
        node.print("no snapshots were found")?;
    } else {
        node.print_table(listing::COLUMNS, rows)?;
        node.print("SIZE includes files that live tables or other snapshots also use.")?;
    }
    listing::gaps(&results).into_iter().try_for_each(|warning| node.print(warning))?;
    Ok(Outcome::done("listed the snapshots"))
}
