//! The manifest, and the operator's request.
use crate::stage_names::{KEYSPACE, LIGHTER_STAGES, NODES};
use quorate_lifecycle::{Paths, check_keyspace};
use quorate_sdk::{
    Args, Argument, ArgumentKind, ArgumentRole, CommandHelp, Failure, HelpGroup, Impact, Manifest,
    Permission, UsageHint, argument,
};

/// Returns the manifest of `replication`.
pub fn manifest() -> Manifest {
    use ArgumentKind::{Flag, Integer, Text};
    let action = argument("action", Text, "What to do").with_choices(&["set"]);
    let factor = argument("factor", Text, "Keyspace and its new replication factor")
        .with_value_name("KEYSPACE=N")
        .with_role(ArgumentRole::ReplicationFactor);
    let counters =
        "Raise the factor of counter tables; pause their writes, or they may lose counts";
    let margin = "Free space that a node needs, in percent of the data that it gains";
    let mut arguments = vec![
        Argument { positional: true, required: true, ..action },
        Argument { required: true, ..factor },
        argument("dc", Text, "Data center whose factor changes (default: the keyspace's only one)")
            .with_value_name("DC")
            .with_role(ArgumentRole::Identifier),
        argument("no-cleanup", Flag, "Keep the data of former ranges; deleted rows may return"),
        Argument { needs_approval: true, ..argument("allow-counters", Flag, counters) },
        Argument { default: Some("150".into()), ..argument("disk-margin", Integer, margin) },
        Paths::argument(),
    ];
    arguments.extend(quorate_repair::embedded::arguments());
    let summary = "Change a keyspace's replication factor";
    Manifest {
        arguments,
        dc_parallel: true,
        dry_run_stages: vec![NODES.into(), KEYSPACE.into()],
        lighter_stages: LIGHTER_STAGES.map(Into::into).into(),
        permissions: vec![Permission::ReportRepairs],
        help: help(),
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("replication", env!("CARGO_PKG_VERSION"), summary, Impact::Load)
    }
}

fn help() -> CommandHelp {
    let examples = ["set -c prod --factor shop=3", "set -c prod --factor system_auth=3 --dc dc2"];
    let labels = [("factor", "Keyspace and factor"), ("dc", "Data center")];
    CommandHelp {
        suggest_for: ["rf", "alter-keyspace", "replication-factor"].map(Into::into).into(),
        hints: vec![UsageHint::new(&["--replication"], "did you mean --factor KEYSPACE=N?")],
        ..CommandHelp::new(HelpGroup::Clusters, 105, &examples).with_labels(&labels)
    }
}

/// The values of the command's own flags.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) keyspace: String,
    pub(crate) factor: usize,
    pub(crate) data_center: Option<String>,
    pub(crate) cleans_up: bool,
    pub(crate) allows_counters: bool,
    pub(crate) disk_margin_percent: u64,
}

impl Request {
    pub(crate) fn read(args: &Args) -> Result<Self, Failure> {
        let given = args.text("factor")?.unwrap_or_default();
        let invalid =
            |why: &str| Failure::usage(format!("--factor {given}: {why}")).for_argument("factor");
        let (keyspace, factor) = given
            .split_once('=')
            .and_then(|(keyspace, factor)| Some((keyspace, factor.parse::<u16>().ok()?)))
            .ok_or_else(|| invalid("expected KEYSPACE=NUMBER, such as shop=3"))?;
        check_keyspace(keyspace).map_err(|failure| failure.for_argument("factor"))?;
        if factor == 0 {
            return Err(invalid(
                "the factor must be at least 1. To give up a data center, use `quorate remove-dc`",
            ));
        }
        let margin = args.integer("disk-margin")?.and_then(|margin| u64::try_from(margin).ok());
        let negative =
            || Failure::usage("--disk-margin must be 0 or more").for_argument("disk-margin");
        Ok(Self {
            keyspace: keyspace.into(),
            factor: factor.into(),
            data_center: args.text("dc")?.map(Into::into),
            cleans_up: !args.flag("no-cleanup")?,
            allows_counters: args.flag("allow-counters")?,
            disk_margin_percent: margin.ok_or_else(negative)?,
        })
    }
}
