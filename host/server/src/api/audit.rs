//! Routes that read the server's journal: as the audit log, and as a stream of events.
use super::call::Call;
use crate::{
    http::reply::{EventSender, KEEP_ALIVE, Reply},
    json::{Audience, Event},
    problem::Problem,
    requests::tokens::is_still_valid,
    state::State,
    store::Entry,
};
use hyper::StatusCode;
use quorate_fleet::Token;
use quorate_rest as rest;
use serde_json::json;
use std::sync::Arc;
use tokio::time::{Instant, sleep_until};

/// Returns an entry with all that is needed to check the chain, even if it cannot be parsed.
fn entry_json(entry: &Entry) -> rest::AuditEntry {
    let event = entry.parse().ok().map(|body| Event::new(&body.record).into_json(&body));
    rest::AuditEntry { seq: entry.seq, hash: entry.hash.clone(), body: entry.body.clone(), event }
}

pub(super) async fn list(call: Call) -> Result<Reply, Problem> {
    let (query, head) = (&call.query, { call.state.head.borrow().seq });
    let newest =
        (query.switch("tail") == Some(true)).then(|| head.saturating_sub(query.limit() as u64));
    let after = query.numeric_cursor()?.or(newest).unwrap_or(0);
    let entries = call.state.reader.entries(after, query.limit() + 1).await?;
    Ok(query.page(entries.iter().map(|entry| (entry.seq.to_string(), entry_json(entry)))))
}

/// Compares this server's state with the fold of the whole journal. Whoever can write the database
/// can also forge a snapshot with its checksum, and that changes no record.
pub(super) async fn check_state(call: Call) -> Result<Reply, Problem> {
    let (seq, fleet) = call.state.fleet_at_head().await?;
    let differences = call.state.reader.differences(seq, fleet).await?;
    Ok(Reply::json(&rest::StateCheck { seq, differences }))
}

struct EventStream {
    state: Arc<State>,
    token: Token,
    cluster: Option<String>,
    sender: EventSender,
    /// The number of the last entry that was read.
    position: u64,
}

pub(super) async fn events(call: Call) -> Result<Reply, Problem> {
    let head = { call.state.head.borrow().seq };
    let position = call.resume_after()?.unwrap_or(head);
    if position > head {
        let text = format!("there is no event {position}: the newest is {head}");
        let hint = "the server's state may have been restored; read it again, and listen from now";
        return Err(Problem::new(StatusCode::GONE, "unknown-event", text, hint));
    }
    let (reply, mut sender) = Reply::events();
    // This id lets a client resume even if it is cut off before the first event.
    sender.add("ready", Some(position), json!({ "seq": position }));
    let follows = call.query.switch("follow") != Some(false);
    let (cluster, state) = (call.query.text("cluster"), call.state.clone());
    let mut stream =
        EventStream { state: call.state, token: call.token, cluster, sender, position };
    let mut rewound = state.rewound.subscribe();
    tokio::spawn(async move {
        tokio::select! {
            // Later events would reuse the numbers of lost ones.
            _ = rewound.changed() => {
                let (text, hint) = ("the database was rolled back", "read the state again, and listen from now");
                let problem = Problem::new(StatusCode::GONE, "unknown-event", text, hint);
                stream.sender.add("error", None, json!(problem.to_json()));
                stream.sender.flush().await;
            }
            result = stream.follow(follows) => if let Err(problem) = result {
                stream.sender.add("error", None, json!(problem.to_json()));
                stream.sender.flush().await;
            },
            () = state.exiting() => {}
        }
    });
    Ok(reply)
}

impl EventStream {
    async fn follow(&mut self, follows: bool) -> Result<(), Problem> {
        let (mut head, mut keep_alive) = (self.state.head.subscribe(), Instant::now() + KEEP_ALIVE);
        while is_still_valid(&self.state, &self.token) {
            self.state.check_is_current()?;
            let entries = self.state.entries_after(self.position).await?;
            entries.iter().try_for_each(|entry| self.add(entry))?;
            if !self.sender.flush().await || entries.is_empty() && !follows {
                break;
            }
            if !entries.is_empty() {
                continue;
            }
            tokio::select! {
                _ = head.changed() => {}
                () = self.sender.closed() => break,
                () = sleep_until(keep_alive) => {
                    self.sender.add_keep_alive();
                    keep_alive = Instant::now() + KEEP_ALIVE;
                }
            }
        }
        Ok(())
    }

    fn add(&mut self, entry: &Entry) -> Result<(), Problem> {
        let body = entry.parse()?;
        let (event, cluster) = (Event::new(&body.record), body.record.cluster());
        let is_visible =
            cluster.is_none_or(|name| self.state.fleet().may_see_cluster(&self.token, name));
        let is_wanted = self.cluster.is_none() || self.cluster.as_deref() == cluster;
        if event.audience <= Audience::Stream && is_visible && is_wanted {
            self.sender.add(event.name, Some(entry.seq), json!(event.into_json(&body)));
        }
        self.position = entry.seq;
        Ok(())
    }
}
