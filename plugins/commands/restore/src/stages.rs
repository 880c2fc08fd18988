//! The arguments and the stages of `restore`.
use crate::stream_options::StreamOptions;
use quorate_backup_store::StoreOptions;
use quorate_lifecycle::check_tag;
use quorate_membership::flags;
use quorate_node_data::Transfer;
use quorate_sdk::{
    Args, Argument,
    ArgumentKind::{Flag, Text},
    ArgumentRole, CommandHelp, Failure, HelpGroup, Impact, Manifest, Permission, PlanContext,
    PlanDocument, Remedy, ResultNote, Select, Stage, StreamKind, Streams, argument,
};

/// Keyspaces that hold a node's identity, its peers and its schema.
const NODE_STATE_KEYSPACES: [&str; 4] =
    ["system", "system_schema", "system_cluster_metadata", "system_accord"];

const MERGE_WARNING: &str = "The backup is merged with the live data: newer writes and deletions \
                             win, and deleted rows may come back. If a counter table was \
                             emptied or is new, stop its writers until the load has ended, or \
                             counters lose the backup's value.";

/// Returns the manifest of `restore`.
pub fn manifest() -> Manifest {
    let excluding = |other: &str, argument| Argument { conflicts: vec![other.into()], ..argument };
    let [store, bandwidth] = StoreOptions::arguments("off");
    let tag = argument("tag", Text, "Tag of the backup; see `quorate backups list`")
        .with_value_name("TAG")
        .with_role(ArgumentRole::Identifier);
    let download =
        "Command that copies $REMOTE_DIR to $LOCAL_DIR on the node; logged, so use no secrets";
    let stream = argument("stream", Flag, "Stream the rows into a ring with any tokens and size");
    let own = vec![
        Argument { required: true, ..tag },
        excluding("download", store),
        excluding("download", bandwidth),
        argument("download", Text, download).with_value_name("COMMAND"),
        excluding("download", stream),
        argument("roles", Flag, "With --stream: also restore the roles and their permissions"),
        argument("source-dc", Text, "With --stream: load only the nodes of this data center")
            .with_value_name("DC")
            .with_role(ArgumentRole::Identifier),
        argument("accept-incomplete", Flag, "With --stream: accept a backup that lacks nodes"),
        argument("loader", Text, "With --stream: sstableloader, or jmx (the default with a login)")
            .with_choices(&["sstableloader", "jmx"]),
        flags::stall_after(),
        argument("other-host-ids", Flag, "Accept a backup from another node with the same tokens"),
        Argument {
            needs_approval: true,
            ..argument("other-ring", Flag, "Continue even if nodes joined or left since the backup")
        },
        argument("from-cluster", Text, "Accept a backup from the cluster with this name")
            .with_value_name("NAME"),
    ];
    let mut transfer =
        Transfer::arguments("Keyspace or table to restore (required without --stream)");
    // With this role, the host would refuse a keyspace that is only in the backup.
    for table in transfer.iter_mut().filter(|argument| argument.name == "table") {
        table.roles.retain(|role| *role != ArgumentRole::Keyspaces);
    }
    Manifest {
        arguments: [own, transfer].concat(),
        dry_run_stages: vec!["preview".into()],
        lighter_stages: ["check", "download", "schema", "tables", "statements", "load", "clear"]
            .map(Into::into)
            .into(),
        optional_cql: true,
        permissions: vec![Permission::NodetoolFiles, Permission::ReportBackups],
        help: help(),
        no_canary: Some("a restore is complete only with all nodes".into()),
        roles: Some(vec![quorate_sdk::CommandRole::Irreversible]),
        ..quorate_sdk::manifest(
            "restore",
            env!("CARGO_PKG_VERSION"),
            "Download a backup and merge it into the live data",
            Impact::Load,
        )
    }
}

fn help() -> CommandHelp {
    let examples = [
        "-c prod --tag nightly-2rwq63lq --table shop",
        "-c staging --from-cluster shop --tag nightly-2rwq63lq --stream",
    ];
    CommandHelp::new(HelpGroup::Data, 50, &examples)
}

