//! Turns the command lines of the table into job definitions, on a simulated cluster.
use quorate_engine::{
    Client, CompilerProcess, EngineError, PluginManager, PluginManifest, Session, SystemClock,
    bundled_manifests,
};
use quorate_fixtures::shared_cache;
use quorate_journal::JobDefinition;
use quorate_sim::{CqlSpec, KeyspaceSpec, Sim, SimRelease, SimSpec, Timings};
use quorate_spec::Spec;
use quorate_store::Home;
use serde_json::json;
use std::{fs, os::unix::fs::symlink, path::Path, sync::Arc, time::Duration};
use tempfile::TempDir;

/// The local name of an installed copy of `restart`.
pub(super) const INSTALLED_RESTART: &str = "installed-restart";

/// The machines. Nodes 0 to 3 form `dc1`, and node 4 is all of `dc2`.
const UP: usize = 1;
const DEAD: usize = 3;
const NEW: usize = 5;

struct SilentClient;

impl Client for SilentClient {
    fn report(&self, _line: &str) {}
}

pub(super) struct Planner {
    sim: Sim,
    session: Session,
    directory: TempDir,
}

impl Planner {
    pub(super) async fn start() -> Self {
        let mut data_centers = SimSpec::uniform(1, 1, 4).data_centers;
        data_centers.extend(SimSpec::uniform(2, 1, 1).data_centers.pop());
        let shop = KeyspaceSpec::network_topology("shop", &[("dc1", 3)]);
        let spec = SimSpec {
            data_centers,
            keyspaces: vec![shop],
            version: SimRelease::V4_1_9,
            timings: Timings::fast(),
            cql: Some(CqlSpec::default()),
            data_directories: 1,
            vnodes: 2,
            spares: 1,
            ..SimSpec::default()
        };
        let (sim, directory) = (Sim::start(spec).await.unwrap(), TempDir::new().unwrap());
        for dc in ["dc2", "dc3"] {
            let new_host = format!("{} dc={dc} rack={}\n", sim.address(NEW), sim.nodes()[0].rack);
            fs::write(directory.path().join(dc), new_host).unwrap();
        }
        let ca = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        fs::write(directory.path().join("ca.pem"), ca).unwrap();

        let home = Home::open(&directory.path().join("home")).unwrap();
        // The scenarios have compiled the same commands.
        symlink(shared_cache(), home.cache()).unwrap();
        install_restart(&home, directory.path());
        let session = Session::open(
            home,
            quorate_fixtures::bundle(),
            Arc::new(SystemClock::default()),
            Arc::new(SilentClient),
        );
        Self { sim, session: session.unwrap(), directory }
    }

    /// Returns `true` if planning this line kills a node, so that it has to come after the others.
    pub(super) fn needs_dead_node(line: &str) -> bool {
        line.contains("$DEAD")
    }

    pub(super) async fn plan(&self, line: &str) -> Result<JobDefinition, EngineError> {
        if Self::needs_dead_node(line) {
            self.sim.kill(DEAD);
            let is_seen_down = |sim: &Sim| {
                (0..NEW).all(|node| node == DEAD || sim.observed_up(node, DEAD) == Some(false))
            };
            self.sim.wait_until(Duration::from_secs(60), is_seen_down).await.unwrap();
        }
        let mut job = None;
        self.session.plan(self.spec(line), false, |preview| job = Some(preview.created)).await?;
        Ok(job.unwrap())
    }

    /// Builds a spec. A command's own arguments are given by their names in its manifest.
    fn spec(&self, line: &str) -> Spec {
        let line = line
            .replace("$UP", &self.sim.address(UP))
            .replace("$DEAD", &self.sim.address(DEAD))
            .replace("$HOST_ID", &self.sim.host_id(DEAD))
            .replace("$NEW", &self.sim.address(NEW));
        let mut parts = line.split(" --");
        let command = parts.next().unwrap();
        let mut spec = json!({ "format": 1, "command": command });
        spec["login"]["config"] = json!(self.sim.ssh_config());
        if !["create", "restore-cluster"].contains(&command) {
            spec["targets"]["seeds"] = json!([self.sim.seed()]);
        }
        let directory = self.directory.path().to_str().unwrap();
        for part in parts {
            match part.split_once(' ') {
                Some(("host", host)) => spec["targets"]["hosts"] = json!([host]),
                Some(("impact", impact)) => spec["impact"] = json!(impact),
                Some(("no-gate", gate)) => spec["no-gates"] = json!([gate]),
                Some((name, value)) => {
                    spec["arguments"][name] = json!([value.replace("$DIR", directory)]);
                }
                None if part == "allow-long-down" => spec["order"][part] = json!(true),
                None if part == "local" => {
                    spec["place"]["here"] = json!({ "directory": directory, "nodetool": false });
                }
                None if part == "force" => spec[part] = json!(true),
                None => spec["arguments"][part] = json!(true),
            }
        }
        serde_json::from_str(&spec.to_string()).unwrap()
    }

    pub(super) async fn stop(self) {
        self.sim.stop().await.unwrap();
    }
}

/// Installs `restart` as `plugin add` would, with every grant that it asks for.
fn install_restart(home: &Home, directory: &Path) {
    let restart =
        quorate_fixtures::bundle().commands.iter().find(|command| command.name == "restart");
    let file = directory.join("restart.wasm");
    // An empty custom section gives the copy a digest that no bundled command has.
    fs::write(&file, [restart.unwrap().bytes(), b"\0\x05\x04copy"].concat()).unwrap();
    let manifest = bundled_manifests(quorate_fixtures::bundle())
        .unwrap()
        .into_iter()
        .find(|known| known.name == "restart");
    let manifest = PluginManifest::Command(manifest.unwrap());
    // The manifest is known, so the installation compiles nothing.
    let compiler = CompilerProcess { program: "false".into(), args: Vec::new() };
    let manager = PluginManager::new(
        home,
        quorate_fixtures::bundle(),
        Arc::new(SystemClock::default()),
        compiler,
    );
    let candidate = manager.fetch(file.to_str().unwrap(), None).unwrap();
    let (name, entry) =
        manager.build_lock_entry(&candidate, &manifest, Some(INSTALLED_RESTART)).unwrap();
    manager.add((&name, &entry), &candidate, &manifest).unwrap();
}
