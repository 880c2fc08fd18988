//! The arguments of `backups`.
use crate::retention::Retention;
use quorate_backup_store::StoreOptions;
use quorate_lifecycle::{Paths, check_tag};
use quorate_sdk::{
    Args, Argument,
    ArgumentKind::{Duration, Flag, Integer, Text},
    ArgumentRole, Failure, argument,
};

const DAY_MS: u64 = 86_400_000;
const DEFAULT_KEEP_INCOMPLETE_DAYS: u64 = 7;

pub(crate) fn arguments() -> Vec<Argument> {
    let action = argument("action", Text, "list, show, verify or purge")
        .with_value_name("ACTION")
        .with_role(ArgumentRole::Identifier);
    let tag =
        argument("tag", Text, "The backup to show or verify (default: the newest), or to purge")
            .with_value_name("TAG")
            .with_role(ArgumentRole::Identifier);
    let keep =
        |name, help| Argument { conflicts: vec!["tag".into()], ..argument(name, Integer, help) };
    let on_host =
        argument("on-host", Text, "Use this machine and read no ring: ADDRESS [ssh=HOST]")
            .shown_as("machine")
            .with_value_name("HOST");
    let period = |name, in_days: &str, help| Argument {
        conflicts: vec!["tag".into(), in_days.into()],
        ..argument(name, Duration, help)
    };
    let [store, bandwidth] = StoreOptions::arguments("50M");
    vec![
        Argument {
            default: Some("list".into()),
            positional: true,
            reading_values: vec!["list".into(), "show".into()],
            irreversible_values: vec!["purge".into()],
            ..action
        },
        store,
        tag,
        argument("schema", Flag, "show: print the schema as CQL"),
        argument("quick", Flag, "verify: check only that each file exists with its size"),
        bandwidth,
        keep("keep-last", "purge: keep the newest N backups"),
        period("keep-within", "keep-days", "purge: keep the backups up to this age, such as 30d"),
        period(
            "keep-incomplete",
            "keep-incomplete-days",
            "purge: keep unfinished backups for this long [default: 7d]",
        ),
        keep("keep-days", "purge: keep the backups of the last N days").hidden(),
        keep("keep-incomplete-days", "purge: keep unfinished backups for N days").hidden(),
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
    ]
}

/// The backups that a purge removes.
pub(crate) enum PurgeTarget<'a> {
    Tag(&'a str),
    Expired(Retention),
}

/// The arguments of `purge`.
pub(crate) struct Purge<'a> {
    pub(crate) target: PurgeTarget<'a>,
    pub(crate) is_dry_run: bool,
    pub(crate) takes_all_rings: bool,
    pub(crate) allows_last: bool,
}

pub(crate) enum Action<'a> {
    List,
    Show { is_schema: bool },
    Verify { is_quick: bool },
    Purge(Purge<'a>),
}

pub(crate) struct Options<'a> {
    pub(crate) action: Action<'a>,
    pub(crate) store: StoreOptions,
    pub(crate) tag: Option<&'a str>,
    pub(crate) cluster_name: Option<&'a str>,
    pub(crate) is_json: bool,
}

impl<'a> Options<'a> {
    pub(crate) fn read(args: &'a Args) -> Result<Self, Failure> {
        let (tag, cluster_name) = (args.text("tag")?, args.text("cluster-name")?);
        tag.map_or(Ok(()), check_tag)?;
        let action = match args.text("action")?.unwrap_or_default() {
            "list" if tag.is_some() => return Err(Failure::usage("for one --tag, use `show`")),
            "list" => Action::List,
            "show" => Action::Show { is_schema: args.flag("schema")? },
            "verify" => Action::Verify { is_quick: args.flag("quick")? },
            "purge" => {
                let target =
                    tag.map_or_else(|| read_retention(args), |it| Ok(PurgeTarget::Tag(it)));
                Action::Purge(Purge {
                    target: target?,
                    is_dry_run: args.flag("dry-run")?,
                    takes_all_rings: args.flag("all-rings")?,
                    allows_last: args.flag("allow-last")?,
                })
            }
            other => {
                let why = format!("unknown action '{other}': use list, show, verify or purge");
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
        if cluster_name == Some("") || cluster_name.is_none() && args.text("on-host")?.is_some() {
            let why = "give --cluster-name, with the cluster_name of the cluster's cassandra.yaml";
            return Err(Failure::usage(why));
        }
        let (store, is_json) = (StoreOptions::require(args)?, args.flag("json")?);
        Ok(Self { action, store, tag, cluster_name, is_json })
    }
}

fn read_retention(args: &Args) -> Result<PurgeTarget<'_>, Failure> {
    let number = |flag: &str, min: i64| match args.integer(flag)? {
        Some(value) if value < min => {
            Err(Failure::usage(format!("--{flag} must be at least {min}")).for_argument(flag))
        }
        value => Ok(value.map(i64::unsigned_abs)),
    };
    // The minimum catches `30` meant as days, and `6m` meant as months.
    let period_ms = |flag: &str, in_days: &str| match args.duration_ms(flag)? {
        Some(..DAY_MS) => {
            let why = format!("--{flag} must be at least 1d: write days with a d, such as 30d");
            Err(Failure::usage(why).for_argument(flag))
        }
        given => Ok(given.max(number(in_days, 1)?.map(|days| days.saturating_mul(DAY_MS)))),
    };
    let (last, within_ms) = (number("keep-last", 1)?, period_ms("keep-within", "keep-days")?);
    if last.is_none() && within_ms.is_none() {
        return Err(Failure::usage("purge needs --keep-last N, --keep-within TIME or --tag TAG"));
    }
    Ok(PurgeTarget::Expired(Retention {
        last: usize::try_from(last.unwrap_or(1)).unwrap_or(usize::MAX),
        within_ms: within_ms.unwrap_or(0),
        incomplete_ms: period_ms("keep-incomplete", "keep-incomplete-days")?
            .unwrap_or(DEFAULT_KEEP_INCOMPLETE_DAYS * DAY_MS),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::args;

    #[test]
    fn period_equals_the_days_and_is_at_least_one() {
        let within_ms = |flag, value: u64| match read_retention(&args([(flag, value.into())])) {
            Ok(PurgeTarget::Expired(retention)) => Some(retention.within_ms),
            Ok(PurgeTarget::Tag(_)) | Err(_) => None,
        };
        assert_eq!(within_ms("keep-days", 30), Some(30 * DAY_MS));
        assert_eq!(within_ms("keep-within", 30 * DAY_MS), Some(30 * DAY_MS));
        assert_eq!(within_ms("keep-within", 30_000), None);
    }
}
