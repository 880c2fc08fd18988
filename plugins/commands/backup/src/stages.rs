//! The arguments and the stages of `backup`.
use quorate_lifecycle::check_tag;
use quorate_node_data::Transfer;
use quorate_sdk::{
    AfterFailure, Args, Argument,
    ArgumentKind::{Flag, Text},
    Failure, Impact, Manifest, PlanContext, PlanDocument, Stage, argument,
};

const DEFAULT_LABEL: &str = "backup";

/// Returns the manifest of `backup`.
pub fn manifest() -> Manifest {
    let own = vec![
        argument(
            "upload",
            Text,
            "Command that copies $LOCAL_DIR on the node to $REMOTE_DIR; logged, so use no secrets",
        ),
        Argument {
            conflicts: ["upload", "keyspace-name", "table", "conf-dir"].map(Into::into).into(),
            ..argument("tool", Text, "Use Medusa instead of --upload; the only value is medusa")
        },
        Argument {
            default: Some(DEFAULT_LABEL.into()),
            ..argument("label", Text, "Prefix of the backup's tag; the job id follows it")
        },
        Argument {
            conflicts: ["upload", "tool", "keyspace-name", "table"].map(Into::into).into(),
            ..argument("list", Flag, "List the backups that the nodes have uploaded")
        },
    ];
    Manifest {
        arguments: [own, Transfer::arguments("Back up only this keyspace")].concat(),
        lighter_stages: ["snapshot", "upload", "medusa", "list"].map(Into::into).into(),
        programs: vec!["medusa".into()],
        ..quorate_sdk::manifest(
            "backup",
            env!("CARGO_PKG_VERSION"),
            "Take a snapshot of every node and upload it",
            Impact::Load,
        )
    }
}

pub(crate) fn label(args: &Args) -> Result<&str, Failure> {
    Ok(args.text("label")?.unwrap_or(DEFAULT_LABEL))
}

pub(crate) fn upload_command(args: &Args) -> Result<&str, Failure> {
    let command = args.text("upload")?.filter(|command| !command.trim().is_empty());
    command.ok_or_else(|| Failure::usage("backup needs --upload COMMAND or --tool medusa"))
}

/// Plans the stages `snapshot` and `upload`, or `medusa` or `list` alone. A failed node does not
/// hold back the others.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    if args.flag("list")? {
        let list = Stage::at_once("list", "List the backups that each node has recorded");
        return Ok(PlanDocument { stages: vec![list] });
    }
    check_tag(label(&args)?)?;
    let max_concurrency = Some(Transfer::read(&args)?.nodes);
    let after_failure = AfterFailure::GoOn;
    let bounded = |name, summary| Stage {
        max_concurrency,
        keeps_serving: true,
        read_only: true,
        after_failure,
        ..Stage::new(name, summary)
    };
    let stages = match args.text("tool")? {
        Some("medusa") => vec![bounded("medusa", "Run medusa backup")],
        Some(other) => {
            return Err(Failure::usage(format!(
                "unknown --tool '{other}': only medusa is supported"
            )));
        }
        None => {
            Transfer::check_command("upload", upload_command(&args)?)?;
            vec![
                Stage { after_failure, ..Stage::at_once("snapshot", "Flush and take a snapshot") },
                bounded("upload", "Upload the snapshot and its manifest, then clear the snapshot"),
            ]
        }
    };
    Ok(PlanDocument { stages })
}
