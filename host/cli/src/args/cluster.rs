//! The flags that select a named cluster, and the arguments of `cluster`.
use super::{display::OutputFormat, setting_flags::SettingFlags};
use crate::ui::stdout_stderr::eprint_line;
use clap::{
    Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches, Subcommand, ValueEnum,
    parser::ValueSource,
};
use quorate_fleet::Duty;
use quorate_spec::{ClusterSelection, NO_CLUSTER, SETTINGS};
use std::{collections::BTreeSet, env};

/// The variable that stands in for `--cluster`.
pub(crate) const CLUSTER_VARIABLE: &str = "QUORATE_CLUSTER";

/// A variable that only `--notify` commands have. For them, `QUORATE_CLUSTER` holds Cassandra's
/// name of the cluster, and selects nothing.
const NOTIFICATION_VARIABLE: &str = "QUORATE_NOTICE";

/// Returns the cluster that `QUORATE_CLUSTER` selects.
pub(crate) fn cluster_of_variable() -> Option<String> {
    let name =
        env::var_os(CLUSTER_VARIABLE).filter(|name| !name.is_empty() && name != NO_CLUSTER)?;
    env::var_os(NOTIFICATION_VARIABLE).is_none().then(|| name.to_string_lossy().into_owned())
}

/// Returns the flags on a command line that override saved settings.
pub(crate) fn overridden_settings(matches: &ArgMatches) -> BTreeSet<String> {
    let is_given = |id: &&str| matches.value_source(id) == Some(ValueSource::CommandLine);
    let flags = matches.ids().map(clap::Id::as_str).filter(is_given);
    flags
        .map(|id| id.replace('_', "-"))
        .filter(|flag| SETTINGS.iter().any(|setting| setting.is_replaced_by(flag)))
        .collect()
}

/// `--cluster` and `--without`, and the saved settings that the other flags override.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClusterChoice {
    selection: Option<ClusterSelection>,
    is_from_variable: bool,
}

impl ClusterChoice {
    /// Returns `true` if a cluster is selected.
    pub(crate) fn is_made(&self) -> bool {
        self.selection.is_some()
    }

    /// Drops a choice that is not on the command line.
    pub(crate) fn ignore_variable(&mut self) {
        self.selection.take_if(|_| self.is_from_variable);
    }

    /// Returns the selected cluster. Reports a choice that is not on the command line.
    pub(crate) fn into_selection(self) -> Option<ClusterSelection> {
        if let Some(ClusterSelection { name, .. }) = &self.selection
            && self.is_from_variable
        {
            eprint_line(&format!("quorate: using cluster {name} from {CLUSTER_VARIABLE}"));
        }
        self.selection
    }
}

