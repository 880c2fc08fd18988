//! Stored data and interfaces of released versions: the samples in `tests/golden`.
mod api;
mod events;
mod jobs;
mod outputs;
#[path = "../golden/samples.rs"]
mod samples;

use crate::test_env::TestEnv;
use quorate_sim::{CqlSpec, SimRelease, SimSpec};
use rusqlite::Connection;
use std::{fs, path::Path};

/// The network and the operator's home directory in all samples.
const NETWORK: &str = "192.0.2.";
const HOME: &str = "/home/ann";

/// The cluster that the samples were recorded on, at other addresses, and an operator's machine.
struct SampleEnv(TestEnv);

impl SampleEnv {
    async fn start() -> Self {
        // The seed that `quorate demo --name shop` derives, which decides host ids and tokens.
        let seed = "shop".bytes().fold(0, |seed, byte| seed * 31 + u64::from(byte));
        let spec = SimSpec {
            cluster_name: "shop".into(),
            seed,
            cql: Some(CqlSpec::default()),
            data_directories: 2,
            ..TestEnv::installed_spec(SimRelease::V5_0_4)
        };
        let env = TestEnv::from_spec(spec).await;
        // The samples' history has repairs of this table.
        env.sim.set_table("shop", "items", quorate_sim::SimTable::default());
        fs::copy(env.sim.ssh_config(), env.home.path().join("ssh_config")).unwrap();
        Self(env)
    }

    /// Starts the cluster, with the jobs of a `state.sql`.
    async fn with_database(dump: &Path) -> Self {
        let recorded = Self::start().await;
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
