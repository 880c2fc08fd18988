//! `queue`: lists unfinished tasks with the reasons why they wait, and moves or approves one.
use super::{
    api_client::{ApiClient, encoded, with_query},
    listing::{cell, print_as, print_text, time_cell, titled_table},
    received::Received,
    suspend::suspension_line,
    task::Task,
};
use crate::args::{QueueArgs, QueueVerb};
use quorate_engine::EngineError;
use quorate_fleet::TaskState;
use quorate_rest::{self as rest, Cluster, Object, Queue};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const UNFINISHED_STATES: [&str; 5] = ["queued", "running", "parked", "interrupted", "blocked"];

pub(super) fn run(args: QueueArgs, client: &ApiClient) -> Result<(), EngineError> {
    let (task, action, result) = match args.verb {
        Some(QueueVerb::Front { task }) => (task, "front".into(), "is at the front of its queue"),
        Some(QueueVerb::Approve { task, revision }) => {
            if let Ok(runbook) = super::runbook::read(client, &task) {
                return super::runbook::approve(client, &runbook);
            }
            let query = revision.map(|number| ("revision", number.to_string()));
            (task, with_query("approve", query), "is approved")
        }
        None => {
            let queues = match &args.cluster {
                Some(cluster) => vec![read_queue(client, cluster)?],
                None => read_all_queues(client)?,
            };
            print_as(args.format, &queues_text(&queues), json!({ "queues": queues }));
            return Ok(());
        }
    };
    let task: Task = client.post(&format!("/tasks/{}/{action}", encoded(&task)), &Object {})?;
    let id = cell(&task.id);
    print_text(&format!("task {id} {result}: {}", cell(&task.line)));
    if let Some((_, reason)) = task.reason() {
        print_text(reason);
    }
    print_text(&format!("follow it with `quorate watch {id}`"));
    Ok(())
}

fn read_queue(client: &ApiClient, cluster: &str) -> Result<Received<Queue>, EngineError> {
    Ok(client.get(&format!("/clusters/{}/queue", encoded(cluster)))?)
}

/// Reads the queues that have a task or a suspension, without a request for each cluster.
fn read_all_queues(client: &ApiClient) -> Result<Vec<Received<Queue>>, EngineError> {
    let path = with_query("/tasks", UNFINISHED_STATES.map(|state| ("state", state.to_owned())));
    let mut queues = group_by_cluster(client.list(&path)?, &client.list("/clusters")?)?;
    for queue in &mut queues {
        // Only the server knows the order after a move.
        if queue.tasks.iter().any(|task| task.front) {
            *queue = read_queue(client, &cell(&queue.cluster))?;
        }
    }
    Ok(queues)
}

/// Builds the queues that are not empty: active tasks first, then the others by arrival.
fn group_by_cluster(
    newest_first: Vec<Task>,
    clusters: &[Received<Cluster>],
) -> Result<Vec<Received<Queue>>, EngineError> {
    let mut queues = BTreeMap::<String, (Value, Vec<Task>)>::new();
    for cluster in clusters.iter().filter(|cluster| cluster.suspension.is_some()) {
        queues.entry(cell(&cluster.name)).or_default().0 = cluster.json["suspension"].clone();
    }
    for task in newest_first.into_iter().rev() {
        queues.entry(cell(&task.cluster)).or_default().1.push(task);
    }
    let queues = queues.into_iter().map(|(cluster, (suspension, mut tasks))| {
        tasks.sort_by_key(|task| {
            task.state != TaskState::Running && task.state != TaskState::Interrupted
        });
        json!({ "cluster": cluster, "suspension": suspension, "tasks": tasks })
    });
    queues.map(Received::read).collect()
}

fn queues_text(queues: &[Received<Queue>]) -> String {
    let tasks: Vec<&rest::Task> = queues.iter().flat_map(|queue| &queue.tasks).collect();
    let suspension = |queue: &Received<Queue>| {
        Some(suspension_line(&cell(&queue.cluster), queue.suspension.as_ref()?))
    };
    let mut lines = Vec::from_iter(queues.iter().filter_map(suspension));
    if !lines.is_empty() {
        lines.push(String::new());
    }
    if tasks.is_empty() {
        lines.push("no task is running or waiting; `quorate jobs` lists the finished ones".into());
        return lines.join("\n");
    }
    let row = |task: &rest::Task| {
        let [id, cluster, by, line] =
            [cell(&task.id), cell(&task.cluster), cell(&task.by), cell(&task.line)];
        let state = task.shown_state().to_owned();
        let by = task.schedule.as_ref().map_or(by, |name| format!("schedule {name}"));
        [id, cluster, state, time_cell(&task.created), by, line]
    };
    let titles = ["TASK", "CLUSTER", "STATE", "CREATED (UTC)", "BY", "COMMAND"];
    let table = titled_table(titles, tasks.iter().copied().map(row));
    let mut rows = table.lines().map(String::from);
    lines.extend(rows.next());
    for (row, task) in rows.zip(tasks) {
        lines.push(row);
        // A reason is too long for a column.
        lines.extend(task.reason.as_ref().map(|reason| format!("  {}", cell(&reason.text))));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::received::received;

    fn task(id: &str, cluster: &str, state: &str) -> Value {
        json!({
            "id": id, "cluster": cluster, "state": state, "by": "ops", "line": "restart",
            "created": "2031-03-02T04:05:06.000Z",
        })
    }

    #[test]
    fn shows_suspensions_and_reasons_in_queue_order() {
        let mut waiting = task("t1", "b", "queued");
        waiting["reason"] = json!({ "text": "waiting for\ntask t2" });
        waiting["schedule"] = json!("weekly");
        let suspension = json!({
            "until": "2031-03-03T00:00:00.000Z", "by": "ops", "reason": "sale", "allow": ["backup"],
        });
        let clusters = [json!({ "name": "a", "suspension": suspension }), json!({ "name": "c" })];
        let tasks = [task("t3", "b", "queued"), task("t2", "b", "running"), waiting];
        let queues = group_by_cluster(tasks.map(received).into(), &clusters.map(received)).unwrap();
        assert_eq!(queues.len(), 2);
        assert_eq!(
            queues_text(&queues),
            "a is suspended until 2031-03-03 00:00 UTC by ops: sale (allowed: backup)\n\
             \n\
             TASK  CLUSTER  STATE    CREATED (UTC)     BY               COMMAND\n\
             t2    b        running  2031-03-02 04:05  ops              restart\n\
             t1    b        queued   2031-03-02 04:05  schedule weekly  restart\n  \
             waiting for task t2\n\
             t3    b        queued   2031-03-02 04:05  ops              restart"
        );
    }

    #[test]
    fn empty_queue_names_next_command() {
        assert!(queues_text(&[]).starts_with("no task is running or waiting; `quorate jobs`"));
    }
}
