//! `schedule`: saves, lists, runs and removes the server's schedules.
use super::{
    api_client::{ApiClient, encoded, with_query},
    consent::send_with_consent,
    inspection::check_schedule,
    listing::{cell, print_as, print_text, time_cell, titled_table},
    received::Received,
};
use crate::{
    args::{ScheduleAddArgs, ScheduleVerb},
    clock::now,
    ui::stdout_stderr::eprint_line,
};
use quorate_engine::EngineError;
use quorate_fleet::{ScheduleSpec, TaskRequest, Timing, parse_period};
use quorate_rest::{Cluster, Object, SavedDefinition, Schedule, ScheduleMember, Slot, Tasks};
use quorate_views::{Timestamp, counted, listed_state, table};
use serde_json::{Value, json};

/// The number of coming runs whose gaps are compared with a deadline.
const SLOTS_FOR_DEADLINE: usize = 60;

/// Turns the arguments after `--` into the value of `-c` and a request, and uploads its files.
pub(crate) type RequestParser<'a> =
    &'a dyn Fn(&[String]) -> Result<(String, TaskRequest), EngineError>;

/// The number of slots that `show` lists.
const RECENT_SLOTS: usize = 10;

/// The number of clusters of a schedule by label that a text names, unless it is that of `show`.
const NAMED_MEMBERS: usize = 5;

pub(super) fn run(
    verb: ScheduleVerb,
    client: &ApiClient,
    parse_request: RequestParser<'_>,
) -> Result<(), EngineError> {
    match verb {
        ScheduleVerb::Add(args) => add(*args, client, parse_request)?,
        ScheduleVerb::List { cluster, format } => {
            if let Some(cluster) = &cluster {
                // A misspelt name must not look like a cluster without schedules.
                client.get::<Cluster>(&format!("/clusters/{}", encoded(cluster)))?;
            }
            let all = client.list(&with_query("/schedules", cluster.map(|it| ("cluster", it))))?;
            print_as(format, &list_text(&all), json!({ "schedules": all }));
            all.iter()
                .filter_map(|schedule| cron_warning(schedule))
                .for_each(|warning| eprint_line(&warning));
        }
        ScheduleVerb::Show { schedule, format } => {
            let path = path_of(&schedule.name);
            let schedule = client.get::<Schedule>(&path)?;
            let (slots, _) = client.page(&format!("{path}/slots?limit={RECENT_SLOTS}"))?;
            let text = show_text(&schedule, &slots);
            print_as(format, &text, json!({ "schedule": schedule, "slots": slots }));
            if let Some(warning) = cron_warning(&schedule) {
                eprint_line(&warning);
            }
        }
        ScheduleVerb::Run(schedule) => {
            let queued =
                client.post::<Tasks>(&format!("{}/run", path_of(&schedule.name)), &Object {})?;
            print_text(&match &queued.tasks[..] {
                [task] => format!("queued task {0}; follow it with `quorate watch {0}`", task.id),
                all => format!("queued {}; see `quorate queue`", counted(all.len(), "task")),
            });
            let saved = client.get::<Schedule>(&path_of(&schedule.name))?;
            for member in members(&saved) {
                if queued.tasks.iter().all(|task| task.cluster != member.cluster) {
                    let why = member
                        .alarm
                        .as_deref()
                        .unwrap_or("the cluster is not ready, or a task already waits");
                    eprint_line(&format!("warning: no task for {}: {why}", member.cluster));
                }
            }
        }
        ScheduleVerb::Consent { name } => {
            client.call("POST", &format!("{}/consent", path_of(&name)), &[], None)?;
            let schedule = client.get::<Schedule>(&path_of(&name))?;
            print_text(&format!("schedule {name} has your consent: {}", cell(&schedule.line)));
            print_text(&next_run_line(&schedule));
        }
        ScheduleVerb::Pause(schedule) => set_paused(client, &schedule.name, true)?,
        ScheduleVerb::Resume(schedule) => set_paused(client, &schedule.name, false)?,
        ScheduleVerb::Remove(schedule) => {
            let path = path_of(&schedule.name);
            let (_, etag) = client.get_with_etag::<Schedule>(&path)?;
            client.call("DELETE", &path, &[precondition(etag.as_deref())], None)?;
            print_text(&format!("removed schedule {}", schedule.name));
        }
    }
    Ok(())
}

fn members(schedule: &Schedule) -> &[ScheduleMember] {
    schedule.members.as_deref().unwrap_or_default()
}

/// Returns a schedule's cluster, or its labels with the number of their clusters.
fn clusters_text(schedule: &Schedule) -> String {
    let count =
        schedule.members.as_ref().map(|all| format!(" ({})", counted(all.len(), "cluster")));
    cell(&schedule.definition.cluster) + &count.unwrap_or_default()
}

