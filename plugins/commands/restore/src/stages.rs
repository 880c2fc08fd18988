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
        required("tag", "The backup's tag, as `quorate backup` told it"),
        required(
            "download",
            "A shell command that copies what is in $REMOTE_DIR of your store to $LOCAL_DIR on the \
             node; the job's journal keeps the command, so write no secret into it",
        ),
        argument("other-host-ids", Flag, "Accept the backup of another node with the same tokens"),
        argument("other-ring", Flag, "Go on although nodes have left or joined since the backup"),
        argument("from-cluster", Text, "The name of the backup's cluster, where that is another"),
    ];
    Manifest {
        arguments: [own, Transfer::arguments("A keyspace to restore; at least one")].concat(),
        lighter_stages: ["check", "download", "tables", "load", "clear"].map(Into::into).into(),
        ..quorate_sdk::manifest(
            "restore",
            env!("CARGO_PKG_VERSION"),
            "Download tables of a backup, verify them on all nodes, merge them into the live data",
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
                "the keyspace {own} is Cassandra's own state, and can't be merged into a live node"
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

/// Plans the stages `check`, `download`, `tables`, `load` and `clear`.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let transfer = RestoreOptions::read(&Args::new(context.arguments.clone()))?.transfer;
    let stages = vec![
        Stage::at_once("check", "compare the backup's manifest with the node"),
        Stage {
            max_concurrency: Some(transfer.nodes),
            keeps_serving: true,
            ..Stage::new("download", "download the files and verify each")
        },
        Stage::at_once("tables", "see that every table exists"),
        Stage {
            no_way_back: Some(merge_warning(&transfer, context)),
            keeps_serving: true,
            ..Stage::new("load", "load the SSTables")
        },
        Stage::at_once("clear", "remove the download"),
    ];
    Ok(PlanDocument { stages })
}

fn merge_warning(transfer: &Transfer, context: &PlanContext) -> String {
    let merged = "The backup is merged with the live data for good: newer writes and deletions \
                  win, and rows whose tombstones are gone come back.";
    let (some, all) = (context.targets.len(), context.nodes.len());
    if some < all {
        return format!("{merged} Truncate nothing: this job restores only {some} of {all} nodes.");
    }
    let statements: Vec<String> = if transfer.tables.is_empty() {
        transfer
            .keyspaces
            .iter()
            .map(|name| format!("TRUNCATE \"{name}\".<each table of the backup>;"))
            .collect()
    } else {
        transfer
            .tables
            .iter()
            .map(|name| format!("TRUNCATE \"{}\";", name.replace('.', "\".\"")))
            .collect()
    };
    format!(
        "{merged} To have the backup's rows alone, where no node was left out of this job, first \
         run in cqlsh: {}",
        statements.join(" ")
    )
}
