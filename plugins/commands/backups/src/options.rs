//! The arguments of `backups`.
use quorate_backup_store::{LATEST_TAG, Purge, PurgeTarget, Retention, StoreOptions};
use quorate_lifecycle::{Paths, check_tag};
use quorate_sdk::{
    Args, Argument,
    ArgumentKind::{Flag, Integer, Text},
    ArgumentRole, Failure, argument,
};

const ACTIONS: &str = "list, show, pin, unpin, verify, drill or purge";

pub(crate) fn arguments() -> Vec<Argument> {
    let action = argument("action", Text, ACTIONS)
        .with_value_name("ACTION")
        .with_role(ArgumentRole::Identifier);
    let tag = argument("tag", Text, "The backup, or latest for the newest complete one")
        .with_value_name("TAG")
        .with_role(ArgumentRole::Identifier);
    let in_days = |name, newer: &str, help| Argument {
        conflicts: vec!["tag".into(), newer.into()],
        ..argument(name, Integer, help).hidden()
    };
    let on_host = argument(
        "on-host",
        Text,
        "Use this machine, or the spare host of a drill: ADDRESS [ssh=HOST]",
    )
    .shown_as("machine")
    .with_value_name("HOST");
    let [store, bandwidth] = StoreOptions::arguments("50M");
    let first = vec![
        Argument {
            default: Some("list".into()),
            positional: true,
            reading_values: vec!["list".into(), "show".into()],
            irreversible_values: vec!["purge".into()],
            drill_values: vec!["drill".into()],
            ..action
        },
        store,
        StoreOptions::key_argument(),
        tag,
        argument("label", Text, "Only the backups with this label")
            .with_value_name("NAME")
            .with_role(ArgumentRole::Identifier),
        argument("schema", Flag, "show: print the schema as CQL"),
        argument("quick", Flag, "verify: check only that each file exists with its size"),
        bandwidth,
    ];
    let last = vec![
        in_days("keep-days", "keep-within", "purge: keep the backups of the last N days"),
        in_days(
            "keep-incomplete-days",
            "keep-incomplete",
            "purge: keep unfinished backups for N days",
        ),
        argument("all-rings", Flag, "purge: include other rings with this cluster_name"),
        Argument {
            needs_approval: true,
            ..argument("allow-last", Flag, "purge: let a server remove the last complete backup")
        },
        Paths::argument(),
        argument("dry-run", Flag, "purge: only print what would be removed")
            .with_role(ArgumentRole::OnlyReads),
        argument(
            "cluster-name",
            Text,
            "Cassandra's cluster_name in the store (default: the ring's)",
        )
        .with_role(ArgumentRole::ClusterName),
        Argument { new_hosts: true, ..on_host },
        argument("json", Flag, "Print JSON; the same as --output json")
            .with_role(ArgumentRole::JsonOutput),
    ];
    [first, drill_arguments().into(), Retention::arguments("purge", &["tag"]), last].concat()
}

fn drill_arguments() -> [Argument; 3] {
    let query = argument("query", Text, "drill: also run this on the restored rows");
    [
        argument("from", Text, "drill: restore this node's part (default: the next in turn)")
            .with_value_name("ADDRESS")
            .with_role(ArgumentRole::Identifier),
        Argument { repeated: true, ..query.with_value_name("SELECT") },
        argument("require-rows", Flag, "drill: fail if a --query finds no rows"),
    ]
}

pub(crate) enum Action<'a> {
    List,
    Show { is_schema: bool },
    Verify { is_quick: bool },
    Drill,
    Pin(&'a str),
    Unpin(&'a str),
    Purge(Purge<'a>),
}

pub(crate) struct Options<'a> {
    pub(crate) action: Action<'a>,
    pub(crate) store: StoreOptions,
    pub(crate) tag: Option<&'a str>,
    pub(crate) label: Option<&'a str>,
    pub(crate) cluster_name: Option<&'a str>,
    pub(crate) is_json: bool,
}

impl<'a> Options<'a> {
    pub(crate) fn read(args: &'a Args) -> Result<Self, Failure> {
        let (tag, cluster_name) = (args.text("tag")?, args.text("cluster-name")?);
        let label = args.text("label")?;
        tag.into_iter().chain(label).try_for_each(check_tag)?;
        if let Some((tag, label)) = tag.filter(|tag| *tag != LATEST_TAG).zip(label)
            && !tag.starts_with(&format!("{label}-"))
        {
            return Err(Failure::usage(format!("{tag} does not have the label {label}"))
                .for_argument("label"));
        }
        let needed_tag = || {
            tag.ok_or_else(|| Failure::usage("choose the backup with --tag TAG or --tag latest"))
        };
        let action = match args.text("action")?.unwrap_or_default() {
            "list" if tag.is_some() => return Err(Failure::usage("for one --tag, use `show`")),
            "list" => Action::List,
            "show" => Action::Show { is_schema: args.flag("schema")? },
            "verify" => Action::Verify { is_quick: args.flag("quick")? },
            "drill" => Action::Drill,
            "pin" => Action::Pin(needed_tag()?),
            "unpin" => Action::Unpin(needed_tag()?),
            "purge" => Action::Purge(read_purge(args, tag, label)?),
            other => {
                let why = format!("unknown action '{other}': use {ACTIONS}");
                return Err(Failure::usage(why));
            }
        };
        // The keep flags may be saved with the cluster, so every action accepts them.
        for (flag, owner) in [
            ("schema", "show"),
            ("quick", "verify"),
            ("dry-run", "purge"),
            ("all-rings", "purge"),
            ("allow-last", "purge"),
        ] {
            if args.flag(flag)? && args.text("action")? != Some(owner) {
                return Err(Failure::usage(format!("--{flag} is only for `backups {owner}`"))
                    .for_argument(flag));
            }
        }
        let has_no_ring = args.text("on-host")?.is_some() && !matches!(action, Action::Drill);
        if cluster_name == Some("") || cluster_name.is_none() && has_no_ring {
            let why = "give --cluster-name, with the cluster_name of the cluster's cassandra.yaml";
            return Err(Failure::usage(why));
        }
        let (store, is_json) = (StoreOptions::require(args)?, args.flag("json")?);
        Ok(Self { action, store, tag, label, cluster_name, is_json })
    }
}

fn read_purge<'a>(
    args: &Args,
    tag: Option<&'a str>,
    label: Option<&'a str>,
) -> Result<Purge<'a>, Failure> {
    let mut purge = Purge::new(match tag {
        Some(tag) => PurgeTarget::Tag(tag),
        None => {
            let why =
                "purge needs --keep-last N, another rule such as --keep-daily N, or --tag TAG";
            let retention = Retention::read_with_days(args)?.ok_or_else(|| Failure::usage(why))?;
            PurgeTarget::Expired { retention, label }
        }
    });
    purge.is_dry_run = args.flag("dry-run")?;
    purge.takes_all_rings = args.flag("all-rings")?;
    purge.allows_last = args.flag("allow-last")?;
    Ok(purge)
}
