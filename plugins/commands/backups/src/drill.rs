//! `backups drill`: restores one node's part on a spare host, and lets Cassandra read all of it.
use crate::verify::document_words;
use quorate_backup_store::{
    Backup, BackupState, DOWNLOAD_SCRIPT, LATEST_TAG, OWN_RING, Part, Store,
};
use quorate_lifecycle::{Line, Paths, Release};
use quorate_membership::text::bytes;
use quorate_node_data::{Transfer, answer, step};
use quorate_sdk::{
    Args, BackupReport, Backups, Call, Failure, Files, Host, Node, Outcome, PlanContext, Script,
    Select, Stage,
};
use std::net::IpAddr;

const SCRIPT: &str = include_str!("drill.sh");

/// Checks the drill's arguments, and returns its only stage.
pub(crate) fn stage(context: &PlanContext) -> Result<Stage, Failure> {
    let args = Args::new(context.arguments.clone());
    if args.text("on-host")?.is_none() || context.new_hosts.len() > 1 {
        let why = "a drill needs --machine, with one spare host that has Cassandra installed";
        return Err(Failure::usage(why).for_argument("on-host"));
    }
    Paths::check(&args)?;
    let queries = args.texts("query")?;
    if !queries.iter().all(|query| query.trim_start().to_ascii_lowercase().starts_with("select")) {
        return Err(Failure::usage("each --query must be one SELECT").for_argument("query"));
    }
    if queries.is_empty() && args.flag("require-rows")? {
        return Err(Failure::usage("--require-rows needs a --query").for_argument("require-rows"));
    }
    let keys = Some(context.new_hosts.clone()).filter(|keys| !keys.is_empty());
    let summary = "Restore one node's part on the spare host, read all tables, and remove it again";
    let select = Select { keys, ..Select::default() };
    Transfer::unlimited_stage(context, Stage { select, ..Stage::at_once("drill", summary) })
}

/// Runs the drill on the spare host.
pub(crate) fn run<H: Host + Script + Files + Backups>(
    store: Store<'_, H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let store = store.read_only();
    let node = store.node();
    let paths = find_unused_installation(node, args)?;
    refuse_member(node)?;
    let directories = paths.directory_settings(node)?.data()?;
    let backup = choose_backup(&store, args.text("tag")?, args.text("label")?)?;
    store.check_no_piece_is_lost(&backup)?;
    store.pieces(&backup)?.iter().try_for_each(|(store, piece)| check_documents(store, piece))?;
    let last_drilled = node.host().backup_context()?.last_drilled;
    let part = choose_part(store.parts(&backup)?, args.text("from")?, last_drilled.as_deref())?;
    let (tag, address) = (&backup.start.tag, &part.address);
    let line = Release::parse(&part.release)?.line();
    if line > Line(5, 0) {
        let why = format!("{tag} is from Cassandra {line}, whose nodes cannot start from a backup");
        return Err(Failure::new("refused", why));
    }
    node.host().report_backups(&BackupReport::Drill { tag: tag.clone(), node: address.clone() })?;
    let what = format!("the part of {address} in {tag} ({})", bytes(part.files.bytes));
    node.progress(&format!("restoring and reading {what}"));
    let queries = args.texts("query")?;
    let call = store
        .part_step(&[DOWNLOAD_SCRIPT, SCRIPT].concat(), "run_drill", &queries, tag, &part)
        .env("DIRECTORIES", directories.join("\n"))
        .env("INSTALLATION", paths.home.unwrap_or_default())
        .env("LINE", line.to_string())
        .env("JSON", args.flag("json")?.to_string())
        .env("REQUIRE_ROWS", args.flag("require-rows")?.to_string())
        .stdin(include_str!("QuorateDrill.java"));
    run_step(&store, call).map_err(|failure| failure.because(&what))?;
    Ok(Outcome::done(format!("the drill has passed: Cassandra has read {what}")))
}

fn find_unused_installation(
    node: &Node<impl Host + Script>,
    args: &Args,
) -> Result<Paths, Failure> {
    let paths = Paths::find_stopped(node, args.text("conf-dir")?)?;
    let call = node.script(Paths::SCRIPT, ["running", &paths.conf_dir]);
    let why = match answer(call.titled("looking for Cassandra's process"))?.lines().last() {
        Some("no") => return Ok(paths),
        Some("yes") => "Cassandra runs on this host, but a drill needs a spare one",
        _ => "this account cannot see whether Cassandra runs on this host: use --sudo",
    };
    Err(Failure::new("refused", why))
}

/// A node may have further addresses, be stopped, or run with another configuration.
fn refuse_member(node: &Node<impl Host + Script>) -> Result<(), Failure> {
    let output = answer(step(node, SCRIPT, "print_addresses", &[]))?;
    let own = Vec::from_iter(output.split_whitespace().flat_map(str::parse::<IpAddr>));
    let member = node.host().topology()?.nodes.into_iter().find(|other| {
        !node.context().new_hosts.contains(&other.key)
            && other.address.parse().is_ok_and(|address| own.contains(&address))
    });
    let Some(member) = member else { return Ok(()) };
    let why = format!("this host is the node {}, but a drill needs a spare one", member.address);
    Err(Failure::new("refused", why))
}

