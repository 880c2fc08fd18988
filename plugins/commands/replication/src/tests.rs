use crate::{
    baseline,
    change::Change,
    checks::members,
    disk::{self, DiskUsage},
    options::Request,
    plan, run,
};
use quorate_datacenter::replication::Replication;
use quorate_membership::testing::{plan_context, ring};
use quorate_sdk::{
    Args, Failure, Outcome, PlanContext, Stage,
    testing::{Reply, Scripted, ScriptedCluster, facts, rows, topology},
};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const RACKS: &[&str] = &["UN a r1", "UN a r1", "UN a r2", "UN a r3"];
const TWO_CENTERS: &[&str] = &["UN a", "UN a", "UN a", "UN b", "UN b"];
const SELECT: &str = "cql SELECT keyspace_name, durable_writes, replication FROM \
                      system_schema.keyspaces WHERE keyspace_name = 'k'";

/// Parses `a=3 b=2`. A plain number is the factor of `SimpleStrategy`.
fn map(text: &str) -> BTreeMap<String, String> {
    let class = if text.contains('=') { "NetworkTopologyStrategy" } else { "SimpleStrategy" };
    let pairs = text.split(' ').map(|it| it.split_once('=').unwrap_or(("replication_factor", it)));
    pairs.chain([("class", class)]).map(|(key, value)| (key.into(), value.into())).collect()
}

/// Parses `KEYSPACE=N [DC]`.
fn arguments(request: &str) -> BTreeMap<String, Value> {
    let mut all = BTreeMap::from([("disk-margin".into(), json!(150))]);
    let names = ["factor", "dc"].map(String::from);
    all.extend(names.into_iter().zip(request.split(' ').map(Value::from)));
    all
}

fn context(rows: &[&str], present: &str, request: &str) -> PlanContext {
    let replication = ["k", "system_auth"].map(|name| (name.into(), map(present))).into();
    PlanContext { arguments: arguments(request), replication, ..plan_context(rows) }
}

fn stages(rows: &[&str], present: &str, request: &str) -> Vec<Stage> {
    plan(&context(rows, present, request)).unwrap().stages
}

/// Returns the names of the stages between the first repair and the last stage.
fn steps(stages: &[Stage]) -> String {
    let names = stages.iter().map(|stage| stage.name.as_str());
    let steps = names.skip_while(|name| *name != "repair").skip(1);
    Vec::from_iter(steps.take_while(|name| *name != "verify")).join(" ")
}

#[test]
fn repairs_surround_each_single_step() {
    for (rows, present, request, expected, end) in [
        (RACKS, "a=1", "k=3", "cleanup-before raise-2 repair-2 raise-3 repair-3", "a=3"),
        (RACKS, "a=4", "k=2", "lower-3 repair-3 lower-2 repair-2 cleanup", "a=2"),
        (RACKS, "a=9", "k=3", "lower-4 repair-4 lower-3 repair-3 cleanup", "a=3"),
        (RACKS, "a=3", "k=3", "cleanup", "a=3"),
        (TWO_CENTERS, "a=2 b=0", "k=3", "cleanup-before raise-3 repair-3", "a=3"),
        (TWO_CENTERS, "a=3", "k=1 b", "cleanup-before raise-1 repair-1", "a=3, b=1"),
        // SimpleStrategy is converted only if every replica stays.
        (RACKS, "1", "k=2", "cleanup-before convert raise-2 repair-2", "a=2"),
        (RACKS, "4", "k=4", "convert cleanup", "a=4"),
        (RACKS, "2", "k=3 a", "cleanup-before raise-3 repair-3", "SimpleStrategy with factor 3"),
        (TWO_CENTERS, "2", "k=1", "lower-1 repair-1 cleanup", "SimpleStrategy with factor 1"),
        (
            TWO_CENTERS,
            "1",
            "system_auth=2 b",
            "cleanup-before convert repair-converted raise-2 repair-2",
            "a=1, b=2",
        ),
    ] {
        let stages = stages(rows, present, request);
        assert_eq!(steps(&stages), expected, "{present} to {request}");
        let last_repair = stages.iter().rfind(|stage| stage.name.starts_with("repair")).unwrap();
        let last_change = stages.iter().rfind(|stage| stage.summary.starts_with("Set "));
        assert!(last_change.unwrap_or(last_repair).summary.ends_with(end), "{stages:#?}");
        assert!(stages.iter().all(|stage| stage.if_stopped.is_some()));
    }
}

#[test]
fn asks_once_and_names_the_risks() {
    let question = |present, request| {
        let mut stages = stages(RACKS, present, request);
        stages.retain(|stage| stage.no_way_back.is_some());
        assert_eq!(Vec::from_iter(stages.iter().map(|stage| &stage.name)), ["repair"]);
        stages.remove(0).no_way_back.unwrap()
    };
    let (raise, lower) = (question("a=3", "k=4"), question("a=3", "k=2"));
    assert!(raise.contains("reads at ONE") && !raise.contains("factor is 2"), "{raise}");
    assert!(lower.contains("A write at ONE") && lower.contains("factor is 2"), "{lower}");
    assert!(question("1", "system_auth=3").contains("Logins can fail"));
}

