//! `backups verify`: the targets divide the parts of a backup among themselves, and read them back.
use crate::{
    options::Options,
    report::{choose, json_line, print},
};
use quorate_backup_store::{Backup, BackupState, DrillDamage, Store};
use quorate_membership::text::bytes;
use quorate_sdk::{
    BackupChange, BackupReport, Backups, Failure, Files, Host, Outcome, ResultNote, Results, Script,
};
use serde_json::json;

const SCRIPT: &str = include_str!("verify.sh");
/// The stage that comes first if there are several stores.
pub(crate) const ASSIGN_STAGE: &str = "assign";

/// Verifies the run's share of a backup, and reports to the history what has changed.
pub(crate) fn run<H: Host + Script + Files + Backups + Results>(
    store: &Store<'_, H>,
    options: &Options<'_>,
    is_quick: bool,
) -> Result<Outcome, Failure> {
    let (backup, mut damaged) = (choose(store, options)?, Vec::new());
    let (node, tag) = (store.node(), &backup.start.tag);
    if node.context().target_index == 0 && !node.host().backup_context()?.drills.is_empty() {
        store.save_drill_damage(&store.inventory()?)?;
    }
    let result = verify_share(store, options, &backup, is_quick, &mut damaged);
    // Every run sees the mark, but one line about it is enough.
    let prints_failure = result.is_err() || node.context().target_index == 0;
    let result = result.and_then(|outcome| match backup.is_damaged && is_quick {
        true => {
            let why = format!("{tag} is marked as damaged: verify it without --quick");
            Err(Failure::new("damaged", why))
        }
        false => Ok(outcome),
    });
    if let Err(failure) = &result {
        store.report_damage(&damaged);
        if prints_failure && !options.is_json {
            let word = if damaged.is_empty() { "NOT VERIFIED" } else { "DAMAGED" };
            node.print(format!("{word}: {}", failure.message))?;
        }
    }
    let outcome = result?;
    // The host shows this only if every node succeeds. A later stage would prevent their retry.
    node.note(ResultNote::product(good_verdict(&backup, is_quick)));
    if !is_quick && node.context().target_index == 0 {
        let (backups, to) = (vec![backup.start.job_ms], BackupChange::Verified);
        node.host().report_backups(&BackupReport::Changed { backups, ring: None, to })?;
    }
    if backup.is_damaged {
        if node.context().target_index == 0 {
            for (store, _) in store.pieces(&backup)? {
                store.step("", "remove_document_mark", &[]).env("TAG", tag).check()?;
            }
        }
        // The whole index is needed only once no mark is left.
        if store.find(tag)?.is_damaged {
            return Ok(outcome);
        }
        let inventory = store.inventory()?;
        let intact = inventory.backups.iter().find(|now| now.start.tag == *tag && !now.is_damaged);
        // Another store may still have a mark.
        let intact = intact.filter(|now| !inventory.may_lack_stores(now));
        let drilled = DrillDamage::read(node, &inventory)?;
        let intact = intact.filter(|_| !drilled.tags().contains(tag.as_str()));
        inventory.report(node.host(), intact, BackupChange::Intact)?;
    }
    Ok(outcome)
}

fn good_verdict(backup: &Backup, is_quick: bool) -> String {
    let size = backup.finish.as_ref().map_or_else(String::new, |finish| {
        format!(" ({} files, {})", finish.files, bytes(finish.bytes))
    });
    let tag = &backup.start.tag;
    match is_quick {
        true => format!("no file is missing in {tag}{size}, but their content was not read"),
        false => format!("found no damage in {tag}{size}"),
    }
}

/// Returns the digest of a finished backup's `nodes.json`, and the names of its ring and schema.
pub(crate) fn document_words(backup: &Backup) -> Vec<String> {
    let digest = backup.finish.iter().map(|finish| finish.nodes_sha256.as_str());
    let schema = ["schema.json", "schema.cql"].into_iter().filter(|_| backup.start.has_schema);
    digest.chain(["ring.json"]).chain(schema).map(String::from).collect()
}