/// The place that the backup comes from.
pub(crate) enum Source<'a> {
    Store(StoreOptions),
    /// The command of `--download`.
    Command(&'a str),
}

pub(crate) struct RestoreOptions<'a> {
    pub(crate) tag: &'a str,
    pub(crate) source: Source<'a>,
    pub(crate) stream: Option<StreamOptions<'a>>,
    pub(crate) other_host_ids: bool,
    pub(crate) other_ring: bool,
    pub(crate) from_cluster: Option<&'a str>,
    pub(crate) transfer: Transfer,
}

impl<'a> RestoreOptions<'a> {
    pub(crate) fn read(args: &'a Args) -> Result<Self, Failure> {
        let needed = |name: &str| {
            let given = args.text(name)?.filter(|text| !text.trim().is_empty());
            given.ok_or_else(|| Failure::usage(format!("restore needs --{name}")))
        };
        let (tag, transfer) = (needed("tag")?, Transfer::read(args)?);
        check_tag(tag)?;
        let stream = StreamOptions::read(args)?;
        let source = match StoreOptions::read(args)? {
            Some(store) => Source::Store(store),
            None if stream.is_some() => {
                return Err(Failure::usage("--stream needs --store").for_argument("stream"));
            }
            None => {
                let neither = |_| Failure::usage("restore needs --store or --download");
                let command = needed("download").map_err(neither)?;
                Transfer::check_command("download", command)?;
                Source::Command(command)
            }
        };
        if transfer.keyspaces.is_empty() && stream.is_none() {
            return Err(Failure::usage("restore needs --table KS[.TABLE]"));
        }
        if let Some(own) =
            transfer.keyspaces.iter().find(|name| NODE_STATE_KEYSPACES.contains(&name.as_str()))
        {
            return Err(Failure::usage(format!(
                "cannot restore the keyspace {own}: it holds Cassandra's internal state"
            )));
        }
        Ok(Self {
            tag,
            source,
            stream,
            other_host_ids: args.flag("other-host-ids")?,
            other_ring: args.flag("other-ring")?,
            from_cluster: args.text("from-cluster")?,
            transfer,
        })
    }

    /// Returns the refusal for a ring that has changed, which is the same on old and new nodes.
    pub(crate) fn ring_refusal(&self) -> Failure {
        let advice = match self.source {
            Source::Store(_) => {
                let from = self.from_cluster.map(|name| name.replace('\'', r"'\''"));
                let from = from.map(|name| format!(" --from-cluster '{name}'")).unwrap_or_default();
                format!(
                    "run `quorate restore --stream --tag {}{}{from}` with the same cluster \
                     and store",
                    self.tag,
                    table_flags(self.transfer.names())
                )
            }
            Source::Command(_) => "load the files with sstableloader (--other-ring restores only \
                                   the rows that have not moved)"
                .into(),
        };
        let why = "the ring has changed since the backup";
        Failure::new("ring", format!("{why}: {advice}. Do not skip or truncate: start a new job"))
            .with_remedy(Remedy::NewJob)
    }
}

fn table_flags(names: &[String]) -> String {
    names.iter().flat_map(|name| [" --table ", name]).collect()
}

/// Names the repair that must follow. Too many tables for one line become their keyspaces, or the
/// whole cluster.
fn repair_note(transfer: &Transfer) -> ResultNote {
    let flags = [transfer.names(), &transfer.keyspaces[..]].map(table_flags);
    let flags = flags.into_iter().find(|flags| flags.len() <= 400).unwrap_or_default();
    ResultNote::next_step(format!("run `quorate repair{flags}`"))
}

