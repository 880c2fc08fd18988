//! Posts events to a webhook, in order and at least once, signed as Standard Webhooks specifies.
use super::webhook_scope::WebhookScope;
use crate::{
    alarms::AlarmKind,
    files::directories::file_error,
    json::{Audience, Event},
    options::WebhookFiles,
    problem::Problem,
    state::State,
    store::{DELIVERY_WINDOW_MS, Entry, EntryBody},
};
use data_encoding::BASE64;
use parking_lot::Mutex;
use quorate_engine::EngineError;
use quorate_notify::WebhookReceiver;
use quorate_rest as rest;
use quorate_sql::sql;
use ring::hmac;
use serde_json::json;
use std::{
    fs::File,
    io::Read,
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

const FIRST_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(300);

/// Failures raise an alarm after this many probe intervals, which is two minutes.
const INTERVALS_UNTIL_ALARM: u32 = 8;

/// The length limits of a key, in bytes.
const KEY_BYTES: std::ops::RangeInclusive<usize> = 16..=1_024;

/// Reads the key from the first line of a file: `whsec_` and base64, or any other text as it is.
fn read_key(path: &Path) -> Result<hmac::Key, EngineError> {
    let mut text = String::new();
    let read = File::open(path).and_then(|file| file.take(4_096).read_to_string(&mut text));
    read.map_err(|error| file_error(path, error))?;
    let line = text.trim_start_matches('\u{feff}').trim().lines().next().unwrap_or_default().trim();
    let key = match line.strip_prefix("whsec_") {
        Some(encoded) => BASE64.decode(encoded.as_bytes()).ok(),
        None => (!line.contains('\0')).then(|| line.as_bytes().to_vec()),
    };
    match key.filter(|key| KEY_BYTES.contains(&key.len())) {
        Some(key) => Ok(hmac::Key::new(hmac::HMAC_SHA256, &key)),
        None => Err(file_error(path, "expected a key of 16 to 1024 bytes on the first line")
            .hint("make one with: echo whsec_$(openssl rand -base64 32)")),
    }
}

fn signature(key: &hmac::Key, id: &str, seconds: u64, body: &str) -> String {
    let tag = hmac::sign(key, format!("{id}.{seconds}.{body}").as_bytes());
    format!("v1,{}", BASE64.encode(tag.as_ref()))
}

#[derive(Clone)]
pub(crate) struct Webhook {
    pub(super) state: Arc<State>,
    /// The path of the file with its URL, which identifies it across restarts.
    pub(super) name: String,
    pub(super) files: WebhookFiles,
    receiver: WebhookReceiver,
    key: hmac::Key,
    /// The time since which every post has failed.
    failing_since: Arc<Mutex<Option<Instant>>>,
}

/// Checks a webhook's files. Returns its name, its receiver and its key.
pub(crate) fn read_files(
    files: &WebhookFiles,
) -> Result<(String, WebhookReceiver, hmac::Key), EngineError> {
    let path = std::path::absolute(&files.url).map_err(|error| file_error(&files.url, error))?;
    let (name, receiver) = (path.display().to_string(), WebhookReceiver::from_file(path));
    receiver.address().map_err(|why| file_error(&files.url, why))?;
    Ok((name, receiver, read_key(&files.secret)?))
}

impl Webhook {
    pub(crate) async fn open(
        state: &Arc<State>,
        files: &WebhookFiles,
    ) -> Result<Self, EngineError> {
        let (name, receiver, key) = read_files(files)?;
        // A new webhook begins now.
        let insert = "INSERT INTO webhook (name, seq) VALUES ($1, $2) ON CONFLICT DO NOTHING";
        let head = state.head.borrow().seq;
        state.reader.query(sql!(insert, &name, head)).await?;
        let (state, files) = (state.clone(), files.clone());
        Ok(Self { state, name, files, receiver, key, failing_since: Arc::default() })
    }

    /// Runs until it is dropped.
    pub(crate) async fn run(self) {
        let mut rewound = self.state.rewound.subscribe();
        loop {
            tokio::select! {
                // The storage is failing, which the writer or a request reports.
                _ = self.deliver_all() => tokio::time::sleep(FIRST_PAUSE).await,
                _ = rewound.changed() => {}
            }
        }
    }

    /// Stores the number of the last handled entry, if one is given, and returns the stored one.
    /// `scope` is the scope after that entry, if it may have changed. Returns `None` if another
    /// living server posts to this webhook.
    async fn position(
        &self,
        handled: Option<u64>,
        scope: Option<String>,
    ) -> Result<Option<u64>, Problem> {
        let text = "UPDATE webhook SET seq = coalesce($2, seq), scope = coalesce($3, scope)";
        let mut update = sql!(text, &self.name, handled, scope);
        match &self.state.membership {
            None => update.push(" WHERE name = $1"),
            Some(own) => update.push(", sender = ").bind([own.instance.0]).push(
                " WHERE name = $1 AND (sender = $4 OR $2::bigint IS NULL AND NOT EXISTS
                      (SELECT FROM server WHERE instance = sender AND until > now()))",
            ),
        };
        update.push(" RETURNING seq");
        Ok(self.state.reader.query(update).await?.column()?.pop())
    }

    /// Returns the scope at the stored position.
    async fn stored_scope(&self) -> Result<WebhookScope, Problem> {
        let select = sql!("SELECT scope FROM webhook WHERE name = $1", &self.name);
        let text: String = self.state.reader.query(select).await?.value()?;
        let mut scope: WebhookScope = serde_json::from_str(&text).map_err(Problem::storage)?;
        scope.set_labels(&self.files.labels, &self.state.fleet());
        Ok(scope)
    }

    /// Handles entries for as long as this server is the webhook's sender.
    async fn deliver_all(&self) -> Result<(), Problem> {
        let mut head = self.state.head.subscribe();
        let Some(mut position) = self.position(None, None).await? else { return Ok(()) };
        let mut scope = self.stored_scope().await?;
        loop {
            let entries = self.state.entries_after(position).await?;
            for entry in &entries {
                let body = entry.parse()?;
                let event = Event::new(&body.record);
                position = entry.seq;
                if event.audience != Audience::Webhook && !WebhookScope::depends_on(&body.record) {
                    continue;
                }
                if scope.admit(&self.files, &body.record, &event.clone().into_json(&body)) {
                    self.deliver(entry, &body, event).await;
                }
                let stored = json!(scope).to_string();
                if self.position(Some(position), Some(stored)).await?.is_none() {
                    return Ok(());
                }
            }
            if entries.is_empty() {
                drop(head.changed().await);
            }
        }
    }

    /// Makes one try, without the database. Returns `false` after a failure, which it logs.
    pub(super) async fn post(&self, what: &str, id: &str, payload: &str) -> bool {
        let Self { state, name, .. } = self;
        let seconds = state.now() / 1000;
        let headers = [
            ("webhook-signature", signature(&self.key, id, seconds, payload)),
            ("webhook-timestamp", seconds.to_string()),
            ("webhook-id", id.to_owned()),
        ];
        let (receiver, json) = (self.receiver.clone(), payload.to_owned());
        let posted =
            tokio::task::spawn_blocking(move || receiver.post_with_headers(&json, &headers));
        let posted = posted.await.unwrap_or_else(|panic| Err(panic.to_string()));
        let mut failing_since = self.failing_since.lock();
        let Err(why) = posted else {
            *failing_since = None;
            state.set_alarm_of(AlarmKind::Webhook, name, None);
            return true;
        };
        state.log(&format!("cannot post {what} to {name}: {why}"));
        let patience = state.options.probe_interval * INTERVALS_UNTIL_ALARM;
        if failing_since.get_or_insert_with(Instant::now).elapsed() >= patience {
            // This webhook gets the alarm too, and those tries find out when it works again.
            let text = format!("the webhook in {name} keeps failing: {why}; check its receiver");
            state.set_alarm_of(AlarmKind::Webhook, name, Some(text));
        }
        false
    }

    async fn deliver(&self, entry: &Entry, body: &EntryBody, event: Event) {
        let line = event.line(body);
        // Chat services show `text`, so it must stand alone.
        let mut payload = json!(rest::Event { text: line.clone(), ..event.into_json(body) });
        payload["audit_head"] = json!(format!("{}:{}", entry.seq, entry.hash));
        let (id, payload) = (format!("{}-{}", entry.seq, &entry.hash[..16]), payload.to_string());
        let mut pause = FIRST_PAUSE;
        while self.state.now() < body.at + DELIVERY_WINDOW_MS {
            if self.post(&format!("event {}", entry.seq), &id, &payload).await {
                return;
            }
            tokio::time::sleep(pause).await;
            pause = MAX_PAUSE.min(2 * pause);
            // Another server may have become the sender. The caller then stores no position.
            if self.position(Some(entry.seq - 1), None).await.is_ok_and(|it| it.is_none()) {
                return;
            }
        }
        self.state.log(&format!("gave up posting event {} to {}: {line}", entry.seq, self.name));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key_from(text: &[u8]) -> Result<hmac::Key, EngineError> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        read_key(file.path())
    }

    /// The expected value is that of Python's `hmac` for the same input.
    #[test]
    fn signature_ignores_how_the_key_was_saved() {
        let spellings: [&[u8]; 3] = [
            b"0123456789abcdef",
            b"\xef\xbb\xbf0123456789abcdef \r\n",
            b"\nwhsec_MDEyMzQ1Njc4OWFiY2RlZg==\n",
        ];
        for text in spellings {
            assert_eq!(
                signature(&key_from(text).unwrap(), "7-a", 9, "{}"),
                "v1,RNzI+YDkOXmENP2V6UWBcWWdGtdJyMIYn0gJ8/V4+88="
            );
        }
    }

    #[test]
    fn rejects_short_or_garbled_key() {
        for text in [&b"short"[..], b"whsec_!!!!!!!!!!!!!!!!!!!!!!!!", b"", b"\xff\xfea\0b\0"] {
            assert!(key_from(text).is_err());
        }
    }
}
