//! Roles and scopes.
use crate::fixtures::*;
use quorate_fleet::{ContinueOptions, Halt, Role, ScheduleSpec, TaskRequest, Token};

fn for_team(team: &str, role: Role) -> Token {
    Token { labels: [("team".into(), team.into())].into(), ..token("caller", role) }
}

fn for_command(command: &str, role: Role) -> Token {
    Token { commands: [command.into()].into(), ..token("caller", role) }
}

/// Tries every change of backups on the cluster `a`, and returns the codes of the refusals.
fn refusals(caller: &Token) -> [Option<&'static str>; 7] {
    let mut fleet = fleet_of(&["a", "b"]);
    let schedule = (backup_schedule("@daily"), LIGHT, None);
    fleet.apply(&fleet.save_schedule(&admin(), "s", schedule.clone(), START).unwrap(), START);
    let forced = submission("a", TaskRequest { force: true, ..request("backup") }, LIGHT);
    let task = fleet.submit(&token("one", Role::Operator), forced, START).unwrap().remove(0);
    fleet.apply(&queued(task.clone()), START);
    let stop = (Halt::Stop, String::new());
    let stopped = fleet.tasks_after(&fleet.halt(&admin(), &task, stop.clone()).unwrap(), START);
    [
        fleet.submit(caller, submission("a", request("backup"), LIGHT), START).err(),
        fleet.approve(caller, &task, None).err(),
        fleet.move_to_front(caller, &task).err(),
        fleet.halt(caller, &task, stop).err(),
        fleet.continue_task(caller, &stopped[&task.id], ContinueOptions::default()).err(),
        fleet.save_schedule(caller, "s", schedule, START).err(),
        fleet.run_schedule(caller, "s", START).err(),
    ]
    .map(|refusal| refusal.map(|it| it.code))
}

#[test]
fn viewer_changes_nothing() {
    assert_eq!(refusals(&token("caller", Role::Viewer)), [Some("operator-needed"); 7]);
}

#[test]
fn scope_limits_every_change() {
    for role in [Role::Operator, Role::Admin] {
        assert_eq!(refusals(&for_team("a", role)), [None; 7]);
        assert_eq!(refusals(&for_command("backup", role)), [None; 7]);
        assert_eq!(refusals(&for_command("repair", role)), [Some("command-not-allowed"); 7]);
        let mut unknown = [Some("unknown-cluster"); 7];
        unknown[6] = Some("unknown-schedule");
        assert_eq!(refusals(&for_team("b", role)), unknown);
    }
}

#[test]
fn hidden_cluster_looks_like_a_missing_one() {
    let caller = for_team("b", Role::Admin);
    let refusal = |clusters| fleet_of(clusters).cluster_for(&caller, "a").unwrap_err();
    assert_eq!(refusal(&["a", "b"]), refusal(&["b"]));
    assert_eq!(refusal(&["b"]).at.as_deref(), Some("a"));
}

#[test]
fn schedule_outside_scope_cannot_be_replaced() {
    let mut fleet = fleet_of(&["a", "b"]);
    let spec = backup_schedule("@daily");
    fleet.apply(
        &fleet.save_schedule(&admin(), "s", (spec.clone(), LIGHT, None), START).unwrap(),
        START,
    );
    let moved = (ScheduleSpec { cluster: "b".into(), ..spec }, LIGHT, None);
    let refusal = fleet.save_schedule(&for_team("b", Role::Admin), "s", moved, START).unwrap_err();
    assert_eq!(refusal.code, "name-taken");
}

#[test]
fn only_an_admin_schedules_a_weakening_flag() {
    let mut spec = backup_schedule("@daily");
    spec.request.force = true;
    let save = |role| {
        let caller = token("caller", role);
        let saved =
            fleet_of(&["a"]).save_schedule(&caller, "s", (spec.clone(), LIGHT, None), START);
        saved.err().map(|it| it.code)
    };
    assert_eq!((save(Role::Operator), save(Role::Admin)), (Some("admin-needed"), None));
}

#[test]
fn shell_needs_permission_or_a_full_admin() {
    assert!(admin().is_full_admin() && admin().check_shell("service").is_ok());
    let operator = token("caller", Role::Operator);
    for caller in [operator, for_team("a", Role::Admin), for_command("run", Role::Admin)] {
        assert!(!caller.is_full_admin());
        assert_eq!(caller.check_shell("service").unwrap_err().code, "shell-not-allowed");
        assert_eq!(Token { allow_shell: true, ..caller }.check_shell("service"), Ok(()));
    }
}

#[test]
fn cql_and_stress_need_their_own_permissions() {
    let may = |it: Token| {
        [it.check_cql(false), it.check_cql(true), it.check_stress()].map(|it| it.is_ok())
    };
    let (viewer, scoped) = (token("caller", Role::Viewer), for_team("a", Role::Admin));
    assert_eq!(may(admin()), [true; 3]);
    assert_eq!(may(Token { allow_shell: true, ..scoped.clone() }), [false; 3]);
    assert_eq!(may(Token { allow_cql: true, ..scoped.clone() }), [true, true, false]);
    assert_eq!(may(Token { allow_stress: true, ..scoped }), [false, false, true]);
    assert_eq!(may(Token { allow_cql: true, allow_stress: true, ..viewer }), [true, false, false]);
}

#[test]
fn token_expires_at_its_end() {
    let expiring = Token { expires_at: Some(START), ..admin() };
    assert!(expiring.is_valid(START - 1) && !expiring.is_valid(START));
    assert!(admin().is_valid(u64::MAX));
}