#[test]
fn cleanup_covers_the_data_center_unless_declined() {
    let mut context = context(TWO_CENTERS, "a=3 b=2", "k=1 b");
    let cleanup = plan(&context).unwrap().stages.into_iter().find(|it| it.name == "cleanup");
    assert_eq!(cleanup.unwrap().select.keys.unwrap(), ["n4", "n5"]);
    context.arguments.insert("no-cleanup".into(), true.into());
    assert_eq!(steps(&plan(&context).unwrap().stages), "lower-1 repair-1");
}

#[test]
fn rejects_bad_requests() {
    for (rows, present, request, text) in [
        (&[][..], "a=1", "k", "expected KEYSPACE=NUMBER"),
        (&[], "a=1", "k=3/1", "expected KEYSPACE=NUMBER"),
        (&[], "a=1", "k=0", "at least 1"),
        (&[], "a=1", "k';--=1", "keyspace"),
        (RACKS, "a=1", "K=2", "no replicated keyspace K; did you mean k?"),
        (RACKS, "a=1", "k=5", "the number of nodes in a is 4"),
        (RACKS, "a=3/1", "k=4", "transient replicas"),
        (RACKS, "a=1 gone=1", "k=2", "a data center without nodes"),
        (RACKS, "a=1", "k=2 b", "there is no data center b; choose from: a"),
        (TWO_CENTERS, "a=1 b=1", "k=2", "--dc is missing; choose from: a, b"),
        (TWO_CENTERS, "1", "k=2 a", "a conversion would move replicas"),
        (&["UN a", "UN a", "DN b"], "a=1", "k=2", "not up and normal: 192.0.2.3"),
    ] {
        let message = plan(&context(rows, present, request)).unwrap_err().message;
        assert!(message.contains(text), "{message}");
    }
}

#[test]
fn small_rack_needs_room_for_a_whole_copy() {
    let all = ring(RACKS);
    let request = Request::read(&Args::new(arguments("k=3"))).unwrap();
    let start = Replication::from_map("k", map("a=2")).unwrap();
    let change = Change::new(start, &request, &members(&all)).unwrap();
    // One copy has 400 bytes. The average node gains 100, and one that is alone in its rack 200.
    let check = |free: [u64; 4]| {
        let usage = free.map(|free_bytes| DiskUsage { keyspace_bytes: 200, free_bytes });
        disk::compare(&change, 150, &members(&all), &usage).map_err(|failure| failure.message)
    };
    assert_eq!(check([150, 150, 300, 300]).unwrap(), "a node gains up to about 200 B");
    assert!(check([149, 150, 300, 300]).unwrap_err().contains("on 192.0.2.1"));
    assert!(check([150, 150, 300, 299]).unwrap_err().contains("on 192.0.2.4"));
}

type Call = (&'static str, Reply);

fn agreed() -> Call {
    ("wait schema-agreed", Reply::Node(facts("UN")))
}

fn found(present: &str) -> Call {
    (SELECT, rows(&[], &[vec![json!("k"), json!(true), json!(map(present))]]))
}

/// Runs `lower-2` of a job from 3 replicas on the first node. `unrepaired` has failed its repair.
fn lower(unrepaired: &str, calls: Vec<Call>) -> Result<Outcome, Failure> {
    let (all, host) = (ring(&["UN a"; 3]), Scripted::new(calls));
    let hosts = [host, Scripted::new([]), Scripted::new([])];
    let cluster = ScriptedCluster::new(all.clone().into_iter().zip(hosts));
    let start = Replication::from_map("k", map("a=3")).unwrap();
    cluster.run_stage("keyspace", |node| {
        baseline::record(node, &start, &members(&all)).map(|()| Outcome::done(""))
    });
    cluster.run_stage("repair", |node| match node.facts().key == unrepaired {
        true => Err(Failure::new("exit", "")),
        false => Ok(Outcome::done("")),
    });
    let end = run(&cluster.only_node_in("lower-2", "n1"), &Args::new(arguments("k=2")));
    cluster.assert_finished();
    end
}

#[test]
fn second_try_does_not_alter_again() {
    let alter = "cql-change ALTER KEYSPACE \"k\" WITH replication = \
                 {'class': 'NetworkTopologyStrategy', 'a': '2'}";
    let pause = || ("sleep 2000", Reply::Json(Value::Null));
    lower("", vec![agreed(), found("a=3"), (alter, rows(&[], &[])), agreed(), pause()]).unwrap();
    lower("", vec![agreed(), found("a=2"), agreed(), pause()]).unwrap();
}

#[test]
fn step_is_refused_after_any_interference() {
    let mut replaced = ring(&["UN a"; 3]);
    replaced[2].host_id = Some("new".into());
    let one_down = ring(&["UN a", "DN a", "UN a"]);
    for (unrepaired, calls, text) in [
        ("n3", vec![], "192.0.2.3 has not finished stage repair"),
        ("", vec![("topology", topology(replaced))], "the members of the ring have changed"),
        ("", vec![("topology", topology(one_down)), agreed()], "not up and normal: 192.0.2.2"),
        ("", vec![agreed(), found("a=1"), agreed()], "not the one that the plan expects"),
    ] {
        let message = lower(unrepaired, calls).unwrap_err().message;
        assert!(message.contains(text), "{message}");
    }
}