/// Returns the alarms of a schedule, or of its members.
fn alarms(schedule: &Schedule) -> Vec<String> {
    let of_members = members(schedule).iter().flat_map(|member| &member.alarm);
    schedule.alarm.iter().chain(of_members).map(cell).collect()
}

/// Returns the first alarms of a schedule, each after a line break.
fn alarm_lines(schedule: &Schedule) -> String {
    let mut all = alarms(schedule);
    if all.len() > NAMED_MEMBERS {
        let (more, name) = (all.split_off(NAMED_MEMBERS).len(), cell(&schedule.name));
        all.push(format!("and {more} more; see `quorate schedule show {name}`"));
    }
    all.iter().flat_map(|line| ["\n", line]).collect()
}

fn path_of(name: &str) -> String {
    format!("/schedules/{}", encoded(name))
}

/// Returns the header that refuses a change if the schedule is no longer as it was read.
fn precondition(etag: Option<&str>) -> (&'static str, &str) {
    etag.map_or(("if-none-match", "*"), |etag| ("if-match", etag))
}

fn add(
    args: ScheduleAddArgs,
    client: &ApiClient,
    parse_request: RequestParser<'_>,
) -> Result<(), EngineError> {
    let ScheduleAddArgs { name, cron, zone, deadline, grace, overlap, jitter, replace, command } =
        args;
    let path = path_of(&name);
    let (old, etag) = match client.get_with_etag::<Schedule>(&path) {
        Err(failure) if failure.code.as_deref() == Some("unknown-schedule") => (None, None),
        answer => answer.map(|(old, etag)| (Some(old), etag))?,
    };
    if old.is_some() && !replace {
        return Err(EngineError::usage(format!("schedule {name} already exists"))
            .hint(format!("see `quorate schedule show {name}`; add --replace to replace it")));
    }
    let (cluster, request) = parse_request(&command)?;
    // An edit must not resume what another operator has paused.
    let (overlap, paused) = (overlap.into(), old.is_some_and(|old| old.definition.paused));
    let spec =
        ScheduleSpec { cluster, request, cron, zone, grace, overlap, jitter, deadline, paused };
    let saved = send_with_consent(&spec.request, |request| {
        let spec = ScheduleSpec { request, ..spec.clone() };
        client.put::<Schedule>(&path, &[precondition(etag.as_deref())], &spec)
    })?;
    let (clusters, line) = (clusters_text(&saved), cell(&saved.line));
    print_text(&format!("saved schedule {name} for {clusters}: {line}"));
    print_text(&(next_runs_text(&saved) + &alarm_lines(&saved)));
    // The deadline is compared with a crontab's times, so they must be those of the schedule.
    if let Some(warning) = cron_warning(&saved).or_else(|| deadline_warning(&spec, now())) {
        eprint_line(&warning);
    }
    // A dry run on each of hundreds of clusters would take too long.
    let (name, cluster) = match saved.members.as_deref() {
        None => (&name, &spec.cluster),
        Some([]) => return Ok(()),
        Some([first, ..]) => {
            let jitter = cell(&saved.definition.jitter);
            print_text(&format!("the clusters begin at different times, up to {jitter} later"));
            print_text(&format!("the dry run checks only {}", first.cluster));
            (&first.name, &first.cluster)
        }
    };
    if let Some(warning) = gc_grace_warning(client, cluster, name) {
        eprint_line(&format!("warning: {warning}"));
    }
    check_schedule(client, cluster, &spec.request);
    print_text(&format!("to try it now, run `quorate schedule run {name}`"));
    Ok(())
}

/// Returns the server's warning if the schedule repairs some table too rarely.
fn gc_grace_warning(client: &ApiClient, cluster: &str, name: &str) -> Option<String> {
    let coverage = match client.get::<Value>(&format!("/clusters/{}/coverage", encoded(cluster))) {
        Ok(coverage) => coverage.json,
        Err(failure) => {
            let error = EngineError::from(failure);
            return Some(format!("cannot compare the schedules with gc_grace_seconds: {error}"));
        }
    };
    let is_rare = coverage["rare_schedules"].as_array()?.contains(&json!(name));
    coverage["schedule_warning"].as_str().filter(|_| is_rare).map(str::to_owned)
}

/// Returns a warning if the schedule will be overdue between two runs, even if both succeed.
fn deadline_warning(spec: &ScheduleSpec, now: u64) -> Option<String> {
    let (deadline, timing) = (spec.deadline.as_ref()?, Timing::parse(&spec.cron, &spec.zone).ok()?);
    let longest_gap = timing.gaps_between_slots(now, SLOTS_FOR_DEADLINE).into_iter().max()?;
    (parse_period(deadline).ok()? <= longest_gap).then(|| {
        format!(
            "warning: --deadline {deadline} is not longer than the time between two runs, so the \
             schedule will be overdue although they succeed"
        )
    })
}

