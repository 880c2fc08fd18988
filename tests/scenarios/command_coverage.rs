//! Checks that `.ci/run` runs every bundled command to its end.
//!
//! Tests may run in separate processes, so each scenario of [`SCENARIOS`] checks its own jobs, in
//! [`TestEnv::shutdown`]. The tests here check the table itself.
use crate::test_env::TestEnv;
use serde_json::Value;
use std::{collections::BTreeSet, fs, path::Path, thread};

/// Each bundled command, and a scenario that completes it on every cluster that it shuts down.
const SCENARIOS: &[(&str, &str)] = &[
    ("add-dc", "data_centers::nodes_join_in_turn_before_the_alter"),
    ("advise", "advise::is_quiet_until_faults_appear_and_takes_waivers"),
    ("assassinate", "assassinate::retries_from_other_nodes_despite_kills"),
    ("backup", "backup::restore_returns_rows_and_refuses_damaged_file"),
    ("backups", "backup_store::backup_is_complete_only_with_every_node"),
    ("change-compaction", "bundled_scripts::change_compaction_uses_jmx_login_and_verifies"),
    ("cleanup", "bundled_scripts::cleanup_is_guarded_and_needs_a_ring_at_rest"),
    ("clear-snapshots", "snapshots::bundled_script_clears_only_old_snapshot"),
    ("compact", "bundled_scripts::compact_needs_room_for_the_table"),
    ("configure", "kills::configure_writes_atomically_and_restarts_once"),
    ("create", "create::revived_default_role_is_locked_before_any_node_opens"),
    ("delete", "delete::purges_only_without_clients_and_with_consent"),
    ("drift", "drift::names_edits_live_changes_and_unknown_nodes"),
    ("flatten", "flatten::flatten_keeps_rows_and_host_id"),
    ("flush", "bundled_scripts::status_and_flush_reach_every_node"),
    ("grow", "grow::install_and_join_survive_kills"),
    ("list-snapshots", "snapshots::list_includes_a_node_that_is_down"),
    ("metric", "health_checks::metric_reports_and_holds_a_repair"),
    ("move-dc", "data_centers::num_tokens_changes_in_a_live_cluster"),
    ("no-slowdown", "health_checks::shipped_check_says_that_it_has_nothing_to_compare"),
    ("node-start", "maintenance::mark_binds_other_jobs_and_the_server"),
    ("node-stop", "maintenance::mark_binds_other_jobs_and_the_server"),
    ("nodetool", "job_answers::nodetool_reads_at_once_and_names_safe_commands"),
    ("reboot", "reboots::reboots_machines_in_turn_whatever_their_behaviour"),
    ("remove-dc", "data_centers::system_distributed_does_not_block_the_removal"),
    ("remove-node", "remove_node::removes_and_repairs_despite_kills"),
    ("repair", "repair::segments_cover_ring_despite_stuck_compactions"),
    ("replace", "replace::install_and_replacement_survive_kills"),
    ("replace", "replace_all::replaces_one_rack_after_consent"),
    ("replication", "replication::raises_one_step_at_a_time_and_lowers"),
    ("restart", "versions::restarts_4_0_cluster"),
    ("restore", "backup::restore_returns_rows_and_refuses_damaged_file"),
    ("restore-cluster", "restore_cluster::empty_hosts_get_tokens_and_rows_of_their_racks"),
    ("restore-node", "restore_node::old_data_never_overwrites_new_data"),
    ("run", "jobs::command_runs_through_sh_and_stores_outputs"),
    ("scrub", "scrub::node_lacking_data_stays_out_until_repaired"),
    ("seeds", "seeds::seed_change_restarts_no_node"),
    ("shrink", "shrink::only_seed_leaves_despite_kills"),
    ("snapshot", "kills::each_script_runs_once"),
    ("status", "bundled_scripts::status_and_flush_reach_every_node"),
    ("tables", "job_answers::tables_lists_sizes_despite_a_down_node"),
    ("tls", "tls::plain_cluster_has_no_finding_and_no_rotation"),
    ("upgrade", "upgrade::upgrade_pauses_after_canary_and_before_sstables"),
    ("upgradesstables", "bundled_scripts::upgradesstables_needs_one_release"),
    ("wait", "wait::waits_and_asks_despite_protection_and_maintenance"),
];

impl TestEnv {
    /// Asserts that a job is done for each command that [`SCENARIOS`] expects of the current test.
    pub async fn assert_listed_commands_done(&self) {
        self.assert_commands_done(SCENARIOS).await;
    }

    async fn assert_commands_done(&self, scenarios: &[(&str, &str)]) {
        // The test harness names each thread after its test.
        let thread = thread::current();
        for (command, _) in scenarios.iter().filter(|(_, test)| thread.name() == Some(*test)) {
            let output = self.run_cli(&["jobs", "--output", "json"]).await.code(0);
            let listed: Value = serde_json::from_str(&output.out).unwrap();
            let is_done =
                |job: &Value| job["command"]["name"] == *command && job["state"] == "done";
            let jobs = listed["jobs"].as_array().unwrap();
            assert!(jobs.iter().any(is_done), "no job of `{command}` is done: {listed:#}");
        }
    }
}

/// Reads a file below `tests`.
fn read(file: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests").join(file);
    fs::read_to_string(path).unwrap_or_else(|error| panic!("cannot read tests/{file}: {error}"))
}

/// Returns the attributes and the body of a top-level async function.
fn find_function<'a>(source: &'a str, name: &str) -> Option<(&'a str, &'a str)> {
    let (before, after) = source.split_once(&format!("\nasync fn {name}("))?;
    Some((before.rsplit_once("\n\n")?.1, after.split_once("\n}")?.0))
}

/// Returns whether the last statement shuts a cluster down, itself or in a function of `source`.
fn ends_with_shutdown(source: &str, body: &str) -> bool {
    let last = body.lines().map(str::trim).rfind(|line| *line != "}").unwrap();
    let callee = last.split('(').next().unwrap();
    callee.contains(".shutdown")
        || find_function(source, callee).is_some_and(|(_, body)| ends_with_shutdown(source, body))
}

#[test]
fn every_bundled_command_has_a_scenario() {
    let bundled =
        quorate_fixtures::bundle().commands.iter().chain(&quorate_fixtures::bundle().scripts);
    assert_eq!(
        BTreeSet::from_iter(SCENARIOS.iter().map(|(command, _)| *command)),
        BTreeSet::from_iter(bundled.map(|command| command.name))
    );
}

#[test]
fn listed_scenarios_run_in_ci_and_shut_down() {
    for (_, test) in SCENARIOS {
        let (module, name) = test.split_once("::").unwrap();
        assert!(read("scenarios/main.rs").contains(&format!("\nmod {module};")), "{test}");
        let source = read(&format!("scenarios/{module}.rs"));
        let (attributes, body) = find_function(&source, name).unwrap_or_default();
        assert!(attributes.contains("[tokio::test"), "there is no test {test}");
        assert!(ends_with_shutdown(&source, body), "{test} must end with a shutdown");
        // tests/layout checks that CI runs all other modules.
        assert!(!["demo_ring", "measured"].contains(&module), "CI does not run {test}");
    }
}

/// This also fails if the harness stops naming threads, which would switch the check off.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[should_panic(expected = "no job of `run` is done")]
async fn failed_job_does_not_count() {
    let env = TestEnv::new(1, 1, 1).await;
    env.run_job("run", &["--impact", "none", "--command", "false"]).await.code(1);
    env.assert_commands_done(&[("run", "command_coverage::failed_job_does_not_count")]).await;
}
