//! Routes that read the server's journal: as the audit log, and as a stream of events.
use super::{call::Call, query::bad_query};
use crate::{
    http::reply::{EventSender, KEEP_ALIVE, Reply},
    json::{Audience, Event},
    problem::Problem,
    requests::tokens::is_still_valid,
    state::State,
    store::{Entry, search::AuditFilter},
};
use hyper::StatusCode;
use quorate_fleet::{Refusal, Token};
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
    let (state, query) = (&call.state, &call.query);
    let archived = state.fleet().archived_until;
    let head = state.head.borrow().seq;
    let filter = AuditFilter::read(|name| query.text(name), state.now())?;
    let [is_tail, is_newest_first] =
        ["tail", "newest_first"].map(|name| query.switch(name) == Some(true));
    if is_tail && (is_newest_first || !filter.is_empty()) {
        return Err(bad_query("tail", "with a filter, use only newest_first"));
    }
    let last_page = is_tail.then(|| head.saturating_sub(query.limit() as u64));
    let numbers = match query.numeric_cursor()?.or(last_page) {
        Some(cursor) if is_newest_first => archived + 1..cursor.min(head + 1),
        Some(cursor) => cursor.max(archived).saturating_add(1)..head + 1,
        // A client that checks the chain from its beginning would report a broken log.
        None if archived > 0 && !is_newest_first && filter.is_empty() => {
            let text = format!("entries 1 to {archived} of the audit log are archived");
            let hint = format!("use the server's version of quorate, or add cursor={archived}");
            return Err(Problem::new(StatusCode::GONE, "archived", text, &hint));
        }
        None => archived + 1..head + 1,
    };
    let found = state.reader.search(filter, (numbers, is_newest_first), query.limit()).await?;
    let items = found.entries.iter().map(|entry| json!(entry_json(entry))).collect();
    Ok(Reply::json(&rest::Page { items, next: found.cursor.map(|seq| seq.to_string()) }))
}

pub(super) async fn archive_head(call: Call) -> Result<Reply, Problem> {
    let seq = call.state.fleet().archived_until;
    let query = quorate_sql::sql!("SELECT hash FROM record WHERE seq = $1", seq);
    let hash = call.state.reader.query(query).await?.column()?.pop().unwrap_or_default();
    Ok(Reply::json(&rest::ArchiveHead { seq, hash }))
}

pub(super) async fn archive(call: Call) -> Result<Reply, Problem> {
    let rest::NewArchive { seq, hash } = call.json()?;
    let rewound = call.state.rewound.subscribe();
    let checkpoint = call.state.reader.checkpoint(seq, hash.clone()).await?;
    let committed = call.commit(move |fleet, _, _| {
        if fleet.archived_until > seq || rewound.has_changed().unwrap_or(true) {
            let text = "the audit log was archived or rolled back meanwhile";
            return Err(Refusal::conflict("unknown-head", text, "try again").into());
        }
        let records = Vec::from_iter((fleet.archived_until < seq).then_some(checkpoint));
        Ok((records, Reply::json(&rest::ArchiveHead { seq, hash })))
    });
    let reply = committed.await?;
    // Millions of entries take longer than a proxy waits for the answer.
    call.state.live.archived.notify_one();
    Ok(reply)
}

fn archived_events(position: u64) -> Problem {
    let text = format!("some events after number {position} are archived");
    Problem::new(
        StatusCode::GONE,
        "unknown-event",
        text,
        "read the state again, and listen from now",
    )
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
    if position < call.state.fleet().archived_until {
        return Err(archived_events(position));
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
                let text = "the database was rolled back, or unsent events were archived";
                let hint = "read the state again, and listen from now";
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
        if entry.seq != self.position + 1 {
            return Err(archived_events(self.position));
        }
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