fn set_paused(client: &ApiClient, name: &str, paused: bool) -> Result<(), EngineError> {
    let path = path_of(name);
    let (mut schedule, etag) = client.get_with_etag::<Schedule>(&path)?;
    // Resuming a schedule by label makes the caller its author, even if it was not paused.
    if schedule.definition.paused != paused || schedule.members.is_some() && !paused {
        // The keys of a newer server must be sent back.
        let mut json = schedule.json["definition"].take();
        json["paused"] = json!(paused);
        schedule = client.put(&path, &[precondition(etag.as_deref())], &json)?;
    }
    print_text(&next_run_line(&schedule));
    Ok(())
}

fn cron_warning(schedule: &Schedule) -> Option<String> {
    Some(format!("warning: {}: {}", cell(&schedule.name), schedule.cron_warning.as_ref()?))
}

fn next_runs_text(schedule: &Schedule) -> String {
    let later = schedule.next_runs_local.iter().skip(1);
    later.fold(next_run_line(schedule), |text, time| format!("{text}\n    then: {}", cell(time)))
}

fn next_run_line(schedule: &Schedule) -> String {
    let name = cell(&schedule.name);
    match schedule.next_run_local.as_ref() {
        Some(time) => format!("next run: {time}"),
        None if schedule.definition.paused => {
            let name = cell(schedule.member_of.as_ref().unwrap_or(&schedule.name));
            format!("schedule {name} is paused; resume it with `quorate schedule resume {name}`")
        }
        None if schedule.member_of.is_some() => {
            schedule.alarm.clone().unwrap_or_else(|| format!("schedule {name} is not checked yet"))
        }
        None if schedule.members.is_some() => format!("no cluster has the labels of {name}"),
        None => format!("schedule {name} has no next run: no later date matches its cron line"),
    }
}

fn state(schedule: &Schedule) -> String {
    let state = match (schedule.overdue, schedule.definition.paused) {
        (true, true) => "OVERDUE, paused",
        (true, false) => "OVERDUE",
        (false, true) => "paused",
        (false, false) if !alarms(schedule).is_empty() => "ALARM",
        (false, false) => "active",
    };
    state.into()
}

fn last_result(schedule: &Schedule) -> String {
    let result = cell(&schedule.last_result);
    listed_state(&result, schedule.last_is_partial, schedule.last_has_findings).into()
}

fn list_text(schedules: &[Received<Schedule>]) -> String {
    if schedules.is_empty() {
        return "there are no schedules yet; to add one, see `quorate schedule add --help`".into();
    }
    let row = |schedule: &Received<Schedule>| {
        let [name, next, line] =
            [cell(&schedule.name), cell(&schedule.next_run_local), cell(&schedule.line)];
        [name, clusters_text(schedule), state(schedule), last_result(schedule), next, line]
    };
    let titles = ["SCHEDULE", "CLUSTER", "STATE", "LAST RUN", "NEXT RUN", "COMMAND"];
    let mut text = titled_table(titles, schedules.iter().map(row));
    for schedule in schedules.iter().filter(|schedule| schedule.overdue) {
        let (name, deadline) = (cell(&schedule.name), cell(&schedule.definition.deadline));
        text += &format!(
            "\n{name} has not succeeded within {deadline}; see `quorate schedule show {name}`"
        );
    }
    text.extend(schedules.iter().map(|schedule| alarm_lines(schedule)));
    text
}

/// Lists those clusters of a schedule by label that need an operator.
fn members_text(name: &str, members: &[ScheduleMember]) -> String {
    let problem = |member: &ScheduleMember| {
        let failure = member.last_result.as_ref().filter(|result| *result != "done");
        let failure = failure.map(|result| format!("last task: {result}"));
        let text = member.alarm.clone().or(member.overdue.then(|| "overdue".into())).or(failure)?;
        Some([cell(&member.cluster), cell(&text)])
    };
    let rows = Vec::from_iter(members.iter().filter_map(problem));
    let found = match rows.is_empty() {
        true => "no cluster has a problem".into(),
        false => titled_table(["CLUSTER", "PROBLEM"], rows),
    };
    let advice = format!("for the runs of one cluster, see `quorate schedule show {name}@CLUSTER`");
    format!("{found}\n{advice}")
}

