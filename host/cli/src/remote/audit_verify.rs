//! `audit verify`: checks the chain through archives and the server's log, and the state that
//! follows from it.
use super::{
    api_client::ApiClient,
    audit_archive::Archive,
    audit_chain::{BadEntry, ChainCheck, archive_head, download},
    listing::{cell, print_as},
};
use crate::{
    args::{ChainHead, FormatArg},
    ui::stdout_stderr::eprint_line,
};
use quorate_engine::EngineError;
use quorate_fleet::Record;
use quorate_rest::{AuditEntry, StateCheck};
use serde::Deserialize;
use serde_json::{Value, json};
use std::path::PathBuf;

/// The exit code for a log that does not verify.
const BROKEN_CHAIN: u8 = 1;

/// Returns the parts of the server's state that do not follow from its log; `None` if the server is
/// too old to tell.
fn state_differences(client: &ApiClient) -> Result<Option<Vec<String>>, EngineError> {
    match client.get::<StateCheck>("/audit/state") {
        Ok(check) => Ok(Some(check.differences.iter().map(cell).collect())),
        Err(failure) if failure.is_server_too_old() => Ok(None),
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

/// Returns `true` if the entry records the archive that ends with `head`.
fn is_checkpoint(entry: &AuditEntry, head: &ChainHead) -> bool {
    let body: Value = serde_json::from_str(&entry.body).unwrap_or_default();
    matches!(Record::deserialize(&body["record"]), Ok(Record::Archived { until, hash, .. })
        if until == head.seq && hash == head.hash)
}

fn missing_archive(seq: u64) -> EngineError {
    EngineError::usage(format!("entry {seq} is in an archive that you did not give"))
        .hint("name the files too: quorate audit verify FILE...")
}

/// Checks the files in the order of their entries, and then the server's log. Also returns the
/// number of the first entry.
fn check_chain(
    client: Option<&ApiClient>,
    files: &[PathBuf],
    required: Option<ChainHead>,
) -> Result<(u64, ChainCheck), EngineError> {
    let archived = client.map(archive_head).transpose()?.flatten().unwrap_or_default();
    let mut archives =
        files.iter().map(|path| Archive::open(path)).collect::<Result<Vec<_>, _>>()?;
    archives.sort_by_key(|archive| archive.after.seq);
    let start = archives.first().map_or(&archived, |archive| &archive.after).clone();
    if let Some(head) = required.as_ref().filter(|head| head.seq <= start.seq && **head != start) {
        return Err(missing_archive(head.seq));
    }
    let (first, mut check) = (start.seq + 1, ChainCheck::after(start, required));
    for archive in archives {
        if archive.after.seq > check.head.seq {
            return Err(missing_archive(check.head.seq + 1));
        }
        if archive.after.seq < check.head.seq {
            let text = format!("{} repeats entries of another file", archive.path.display());
            return Err(EngineError::usage(text).hint("leave one of them out"));
        }
        let path = archive.path.clone();
        archive.read(&mut check, |_| ())?;
        if check.bad.is_some() {
            eprint_line(&format!("quorate: the check has failed in {}", path.display()));
            return Ok((first, check));
        }
    }
    let Some(client) = client else { return Ok((first, check)) };
    if check.head.seq < archived.seq {
        return Err(missing_archive(check.head.seq + 1));
    }
    if check.head.seq > archived.seq {
        let text = format!("the server has not archived entry {}", check.head.seq);
        return Err(EngineError::usage(text)
            .hint("finish the archive with `quorate audit archive FILE`")
            .hint("to check only the files, add --server none"));
    }
    let mut is_recorded = archived.seq == 0;
    download(client, archived.seq, |entry| {
        is_recorded = is_recorded || is_checkpoint(entry, &archived);
        Ok(check.add(entry))
    })?;
    if !is_recorded {
        let why = "it is missing, and no later entry says that it was archived";
        check.bad.get_or_insert(BadEntry { seq: archived.seq, why });
    }
    Ok((first, check))
}

/// Runs the verb. Returns the exit code.
pub(crate) fn run(
    client: Option<&ApiClient>,
    files: &[PathBuf],
    required: Option<ChainHead>,
    format: FormatArg,
) -> Result<u8, EngineError> {
    let (first, check) = check_chain(client, files, required)?;
    match check.finish() {
        Ok(ChainHead { seq, hash }) => {
            let differences = client.map(state_differences).transpose()?.flatten();
            let is_verified = differences.as_ref().is_none_or(Vec::is_empty);
            let older =
                if first > 1 { "; to check the older ones, name their archives" } else { "" };
            let state = match client {
                Some(_) => state_text(differences.as_deref()),
                None => "only the files were checked, and no server".into(),
            };
            let text = format!(
                "verified entries {first} to {seq} of the audit log{older}\nhead: {seq}:{hash}\n\
                 keep the head on another machine; `quorate audit verify --head SEQ:HASH` then \
                 also finds a rewritten log\n{state}"
            );
            let head = json!({ "seq": seq, "hash": hash });
            let mut json = json!({ "verified": is_verified, "head": head, "bad_entry": null });
            (json["first"], json["state_differences"]) = (json!(first), json!(differences));
            print_as(format, &text, json);
            Ok(if is_verified { 0 } else { BROKEN_CHAIN })
        }
        Err(BadEntry { seq, why }) => {
            let text = format!(
                "the audit log is broken at entry {seq}: {why}\n\
                 compare it with a backup, and check who can write to it"
            );
            let bad = json!({ "seq": seq, "text": why });
            let mut json = json!({ "verified": false, "head": null, "bad_entry": bad });
            (json["first"], json["state_differences"]) = (json!(first), Value::Null);
            print_as(format, &text, json);
            Ok(BROKEN_CHAIN)
        }
    }
}