/// Returns the backup with this tag, or else the newest that a restore of the cluster would take.
fn choose_backup<H: Host + Script + Files + Backups>(
    store: &Store<'_, H>,
    tag: Option<&str>,
    label: Option<&str>,
) -> Result<Backup, Failure> {
    let (inventory, created_ms) = (store.inventory()?, store.node().context().created_ms);
    label.map_or(Ok(()), |label| inventory.check_label(label))?;
    let has_whole_nodes = |backup: &Backup| {
        inventory.ring_of(backup) == Some(OWN_RING)
            && backup.start.keyspaces.is_empty()
            && label.is_none_or(|label| inventory.label_of(backup) == label)
            && backup.finish.as_ref().is_some_and(|finish| finish.finished_ms <= created_ms)
    };
    let Some(tag) = tag.filter(|tag| *tag != LATEST_TAG) else {
        let mut usable = inventory.backups.iter().filter(|backup| has_whole_nodes(backup));
        let newest =
            usable.rfind(|backup| backup.state() == BackupState::Complete && !backup.is_damaged);
        let why = "the store has no complete backup of all keyspaces of this cluster";
        return newest.cloned().ok_or_else(|| Failure::new("absent", why));
    };
    let why = format!("{tag} is not a finished backup of all keyspaces of this cluster");
    Some(store.find(tag)?).filter(has_whole_nodes).ok_or_else(|| Failure::new("refused", why))
}

fn check_documents<H: Host + Script + Files + Backups>(
    store: &Store<'_, H>,
    backup: &Backup,
) -> Result<(), Failure> {
    let words = document_words(backup);
    run_step(store, store.step(SCRIPT, "check_documents", &words).env("TAG", &backup.start.tag))
}

/// Returns the part of `chosen`, or else the one after that of the last drill that passed. So a
/// part that fails is tried again, and no other part ends its alarm.
fn choose_part(
    parts: Vec<Part>,
    chosen: Option<&str>,
    last_drilled: Option<&str>,
) -> Result<Part, Failure> {
    let allowed = parts.into_iter().filter(|part| chosen.is_none_or(|own| own == part.address));
    let turn = |part: &Part| (Some(part.address.as_str()) <= last_drilled, part.address.clone());
    allowed.min_by_key(turn).ok_or_else(|| {
        let node = chosen.unwrap_or("any node");
        Failure::usage(format!("the backup has no part of {node}; `backups show` lists its nodes"))
    })
}

/// Runs a step, and reports the backups that it names as damaged to the cluster's history.
fn run_step<H: Host + Script + Files + Backups>(
    store: &Store<'_, H>,
    call: Call<'_>,
) -> Result<(), Failure> {
    let end = call.finish()?;
    if end.succeeded() {
        return Ok(());
    }
    // The middle of a long output is missing, but the tags are near its end.
    let errors = [&end.stderr.head[..], &end.stderr.tail[..]].concat();
    let errors = String::from_utf8_lossy(&errors);
    let tags = errors.lines().filter_map(|line| line.strip_prefix("damaged backup: "));
    let tags = Vec::from_iter(tags.map(String::from));
    if tags.is_empty() {
        return Err(Failure::new("exit", end.describe()));
    }
    store.report_damage(&tags);
    let advice = "a drill marks nothing in the store, so run `backups verify`, then a new backup";
    Err(Failure::new("damaged", format!("{}; {advice}", end.describe())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn parts_take_turns_unless_one_is_chosen() {
        let part = |address| {
            json!({
                "name": "", "host-id": "", "address": address, "data-center": "", "rack": "",
                "release": "", "token-count": 1, "uploaded-bytes": 0, "manifest-sha256": "",
                "files": {"sha256": "", "count": 0, "bytes": 0},
            })
        };
        let parts: Vec<Part> = serde_json::from_value(json!(["d", "a", "b"].map(part))).unwrap();
        let next = |last| choose_part(parts.clone(), None, last).unwrap().address;
        assert_eq!([None, Some("a"), Some("c"), Some("d")].map(next), ["a", "b", "d", "a"]);
        assert_eq!(choose_part(parts.clone(), Some("b"), Some("b")).unwrap().address, "b");
        assert_eq!(choose_part(parts, Some("c"), None).unwrap_err().code, "usage");
    }

    #[test]
    fn plan_needs_a_machine_and_only_selects() {
        for (given, expected) in [
            (json!({}), "needs --machine"),
            (json!({"on-host": "h", "query": ["TRUNCATE a.b"]}), "one SELECT"),
            (json!({"on-host": "h", "require-rows": true}), "needs a --query"),
        ] {
            let arguments = serde_json::from_value(given).unwrap();
            let failure = stage(&PlanContext { arguments, ..Default::default() }).unwrap_err();
            assert!(failure.message.contains(expected), "{failure}");
        }
    }
}