fn verify_documents<H: Host + Script + Files>(
    store: &Store<'_, H>,
    piece: &Backup,
) -> Result<(), Failure> {
    let tag = &piece.start.tag;
    if piece.finish.is_some() {
        store.step(SCRIPT, "verify_documents", &document_words(piece)).env("TAG", tag).check()?;
    }
    store.members(tag)?;
    store.schema(piece).map(drop)
}

/// Verifies the run's share of the parts. The first target also verifies the schema and the ring.
/// Adds the tags of damaged backups to `damaged`, since a read-only store cannot mark them.
fn verify_share<H: Host + Script + Files + Results>(
    store: &Store<'_, H>,
    options: &Options<'_>,
    backup: &Backup,
    is_quick: bool,
    damaged: &mut Vec<String>,
) -> Result<Outcome, Failure> {
    let (node, tag) = (store.node(), &backup.start.tag);
    let (share, count) = store.share_of_parts(backup, ASSIGN_STAGE)?;
    let is_whole = backup.finish.as_ref().is_some_and(|it| it.nodes as usize == count);
    let (mut problems, mut passed) = (Vec::new(), String::new());
    let switch = |is_on| if is_on { "yes" } else { "" };
    for (done, (store, part)) in (0..).zip(&share) {
        node.progress_of(&format!("verifying {}", part.address), done, share.len() as u64);
        let address = part.address.replace(|c: char| !c.is_ascii_hexdigit() && c != '.', ":");
        let call = store.part_step(SCRIPT, "verify_part", &[], tag, part);
        let call = call.env("NODE", &address);
        let call = call.env("QUICK", switch(is_quick)).env("JSON", switch(options.is_json));
        let call = call.env("WAS_DAMAGED", switch(backup.is_damaged));
        let (files, size) = (part.files.count, part.files.bytes);
        let title = format!("the part of {address}");
        let end = call.titled(&title).finish()?;
        if !end.succeeded() {
            problems.push(format!("{title}: {}", end.describe()));
            // After hours of progress lines, the host hands over only both ends.
            let errors = [&end.stderr.head[..], &end.stderr.tail[..]].concat();
            let errors = String::from_utf8_lossy(&errors);
            let tags = errors.lines().filter_map(|line| line.strip_prefix("damaged backup: "));
            damaged.extend(tags.map(String::from));
        } else if options.is_json {
            passed += &json_line(&json!({
                "tag": tag, "node": address, "result": "ok", "files": files, "bytes": size,
            }));
        } else {
            let word = if is_quick { "present, but not read" } else { "ok" };
            passed += &format!("{address}: {word}: {files} files, {}\n", bytes(size));
        }
    }
    if node.context().target_index == 0 {
        for (store, piece) in store.pieces(backup)? {
            problems.extend(verify_documents(&store, &piece).err().map(|failure| failure.message));
        }
        problems.extend(store.check_no_piece_is_lost(backup).err().map(|failure| failure.message));
        if !is_whole {
            problems.push("it is incomplete; `backups show` names the missing nodes".into());
        } else if backup.state() == BackupState::Partial {
            node.warn(&format!("{tag} is partial; `backups show` names the missing nodes"));
            node.note(ResultNote::partial(format!("the backup {tag} lacks some nodes")));
        }
    }
    if !passed.is_empty() {
        print(node, passed)?;
    }
    node.note(ResultNote::share("the backup", share.len() as f64 / count.max(1) as f64));
    match problems.is_empty() {
        true => Ok(Outcome::done(match share.len() {
            0 => format!("other nodes verify the files of {tag}"),
            1 => format!("verified {tag}: the files of 1 node"),
            count => format!("verified {tag}: the files of {count} nodes"),
        })),
        false => Err(Failure::new("damaged", format!("{tag}: {}", problems.join("; ")))),
    }
}
