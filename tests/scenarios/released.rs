//! Stored data and interfaces of released versions: the samples in `tests/golden`.
mod api;
mod events;
mod jobs;
mod outputs;
#[path = "../golden/samples.rs"]
mod samples;
mod stores;

use crate::test_env::TestEnv;
use quorate_sim::{CqlSpec, SimRelease, SimSpec};
use rusqlite::Connection;
use std::{collections::BTreeSet, fs, path::Path, process::Command};

/// The network and the operator's home directory in all samples.
const NETWORK: &str = "192.0.2.";
const HOME: &str = "/home/ann";

/// Completes a layout of nodes as `quorate demo --name NAME` does.
fn demo_spec(name: &str, layout: SimSpec) -> SimSpec {
    SimSpec {
        cluster_name: name.into(),
        // The seed decides host ids and tokens.
        seed: name.bytes().fold(0, |seed, byte| seed * 31 + u64::from(byte)),
        cql: Some(CqlSpec::default()),
        data_directories: 2,
        stores_rows: true,
        shows_processes: true,
        ..layout
    }
}

/// Returns each node's rows of `shop.orders` without their write times, which differ in each run.
fn order_cells(env: &TestEnv) -> Vec<BTreeSet<String>> {
    let without_time = |row: &String| match row.split('\t').collect::<Vec<_>>()[..] {
        [key, column, _time, value] => [key, column, value].join("\t"),
        _ => row.clone(),
    };
    env.order_rows().iter().map(|rows| rows.iter().map(without_time).collect()).collect()
}

fn extract(archive: &Path, directory: &Path) {
    let mut tar = Command::new("python3");
    tar.args(["-m", "tarfile", "--extract"]).args([archive, directory]);
    assert!(tar.status().unwrap().success(), "cannot extract {}", archive.display());
}

/// The cluster that the samples were recorded on, at other addresses, and an operator's machine.
struct SampleEnv(TestEnv);

impl SampleEnv {
    /// Starts the cluster as the demo of the sample's release had it.
    async fn start(sample: &Path) -> Self {
        let mut spec = demo_spec("shop", TestEnv::installed_spec(SimRelease::V5_0_4));
        let early_releases = ["1a989d2", "3fe4202", "e8d04ec", "1d9d2f63"].map(samples::golden);
        if early_releases.iter().any(|release| sample.starts_with(release)) {
            (spec.stores_rows, spec.shows_processes) = (false, false);
        }
        let env = TestEnv::from_spec(spec).await;
        // The history of 1d9d2f63 has repairs of this table.
        env.sim.set_table("shop", "items", quorate_sim::SimTable::default());
        fs::copy(env.sim.ssh_config(), env.home.path().join("ssh_config")).unwrap();
        Self(env)
    }

    /// Starts the cluster, with the jobs of a `state.sql`.
    async fn with_database(dump: &Path) -> Self {
        let recorded = Self::start(dump).await;
        recorded.database().execute_batch(&samples::text(dump)).unwrap();
        recorded.relocate_jobs();
        recorded
    }

    fn database(&self) -> Connection {
        Connection::open(self.0.home.path().join(".quorate/state.db")).unwrap()
    }

    /// Replaces the addresses and paths of a sample by this test's.
    fn relocate(&self, text: &str) -> String {
        let seed = self.0.sim.seed();
        let network = seed.strip_suffix('1').unwrap();
        text.replace(NETWORK, network).replace(HOME, self.0.home.path().to_str().unwrap())
    }

    fn relocate_jobs(&self) {
        for text in [NETWORK, HOME] {
            self.replace_in_journals(text, &self.relocate(text));
        }
    }

    fn replace_in_journals(&self, old: &str, new: &str) {
        self.database()
            .execute("UPDATE record SET body = replace(body, ?1, ?2)", [old, new])
            .unwrap();
    }
}