/// Plans the stages `check`, `download`, `tables`, `load` and `clear`. If every node is restored,
/// `statements` precedes `load`. With `--stream`, `schema` takes the place of `download`.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    let RestoreOptions { transfer, stream, source, .. } = RestoreOptions::read(&args)?;
    // A dry run does not run the operator's --download command.
    if context.dry_run && matches!(source, Source::Store(_)) {
        let summary = "Check that the backup fits each node, and measure the data to restore";
        return Ok(PlanDocument { stages: vec![Stage::at_once("preview", summary)] });
    }
    let stall_ms = flags::stall_ms(&args)?;
    if stream.is_some() {
        return Ok(PlanDocument { stages: stream_stages(&transfer, stall_ms) });
    }
    if stall_ms.is_some() {
        return Err(Failure::usage("--stall-after needs --stream").for_argument("stall-after"));
    }
    let (targets, nodes) = (context.targets.len(), context.nodes.len());
    let mut stages = vec![
        Stage::at_once("check", "Check that the backup matches each node"),
        Stage {
            max_concurrency: Some(transfer.nodes),
            keeps_serving: true,
            ..Stage::new("download", "Download and verify the files")
        },
        Stage::at_once("tables", "Compare each table with the backup's schema"),
    ];
    let mut notes = vec![repair_note(&transfer)];
    if targets >= nodes {
        let summary = "Print a TRUNCATE statement for each table whose rows will all come back";
        // Only a stage on all nodes can tell whether one is missing.
        stages.push(Stage {
            select: Select { done_of: Some("check".into()), ..Select::default() },
            ..Stage::at_once("statements", summary)
        });
    } else {
        notes.push(ResultNote::partial(format!("covers only {targets} of {nodes} nodes")));
    }
    stages.extend([
        Stage {
            no_way_back: Some(merge_warning(targets, nodes)),
            keeps_serving: true,
            notes,
            ..Stage::new("load", "Load the SSTables")
        },
        Stage::at_once("clear", "Remove the downloaded files"),
    ]);
    Ok(PlanDocument { stages })
}

fn stream_stages(transfer: &Transfer, stall_ms: Option<u64>) -> Vec<Stage> {
    let loaded = Select { done_of: Some("load".into()), ..Select::default() };
    vec![
        Stage::at_once("check", "Divide the backup among the nodes, and check its formats"),
        Stage { once: true, ..Stage::at_once("schema", "Create the missing keyspaces and tables") },
        Stage::at_once("tables", "Compare each table with the backup's schema"),
        Stage {
            no_way_back: Some(MERGE_WARNING.into()),
            max_concurrency: Some(transfer.nodes),
            keeps_serving: true,
            notes: vec![repair_note(transfer)],
            streams: Some(Streams::new(StreamKind::BulkLoad, stall_ms)),
            ..Stage::new("load", "Download, verify and stream one table after the other")
        },
        Stage {
            select: loaded,
            ..Stage::at_once(
                "clear",
                "Remove the job's directories, and create missing SAI indexes",
            )
        },
    ]
}

fn merge_warning(targets: usize, nodes: usize) -> String {
    if targets < nodes {
        return format!(
            "{MERGE_WARNING} Do not truncate: this job restores only {targets} of {nodes} nodes"
        );
    }
    format!(
        "{MERGE_WARNING} To undo a DELETE and keep only the backup's rows, first run the TRUNCATE \
         statements that the job prints, with `quorate cql` or cqlsh. They are also in `quorate \
         logs JOB`. Do not truncate any other table. Do not truncate if a node was skipped, \
         because that node would stay empty"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_streamed_load_is_monitored() {
        let plan_with = |stream: bool| {
            let given = serde_json::json!({
                "tag": "t", "store": "file:///b", "bandwidth": "off", "keyspace-name": ["shop"],
                "transfers": 2, "stream": stream, "stall-after": 5000,
            });
            let arguments = serde_json::from_value(given).unwrap();
            plan(&PlanContext { arguments, ..PlanContext::default() })
        };
        let load = plan_with(true).unwrap().stages.into_iter().find(|stage| stage.name == "load");
        assert_eq!(load.unwrap().streams, Some(Streams::new(StreamKind::BulkLoad, Some(5000))));
        assert_eq!(plan_with(false).unwrap_err().message, "--stall-after needs --stream");
    }
}
