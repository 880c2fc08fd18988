//! The arguments and the stages of `backup`.
use crate::{purge, ring};
use quorate_backup_store::StoreOptions;
use quorate_lifecycle::check_tag;
use quorate_node_data::Transfer;
use quorate_sdk::{
    AfterFailure, Args, Argument,
    ArgumentKind::{Flag, Text},
    ArgumentRole, CommandHelp, CommandRole, Failure, FormField, HelpGroup, Impact, Manifest,
    Permission, PlanContext, PlanDocument, ResultNote, Stage, UsageHint, argument,
};
use std::collections::BTreeSet;

const DEFAULT_LABEL: &str = "backup";
/// Leaves room for the job's id and the endings of the store's file names.
const MAX_STORE_LABEL_BYTES: usize = 64;

/// Returns the manifest of `backup`.
pub fn manifest() -> Manifest {
    let excluding = |others: &[&str], argument| Argument {
        conflicts: others.iter().map(|name| name.to_string()).collect(),
        ..argument
    };
    let [store, bandwidth] = StoreOptions::arguments("50M");
    let others = ["upload", "tool", "list"];
    let upload =
        "Command that copies $LOCAL_DIR on the node to $REMOTE_DIR; logged, so use no secrets";
    let own = vec![
        excluding(&others, store),
        excluding(&others, StoreOptions::key_argument()),
        excluding(&others, bandwidth),
        excluding(&others, argument("full", Flag, "Also upload the files that --store has")),
        argument("upload", Text, upload).with_value_name("COMMAND"),
        excluding(
            &["upload", "keyspace-name", "table", "conf-dir"],
            argument("tool", Text, "Use Medusa instead of --store; the only value is medusa")
                .with_value_name("TOOL"),
        ),
        Argument {
            default: Some(DEFAULT_LABEL.into()),
            value_name: Some("NAME".into()),
            ..argument("label", Text, "Prefix of the backup's tag; the job id follows it")
                .with_role(ArgumentRole::Identifier)
        },
        excluding(
            &["upload", "tool", "keyspace-name", "table"],
            argument("list", Flag, "List the backups of --upload; for --store, see `backups`")
                .shown_as("list-uploads")
                .with_role(ArgumentRole::OnlyReads),
        ),
    ];
    Manifest {
        arguments: [
            own,
            purge::arguments(),
            Transfer::arguments("Back up only this keyspace or table"),
        ]
        .concat(),
        dry_run_stages: vec!["preview".into()],
        lighter_stages: ["begin", "snapshot", ring::STAGE, "upload", "medusa", "list"]
            .into_iter()
            .chain(purge::STAGES)
            .map(Into::into)
            .collect(),
        programs: vec!["medusa".into()],
        optional_cql: true,
        strategy: Some("all".into()),
        dc_parallel: true,
        permissions: vec![Permission::RemoteSecrets, Permission::ReportBackups],
        help: help(),
        no_canary: Some("a backup takes its snapshots on all nodes at once".into()),
        roles: Some(vec![CommandRole::Backup]),
        ..quorate_sdk::manifest(
            "backup",
            env!("CARGO_PKG_VERSION"),
            "Take a snapshot of every node and upload it",
            Impact::Load,
        )
    }
}

fn help() -> CommandHelp {
    let fields = [
        FormField::new("table", "Keyspaces or tables"),
        FormField::new("label", "Label"),
        FormField::new("store", "Backup store"),
        FormField::new("keep-last", "Newest backups to keep"),
        FormField::new("keep-daily", "Daily backups to keep"),
        FormField::new("keep-weekly", "Weekly backups to keep").rare(),
        FormField::new("keep-monthly", "Monthly backups to keep").rare(),
        FormField::new("keep-within", "Keep backups up to this age").rare(),
        FormField::new("full", "Upload all files again").rare(),
        FormField::new("transfers", "Nodes at a time").rare(),
    ];
    let examples = [
        "-c prod --store s3://backups/cassandra --label nightly",
        "-c prod --store file:///mnt/backups --table shop --bandwidth off",
    ];
    let hint =
        |word: &str| UsageHint::new(&[word], format!("did you mean `quorate backups {word}`?"));
    CommandHelp {
        hints: ["list", "show", "verify", "purge"].map(hint).into(),
        ..CommandHelp::new(HelpGroup::Data, 30, &examples).with_fields(fields)
    }
}

