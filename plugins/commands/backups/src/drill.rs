//! `backups drill`: restores one node's part on a spare host, and lets Cassandra read all of it.
use crate::verify::document_words;
use quorate_backup_store::{
    Backup, DOWNLOAD_SCRIPT, DrillDamage, Inventory, LATEST_TAG, OWN_RING, Part, Store,
};
use quorate_lifecycle::{Line, Paths, Release};
use quorate_membership::text::bytes;
use quorate_node_data::{Transfer, answer, step};
use quorate_sdk::{
    Args, BackupChange, BackupReport, Backups, Call, Failure, Files, Host, Node, Outcome,
    PlanContext, Script, Select, Stage,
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
    let mut inventory = store.inventory()?;
    let backup = choose_backup(&store, &mut inventory, args.text("tag")?, args.text("label")?)?;
    store.check_no_piece_is_lost(&backup)?;
    for (own, piece) in store.pieces(&backup)? {
        let call = own.step(SCRIPT, "check_documents", &document_words(&piece));
        run_step(&store, call.env("TAG", &piece.start.tag))?;
    }
    let last_drilled = node.host().backup_context()?.last_drilled;
    let drilled = DrillDamage::read(node, &inventory)?;
    let (parts, has_failed) = (store.parts(&backup)?, |own: &str| drilled.needs_drill_of(own));
    let part = choose_part(parts, args.text("from")?, last_drilled.as_deref(), has_failed)?;
    let (tag, address) = (&backup.start.tag, &part.address);
    let line = Release::parse(&part.release)?.line();
    if line > Line(5, 0) {
        let why = format!("{tag} is from Cassandra {line}, whose nodes cannot start from a backup");
        return Err(Failure::new("refused", why));
    }
    let (queries, script) = (args.texts("query")?, [DOWNLOAD_SCRIPT, SCRIPT].concat());
    let [preparation, drill] = ["prepare_drill", "run_drill"].map(|function| {
        store
            .part_step(&script, function, &queries, tag, &part)
            .env("DIRECTORIES", directories.join("\n"))
            .env("INSTALLATION", paths.home.clone().unwrap_or_default())
            .env("LINE", line.to_string())
            .stdin(include_str!("QuorateDrill.java"))
    });
    // An unfit host says nothing about the backup, so it must fail before the report.
    run_step(&store, preparation)?;
    node.host().report_backups(&BackupReport::Drill {
        tag: tag.clone(),
        node: address.clone(),
        backup: Some(backup.start.job_ms),
    })?;
    let what = format!("the part of {address} in {tag} ({})", bytes(part.files.bytes));
    node.progress(&format!("restoring and reading {what}"));
    let call = drill
        .env("JSON", args.flag("json")?.to_string())
        .env("REQUIRE_ROWS", args.flag("require-rows")?.to_string());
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
        _ => why_hidden(&answer(step(node, SCRIPT, "print_privilege", &[]))?),
    };
    Err(Failure::new("refused", why))
}

fn why_hidden(privilege: &str) -> &'static str {
    match privilege.lines().last() {
        Some("root") => "even root cannot see whether Cassandra runs here: choose another host",
        _ => "this account cannot see whether Cassandra runs on this host: use --sudo",
    }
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

/// Returns the backup with this tag, or else the newest complete one. That may have failed a drill:
/// an older backup that passes must not end the alarm.
fn choose_backup<H: Host + Script + Files + Backups>(
    store: &Store<'_, H>,
    inventory: &mut Inventory,
    tag: Option<&str>,
    label: Option<&str>,
) -> Result<Backup, Failure> {
    label.map_or(Ok(()), |label| inventory.check_label(label))?;
    let fits = |backup: &Backup, own: &str| {
        backup.start.keyspaces.is_empty() && label.is_none_or(|label| label == own)
    };
    let backup = match tag {
        None | Some(LATEST_TAG) => store.newest_complete(inventory, " of all keyspaces", &fits)?,
        Some(tag) => store.find(tag)?,
    };
    let created_ms = store.node().context().created_ms;
    if inventory.ring_of(&backup) == Some(OWN_RING)
        && fits(&backup, inventory.label_of(&backup))
        && backup.finish.as_ref().is_some_and(|finish| finish.finished_ms <= created_ms)
    {
        return Ok(backup);
    }
    let tag = backup.start.tag;
    let why = format!("{tag} is not a finished backup of all keyspaces of this cluster");
    Err(Failure::new("refused", why))
}

/// Returns the part of `chosen`, or else that of a node with damage, or else the one after that of
/// the last drill that passed. So a part that fails is tried again.
fn choose_part(
    parts: Vec<Part>,
    chosen: Option<&str>,
    last_drilled: Option<&str>,
    has_failed: impl Fn(&str) -> bool,
) -> Result<Part, Failure> {
    let allowed = parts.into_iter().filter(|part| chosen.is_none_or(|own| own == part.address));
    let turn = |part: &Part| {
        let address = part.address.as_str();
        (!has_failed(address), Some(address) <= last_drilled, address.to_owned())
    };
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
    // Backups that are only marked are left out, since their damage may be in another part.
    let reported = store.inventory().and_then(|inventory| {
        let damaged = inventory.backups.iter().filter(|backup| tags.contains(&backup.start.tag));
        inventory.report(store.node().host(), damaged, BackupChange::Damaged)
    });
    if let Err(failure) = reported {
        store.node().warn(&format!("cannot record the damage: {failure}"));
    }
    let advice = "run `backups verify`, make a new backup, and repeat the drill";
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
        let choose = |chosen: Option<&str>, last: Option<&str>, failed: &str| {
            choose_part(parts.clone(), chosen, last, |own| own == failed).map(|part| part.address)
        };
        let next = |last| choose(None, last, "gone").unwrap();
        assert_eq!([None, Some("a"), Some("c"), Some("d")].map(next), ["a", "b", "d", "a"]);
        assert_eq!(choose(None, Some("b"), "a").unwrap(), "a");
        assert_eq!(choose(Some("b"), Some("b"), "a").unwrap(), "b");
        assert_eq!(choose(Some("c"), None, "").unwrap_err().code, "usage");
    }

    #[test]
    fn root_is_not_told_to_use_sudo() {
        assert!(!why_hidden("welcome\nroot\n").contains("--sudo"));
        assert!(why_hidden("user\n").contains("--sudo"));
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
