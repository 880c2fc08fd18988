//! Compares the output during and after changes of the ring with that of real nodes. The world is
//! built from a sample's `gossipinfo`, with the tokens of its `ring`.
use std::path::PathBuf;

use super::real_output_tests::{keyspaces, lists_in_order, sorted, text, without_numbers, world};
use super::run;
use crate::node_properties::SimMember;
use crate::ring::node_membership::RingState::{
    self, Announced, Hibernating, Joining, Leaving, Left, Removed, Removing, Replaced, Replacing,
};
use crate::shared_state::World;
use crate::sim_spec::SimSpec;

/// A folder, the nodes that are not normal, and those that are dead. Nodes are in address order.
type Case = (&'static str, &'static [(usize, RingState)], &'static [usize]);

const CASES: &[Case] = &[
    ("4.0.17/joining", &[(3, Joining)], &[]),
    ("4.0.17/leaving", &[(3, Leaving)], &[]),
    ("4.1.9/left_and_stopped", &[(4, Left)], &[4]),
    ("4.1.9/replacing", &[(4, Left), (5, Replacing(3))], &[3, 4]),
    ("4.1.9/replacing_same_address", &[(3, Hibernating)], &[]),
    ("5.0.4/joining2", &[(4, Joining)], &[]),
    ("5.0.4/leaving2", &[(4, Leaving)], &[]),
    ("5.0.4/left", &[(4, Left)], &[]),
    ("5.0.4/left_and_stopped", &[(4, Left)], &[4]),
    ("5.0.4/replacing_phase1", &[(4, Left), (5, Announced)], &[3, 4]),
    ("5.0.4/replacing", &[(4, Replacing(3))], &[3]),
    ("5.0.4/replaced", &[(3, Replaced)], &[3]),
    ("5.0.4/replacing_same_address", &[(3, Hibernating), (4, Left)], &[4]),
];

fn read(folder: &str, command: &str) -> String {
    let samples = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../tests/cassandra/samples");
    let file = samples.join(folder).join(command.replace(' ', "_") + ".txt");
    std::fs::read_to_string(file).unwrap()
}

/// Splits `gossipinfo` into its entries, in address order.
fn entries(gossip: &str) -> Vec<&str> {
    let mut entries: Vec<_> = gossip.split('/').skip(1).collect();
    entries.sort_unstable();
    entries
}

fn field<'a>(entry: &'a str, name: &str) -> Option<&'a str> {
    let line = entry.lines().find(|line| line.starts_with(&format!("  {name}:")))?;
    line.splitn(3, ':').last()
}

fn build(&(folder, states, dead): &Case) -> World {
    let (gossip, ring) = (read(folder, "gossipinfo"), read(folder, "ring"));
    let member = |entry: &str| {
        let address = entry.lines().next().unwrap();
        let rows = ring.lines().filter(|line| line.starts_with(&format!("{address} ")));
        let mut tokens: Vec<i64> =
            rows.map(|row| row.split_whitespace().last().unwrap().parse().unwrap()).collect();
        // `ring` lacks the nodes that own nothing.
        tokens.resize(tokens.len().max(1), 0);
        let [dc, rack, host_id] =
            ["DC", "RACK", "HOST_ID"].map(|name| field(entry, name).unwrap().to_owned());
        SimMember { address: address.parse().unwrap(), dc, rack, host_id, tokens, load_bytes: 0 }
    };
    let members = entries(&gossip).into_iter().map(member).collect();
    let version = folder.split('/').next().unwrap().parse().unwrap();
    let description = read(folder, "describecluster");
    let name = description.lines().find_map(|line| line.strip_prefix("\tName: ")).unwrap();
    let (cluster_name, keyspaces) = (name.into(), keyspaces(&description));
    let world = world(SimSpec { version, cluster_name, keyspaces, ..SimSpec::default() }, members);
    world.with_cluster(|cluster, now| {
        for &(node, state) in states {
            if let Replacing(old) = state {
                cluster.members[old].tokens = cluster.members[node].tokens.clone();
            }
            cluster.set_ring_state(now, node, state);
            if state == Left && dead.contains(&node) {
                cluster.finish_decommission(now, node);
            }
        }
        dead.iter().for_each(|node| cluster.mark_down(now, *node));
    });
    world
}

