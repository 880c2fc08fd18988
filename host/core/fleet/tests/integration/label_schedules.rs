//! Schedules by label: their members, their consent and their author's rights.
use crate::fixtures::*;
use quorate_fleet::{
    ClockJump, Fleet, MemberCheck, MemberHold, PersonRecord, Record, Refusal, Role, ScheduleSpec,
    Token,
};
use quorate_spec::Consequence::{self, AddsLoad, Irreversible, StopsNodes};
use serde_json::json;
use std::collections::BTreeSet;

/// The latest start of the first run, which is due at 02:00.
const FIRST_RUN: u64 = START + 3 * HOUR;

fn label(fleet: &mut Fleet, name: &str, env: &str) {
    let mut spec = cluster_spec(json!({}));
    spec.labels.extend([("env".into(), env.into()), ("team".into(), name.into())]);
    let version = fleet.next_version();
    fleet.apply(&Record::ClusterSaved { cluster: name.into(), spec, version }, START);
}

fn nightly() -> ScheduleSpec {
    ScheduleSpec { cluster: "env=prod".into(), ..backup_schedule("0 2 * * *") }
}

fn save(fleet: &mut Fleet, caller: &Token, spec: ScheduleSpec) -> Result<(), Refusal> {
    let draft = fleet.draft_label_schedule(caller, "n", spec, START)?;
    let needs = vec![BACKUP; draft.clusters.len()];
    let records = fleet.save_label_schedule(caller, "n", (draft, needs, None), START)?;
    commit(fleet, START, |_| records);
    Ok(())
}

/// Returns a fleet in which the author has saved `n` for the cluster `a`. `b` has another label.
fn saved_by(author: &Token) -> Fleet {
    let mut fleet = Fleet::default();
    label(&mut fleet, "a", "prod");
    label(&mut fleet, "b", "test");
    fleet.apply(&Record::TokenCreated(Box::new(author.clone())), START);
    save(&mut fleet, author, nightly()).unwrap();
    fleet
}

/// Reports a member's class with and without its purge, and returns its hold.
fn check(fleet: &mut Fleet, name: &str, classes: [Consequence; 2]) -> Option<MemberHold> {
    let check = MemberCheck { needs: BACKUP, consequence: classes[0], without_purge: classes[1] };
    let record = fleet.member_record(&fleet.schedules[name], &Ok(check), START);
    commit(fleet, START, |_| Vec::from_iter(record));
    fleet.schedules[name].member.clone().unwrap().hold
}

/// Returns `CLUSTER OUTCOME` for each slot.
fn tick(fleet: &mut Fleet, now: u64) -> Vec<String> {
    let slot = |record| match record {
        Record::Slots { cluster, outcome, .. } => Some(format!("{cluster} {}", outcome.parts().0)),
        _ => None,
    };
    commit(fleet, now, |own| own.tick(now, &LIMITS)).into_iter().filter_map(slot).collect()
}

fn lacks_consent(fleet: &Fleet, cluster: &str) -> bool {
    fleet.lacks_consent(fleet.tasks.values().find(|task| task.cluster == cluster).unwrap())
}

#[test]
fn later_cluster_runs_once_it_is_checked() {
    let mut fleet = saved_by(&admin());
    label(&mut fleet, "b", "prod");
    assert_eq!(tick(&mut fleet, FIRST_RUN), ["a queued"]);
    assert_eq!(check(&mut fleet, "n@b", [AddsLoad; 2]), None);
    assert_eq!(tick(&mut fleet, FIRST_RUN), ["b queued"]);
    assert!(fleet.backup_deadline(&fleet.clusters["b"], None).is_some());
}

#[test]
fn starts_of_300_clusters_are_spread() {
    let mut fleet = Fleet::default();
    (0..300).for_each(|index| label(&mut fleet, &format!("c{index}"), "prod"));
    save(&mut fleet, &admin(), nightly()).unwrap();
    let minute = |at: Option<u64>| (at.unwrap() - START - 2 * HOUR) / MINUTE;
    let minutes = BTreeSet::from_iter(fleet.members_of("n").map(|own| minute(own.next_run())));
    assert!(minutes.len() > 50 && minutes.last() < Some(&60), "{minutes:?}");
    assert_eq!(fleet.listed_schedules(&admin(), None).len(), 1);
    let ids = fleet.run_everywhere(&admin(), "n", START).unwrap().into_iter().map(|task| task.id);
    assert_eq!(BTreeSet::from_iter(ids).len(), 300);

    for (given, expected) in [(None, "5m"), (Some("0s"), "0s")] {
        let (cron, jitter) = ("@every 10m".into(), given.map(String::from));
        save(&mut fleet, &admin(), ScheduleSpec { cron, jitter, ..nightly() }).unwrap();
        assert_eq!(fleet.schedules["n@c7"].spec.jitter.as_deref(), Some(expected));
    }
    assert_eq!(fleet.schedules["n@c7"].next_run(), Some(START + 10 * MINUTE));
}

