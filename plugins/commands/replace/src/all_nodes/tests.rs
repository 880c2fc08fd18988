//! Plans of `--all`. A row that begins with `--` is a new host.
use super::{pairs, steps::seed_candidates};
use quorate_membership::{
    nodes::is_member,
    testing::{plan_context, ring},
};
use quorate_sdk::{PlanContext, Stage, testing::args};
use serde_json::{Value, json};

fn plan(rows: &[&str], mut arguments: Value) -> Result<Vec<Stage>, String> {
    arguments["all"] = true.into();
    let (context, arguments) = (plan_context(rows), serde_json::from_value(arguments).unwrap());
    let new_hosts = context.nodes.iter().filter(|it| !is_member(it)).map(|it| it.key.clone());
    let context = PlanContext { arguments, new_hosts: new_hosts.collect(), ..context };
    crate::plan(&context).map(|plan| plan.stages).map_err(|failure| failure.message)
}

#[test]
fn racks_take_turns_after_one_consent() {
    let rows = ["UN x a", "UN x a", "UN x a", "UN x b", "-- x b", "-- x a", "-- x a", "-- x a"];
    let stages = plan(&rows, json!({"new-hosts": "listed", "no-repair-first": true})).unwrap();
    let row = |it: &Stage| format!("{} {}", it.name, it.select.keys.as_ref().unwrap().concat());
    assert_eq!(
        Vec::from_iter(stages[1..].iter().map(row)).join(", "),
        "seeds n2n3n4, prepare-1 n6, stop-1 n1, join-1 n6, seeds-1 n2n3n4n6, \
         prepare-2 n5, stop-2 n4, join-2 n5, seeds-2 n2n3n5n6, prepare-3 n7, stop-3 n2, join-3 n7, \
         prepare-4 n8, stop-4 n3, join-4 n8, seeds-again n5n6n7n8"
    );
    let asking = stages.iter().filter(|stage| stage.no_way_back.is_some());
    assert_eq!(Vec::from_iter(asking.map(|stage| &stage.name)), ["prepare-1"]);
    assert!(stages[2].no_way_back.as_ref().unwrap().ends_with("only an old node has are lost"));
    assert!(stages.iter().all(|stage| stage.if_stopped.is_some()));
}

#[test]
fn refuses_hosts_in_other_racks() {
    let message = plan(&["UN x a", "UN x b", "-- x a", "-- y b"], json!({"new-hosts": "listed"}));
    assert!(message.unwrap_err().contains(": x/b needs 1 and has 0, y/b needs 0 and has 1."));
}

#[test]
fn largest_plan_fits_the_stage_limit() {
    let flags = json!({"new-machine": true, "delete-machines": true});
    assert_eq!(plan(&[["UN"; 199], ["--"; 199]].concat(), flags.clone()).unwrap().len(), 1000);
    assert!(plan(&["UN"; 200], flags).unwrap_err().contains("--dc, --rack"));
}

#[test]
fn filters_limit_the_machines() {
    let rows = ["UN x a", "UN x b", "UN y b", "UN y c"];
    let plan = |rack| plan(&rows, json!({"new-machine": true, "only-dc": "x", "only-rack": rack}));
    let machines = json!(plan("b").unwrap()[0].new_machines);
    assert_eq!(machines, json!([{"data-center": "x", "rack": "b"}]));
    assert!(plan("c").unwrap_err().ends_with("matches no node; choose a, b"));
}

#[test]
fn excepted_nodes_get_no_machine() {
    let plan =
        |kept: &[&str]| plan(&["UN x a", "UN x b"], json!({"new-machine": true, "except": kept}));
    let machines = json!(plan(&["192.0.2.1"]).unwrap()[0].new_machines);
    assert_eq!(machines, json!([{"data-center": "x", "rack": "b"}]));
    assert_eq!(plan(&["id1", "id2"]).unwrap_err(), "--except leaves no node to replace");
}

/// Two of three nodes are replaced, `n5` has the address of `n1`, and another job has added `n7`.
#[test]
fn pairs_and_seeds_survive_ring_changes() {
    let mut all = ring(&["-- x a", "UN x a", "-- x b", "UN x a", "UN x b", "-- x a", "UN x b"]);
    all[4].address = all[0].address.clone();
    let new_hosts = ["n4", "n5", "n6"].map(String::from);
    let old = pairs::old_nodes(&all, &new_hosts, &args([])).unwrap();
    let pairs = pairs::pair(&old, pairs::new_nodes(&all, &new_hosts));
    let keys = pairs.iter().map(|pair| format!("{}{}", pair.old.key, pair.new.key));
    assert_eq!(Vec::from_iter(keys), ["n1n4", "n3n5", "n2n6"]);
    let ring = seed_candidates(&all, &pairs, 2).into_iter().map(|it| it.key + &it.state.0);
    assert_eq!(Vec::from_iter(ring), ["n2--", "n3--", "n4UN", "n5UN", "n6--", "n7UN"]);
}

#[test]
fn old_node_hands_its_writes_over_before_it_stops() {
    let flags = json!({"new-hosts": "listed", "except": ["id2"]});
    let stages = plan(&["UN", "UN", "--"], flags).unwrap();
    let [.., repair, stop, join, _] = &stages[..] else { panic!("{stages:?}") };
    assert_eq!((repair.name.as_str(), &repair.select), ("repair-1", &stop.select));
    assert!(repair.claims && repair.all_ranges && join.all_ranges);
    assert_eq!(stop.gates, ["hints<1", "no-repair"]);
    assert!(join.summary.contains("QUORUM reads may miss"));
}
