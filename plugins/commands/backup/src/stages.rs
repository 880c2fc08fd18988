//! The arguments and the stages of `backup`.
use quorate_lifecycle::check_tag;
use quorate_node_data::Transfer;
use quorate_sdk::{
    AfterFailure, Args, Argument, ArgumentKind::Text, Failure, Impact, Manifest, PlanContext,
    PlanDocument, Stage, argument,
};

const DEFAULT_LABEL: &str = "backup";

/// Returns the manifest of `backup`.
pub fn manifest() -> Manifest {
    let own = vec![
        argument(
            "upload",
            Text,
            "A shell command that copies what is in $LOCAL_DIR on the node to $REMOTE_DIR in your \
             store; the job's journal keeps the command, so write no secret into it",
        ),
        Argument {
            conflicts: ["upload", "keyspace-name", "table", "conf-dir"].map(Into::into).into(),
            ..argument("tool", Text, "Let this tool do the backup on each node: medusa")
        },
        Argument {
            default: Some(DEFAULT_LABEL.into()),
            ..argument("label", Text, "The backup's tag is this word, a dash and the job's id")
        },
    ];
    Manifest {
        arguments: [own, Transfer::arguments("Only this keyspace; all without it")].concat(),
        lighter_stages: ["snapshot", "upload", "medusa"].map(Into::into).into(),
        programs: vec!["medusa".into()],
        ..quorate_sdk::manifest(
            "backup",
            env!("CARGO_PKG_VERSION"),
            "Take a snapshot on every node, upload it with a manifest, and clear it",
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

/// Plans the stages `snapshot` and `upload`, or `medusa` alone. A failed node does not hold back
/// the others.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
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
        Some("medusa") => vec![bounded("medusa", "run medusa backup")],
        Some(other) => return Err(Failure::usage(format!("--tool knows medusa, not '{other}'"))),
        None => {
            Transfer::check_command("upload", upload_command(&args)?)?;
            vec![
                Stage { after_failure, ..Stage::at_once("snapshot", "flush and take a snapshot") },
                bounded("upload", "upload the snapshot and its manifest, then clear the snapshot"),
            ]
        }
    };
    Ok(PlanDocument { stages })
}
