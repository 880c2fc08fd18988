//! The rules for a node's downtime and lost directories. The tests of `quorate-engine` have the
//! table of all commands and conditions.
use quorate_schedule::{
    BeforeStop, CompletedStart, DataDirectory, Downtime, GcGrace, GuardedStep, MaintenanceMark,
    NodeCheck, NodeCondition, NodeHistory, NodeIntent, Objection, ProcessRun,
};

const DAY: u64 = 86_400;
const NOW_MS: u64 = 1000 * DAY * 1000;

fn days_ago(days: u64) -> u64 {
    NOW_MS - days * DAY * 1000
}

/// Builds a node from the ages, in days, of its last service, its files and its mark.
fn node(served: Option<u64>, files: Option<u64>, mark: Option<u64>) -> NodeCondition {
    let seconds = |days: Option<u64>| days.map(|days| days * DAY);
    let (served_age_s, file_age_s) = (seconds(served), seconds(files));
    NodeCondition {
        mark: mark.map(|days| MaintenanceMark::new(None, None, None, "ann", days_ago(days))),
        history: NodeHistory { served_age_s, file_age_s, ..NodeHistory::default() },
        ..NodeCondition::default()
    }
}

/// Adds a process that served for a day, with its age and the downtime before it in days.
fn started(mut node: NodeCondition, age: u64, downtime: Option<u64>) -> NodeCondition {
    let downtime_s = downtime.map(|days| days * DAY);
    node.history.starts.push(CompletedStart { age_s: age * DAY, downtime_s });
    node.history.runs.push(ProcessRun { age_s: age * DAY, end_age_s: (age - 1) * DAY });
    node
}

/// Builds a configured directory from the age of its oldest SSTable in days; `None` if it is empty.
fn directory(path: &str, oldest: Option<u64>) -> DataDirectory {
    let (has_data, oldest_age_s) = (Some(oldest.is_some()), oldest.map(|days| days * DAY));
    DataDirectory { path: path.into(), is_configured: true, has_data, oldest_age_s }
}

fn with_directories<const N: usize>(directories: [DataDirectory; N]) -> NodeCondition {
    NodeCondition { directories: directories.into(), ..NodeCondition::default() }
}

fn own_stop(days: u64, filled: &[&str]) -> BeforeStop {
    let filled_directories = filled.iter().map(|path| path.to_string()).collect();
    BeforeStop { at: days_ago(days), filled_directories }
}

/// Returns the downtime for which a step is refused, with a `gc_grace_seconds` of ten days.
fn refused_downtime(
    condition: &NodeCondition,
    own_stop: Option<&BeforeStop>,
    step: GuardedStep,
) -> Option<Downtime> {
    let (intent, gc_grace) = (NodeIntent::default(), GcGrace::default());
    let check = NodeCheck { condition, intent, own_stop, gc_grace: Some(&gc_grace), now: NOW_MS };
    check.findings(step).into_iter().find_map(|finding| match finding.objection {
        Objection::DownTooLong(downtime, _) if finding.refuses => Some(downtime),
        _ => None,
    })
}

#[test]
fn file_time_never_shortens_a_downtime() {
    assert_eq!(node(Some(40), Some(1), None).downtime_s(NOW_MS), Some(40 * DAY));
    assert_eq!(node(None, Some(1), Some(40)).downtime_s(NOW_MS), Some(40 * DAY));
    assert_eq!(node(Some(1), Some(40), None).downtime_s(NOW_MS), Some(40 * DAY));
    assert_eq!(node(None, None, None).downtime_s(NOW_MS), None);
}

#[test]
fn mark_is_no_downtime_after_later_service() {
    assert_eq!(node(Some(1), Some(1), Some(40)).downtime_s(NOW_MS), Some(DAY));
    // The node had been down for long when it was marked.
    assert_eq!(node(Some(40), None, Some(1)).downtime_s(NOW_MS), Some(40 * DAY));
}

#[test]
fn silence_before_a_crash_is_no_downtime() {
    let crashed = |mut node: NodeCondition| {
        node.history.has_ended_silently = true;
        node.downtime_s(NOW_MS).unwrap()
    };
    let mut idle = node(None, Some(0), None);
    idle.history.served_age_s = Some(3000);
    assert_eq!(crashed(idle), 0);
    assert_eq!(crashed(node(Some(1), Some(0), None)), DAY);
    assert_eq!(crashed(node(Some(1), Some(1), None)), DAY);
    assert_eq!(crashed(node(Some(1), None, None)), DAY);
    assert_eq!(crashed(node(Some(1), Some(0), Some(2))), DAY);
}

#[test]
fn second_stop_keeps_a_past_downtime() {
    let condition = started(node(Some(1), Some(1), Some(40)), 2, Some(38));
    let refused = refused_downtime(&condition, None, GuardedStep::Start);
    assert_eq!(refused, Some(Downtime::Past(38 * DAY)));
}

#[test]
fn failed_start_gives_a_lower_bound() {
    let mut condition = node(None, None, None);
    for (days, expected) in [(1, None), (40, Some(Downtime::AtLeast(40 * DAY)))] {
        condition.history.failed_start_age_s = Some(days * DAY);
        assert_eq!(refused_downtime(&condition, None, GuardedStep::Start), expected);
    }
}

