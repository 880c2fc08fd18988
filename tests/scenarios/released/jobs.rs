//! Databases and export files of released versions open, and their unfinished jobs continue.
use super::{
    SampleEnv, extract, order_cells,
    samples::{differences, golden, json_lines, of_all_releases, text},
};
use crate::{procedure_helpers::per_node, test_env::CliOutput};
use quorate_journal::{decode, encode};
use quorate_ports::Store;
use quorate_store::{Home, SqliteStore};
use serde_json::Value;
use std::{fs, path::PathBuf};

const REPLACED: &str = "it continues with the current built-in version";
const GONE: &str = "which is no longer on this machine";

/// A component without exports, which stands in for a large one, and its SHA-256.
const EMPTY: &[u8] = b"\0asm\x0d\0\x01\0";
const EMPTY_DIGEST: &str = "24eaf3439a60c96764c4f2c92a0a81b52bd4fe5d5b91f090184a0f6486b1bf29";

impl SampleEnv {
    async fn continue_job(&self, job: &str, flags: &[&str]) -> CliOutput {
        self.0.run_cli(&[&["continue", job], flags].concat()).await
    }

    /// Fails unless the samples' `par` command has run once for each node but the first.
    fn assert_par_ran_for_the_rest(&self) {
        let ran = text(&self.0.home.path().join("ran"));
        assert_eq!(ran, self.relocate("192.0.2.2\n192.0.2.3\n"));
    }

    fn kept_component(&self, digest: &str) -> PathBuf {
        let directory = self.0.home.path().join(".quorate/components");
        fs::create_dir_all(&directory).unwrap();
        directory.join(format!("{digest}.wasm"))
    }

    /// Returns a member of the first record of a job that has it.
    fn journalled(&self, job: &str, path: &str) -> String {
        let query = "SELECT body ->> ?2 FROM record WHERE job = ?1 AND body ->> ?2 IS NOT NULL";
        self.database().query_row(query, [job, path], |row| row.get(0)).unwrap()
    }
}