fn show_text(schedule: &Schedule, slots: &[Received<Slot>]) -> String {
    let SavedDefinition { cron, zone, grace, overlap, jitter, deadline, .. } =
        schedule.definition.clone();
    let utc = |time: &Timestamp| format!("{} UTC", time_cell(time));
    let pair = |(first, second): (String, String)| format!("{first} ({second})");
    let overdue_from =
        schedule.overdue_from.as_ref().map(utc).map(|time| format!("overdue from {time}"));
    let fields = [
        ("schedule", Some(schedule.name.clone())),
        ("state", Some(state(schedule))),
        ("alarm", schedule.alarm.clone()),
        ("cluster", Some(clusters_text(schedule))),
        ("command", Some(schedule.line.clone())),
        ("cron", Some(pair((cron, zone)))),
        ("overlap", Some(overlap)),
        ("grace", grace),
        ("jitter", jitter),
        ("deadline", deadline.clone().zip(overdue_from).map(pair).or(deadline)),
        ("next run", schedule.next_run_local.clone()),
        ("last task", schedule.last_task.clone().map(|task| pair((task, last_result(schedule))))),
        ("last success", Some(schedule.last_success.as_ref().map(utc).unwrap_or("never".into()))),
        ("saved by", Some(schedule.by.clone())),
    ];
    let fields: Vec<_> =
        fields.into_iter().filter_map(|(title, value)| Some([title.to_owned(), value?])).collect();
    let row = |slot: &Received<Slot>| {
        let outcome = match slot.count {
            count @ 2.. => format!("{} ({count} runs)", cell(&slot.outcome)),
            _ => cell(&slot.outcome),
        };
        [time_cell(&slot.last), outcome, cell(&slot.task)]
    };
    let recent = match slots {
        _ if schedule.members.is_some() => members_text(&schedule.name, members(schedule)),
        [] => "no run has been due yet".into(),
        _ => titled_table(["DUE (UTC)", "OUTCOME", "TASK"], slots.iter().rev().map(row)),
    };
    format!("{}\n{recent}", table(&fields))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::received::received;

    fn overdue() -> Received<Schedule> {
        received(json!({
            "name": "weekly", "line": "repair", "by": "ops", "overdue": true,
            "overdue_from": "2031-03-01T02:00:00.000Z", "last_task": "t1", "last_result": "failed",
            "next_run_local": "Sun 2031-03-09 02:00 CET",
            "definition": {
                "cluster": "prod", "cron": "0 2 * * SUN", "zone": "Europe/Berlin",
                "deadline": "8d", "paused": false,
            },
        }))
    }

    #[test]
    fn list_marks_and_explains_overdue() {
        assert_eq!(
            list_text(&[overdue()]),
            "SCHEDULE  CLUSTER  STATE    LAST RUN  NEXT RUN                  COMMAND\n\
             weekly    prod     OVERDUE  failed    Sun 2031-03-09 02:00 CET  repair\n\
             weekly has not succeeded within 8d; see `quorate schedule show weekly`"
        );
    }

    #[test]
    fn list_marks_a_last_run_with_findings() {
        let schedule = received(json!({ "last_result": "done", "last_has_findings": true }));
        assert!(list_text(&[schedule]).contains("done (findings)"));
    }

    #[test]
    fn later_runs_and_warning_come_from_the_server() {
        let (mut schedule, first) = (overdue().into_object(), "next run: Sun 2031-03-09 02:00 CET");
        assert_eq!(next_runs_text(&schedule), first);
        assert_eq!(cron_warning(&schedule), None);
        schedule.next_runs_local = ["first", "second", "third"].map(String::from).into();
        schedule.cron_warning = Some("it differs".into());
        assert_eq!(
            next_runs_text(&schedule),
            format!("{first}\n    then: second\n    then: third")
        );
        assert_eq!(cron_warning(&schedule).unwrap(), "warning: weekly: it differs");
    }

    #[test]
    fn pausing_does_not_hide_overdue() {
        let mut schedule = overdue().into_object();
        schedule.definition.paused = true;
        schedule.next_run_local = None;
        assert_eq!(state(&schedule), "OVERDUE, paused");
        assert!(next_run_line(&schedule).ends_with("`quorate schedule resume weekly`"));
    }

    #[test]
    fn show_lists_slots_oldest_first() {
        let slots = [
            json!({ "last": "2031-03-02T01:00:00Z", "outcome": "queued", "count": 1, "task": "t1" }),
            json!({ "last": "2031-02-23T01:00:00Z", "outcome": "missed", "count": 2 }),
        ];
        let text = show_text(&overdue(), &slots.map(received));
        assert!(text.contains("deadline      8d (overdue from 2031-03-01 02:00 UTC)\n"), "{text}");
        assert!(text.contains("last success  never\n") && !text.contains("jitter"), "{text}");
        let end = "2031-02-23 01:00  missed (2 runs)  -\n2031-03-02 01:00  queued           t1";
        assert!(text.ends_with(end), "{text}");
    }
}
