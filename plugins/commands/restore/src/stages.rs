//! The arguments and the stages of `restore`.
use quorate_lifecycle::check_tag;
use quorate_node_data::Transfer;
use quorate_sdk::{
    Args, Argument,
    ArgumentKind::{Flag, Text},
    Failure, Impact, Manifest, PlanContext, PlanDocument, Stage, argument,
};

/// Keyspaces that hold a node's identity, its peers and its schema.
const NODE_STATE_KEYSPACES: [&str; 4] =
    ["system", "system_schema", "system_cluster_metadata", "system_accord"];

/// Returns the manifest of `restore`.
pub fn manifest() -> Manifest {
    let required = |name, help| Argument { required: true, ..argument(name, Text, help) };
    let own = vec![
        required("tag", "Tag of the backup; see `quorate backup --list`"),
        required(
            "download",
            "Command that copies $REMOTE_DIR to $LOCAL_DIR on the node; logged, so use no secrets",
        ),
        argument("other-host-ids", Flag, "Accept a backup from another node with the same tokens"),
        argument("other-ring", Flag, "Continue even if nodes joined or left since the backup"),
        argument("from-cluster", Text, "Accept a backup from the cluster with this name"),
    ];
    Manifest {
        arguments: [own, Transfer::arguments("Keyspace to restore (at least one is required)")]
            .concat(),
        lighter_stages: ["check", "download", "tables", "statements", "load", "clear"]
            .map(Into::into)
            .into(),
        ..quorate_sdk::manifest(
            "restore",
            env!("CARGO_PKG_VERSION"),
            "Download a backup and merge it into the live data",
            Impact::Load,
        )
    }
}

pub(crate) struct RestoreOptions<'a> {
    pub(crate) tag: &'a str,
    pub(crate) download: &'a str,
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
        Transfer::check_command("download", needed("download")?)?;
        if transfer.keyspaces.is_empty() {
            return Err(Failure::usage("restore needs --keyspace-name"));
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
            download: needed("download")?,
            other_host_ids: args.flag("other-host-ids")?,
            other_ring: args.flag("other-ring")?,
            from_cluster: args.text("from-cluster")?,
            transfer,
        })
    }
}

/// Plans the stages `check`, `download`, `tables`, `load` and `clear`. If every node is restored,
/// `statements` precedes `load`.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let transfer = RestoreOptions::read(&Args::new(context.arguments.clone()))?.transfer;
    let (targets, nodes) = (context.targets.len(), context.nodes.len());
    let mut stages = vec![
        Stage::at_once("check", "Check that the backup matches each node"),
        Stage {
            max_concurrency: Some(transfer.nodes),
            keeps_serving: true,
            ..Stage::new("download", "Download and verify the files")
        },
        Stage::at_once("tables", "Check that every table exists"),
    ];
    if targets >= nodes {
        let summary = "Print a TRUNCATE statement for each table, without running it";
        stages.push(Stage {
            once: true,
            again_elsewhere: true,
            ..Stage::at_once("statements", summary)
        });
    }
    stages.extend([
        Stage {
            no_way_back: Some(merge_warning(targets, nodes)),
            keeps_serving: true,
            ..Stage::new("load", "Load the SSTables")
        },
        Stage::at_once("clear", "Remove the downloaded files"),
    ]);
    Ok(PlanDocument { stages })
}

fn merge_warning(targets: usize, nodes: usize) -> String {
    let merged = "The backup is merged with the live data: newer writes and deletions win, and \
                  deleted rows may come back.";
    if targets < nodes {
        return format!(
            "{merged} Do not truncate: this job restores only {targets} of {nodes} nodes"
        );
    }
    format!(
        "{merged} To keep only the backup's rows, first run the TRUNCATE statements that \
         `quorate logs JOB` shows. Truncate only if no node was skipped in this job: TRUNCATE \
         also empties a skipped node, which is never loaded"
    )
}