#[tokio::test]
async fn released_databases_open_with_all_records() {
    for dump in of_all_releases("state.sql") {
        let directory = tempfile::tempdir().unwrap();
        let home = Home::open(&directory.path().join("home")).unwrap();
        let old = rusqlite::Connection::open(home.database()).unwrap();
        old.execute_batch(&text(&dump)).unwrap();
        let mut query = old.prepare("SELECT body FROM record ORDER BY job, seq").unwrap();
        let bodies = query.query_map([], |row| row.get(0)).unwrap();
        let bodies: Vec<String> = bodies.map(Result::unwrap).collect();
        assert!(!bodies.is_empty());

        let store = SqliteStore::open(&home).unwrap();
        let mut jobs = store.jobs().await.unwrap();
        assert_eq!(Some(&store.find("last").await.unwrap()), jobs.last());
        // Before schema 5, every job counts as active. Since then, stopped jobs do not.
        let stopped = match dump.parent().unwrap().file_name().unwrap().to_str().unwrap() {
            "1d9d2f63" => 2,
            "93571e54" => 3,
            _ => 0,
        };
        assert_eq!(store.active_jobs().await.unwrap().len(), jobs.len() - stopped);
        jobs.sort();
        let mut read = Vec::new();
        for job in &jobs {
            assert_eq!(store.find(&job.0).await.as_ref(), Ok(job));
            read.extend(store.read(job).await.unwrap());
        }
        assert_eq!(read.len(), bodies.len(), "{}", dump.display());
        for (record, body) in read.iter().zip(&bodies) {
            assert_eq!(*record, decode(body).unwrap());
            let (old, new) = (json_lines(body), json_lines(&encode(record).unwrap()));
            let mut lost = differences(&old[0], &new[0], &[]);
            // Gates were switches once, and are written as a list now.
            lost.retain(|it| !it.starts_with("/record/created/policy/gates was {"));
            assert_eq!(lost, [""; 0], "{}: {body}", dump.display());
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn format_2_jobs_continue_with_todays_components() {
    let recorded = SampleEnv::with_database(&golden("1a989d2/state.sql")).await;
    let env = &recorded.0;
    recorded.continue_job("old-par", &["--stop-after", "1"]).await.code(4).assert_stdout(REPLACED);

    // From now on the job names today's component, and keeps it.
    let digest = recorded.journalled("old-par", "$.record.\"component-replaced\".digest");
    assert!(recorded.kept_component(&digest).exists());
    let home = Home::open(&env.home.path().join(".quorate")).unwrap();
    assert!(SqliteStore::open(&home).unwrap().used_components().await.unwrap().contains(&digest));

    let output =
        recorded.continue_job("old-par", &[]).await.code(0).assert_stdout("all 3 nodes done");
    assert!(!output.out.contains(REPLACED), "{}", output.out);
    recorded.assert_par_ran_for_the_rest();
    let exported = env.run_cli(&["jobs", "export", "old-par", "-"]).await.code(0);
    assert!(exported.out.contains(&format!("{{\"component\":\"{digest}\"}}")));

    let output =
        recorded.continue_job("old-restart", &[]).await.code(0).assert_stdout("all 3 nodes done");
    output
        .assert_stdout("of `restart` from an older")
        .assert_stdout("of the strategy `canary` from an older");
    assert_eq!(env.nodetool_counts("drain"), [0, 1, 1]);
    recorded.0.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn format_3_job_with_unloadable_component_continues() {
    let recorded = SampleEnv::with_database(&golden("3fe4202/state.sql")).await;
    fs::write(recorded.kept_component(EMPTY_DIGEST), EMPTY).unwrap();
    recorded
        .continue_job("old-par", &[])
        .await
        .code(0)
        .assert_stdout(REPLACED)
        .assert_stdout("all 3 nodes done");
    recorded.assert_par_ran_for_the_rest();
    recorded.0.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_format_4_jobs_continue_to_their_end() {
    let recorded = SampleEnv::with_database(&golden("e8d04ec/state.sql")).await;
    let env = &recorded.0;
    // The database holds an instruction that nobody has answered yet.
    let output = recorded.continue_job("par-stopped", &[]).await.code(0);
    output.assert_stdout("set --max-concurrency 1").assert_stdout("all 3 nodes done");
    recorded.assert_par_ran_for_the_rest();

    recorded.continue_job("restart-stopped", &[]).await.code(0).assert_stdout("all 3 nodes done");
    assert_eq!(env.nodetool_counts("drain"), [0, 1, 1]);

    // It was stopped in its second stage. Each node's two primary ranges are one segment.
    recorded.continue_job("repair-stopped", &[]).await.code(0);
    assert_eq!(env.nodetool_counts("repair"), [0, 1, 1]);
    assert!(env.sim.repairs().iter().all(|repair| repair.ranges.len() == 2));
    recorded.0.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_format_5_jobs_continue_to_their_end() {
    let recorded = SampleEnv::with_database(&golden("1d9d2f63/state.sql")).await;
    let env = &recorded.0;
    recorded.continue_job("restart-stopped", &[]).await.code(0).assert_stdout("all 3 nodes done");
    assert_eq!(env.nodetool_counts("drain"), [0, 1, 1]);
    recorded.continue_job("repair-stopped", &[]).await.code(0);
    assert_eq!(env.nodetool_counts("repair"), [0, 1, 1]);
    // These jobs are older than the JMX client, so they go on without it.
    assert_eq!([0, 1, 2].map(|node| env.sim.jmx_tunnels(node)), [0; 3]);
    recorded.0.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_format_6_jobs_continue_to_their_end() {
    let recorded = SampleEnv::with_database(&golden("93571e54/state.sql")).await;
    let env = &recorded.0;
    recorded.continue_job("par-stopped", &[]).await.code(0).assert_stdout("all 3 nodes done");
    recorded.assert_par_ran_for_the_rest();
    recorded.continue_job("restart-stopped", &[]).await.code(0).assert_stdout("all 3 nodes done");
    assert_eq!(env.nodetool_counts("drain"), [0, 1, 1]);
    recorded.continue_job("repair-stopped", &[]).await.code(0);
    assert_eq!(env.nodetool_counts("repair"), [0, 1, 1]);
    recorded.0.shutdown_unharmed().await;
}

/// The release was killed between the journalled intent to drain the second node and that drain.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn killed_restart_is_replayed_by_released_component() {
    let recorded = SampleEnv::with_database(&golden("93571e54/state.sql")).await;
    let (env, job) = (&recorded.0, "restart-cut-off");
    extract(&golden("93571e54/components.tar.xz"), &env.home.path().join(".quorate/components"));

    // With another boot id, the node would count as rebooted, and its drain as lost.
    let node = env.sim.address(1);
    let probe = ["--node", &node, "--impact", "none", "--command", "true"];
    let probe = env.run_job("run", &probe).await.code(0).job_id();
    let path = "$.record.intended.sent.boot";
    let update = "UPDATE record SET body = json_set(body, ?2, ?3)
                  WHERE job = ?1 AND body ->> '$.record.intended.node' = 1";
    let boot = recorded.journalled(&probe, path);
    assert_eq!(recorded.database().execute(update, [job, path, &boot]).unwrap(), 2);

    let output = recorded.continue_job(job, &[]).await.code(0).assert_stdout("all 3 nodes done");
    assert!(!output.out.contains(REPLACED), "{}", output.out);
    output.assert_stderr("continuing where it was interrupted, at `nodetool drain`");
    assert_eq!(env.launch_counts(), [0, 1, 1]);
    assert_eq!(env.nodetool_counts("drain"), [0, 1, 1]);
    recorded.0.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn interrupted_run_is_replayed_by_its_own_component_only() {
    let recorded = SampleEnv::with_database(&golden("e8d04ec/state.sql")).await;
    let (sim, job) = (&recorded.0.sim, "run-cut-off");
    let ran =
        || per_node(|node| fs::read_to_string(sim.home(node).join("ran")).unwrap_or_default());
    // No build has this digest, not even one of the release itself.
    let recorded_digest = recorded.journalled(job, "$.record.created.command.digest");
    recorded.replace_in_journals(&recorded_digest, EMPTY_DIGEST);
    let output = recorded.continue_job(job, &[]).await.code(3).assert_stderr(GONE);
    output.assert_stderr(&recorded.relocate("the command was interrupted on 192.0.2.2"));
    assert_eq!(ran(), ["", "", ""]);

    // Today's `run` makes the calls that the release's made, and stands in for the kept one.
    let run = crate::plugins::component(&recorded.0, "run");
    let sum = std::process::Command::new("sha256sum").arg(run).output().unwrap().stdout;
    recorded.replace_in_journals(EMPTY_DIGEST, str::from_utf8(&sum[..64]).unwrap());
    recorded.continue_job(job, &[]).await.code(0).assert_stdout("all 3 nodes done");
    assert_eq!(ran(), ["", "", "once\n"]);
    recorded.0.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn plugins_scripts_and_other_stages_are_not_replaced() {
    let recorded = SampleEnv::with_database(&golden("e8d04ec/state.sql")).await;
    let change = |job: &str, path: &str, value: &str| {
        let update = "UPDATE record SET body = json_set(body, ?2, ?3) WHERE job = ?1 AND seq = 0";
        let path = format!("$.record.created.{path}");
        assert_eq!(recorded.database().execute(update, [job, &path, value]).unwrap(), 1);
    };
    // An installed plugin that hid a bundled command.
    change("plugin-stopped", "command.name", "repair");
    let output = recorded.continue_job("plugin-stopped", &[]).await.code(3).assert_stderr(GONE);
    assert!(!output.err.contains("cannot replace"), "{}", output.err);

    change("repair-stopped", "command.digest", EMPTY_DIGEST);
    change("repair-stopped", "policy.stages[0].planned.name", "look");
    recorded
        .continue_job("repair-stopped", &[])
        .await
        .code(3)
        .assert_stderr("the job's stages are look, repair");

    // A user's script that hid a bundled command.
    change("repair-stopped", "policy.stages[0].planned.name", "check");
    change("repair-stopped", "command.version", "0.0.0");
    recorded.continue_job("repair-stopped", &[]).await.code(3).assert_stderr(GONE);
    assert_eq!(
        (recorded.0.nodetool_counts("drain"), recorded.0.nodetool_counts("repair")),
        ([0; 3], [0; 3])
    );
    recorded.0.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn released_export_file_is_imported_and_continues() {
    for file in of_all_releases("export.jsonl") {
        import_and_continue(file).await;
    }
}

async fn import_and_continue(file: PathBuf) {
    let recorded = SampleEnv::start(&file).await;
    let env = &recorded.0;
    env.run_cli(&["jobs", "import", file.to_str().unwrap()]).await.code(0);

    // Exported again, it has every line that it had but its checksum.
    let again = env.run_cli(&["jobs", "export", "exported", "-"]).await.code(0);
    let again = json_lines(&again.out);
    let is_content = |line: &&Value| line.get("end").is_none();
    for line in json_lines(&text(&file)).iter().filter(is_content) {
        assert!(again.iter().any(|new| differences(line, new, &[]).is_empty()), "lost: {line}");
    }

    fs::remove_file(recorded.kept_component(EMPTY_DIGEST)).unwrap();
    recorded.relocate_jobs();
    // `--take-over` takes back the job that was just exported.
    recorded
        .continue_job("exported", &["--take-over"])
        .await
        .code(0)
        .assert_stdout("all 3 nodes done");
    recorded.assert_par_ran_for_the_rest();
    recorded.0.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn released_backup_is_restored() {
    for store in of_all_releases("backup") {
        restore_from(store).await;
    }
}

async fn restore_from(store: PathBuf) {
    let recorded = SampleEnv::start(&store).await;
    let env = &recorded.0;
    let rows = order_cells(env);
    env.delete_order_sstables();
    let download = format!("cp -R \"{}/$REMOTE_DIR/.\" \"$LOCAL_DIR\"", store.display());
    let mut flags = crate::backup::restore_flags("backup-nightly", &download);
    flags.extend(["--yes-through", "load"]);
    env.run_job_on_seed("restore", &flags).await.code(0);
    assert!(!rows[0].is_empty());
    assert_eq!(order_cells(env)[0], rows[0]);
    recorded.0.shutdown_unharmed().await;
}