pub(crate) fn label(args: &Args) -> Result<&str, Failure> {
    Ok(args.text("label")?.unwrap_or(DEFAULT_LABEL))
}

/// The way in which the snapshots leave the nodes.
pub(crate) enum Method<'a> {
    Store(StoreOptions),
    Command(&'a str),
    Medusa,
}

impl<'a> Method<'a> {
    pub(crate) fn read(args: &'a Args) -> Result<Self, Failure> {
        let command = args.text("upload")?.filter(|command| !command.trim().is_empty());
        match (args.text("tool")?, command) {
            (Some("medusa"), _) => Ok(Self::Medusa),
            (Some(other), _) => {
                Err(Failure::usage(format!("unknown --tool '{other}': only medusa is supported")))
            }
            (None, Some(command)) => Ok(Self::Command(command)),
            (None, None) => StoreOptions::read(args)?.map(Self::Store).ok_or_else(|| {
                Failure::usage(
                    "backup needs --store URL, --upload COMMAND or --tool medusa; `quorate cluster \
                     set NAME --store URL` saves a store",
                )
            }),
        }
    }
}

/// Returns a note if some nodes that own data are no targets.
fn partial_note(context: &PlanContext) -> Option<ResultNote> {
    let targets = BTreeSet::from_iter(&context.targets);
    let members = || context.nodes.iter().filter(|node| ring::owns_data(node));
    let (some, all) =
        (members().filter(|node| targets.contains(&node.key)).count(), members().count());
    (some < all)
        .then(|| ResultNote::partial(format!("the backup covers only {some} of {all} nodes")))
}

/// Plans a snapshot on all nodes and then their uploads, or `list` alone. A failed node does not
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
    Transfer::read(&args)?;
    let after_failure = AfterFailure::GoOn;
    let method = Method::read(&args)?;
    if let Method::Store(store) = &method {
        let targets = BTreeSet::from_iter(&context.targets);
        let mut nodes = context.nodes.iter().filter(|node| targets.contains(&node.key));
        nodes.try_for_each(|node| store.check_data_center(&node.data_center))?;
    }
    if context.dry_run && !matches!(method, Method::Medusa) {
        let summary = "Find and measure the data to back up";
        return Ok(PlanDocument { stages: vec![Stage::at_once("preview", summary)] });
    }
    let if_stopped = Some(format!(
        "nodes that have not uploaded keep the snapshot {}{}-JOB; once the job is cancelled, the \
         next backup clears it",
        if matches!(method, Method::Medusa) { "medusa-" } else { "" },
        label(&args)?
    ));
    let is_store = matches!(method, Method::Store(_));
    let upload = |name, summary| Stage {
        if_stopped: if_stopped.clone(),
        notes: Vec::from_iter(partial_note(context)),
        keeps_serving: true,
        read_only: true,
        after_failure,
        ..Stage::new(name, summary)
    };
    let bounded = |name, summary| Transfer::stage(context, is_store, upload(name, summary));
    let snapshot = Stage {
        after_failure,
        if_stopped: if_stopped.clone(),
        ..Stage::at_once("snapshot", "Flush and take a snapshot")
    };
    let check = Stage { if_stopped: if_stopped.clone(), ..ring::stage(context) };
    let mut stages = vec![snapshot, check];
    match method {
        Method::Medusa => stages.push(bounded("medusa", "Run medusa backup")?),
        Method::Command(command) => {
            Transfer::check_command("upload", command)?;
            let summary = "Upload the snapshot and its manifest, then clear the snapshot";
            stages.push(bounded("upload", summary)?);
        }
        Method::Store(_) if label(&args)?.len() > MAX_STORE_LABEL_BYTES => {
            return Err(
                Failure::usage("--label can have at most 64 characters").for_argument("label")
            );
        }
        Method::Store(_) => {
            let begin = Stage::at_once("begin", "Save the schema and the ring in the store");
            let summary = "Upload the files that the store lacks, then clear the snapshot";
            stages.insert(0, Stage { once: true, ..begin });
            stages.push(bounded("upload", summary)?);
            purge::add_stages(&args, &mut stages)?;
        }
    }
    Ok(PlanDocument { stages })
}