async fn printed(world: &World, command: &str) -> String {
    text(&run(world, 0, &Vec::from_iter(command.split(' ').map(str::to_owned))).await)
}

/// Drops the loads, and the padding that depends on them.
fn without_loads(text: &str) -> String {
    let line = |line: &str| {
        let mut words: Vec<_> = line.split_whitespace().collect();
        if let Some(unit) = words.iter().position(|word| word.ends_with("iB")) {
            words.drain(unit - 1..=unit);
        }
        words.join(" ") + "\n"
    };
    text.lines().map(line).collect()
}

#[tokio::test]
async fn changing_ring_matches_samples() {
    for case @ (folder, ..) in CASES {
        let (world, gossip) = (build(case), read(folder, "gossipinfo"));
        let schema = field(entries(&gossip)[0], "SCHEMA").unwrap();
        for command in ["status", "ring", "describecluster", "describering app_rf3"] {
            let real = read(folder, command).replace(schema, &world.schema_version(0, false));
            let real = real.replace("Snitch: disabled", "Snitch: enabled");
            let [ours, real] = [printed(&world, command).await, real]
                .map(|text| without_loads(&lists_in_order(&text)));
            assert_eq!(sorted(&ours), sorted(&real), "{folder} {command}");
        }
    }
}

#[tokio::test]
async fn gossip_status_matches_samples() {
    let statuses = |gossip: &str| -> Vec<_> {
        let status = |entry| {
            let status =
                field(entry, "STATUS_WITH_PORT").map(|it| without_numbers(&it.replace('-', "")));
            (status, field(entry, "RPC_READY").is_some())
        };
        entries(gossip).into_iter().map(status).collect()
    };
    for case @ (folder, ..) in CASES {
        let ours = printed(&build(case), "gossipinfo").await;
        assert_eq!(statuses(&ours), statuses(&read(folder, "gossipinfo")), "{folder}");
    }
}

/// Lists the shapes of the lines that name the mode, the operation and a session's totals.
fn stream_lines(netstats: &str) -> Vec<String> {
    let mut lines = netstats.lines();
    let (mode, plan) = (lines.next().unwrap(), lines.next().unwrap());
    let totals = without_numbers(lines.find(|line| line.contains("Already")).unwrap());
    vec![mode.into(), plan.rsplit_once(' ').unwrap().0.into(), totals]
}

#[tokio::test]
async fn streams_match_samples() {
    for (subject, state, sample) in [
        (0, Joining, "bootstrap"),
        (3, Joining, "bootstrap_source"),
        (0, Leaving, "decommission"),
        (3, Removing(0), "removenode"),
    ] {
        let world = build(&("4.1.9/replacing_same_address", &[], &[]));
        world.with_cluster(|cluster, now| {
            let ring = &mut cluster.node_mut(subject).ring;
            (ring.state, ring.stalls) = (state, true);
            cluster.start_streams(now, subject);
        });
        let real = read("4.1.9/streaming", &format!("netstats {sample}"));
        assert_eq!(stream_lines(&printed(&world, "netstats").await), stream_lines(&real));
    }
}

#[tokio::test]
async fn removal_in_gossip_matches_samples() {
    let world = build(&("4.1.9/replacing_same_address", &[], &[3]));
    let shapes = |gossip: &str| {
        let entry = entries(gossip)[3];
        let status = field(entry, "STATUS_WITH_PORT")
            .unwrap()
            .replace(field(entry, "HOST_ID").unwrap(), "ID");
        (without_numbers(&status), field(entry, "REMOVAL_COORDINATOR").unwrap().to_owned())
    };
    world.with_cluster(|cluster, now| {
        cluster.node_mut(3).ring.stalls = true;
        cluster.remove_node(now, 0, world.spec.version, &cluster.host_id(3)).unwrap();
    });
    for folder in ["4.1.9/removing", "4.1.9/removed"] {
        assert_eq!(
            shapes(&printed(&world, "gossipinfo").await),
            shapes(&read(folder, "gossipinfo"))
        );
        world.with_cluster(|cluster, now| cluster.depart(now, 3, Removed));
    }
}