#[test]
fn own_stop_counts_until_the_node_returns() {
    let stop = own_stop(40, &[]);
    let refused = |node: &NodeCondition| refused_downtime(node, Some(&stop), GuardedStep::Start);
    assert_eq!(refused(&node(None, Some(1), None)), Some(Downtime::Lasting(40 * DAY)));
    // It came back after a day, and has died again.
    assert_eq!(refused(&started(node(Some(1), None, None), 39, Some(1))), None);
    let died_early = started(node(Some(20), None, None), 39, Some(1));
    assert_eq!(refused(&died_early), Some(Downtime::Lasting(20 * DAY)));
}

#[test]
fn past_downtime_is_the_longest_since_the_mark() {
    let refused = |node: NodeCondition| refused_downtime(&node, None, GuardedStep::Unmark);
    let (serving, past) =
        (|| node(Some(0), None, Some(40)), |days| Some(Downtime::Past(days * DAY)));
    assert_eq!(refused(serving()), None);
    assert_eq!(refused(started(serving(), 39, Some(1))), None);
    assert_eq!(refused(started(started(serving(), 20, Some(19)), 2, Some(1))), past(19));
    // A downtime before the mark belongs to another maintenance.
    assert_eq!(refused(started(serving(), 50, Some(30))), None);
    // The log begins with the start, or there is none.
    assert_eq!(refused(started(serving(), 5, None)), past(35));
    assert_eq!(refused(node(None, Some(0), Some(40))), past(40));
}

#[test]
fn own_stop_compares_with_the_directories_before() {
    let node = with_directories([directory("/a", Some(9)), directory("/b", None)]);
    assert_eq!(node.before_stop(days_ago(1)), own_stop(1, &["/a"]));
    assert_eq!(node.lost_directories(None, NOW_MS), ["/b"]);
    assert_eq!(node.lost_directories(Some(&own_stop(1, &["/a"])), NOW_MS), [""; 0]);
    assert_eq!(node.lost_directories(Some(&own_stop(1, &["/a", "/b"])), NOW_MS), ["/b"]);
}

#[test]
fn moved_directory_is_lost_only_without_its_data() {
    let stop = own_stop(1, &["/old"]);
    let old = DataDirectory { is_configured: false, ..directory("/old", None) };
    let moved = with_directories([old.clone(), directory("/new", Some(9))]);
    assert_eq!(moved.lost_directories(Some(&stop), NOW_MS), [""; 0]);
    assert_eq!(moved.lost_directories(None, NOW_MS), [""; 0]);
    let vanished = with_directories([old.clone(), directory("/new", None)]);
    assert_eq!(vanished.lost_directories(Some(&stop), NOW_MS), ["/old"]);
    // Without a configuration, nothing shows that the data has moved.
    let unreadable = NodeCondition { unreadable: Some("denied".into()), ..with_directories([old]) };
    assert_eq!(unreadable.lost_directories(Some(&stop), NOW_MS), ["/old"]);
}

#[test]
fn new_sstables_do_not_hide_an_empty_start() {
    let directories = with_directories([directory("/a", Some(9)), directory("/b", Some(2))]);
    // The second start found the SSTables of the first.
    let unmarked = started(started(directories, 3, Some(2)), 1, Some(0));
    assert_eq!(unmarked.lost_directories(None, NOW_MS), [""; 0]);
    assert_eq!(unmarked.lost_directories(Some(&own_stop(5, &["/a", "/b"])), NOW_MS), ["/b"]);
    let marked = NodeCondition { mark: node(None, None, Some(5)).mark, ..unmarked };
    assert_eq!(marked.lost_directories(None, NOW_MS), ["/b"]);
}

#[test]
fn short_run_with_an_empty_directory_is_found_without_a_mark() {
    let mut node = with_directories([directory("/a", Some(9)), directory("/b", Some(1))]);
    node.history.served_age_s = Some(DAY - 60);
    node.history.runs = vec![ProcessRun { age_s: DAY, end_age_s: DAY - 60 }];
    node.history.starts = vec![CompletedStart { age_s: DAY, downtime_s: Some(300) }];
    let is_lost = |change: fn(&mut NodeCondition)| {
        let mut node = node.clone();
        change(&mut node);
        node.lost_directories(None, NOW_MS) == ["/b"]
    };
    assert!(is_lost(|_| {}));
    // It was stopped before it served.
    assert!(is_lost(|it| (it.history.starts, it.history.served_age_s) = (vec![], Some(DAY + 300))));
    // The directory was copied after the stop, has been in use for long, or is as old as the node.
    assert!(!is_lost(
        |it| (it.history.runs[0].end_age_s, it.directories[1].oldest_age_s) = (0, Some(9))
    ));
    assert!(!is_lost(|it| it.history.served_age_s = Some(DAY - 3600)));
    // It was copied after a crash. The node has then served briefly, or has not served at all.
    for served_age_s in [10, DAY + 300] {
        let mut copied = node.clone();
        (copied.history.runs[0].end_age_s, copied.directories[1].oldest_age_s) = (90, Some(100));
        copied.history.served_age_s = Some(served_age_s);
        assert!(copied.lost_directories(None, NOW_MS).is_empty());
    }
    assert!(!is_lost(|it| it.history.starts[0].downtime_s = None));
    assert!(!is_lost(|it| it.directories[0].oldest_age_s = Some(DAY)));
}

#[test]
fn not_all_directories_can_be_new() {
    let directories = vec![directory("/a", None), directory("/b", None)];
    let node = NodeCondition { directories, may_be_empty: true, ..NodeCondition::default() };
    assert!(node.is_declared_new(&["/b".into()]));
    assert!(!node.is_declared_new(&["/a".into(), "/b".into()]));
}
