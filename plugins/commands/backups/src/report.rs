//! The output of `backups list`, `show` and `pin`, and the choice of a backup.
use crate::{options::Options, unfinished};
use quorate_backup_store::{
    Backup, BackupState, DrillDamage, Inventory, OWN_RING, Part, PinState, Store,
};
use quorate_membership::text::{age, bytes, utc};
use quorate_sdk::{
    BackupReport, Backups, Failure, Files, Host, ListedBackup, ListedState, Node, NodeFacts,
    OnLost, Outcome, Script,
};
use serde_json::{Value, json};

const HEADING: &str = "TAG|STATE|STARTED|AGE|NODES|SIZE|UPLOADED|CONTENT|LABEL|NOTES";
/// Only the newest backups get a next step, and a count that takes a request for each node.
const MAX_EXAMINED: usize = 5;

/// Prints text on the run's standard output.
pub(crate) fn print<H: Host + Script>(node: &Node<H>, text: String) -> Result<(), Failure> {
    let call = node.script("cat\n# C* impact: none\n", [""; 0]).titled("printing the answer");
    call.stdin(text).on_lost(OnLost::Again).check().map(drop)
}

/// Returns the backup of `--tag`, or else the newest that was finished when the job was created.
/// Other rings count only if its own has no backup.
pub(crate) fn choose<H: Host + Script + Files + Backups>(
    store: &Store<'_, H>,
    options: &Options<'_>,
) -> Result<Backup, Failure> {
    match options.tag {
        Some(tag) => store.find(tag),
        None => newest_finished(store, &read_inventory(store, options)?.0, options),
    }
}

/// Reads the backups that have the label of `--label`, and the damage that drills have found.
fn read_inventory<H: Host + Script + Files + Backups>(
    store: &Store<'_, H>,
    options: &Options<'_>,
) -> Result<(Inventory, DrillDamage), Failure> {
    let mut inventory = store.inventory()?;
    let drilled = DrillDamage::read(store.node(), &inventory)?;
    inventory.add_damaged(drilled.tags());
    if let Some(label) = options.label.filter(|_| !inventory.backups.is_empty()) {
        inventory.check_label(label)?;
        let labelled =
            inventory.backups.iter().filter(|backup| inventory.label_of(backup) == label);
        inventory.backups = labelled.cloned().collect();
    }
    Ok((inventory, drilled))
}

fn newest_finished<H: Host + Script + Files>(
    store: &Store<'_, H>,
    inventory: &Inventory,
    options: &Options<'_>,
) -> Result<Backup, Failure> {
    let created_ms = store.node().context().created_ms;
    let (backups, has_own) = (&inventory.backups, inventory.rings().contains(&OWN_RING));
    let is_other = |backup: &Backup| inventory.ring_of(backup).is_some_and(|ring| ring != OWN_RING);
    let is_usable = |backup: &&Backup| {
        backup.state() != BackupState::Unreadable
            && !(has_own && is_other(backup))
            && backup.finish.as_ref().is_some_and(|finish| finish.finished_ms <= created_ms)
    };
    match backups.iter().rfind(is_usable) {
        Some(backup) => {
            if is_other(backup) && options.cluster_name.is_none() {
                let tag = &backup.start.tag;
                store.node().warn(&format!("this ring has no backup; {tag} is of another ring"));
            }
            Ok(backup.clone())
        }
        None if backups.is_empty() => Err(Failure::new("absent", store.describe_empty()?)),
        None => Err(Failure::new("absent", "no backup is finished yet: choose one with --tag")),
    }
}

pub(crate) fn list<H: Host + Script + Files + Backups>(
    store: &Store<'_, H>,
    options: &Options<'_>,
) -> Result<Outcome, Failure> {
    let (inventory, drilled) = read_inventory(store, options)?;
    let (backups, rings, failed) = (&inventory.backups, inventory.rings(), drilled.tags());
    let has_failed_drill = |backup: &Backup| failed.contains(backup.start.tag.as_str());
    let ring_name = |backup: &Backup| match inventory.ring_of(backup) {
        None => "unknown".to_owned(),
        Some(OWN_RING) => "this".to_owned(),
        Some(ring) => format!("other-{}", rings.range(OWN_RING + 1..=ring).count()),
    };
    let with_ring = |backup: &Backup| {
        let mut all = to_json(&inventory, backup);
        all["ring_name"] = ring_name(backup).into();
        all["failed_drill"] = has_failed_drill(backup).into();
        all
    };
    // Also for JSON, since this fails if the store does not exist.
    let empty = backups.is_empty().then(|| store.describe_empty()).transpose()?;
    let text = match empty {
        _ if options.is_json => {
            json_line(&json!({"backups": Vec::from_iter(backups.iter().map(with_ring))}))
        }
        Some(text) => text + "\n",
        None => {
            let (node, has_others) = (store.node(), rings.iter().any(|ring| *ring != OWN_RING));
            let (now_ms, mut rows) = (node.host().now_ms(), Vec::new());
            for (index, backup) in backups.iter().enumerate() {
                let is_recent = index + MAX_EXAMINED >= backups.len();
                let uploaded = (is_recent && backup.state() == BackupState::Incomplete)
                    .then(|| unfinished::uploaded_nodes(store, backup));
                let mut row = backup_row(&inventory, backup, uploaded.transpose()?, now_ms);
                if let Some(notes) = row.last_mut().filter(|_| has_failed_drill(backup)) {
                    let separator = if notes.is_empty() { "" } else { ", " };
                    *notes = format!("failed a drill{separator}{notes}");
                }
                if has_others {
                    row.insert(2, ring_name(backup));
                }
                rows.push(row);
                if is_recent
                    && inventory.ring_of(backup).is_none_or(|ring| ring == OWN_RING)
                    && let Some(note) = unfinished::note(node.host(), backup)
                {
                    node.warn(&note);
                }
            }
            let state = if has_others { "STATE|RING" } else { "STATE" };
            table(&HEADING.replace("STATE", state), rows.into_iter())
        }
    };
    print(store.node(), text)?;
    Ok(Outcome::done("listed the backups"))
}

