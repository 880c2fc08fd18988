//! `backups verify`: the targets divide the parts of a backup among themselves, and read them back.
use crate::{
    options::Options,
    report::{choose, json_line, print},
};
use quorate_backup_store::{BackupState, Store};
use quorate_membership::text::bytes;
use quorate_sdk::{Failure, Files, Host, Outcome, Script};
use serde_json::json;

/// Verifies the run's share of the parts. The first target also verifies the schema and the ring.
pub(crate) fn run<H: Host + Script + Files>(
    store: &Store<'_, H>,
    options: &Options<'_>,
    is_quick: bool,
) -> Result<Outcome, Failure> {
    let (node, backup) = (store.node(), choose(store, options)?);
    let parts = store.parts(&backup)?;
    let is_whole = backup.finish.as_ref().is_some_and(|it| it.nodes as usize == parts.len());
    let (tag, share) = (&backup.start.tag, store.share_of(parts));
    let (mut problems, mut passed) = (Vec::new(), String::new());
    let switch = |is_on| if is_on { "yes" } else { "" };
    for (done, part) in (0..).zip(&share) {
        node.progress_of(&format!("verifying {}", part.address), done, share.len() as u64);
        let address = part.address.replace(|c: char| !c.is_ascii_hexdigit() && c != '.', ":");
        let call = store.part_step(include_str!("verify.sh"), "verify_part", &[], tag, part);
        let call = call.env("NODE", &address);
        let call = call.env("QUICK", switch(is_quick)).env("JSON", switch(options.is_json));
        let call = call.env("WAS_DAMAGED", switch(backup.is_damaged));
        let (files, size) = (part.files.count, part.files.bytes);
        match call.titled(format!("the part of {address}")).check() {
            Ok(_) if options.is_json => {
                passed += &json_line(&json!({
                    "tag": tag, "node": address, "result": "ok", "files": files, "bytes": size,
                }))
            }
            Ok(_) => passed += &format!("{address}: ok: {files} files, {}\n", bytes(size)),
            Err(failure) if failure.code == "exit" => problems.push(failure.message),
            Err(failure) => return Err(failure),
        }
    }
    if node.context().target_index == 0 {
        let errors = [store.members(tag).err(), store.schema(&backup).err()];
        let errors = errors.into_iter().chain([store.schema_text(&backup).err()]).flatten();
        problems.extend(errors.map(|failure| failure.message));
        if !is_whole {
            problems.push("it is incomplete; `backups show` names the missing nodes".into());
        } else if backup.state() == BackupState::Partial {
            node.warn(&format!("{tag} is partial; `backups show` names the missing nodes"));
        }
    }
    if !passed.is_empty() {
        print(node, passed)?;
    }
    match problems.is_empty() {
        true => Ok(Outcome::done(format!("verified {tag}; parts read here: {}", share.len()))),
        false => Err(Failure::new("damaged", format!("{tag}: {}", problems.join("; ")))),
    }
}