#[test]
fn later_cluster_stops_no_node_before_consent() {
    let mut fleet = saved_by(&admin());
    label(&mut fleet, "b", "prod");
    assert_eq!(check(&mut fleet, "n@a", [StopsNodes; 2]), None);
    check(&mut fleet, "n@b", [StopsNodes; 2]);
    assert!(fleet.schedules["n@b"].alarm().unwrap().ends_with("`quorate schedule consent n@b`"));
    assert_eq!(fleet.run_schedule(&admin(), "n@b", START).unwrap_err().code, "schedule-held");
    assert_eq!(tick(&mut fleet, FIRST_RUN), ["a queued", "b held"]);

    assert!(fleet.consent_to_member(&token("eve", Role::Viewer), "n@b").is_err());
    let consent = fleet.consent_to_member(&token("ann", Role::Operator), "n@b").unwrap();
    fleet.apply(&consent, FIRST_RUN);
    assert_eq!(check(&mut fleet, "n@b", [StopsNodes; 2]), None);
    assert_eq!(tick(&mut fleet, FIRST_RUN + DAY), ["a coalesced", "b queued"]);
    assert!(!lacks_consent(&fleet, "b"));
}

#[test]
fn backup_runs_without_its_purge_before_consent() {
    let mut fleet = saved_by(&admin());
    label(&mut fleet, "b", "prod");
    assert_eq!(check(&mut fleet, "n@b", [Irreversible, AddsLoad]), Some(MemberHold::WithoutPurge));
    assert_eq!(tick(&mut fleet, FIRST_RUN), ["a queued", "b queued"]);
    assert_eq!(["a", "b"].map(|name| lacks_consent(&fleet, name)), [false, true]);
}

#[test]
fn edit_gives_no_consent_to_a_waiting_cluster() {
    let mut fleet = saved_by(&admin());
    label(&mut fleet, "b", "prod");
    check(&mut fleet, "n@b", [StopsNodes; 2]);
    let mut changed = nightly();
    changed.request.max_concurrency = Some(1);
    for spec in [ScheduleSpec { paused: true, ..nightly() }, nightly(), changed.clone()] {
        save(&mut fleet, &admin(), spec).unwrap();
        assert_eq!(check(&mut fleet, "n@a", [StopsNodes; 2]), None);
        assert!(check(&mut fleet, "n@b", [StopsNodes; 2]).is_some());
    }
    changed.request.confirm.push("b".into());
    save(&mut fleet, &admin(), changed).unwrap();
    assert_eq!(check(&mut fleet, "n@b", [StopsNodes; 2]), None);
}

#[test]
fn consent_ends_with_the_label() {
    let mut fleet = saved_by(&admin());
    tick(&mut fleet, FIRST_RUN);
    let ended = fleet.members_ended_by(&fleet.clusters["b"]).len();
    let mut relabelled = fleet.clusters["a"].clone();
    relabelled.spec.labels.clear();
    let members = fleet.members_ended_by(&relabelled);
    assert_eq!((ended, members[0].name.as_str()), (0, "n@a"));
    assert_eq!(fleet.backup_unscheduled_records(&members, &[]).len(), 1);
    label(&mut fleet, "a", "test");
    assert!(fleet.schedules.is_empty() && lacks_consent(&fleet, "a"));
    label(&mut fleet, "a", "prod");
    assert_eq!(
        check(&mut fleet, "n@a", [StopsNodes; 2]),
        Some(MemberHold::NeedsConsent(StopsNodes))
    );
}

#[test]
fn failed_check_raises_an_alarm_that_consent_cannot_end() {
    let mut fleet = saved_by(&admin());
    let failure = Err("no such plugin".into());
    let record = fleet.member_record(&fleet.schedules["n@a"], &failure, START).unwrap();
    fleet.apply(&record, START);
    assert_eq!(fleet.member_record(&fleet.schedules["n@a"], &failure, START), None);
    assert!(
        fleet.consent_to_member(&admin(), "n@a").unwrap_err().message.contains("no such plugin")
    );
    assert_eq!(tick(&mut fleet, FIRST_RUN), ["a held"]);
    assert_eq!(check(&mut fleet, "n@a", [StopsNodes; 2]), None);
}

#[test]
fn scoped_author_must_name_the_scope() {
    let scoped = Token { labels: [("team".into(), "a".into())].into(), ..admin() };
    let mut fleet = saved_by(&admin());
    let names = |fleet: &Fleet| {
        Vec::from_iter(fleet.listed_schedules(&scoped, None).iter().map(|own| own.name.clone()))
    };
    assert_eq!(names(&fleet), ["n@a"]);
    assert!(fleet.schedules["n@a"].check_is_no_member().is_err());
    let removed = Record::ScheduleRemoved { schedule: "n".into(), cluster: "env=prod".into() };
    fleet.apply(&removed, START);
    assert_eq!(names(&fleet), [""; 0]);

    let hint = save(&mut fleet, &scoped, nightly()).unwrap_err().hint;
    let cluster = hint.rsplit(' ').next().unwrap().into();
    save(&mut fleet, &scoped, ScheduleSpec { cluster, ..nightly() }).unwrap();
    label(&mut fleet, "b", "prod");
    assert_eq!((names(&fleet), fleet.schedules.len()), (vec!["n".into()], 1));
}