impl Args for ClusterChoice {
    fn augment_args(command: Command) -> Command {
        let help = "Saved cluster [default: $QUORATE_CLUSTER]";
        let more = "See `quorate cluster add`. Other flags override its settings. `none` uses no \
                    saved cluster.";
        let cluster = Arg::new("cluster").short('c').long("cluster").value_name("NAME");
        let without = Arg::new("without").long("without").value_name("KEY");
        let without = without.action(ArgAction::Append).value_delimiter(',');
        command
            .arg(cluster.help(help).long_help(format!("{help}\n\n{more}")))
            .arg(without.help("Ignore a setting of the saved cluster, such as sudo or between"))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for ClusterChoice {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let given = matches.get_one::<String>("cluster").cloned();
        let is_from_variable = given.is_none();
        let name = given.or_else(cluster_of_variable);
        let without =
            matches.get_many::<String>("without").into_iter().flatten().cloned().collect();
        let Some(name) = name.filter(|name| name != NO_CLUSTER) else { return Ok(Self::default()) };
        let overrides = overridden_settings(matches);
        Ok(Self {
            selection: Some(ClusterSelection { name, overrides, without, ..Default::default() }),
            is_from_variable,
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ClusterArgs {
    #[command(subcommand)]
    pub(crate) verb: ClusterVerb,
}

/// What can be done with named clusters.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum ClusterVerb {
    /// Check the connection to a cluster, and save its settings
    Add {
        /// Save it in /etc/quorate/clusters, for all users
        #[arg(long)]
        team: bool,
        /// Replace a saved cluster with this name
        #[arg(long)]
        replace: bool,
        #[command(flatten)]
        edit: ClusterEditArgs,
    },
    /// List the saved clusters
    List {
        /// Output format
        #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
        output: OutputFormat,
    },
    /// Show the settings of a saved cluster
    Show {
        /// The cluster's name
        name: String,
        /// Output format
        #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
        output: OutputFormat,
    },
    /// Change the settings of a saved cluster
    Set {
        /// Remove a setting, such as ssh-jump, labels.team or arguments.repair.intensity
        #[arg(long, value_name = "KEY", value_delimiter = ',')]
        unset: Vec<String>,
        /// Accept that all host ids have changed, because the cluster was created again
        #[arg(long)]
        accept_new_ring: bool,
        #[command(flatten)]
        edit: ClusterEditArgs,
    },
    /// Forget a saved cluster; its nodes are not touched
    Remove {
        /// The cluster's name
        name: String,
        /// Remove it from /etc/quorate/clusters, for all users
        #[arg(long)]
        team: bool,
    },
    /// Waive a server's warning about a missing backup or repair
    Waive {
        /// The cluster's name
        name: String,
        /// The work that the cluster does not need
        #[arg(value_enum)]
        kind: WaivedWork,
        /// Why it does not; your colleagues will see this
        #[arg(long, value_name = "TEXT", required_unless_present = "end")]
        reason: Option<String>,
        /// End the waiver
        #[arg(long, conflicts_with = "reason")]
        end: bool,
    },
    /// Manage the templates from which a server creates clusters
    Template {
        #[command(subcommand)]
        verb: TemplateVerb,
    },
}

/// The warnings that `cluster waive` can end.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum WaivedWork {
    Backup,
    Repair,
}

impl From<WaivedWork> for Duty {
    fn from(work: WaivedWork) -> Self {
        match work {
            WaivedWork::Backup => Self::Backup,
            WaivedWork::Repair => Self::Repair,
        }
    }
}

/// What can be done with a server's templates.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum TemplateVerb {
    /// Save the provider, login and limits for new clusters on a server
    Add(TemplateEditArgs),
    /// List the templates that you may use
    List {
        /// Output format
        #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
        output: OutputFormat,
    },
    /// Show the settings of a template
    Show {
        /// The template's name
        name: String,
        /// Output format
        #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
        output: OutputFormat,
    },
    /// Change a template; its existing clusters get only the new limits
    Set {
        /// Remove a setting, such as ssh-jump, labels.team or arguments.create.install
        #[arg(long, value_name = "KEY", value_delimiter = ',')]
        unset: Vec<String>,
        #[command(flatten)]
        edit: TemplateEditArgs,
    },
    /// Remove a template that has no clusters
    Remove {
        /// The template's name
        name: String,
    },
}

/// The arguments that `cluster template add` and `cluster template set` share.
#[derive(Clone, Debug, Args)]
pub(crate) struct TemplateEditArgs {
    /// The name to use with --template
    pub(crate) name: String,
    /// Most nodes of one cluster [default: 12]
    #[arg(long, value_name = "N")]
    pub(crate) max_nodes: Option<u32>,
    /// Most clusters at a time [default: 10]
    #[arg(long, value_name = "N")]
    pub(crate) max_clusters: Option<u32>,
    /// Save a default for one command's option, such as create.install=apt
    #[arg(long, value_name = "COMMAND.NAME=VALUE")]
    pub(crate) arg: Vec<String>,
    /// Label of the new clusters; it decides who may use the template
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) label: Vec<String>,
    #[command(flatten)]
    pub(crate) settings: SettingFlags,
}

/// The arguments that `cluster add` and `cluster set` share.
#[derive(Clone, Debug, Args)]
pub(crate) struct ClusterEditArgs {
    /// The name to use with -c
    pub(crate) name: String,
    /// Save without connecting to the cluster
    #[arg(long)]
    pub(crate) no_check: bool,
    /// Save a default for one command's option, such as repair.intensity=0.5
    #[arg(long, value_name = "COMMAND.NAME=VALUE")]
    pub(crate) arg: Vec<String>,
    /// Save a note about the cluster, such as team=payments
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) label: Vec<String>,
    #[command(flatten)]
    pub(crate) settings: SettingFlags,
}
