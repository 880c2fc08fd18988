//! `audit`: lists the newest entries of the server's audit log, or verifies its hash chain and the
//! state that follows from it.
use super::{
    api_client::ApiClient,
    listing::{cell, print_as, titled_table},
    received::Received,
};
use crate::args::{AuditArgs, AuditVerb, ChainHead, FormatArg};
use quorate_engine::EngineError;
use quorate_rest::{AuditEntry, StateCheck};
use quorate_server::chain_hash;
use serde_json::{Value, json};

/// The largest page that the server gives.
const PAGE_SIZE: u64 = 1_000;

/// The exit code for a log that does not verify.
const BROKEN_CHAIN: u8 = 1;

/// Runs the verb. Returns the exit code.
pub(super) fn run(args: AuditArgs, client: &ApiClient) -> Result<u8, EngineError> {
    if let Some(AuditVerb::Verify { head, format }) = args.verb {
        return verify(client, head, format);
    }
    let entries = newest_entries(client, args.limit)?;
    print_as(args.format, &list_text(&entries), json!({ "entries": entries }));
    Ok(0)
}

/// Returns the newest entries, oldest first.
fn newest_entries(
    client: &ApiClient,
    limit: u64,
) -> Result<Vec<Received<AuditEntry>>, EngineError> {
    let (tail, _) = client.page::<AuditEntry>("/audit?tail=true&limit=1")?;
    let newest = tail.last().map_or(0, |entry| entry.seq);
    let (mut after, mut entries) = (newest.saturating_sub(limit), Vec::new());
    while after < newest {
        let size = PAGE_SIZE.min(newest - after);
        let (items, _) =
            client.page::<AuditEntry>(&format!("/audit?limit={size}&cursor={after}"))?;
        // A damaged log may have gaps.
        after = items.last().map_or(newest, |entry| entry.seq).max(after + 1);
        entries.extend(items);
    }
    Ok(entries)
}

fn list_text(entries: &[Received<AuditEntry>]) -> String {
    let row = |entry: &Received<AuditEntry>| {
        let seq = entry.seq.to_string();
        let Some(event) = &entry.event else {
            let text = "cannot read this entry; run `quorate audit verify`";
            return [seq.as_str(), "-", "-", "-", text].map(String::from);
        };
        let to_the_second = event.time.0.split('.').next().unwrap_or_default().replace('T', " ");
        [seq, cell(&to_the_second), cell(&event.by), cell(&event.cluster), cell(&event.text)]
    };
    titled_table(["SEQ", "TIME (UTC)", "BY", "CLUSTER", "EVENT"], entries.iter().map(row))
}

/// The first entry that does not verify.
#[derive(Debug, PartialEq, Eq)]
struct BadEntry {
    seq: u64,
    why: &'static str,
}

/// Recomputes the chain entry by entry, so that a long log needs no memory.
#[derive(Default)]
struct ChainCheck {
    /// The last good entry.
    head: ChainHead,
    /// An entry that the log must have.
    required: Option<ChainHead>,
    bad: Option<BadEntry>,
}

impl ChainCheck {
    /// Checks the next entry. Returns `false` if it is bad.
    fn add(&mut self, entry: &AuditEntry) -> bool {
        let (seq, body) = (self.head.seq + 1, &entry.body);
        let hash = chain_hash(&self.head.hash, body);
        let why = if entry.seq != seq {
            "it is missing or out of order"
        } else if entry.hash != hash {
            "its hash does not match its content and the previous entry"
        } else if !serde_json::from_str::<Value>(body).is_ok_and(|body| body["seq"] == seq) {
            "its content does not have this number"
        } else if self.required.as_ref().is_some_and(|it| it.seq == seq && it.hash != hash) {
            "its hash differs from --head, so this entry or an earlier one was rewritten"
        } else {
            self.head = ChainHead { seq, hash };
            return true;
        };
        self.bad = Some(BadEntry { seq, why });
        false
    }

    /// Returns the head of a whole log.
    fn finish(self) -> Result<ChainHead, BadEntry> {
        let seq = self.head.seq + 1;
        match self.bad {
            Some(bad) => Err(bad),
            // A server writes an entry before it answers any request.
            None if seq == 1 => Err(BadEntry { seq, why: "it is missing; the log is empty" }),
            None if self.required.is_some_and(|it| it.seq >= seq) => {
                Err(BadEntry { seq, why: "it is missing; the log ends before the entry of --head" })
            }
            None => Ok(self.head),
        }
    }
}

/// Returns the parts of the server's state that do not follow from its log; `None` if the server is
/// too old to tell.
fn state_differences(client: &ApiClient) -> Result<Option<Vec<String>>, EngineError> {
    match client.get::<StateCheck>("/audit/state") {
        Ok(check) => Ok(Some(check.differences.iter().map(cell).collect())),
        Err(failure) if failure.code.as_deref() == Some("unknown-path") => Ok(None),
        Err(failure) => Err(failure.into()),
    }
}