#[test]
fn rejects_labels_that_are_invalid_or_match_nothing() {
    for cluster in ["env=prdo", "env=prod,env=test", "env=prod,a", "env=", "=prod"] {
        let spec = ScheduleSpec { cluster: cluster.into(), ..nightly() };
        let refusal = save(&mut saved_by(&admin()), &admin(), spec).unwrap_err();
        assert_eq!(refusal.code, "invalid-value", "{cluster}");
    }
}

#[test]
fn revoked_author_gains_no_cluster() {
    let mut fleet = saved_by(&token("ann", Role::Operator));
    label(&mut fleet, "b", "prod");
    check(&mut fleet, "n@b", [AddsLoad; 2]);
    fleet.apply(&Record::TokenRevoked { token: "ann".into() }, START);
    label(&mut fleet, "c", "prod");
    let holds = ["n@a", "n@b", "n@c"].map(|name| check(&mut fleet, name, [AddsLoad; 2]));
    assert_eq!(holds, [None, None, Some(MemberHold::AuthorLacksRights)]);
    fleet.apply(&Record::TokenCreated(Box::new(admin())), START);
    save(&mut fleet, &admin(), nightly()).unwrap();
    assert_eq!(check(&mut fleet, "n@c", [AddsLoad; 2]), None);
}

#[test]
fn demoted_person_gains_no_cluster() {
    let mut fleet = saved_by(&admin());
    let identity = from_json(json!({ "issuer": "https://id.example", "subject": "1" }));
    fleet.apply(&Record::Person(PersonRecord::Named { person: "ann".into(), identity }), START);
    save(&mut fleet, &token("ann", Role::Operator), nightly()).unwrap();
    label(&mut fleet, "b", "prod");
    for (role, hold) in [("viewer", Some(MemberHold::AuthorLacksRights)), ("operator", None)] {
        let membership =
            from_json(json!({ "names": ["dba"], "groups": [{ "name": "dba", "role": role }] }));
        let record = PersonRecord::GroupsChanged { person: "ann".into(), membership };
        fleet.apply(&Record::Person(record), START);
        assert_eq!(check(&mut fleet, "n@b", [AddsLoad; 2]), hold);
    }
}

#[test]
fn operator_cannot_replace_the_windows_of_a_later_cluster() {
    let (ann, mut spec) = (token("ann", Role::Operator), nightly());
    let mut fleet = saved_by(&ann);
    spec.request.between.push("Sat UTC".into());
    save(&mut fleet, &ann, spec).unwrap();
    label(&mut fleet, "b", "prod");
    let settings = &mut fleet.clusters.get_mut("b").unwrap().spec.settings;
    settings.insert("between".into(), from_json(json!("Sun UTC")));
    assert!(matches!(check(&mut fleet, "n@b", [AddsLoad; 2]), Some(MemberHold::Refused(_))));
}

#[test]
fn pausing_a_token_pauses_later_clusters_too() {
    let mut fleet = saved_by(&token("ann", Role::Operator));
    let records = commit(&mut fleet, START, |own| {
        own.pause_work(&admin(), "ann", own.work_of("ann")).unwrap()
    });
    label(&mut fleet, "b", "prod");
    check(&mut fleet, "n@b", [AddsLoad; 2]);
    assert_eq!(records.len(), 1);
    assert_eq!(tick(&mut fleet, FIRST_RUN), ["a paused", "b paused"]);
}

#[test]
fn member_does_not_block_the_removal_of_its_cluster() {
    let mut fleet = saved_by(&admin());
    commit(&mut fleet, START, |own| vec![own.remove_cluster("a").unwrap()]);
    assert!(fleet.schedules.is_empty() && fleet.schedule("n").is_some());
    assert_eq!(fleet.run_everywhere(&admin(), "n", START).unwrap_err().code, "wrong-state");
}

#[test]
fn members_survive_a_snapshot_and_a_clock_correction() {
    let mut fleet = saved_by(&admin());
    tick(&mut fleet, START + 30 * DAY);
    fleet.apply(&Record::ClockJumped(ClockJump { from: START + 30 * DAY, to: START }), START);
    let mut copy: Fleet = from_json(json!(fleet));
    copy.restore();
    assert_eq!(copy, fleet);
    assert_eq!(tick(&mut copy, FIRST_RUN), ["a queued"]);
}