/// Reports the list to the host, which shows it in the dashboard.
pub(crate) fn preview<H: Host + Script + Files + Backups>(
    store: &Store<'_, H>,
    options: &Options<'_>,
) -> Result<Outcome, Failure> {
    let (inventory, _) = read_inventory(store, options)?;
    let summary = match inventory.backups.len() {
        // This fails if the store does not exist.
        0 => store.describe_empty()?,
        count => format!("backups in the store: {count}"),
    };
    let listed = |backup: &Backup| ListedBackup {
        tag: backup.start.tag.clone(),
        created_ms: backup.start.job_ms,
        state: match backup.state() {
            _ if backup.is_damaged => ListedState::Damaged,
            BackupState::Complete => ListedState::Complete,
            BackupState::Partial => ListedState::Partial,
            BackupState::Incomplete => ListedState::Incomplete,
            BackupState::Unreadable => ListedState::Unreadable,
        },
        bytes: backup.finish.as_ref().map(|finish| finish.bytes),
        tables: backup.start.names().to_vec(),
        pinned: inventory.pin_of(backup) == PinState::Pinned,
        other_ring: inventory.ring_of(backup).is_some_and(|ring| ring != OWN_RING),
    };
    let backups = inventory.backups.iter().map(listed).collect();
    store.node().host().report_backups(&BackupReport::Listed { backups })?;
    Ok(Outcome::done(summary))
}

pub(crate) fn show<H: Host + Script + Files + Backups>(
    store: &Store<'_, H>,
    options: &Options<'_>,
    is_schema: bool,
) -> Result<Outcome, Failure> {
    let (inventory, drilled) = read_inventory(store, options)?;
    let mut backup = match options.tag {
        Some(tag) => store.find(tag)?,
        None => newest_finished(store, &inventory, options)?,
    };
    backup.is_damaged |= drilled.tags().contains(backup.start.tag.as_str());
    let tag = &backup.start.tag;
    let text = if is_schema {
        let why = format!("{tag} has the schema only as SSTables, and as each table's schema.cql");
        let schema = store.schema_text(&backup)?.ok_or_else(|| Failure::new("absent", why))?;
        if options.is_json { json_line(&json!({"tag": tag, "schema": schema})) } else { schema }
    } else {
        let (members, records) = (store.members(tag)?, store.node_records(&backup)?);
        let part_of = |member: &NodeFacts| {
            let index = records.binary_search_by(|record| record.key.cmp(&member.key)).ok()?;
            records[index].part.as_ref()
        };
        let nodes = members.iter().map(|member| (member, part_of(member)));
        let parts = Vec::from_iter(records.iter().flat_map(|record| &record.part));
        let sizes = store.table_sizes(&inventory, &backup, &parts).inspect_err(|failure| {
            store.node().warn(&format!("cannot list the tables of {tag}: {}", failure.message));
        });
        if options.is_json {
            let mut all = to_json(&inventory, &backup);
            all["ring"] = nodes.map(node_json).collect();
            all["table_bytes"] = json!(sizes.ok());
            json_line(&all)
        } else {
            let head = "NODE|DC|RACK|HOST ID|VERSION|TOKENS|FILES|SIZE|UPLOADED";
            let row =
                backup_row(&inventory, &backup, Some(parts.len()), store.node().host().now_ms());
            let mut tables =
                vec![table(HEADING, [row].into_iter()), table(head, nodes.map(node_row))];
            if let Ok(sizes) = sizes {
                let rows = sizes.into_iter().map(|(name, size)| vec![name, bytes(size)]);
                tables.push(table("TABLE|SIZE ON ALL NODES", rows));
            }
            tables.join("\n")
        }
    };
    print(store.node(), text)?;
    Ok(Outcome::done(format!("showed {tag}")))
}