fn state_text(differences: Option<&[String]>) -> String {
    match differences {
        None => "the server is too old to compare its state with the log".into(),
        Some([]) => "the server's state matches the log".into(),
        Some(parts) => format!(
            "the server's state does not match the log in: {}\n\
             check who can write to its database; then stop all servers, run \
             `DELETE FROM snapshot` there, and start them again",
            parts.join(", ")
        ),
    }
}

fn verify(
    client: &ApiClient,
    required: Option<ChainHead>,
    format: FormatArg,
) -> Result<u8, EngineError> {
    let mut check = ChainCheck { required, ..ChainCheck::default() };
    client.for_each_item::<AuditEntry>(&format!("/audit?limit={PAGE_SIZE}"), |entry| {
        check.add(&entry)
    })?;
    match check.finish() {
        Ok(ChainHead { seq, hash }) => {
            let differences = state_differences(client)?;
            let is_verified = differences.as_ref().is_none_or(Vec::is_empty);
            let text = format!(
                "verified entries 1 to {seq} of the audit log\nhead: {seq}:{hash}\n\
                 keep the head on another machine; `quorate audit verify --head SEQ:HASH` then \
                 also finds a rewritten log\n{}",
                state_text(differences.as_deref())
            );
            let head = json!({ "seq": seq, "hash": hash });
            let mut json = json!({ "verified": is_verified, "head": head, "bad_entry": null });
            json["state_differences"] = json!(differences);
            print_as(format, &text, json);
            Ok(if is_verified { 0 } else { BROKEN_CHAIN })
        }
        Err(BadEntry { seq, why }) => {
            let text = format!(
                "the audit log is broken at entry {seq}: {why}\n\
                 compare the server's state with a backup, and check who can write to it"
            );
            let bad = json!({ "seq": seq, "text": why });
            let mut json = json!({ "verified": false, "head": null, "bad_entry": bad });
            json["state_differences"] = Value::Null;
            print_as(format, &text, json);
            Ok(BROKEN_CHAIN)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::received::received;

    /// Builds a correctly hashed log whose bodies have these numbers and this text.
    fn log(numbers: &[u64], text: &str) -> Vec<AuditEntry> {
        let mut hash = String::new();
        let entry = |(seq, number): (u64, &u64)| {
            let body = json!({ "seq": number, "record": text }).to_string();
            hash = chain_hash(&hash, &body);
            AuditEntry { seq, hash: hash.clone(), body, event: None }
        };
        (1..).zip(numbers).map(entry).collect()
    }

    /// Returns the head, or the number of the first bad entry.
    fn check(entries: &[AuditEntry], required: Option<&ChainHead>) -> Result<ChainHead, u64> {
        let mut check = ChainCheck { required: required.cloned(), ..ChainCheck::default() };
        let _ = entries.iter().all(|entry| check.add(entry));
        check.finish().map_err(|bad| bad.seq)
    }

    #[test]
    fn names_first_changed_missing_or_renumbered_entry() {
        let good = log(&[1, 2, 3], "a");
        assert_eq!(check(&good, None), Ok(ChainHead { seq: 3, hash: good[2].hash.clone() }));
        let mut changed = log(&[1, 2, 3], "a");
        changed[1].body = log(&[1, 2], "b")[1].body.clone();
        assert_eq!(check(&changed, None), Err(2));
        changed.remove(1);
        assert_eq!(check(&changed, None), Err(2));
        assert_eq!(check(&good[1..], None), Err(1));
        assert_eq!(check(&log(&[1, 2, 4], "a"), None), Err(3));
        assert_eq!(check(&[], None), Err(1));
    }

    #[test]
    fn earlier_head_finds_rewritten_or_shortened_log() {
        let good = log(&[1, 2, 3], "a");
        let head = check(&good[..2], None).unwrap();
        assert_eq!(check(&good, Some(&head)).unwrap().seq, 3);
        assert_eq!(check(&good[..2], Some(&head)), Ok(head.clone()));
        assert_eq!(check(&good[..1], Some(&head)), Err(2));
        assert_eq!(check(&log(&[1, 2, 3], "b"), Some(&head)), Err(2));
    }

    #[test]
    fn list_keeps_one_line_for_each_entry() {
        let event = json!({ "time": "2031-03-02T04:05:06.007Z", "by": "ops", "text": "a\nb" });
        assert_eq!(
            list_text(&[json!({ "seq": 1, "event": event }), json!({ "seq": 2 })].map(received)),
            "SEQ  TIME (UTC)           BY   CLUSTER  EVENT\n\
             1    2031-03-02 04:05:06  ops  -        a b\n\
             2    -                    -    -        cannot read this entry; run `quorate audit verify`"
        );
    }
}
