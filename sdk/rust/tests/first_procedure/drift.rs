//! The command `drift`: compares one setting of cassandra.yaml on all nodes.
use quorate_sdk::{
    AfterFailure, Arguments, Failure, Host, Impact, Manifest, Node, Outcome, PlanContext,
    PlanDocument, Results, SettingValue, Settings, Stage,
};
use std::collections::BTreeSet;

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);

/// The command's flags.
#[derive(Arguments)]
pub struct Flags {
    /// The key in cassandra.yaml.
    #[argument(role = Identifier)]
    pub setting: String,
}

/// With `report`, progress goes to standard error.
pub fn manifest() -> Manifest {
    Manifest {
        arguments: Flags::describe(),
        roles: Some(Vec::new()),
        report: true,
        ..quorate_sdk::manifest("drift", "0.1.0", "Compare a setting on all nodes", Impact::None)
    }
}

/// All nodes read. Then one run compares, even if some nodes have failed.
pub fn plan(_: &PlanContext) -> Result<PlanDocument, Failure> {
    let read = Stage { after_failure: AfterFailure::GoOn, ..Stage::at_once("read", "read it") };
    let compare = Stage { once: true, ..Stage::at_once("compare", "compare the values") };
    Ok(PlanDocument { stages: vec![read, compare] })
}

/// Called once for each node in each stage.
pub fn run<H: Host + Settings + Results>(
    node: &Node<H>,
    Flags { setting }: &Flags,
) -> Result<Outcome, Failure> {
    if node.context().stage == "read" {
        let value = &node.host().read_settings(&[setting])?[0];
        if *value == SettingValue::Withheld {
            return Err(Failure::usage(format!("cannot compare {setting}: a map or a secret")));
        }
        node.set_value(&value.to_string())?;
        return Ok(Outcome::done("read"));
    }
    let (mut rows, mut distinct) = (Vec::new(), BTreeSet::new());
    for result in node.values::<String>("read")? {
        distinct.extend(result.value.clone());
        rows.push([result.node, result.value.unwrap_or(format!("({})", result.status))]);
    }
    node.print_table(["NODE", "VALUE"], rows)?;
    if distinct.len() > 1 {
        node.add_finding(format!("{setting} has {} different values", distinct.len()))?;
    }
    Ok(Outcome::done("compared"))
}