/// Pins or unpins a backup, and prints the result.
pub(crate) fn pin<H: Host + Script + Files + Backups>(
    store: &Store<'_, H>,
    tag: &str,
    is_pinned: bool,
    is_json: bool,
) -> Result<Outcome, Failure> {
    let result = if is_pinned { store.pin(tag) } else { store.unpin(tag) };
    let has_changed = result.inspect_err(|failure| store.report_damage_after(failure))?;
    let summary = match (is_pinned, has_changed) {
        (true, true) => format!("pinned {tag}"),
        (true, false) => format!("{tag} is already pinned"),
        (false, true) => format!("unpinned {tag}; the next purge may remove it"),
        (false, false) => format!("{tag} is not pinned"),
    };
    let json = json_line(&json!({"tag": tag, "pinned": is_pinned}));
    print(store.node(), if is_json { json } else { format!("{summary}\n") })?;
    Ok(Outcome::done(summary))
}

pub(crate) fn json_line(value: &Value) -> String {
    format!("{value}\n")
}

pub(crate) fn to_json(inventory: &Inventory, backup: &Backup) -> Value {
    let Backup { start, finish, .. } = backup;
    let finish = finish.as_ref();
    json!({
        "tag": start.tag,
        "label": inventory.label_of(backup),
        "pinned": inventory.pin_of(backup) == PinState::Pinned,
        "state": backup.state_word(),
        "started_ms": start.started_ms,
        "finished_ms": finish.map(|it| it.finished_ms),
        "keyspaces": start.keyspaces,
        "tables": start.tables,
        "has_schema": start.has_schema,
        "ring_nodes": start.members,
        "nodes": finish.map(|it| it.nodes),
        "files": finish.map(|it| it.files),
        "bytes": finish.map(|it| it.bytes),
        "uploaded_bytes": finish.map(|it| it.uploaded_bytes),
    })
}

fn node_json((member, part): (&NodeFacts, Option<&Part>)) -> Value {
    json!({
        "address": member.address,
        "data_center": member.data_center,
        "rack": member.rack,
        "host_id": member.host_id,
        "part": part.map(|it| &it.name),
        "version": part.map(|it| &it.release),
        "tokens": part.map(|it| it.token_count),
        "files": part.map(|it| it.files.count),
        "bytes": part.map(|it| it.files.bytes),
        "uploaded_bytes": part.map(|it| it.uploaded_bytes),
    })
}

fn node_row((member, part): (&NodeFacts, Option<&Part>)) -> Vec<String> {
    let host_id = member.host_id.clone().unwrap_or_else(|| "-".into());
    let mut row =
        vec![member.address.clone(), member.data_center.clone(), member.rack.clone(), host_id];
    match part {
        Some(part) => row.extend([
            part.release.clone(),
            part.token_count.to_string(),
            part.files.count.to_string(),
            bytes(part.files.bytes),
            bytes(part.uploaded_bytes),
        ]),
        None => row.push("missing".into()),
    }
    row
}

pub(crate) fn backup_table(inventory: &Inventory, backups: &[Backup], now_ms: u64) -> String {
    table(HEADING, backups.iter().map(|backup| backup_row(inventory, backup, None, now_ms)))
}

/// `uploaded` is the number of nodes that an unfinished backup has, if they were counted.
fn backup_row(
    inventory: &Inventory,
    backup: &Backup,
    uploaded: Option<usize>,
    now_ms: u64,
) -> Vec<String> {
    let Backup { start, finish, .. } = backup;
    let mut row = vec![start.tag.clone(), backup.state_word().into()];
    if backup.state() != BackupState::Unreadable {
        row.extend([utc(start.started_ms), age(start.started_ms, now_ms)]);
        let uploaded = uploaded.map_or("?".into(), |count| count.to_string());
        let unfinished = [format!("{uploaded}/{}", start.members), "-".into(), "-".into()];
        row.extend(finish.as_ref().map_or(unfinished, |it| {
            [format!("{}/{}", it.nodes, start.members), bytes(it.bytes), bytes(it.uploaded_bytes)]
        }));
        let pin = match inventory.pin_of(backup) {
            PinState::Unpinned => None,
            PinState::Unfinished => Some("pin unfinished"),
            PinState::Pinned => Some("pinned"),
        };
        let notes =
            Vec::from_iter(pin.into_iter().chain((!start.has_schema).then_some("no CQL schema")));
        row.extend([backup.content(), inventory.label_of(backup).into(), notes.join(", ")]);
    }
    row
}

/// Aligns rows below a heading, whose columns are separated by `|`.
pub(crate) fn table(heading: &str, rows: impl Iterator<Item = Vec<String>>) -> String {
    let mut all = vec![Vec::from_iter(heading.split('|').map(String::from))];
    all.extend(rows);
    let width = |column: usize| all.iter().filter_map(|row| row.get(column)).map(String::len).max();
    let widths = Vec::from_iter((0..all[0].len()).filter_map(width));
    let line = |row: &Vec<String>| {
        let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:width$}  "));
        String::from_iter(cells).trim_end().to_owned() + "\n"
    };
    all.iter().map(line).collect()
}
