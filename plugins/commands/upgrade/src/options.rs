//! The command's arguments.
use crate::matrix;
use quorate_install::Installer;
use quorate_lifecycle::{Paths, Release};
use quorate_sdk::{
    Args, Argument,
    ArgumentKind::{Duration, Flag, Integer, Text},
    ArgumentRole, Failure, argument,
};
use quorate_service::Service;

/// The key of cassandra.yaml that says whether 5.0 writes its own formats.
pub(crate) const STORAGE_MODE: &str = "storage_compatibility_mode";
/// Its values in the order in which a cluster passes them. The first is the default.
pub(crate) const STORAGE_MODES: [&str; 3] = ["CASSANDRA_4", "UPGRADING", "NONE"];
/// The flag that turns every startup finding into a warning.
pub(crate) const IGNORE_FLAG: &str = "ignore-startup-check";
const ROLL_BACK_MINUTES: u64 = 10;

/// The arguments, checked.
pub(crate) struct UpgradeOptions<'a> {
    pub(crate) args: &'a Args,
    pub(crate) to: Release,
    pub(crate) back: bool,
    pub(crate) from_snapshot: bool,
    pub(crate) any_java: bool,
    pub(crate) ignores_startup_check: bool,
    pub(crate) installer: Installer<'a>,
    pub(crate) service: Service,
    /// How long a node has to become healthy.
    pub(crate) limit_ms: u64,
    /// The wait after the canary; `None` for a pause until the operator continues.
    pub(crate) canary_soak_ms: Option<u64>,
    /// The index of the target mode in [`STORAGE_MODES`].
    pub(crate) storage_mode: usize,
    pub(crate) sstables: bool,
}

impl<'a> UpgradeOptions<'a> {
    /// Returns the declarations of all arguments.
    pub(crate) fn arguments() -> Vec<Argument> {
        let preset = |name, kind, default: &str, help| Argument {
            default: Some(default.into()),
            ..argument(name, kind, help)
        };
        let to = argument("to", Text, "Cassandra version to install, such as 5.0.4")
            .with_value_name("VERSION")
            .with_role(ArgumentRole::Identifier);
        let from_snapshot = argument(
            "from-snapshot",
            Flag,
            "Allow a rollback that loses writes since the snapshot",
        );
        let mut all = vec![Argument { required: true, ..to }];
        all.extend(Installer::arguments());
        all.extend([
            argument("canary-soak", Duration, "Wait this long after the canary; do not pause"),
            preset(
                "roll-back-after",
                Duration,
                &format!("{ROLL_BACK_MINUTES}m"),
                "Roll back a node that is not up after this time",
            ),
            argument("back", Flag, "Roll back the last upgrade; --to is the old version"),
            Argument { needs_approval: true, ..from_snapshot },
            argument("any-java", Flag, "Skip the check of the nodes' Java version"),
            argument(
                IGNORE_FLAG,
                Flag,
                "Continue even if the startup test of the new version fails",
            ),
            argument(
                "storage-mode",
                Text,
                "Then set storage_compatibility_mode to UPGRADING or NONE",
            )
            .with_value_name("MODE")
            .with_role(ArgumentRole::Identifier),
            argument("sstables", Flag, "Then rewrite SSTables in the new format (irreversible)"),
            preset("sstable-jobs", Integer, "2", "SSTables to rewrite at once per node"),
            preset("soak-time", Duration, "24h", "Wait before --storage-mode or --sstables"),
            Service::argument(),
            Paths::argument(),
        ]);
        all
    }

    /// Parses and validates the arguments.
    pub(crate) fn read(args: &'a Args) -> Result<Self, Failure> {
        Paths::check(args)?;
        let to = Release::parse(args.text("to")?.unwrap_or_default())
            .map_err(|failure| Failure::usage(format!("--to: {failure}")).for_argument("to"))?;
        matrix::line_info(&to)?;
        let storage_mode = match args.text("storage-mode")? {
            None => 0,
            Some(mode) => {
                (1..STORAGE_MODES.len()).find(|&index| STORAGE_MODES[index] == mode).ok_or(
                    Failure::usage("--storage-mode takes UPGRADING or NONE")
                        .for_argument("storage-mode"),
                )?
            }
        };
        let options = Self {
            args,
            to,
            back: args.flag("back")?,
            from_snapshot: args.flag("from-snapshot")?,
            any_java: args.flag("any-java")?,
            ignores_startup_check: args.flag(IGNORE_FLAG)?,
            installer: Installer::read(args)?,
            service: Service::read(args)?,
            limit_ms: args.duration_ms("roll-back-after")?.unwrap_or(ROLL_BACK_MINUTES * 60_000),
            canary_soak_ms: args.duration_ms("canary-soak")?,
            storage_mode,
            sstables: args.flag("sstables")?,
        };
        let (flag, why) = if storage_mode > 0 && !options.to.has_storage_mode() {
            ("storage-mode", "--storage-mode needs Cassandra 5.0")
        } else if options.back && options.is_irreversible() {
            ("back", "--back cannot be used with --storage-mode or --sstables")
        } else if options.limit_ms == 0 {
            ("roll-back-after", "--roll-back-after must be more than 0")
        } else if options.canary_soak_ms == Some(0) {
            // A server keeps the queue for a half-done job only if its plan has a pause or a soak.
            ("canary-soak", "--canary-soak must be more than 0; use --yes-through roll instead")
        } else if args.integer("sstable-jobs")?.is_some_and(|jobs| jobs < 1) {
            ("sstable-jobs", "--sstable-jobs must be 1 or more")
        } else {
            return Ok(options);
        };
        Err(Failure::usage(why).for_argument(flag))
    }

    /// Returns whether an irreversible stage is requested.
    pub(crate) fn is_irreversible(&self) -> bool {
        self.storage_mode > 0 || self.sstables
    }

    /// The tag of the snapshot that this job takes.
    pub(crate) fn tag(&self, job: &str) -> String {
        format!("pre-{}-{job}", self.to)
    }
}
