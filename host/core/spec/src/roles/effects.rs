//! The table of a plugin's effects: all that its declarations make the host do, or leave undone.
//!
//! The consent screen shows these, and an update compares them. Those with a permission enter the
//! grant, which policies limit. A role without a row needs a reason in the test
//! `every_role_has_a_grant_or_a_reason`.
use super::CommandRoles;
use PluginEffect::*;
use quorate_contract::{ArgumentRole, ClusterChange, CommandRole, Manifest, Permission};
use std::collections::{BTreeMap, BTreeSet};

const COMMAND_ROLES: [(CommandRole, PluginEffect); 11] = [
    (CommandRole::BeginsMaintenance, Grant(Permission::BeginMaintenance)),
    (CommandRole::EndsMaintenance, Grant(Permission::EndMaintenance)),
    (CommandRole::Backup, Grant(Permission::ReportBackups)),
    (CommandRole::Drill, Grant(Permission::ReportBackups)),
    (CommandRole::OnlyReads, Grant(Permission::SkipConfirmation)),
    (CommandRole::HealthCheck, HealthCheck),
    (CommandRole::Irreversible, Irreversible),
    (CommandRole::Irreversible, SkipsSavedChecks),
    (CommandRole::RebootsMachine, RebootsMachines),
    (CommandRole::ReplacesData, StartsEmptyNodes),
    (CommandRole::ChangesConfiguration, SkipsStartCheck),
];

/// Each row ends with the text that follows the flag. `plugins.lock` stores that of a grant.
const ARGUMENT_ROLES: [(ArgumentRole, PluginEffect, &str); 13] = [
    (ArgumentRole::Identifier, Grant(Permission::OperatorArguments), ""),
    (ArgumentRole::ReplicationFactor, Grant(Permission::OperatorArguments), ""),
    (ArgumentRole::NewMachines, Grant(Permission::OperatorArguments), ""),
    (ArgumentRole::MaintenanceReason, Grant(Permission::OperatorArguments), ""),
    (ArgumentRole::MaintenanceTime, Grant(Permission::BeginMaintenance), ""),
    (ArgumentRole::OnlyReads, Grant(Permission::SkipConfirmation), ""),
    (ArgumentRole::AcceptLoss, EXCEPTION, " (accepts data loss)"),
    (ArgumentRole::AcceptFewerReplicas, EXCEPTION, " (accepts fewer replicas)"),
    (ArgumentRole::AcceptDataLoss, EXCEPTION, " (removes a node without streaming)"),
    (ArgumentRole::AlsoDead, EXCEPTION, " (ignores dead nodes)"),
    (ArgumentRole::AllowRackChange, EXCEPTION, " (changes the number of racks)"),
    (ArgumentRole::MakesCopy, MakesCopy, ""),
    (ArgumentRole::StoreKey, StoreKey, ""),
];

const EXCEPTION: PluginEffect = Grant(Permission::ExceptionFlags);

/// One consequence of a plugin's declarations. The order is that of the consent screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PluginEffect {
    /// Arguments that help leaves out.
    HiddenFlags,
    /// Its jobs begin without a ring.
    CreatesCluster,
    /// Its jobs stop every node.
    DeletesCluster,
    /// Stages that a dry run runs.
    DryRunStages,
    /// Stages with less impact than the manifest's.
    LighterStages,
    /// Its nodes may start without their data.
    StartsEmptyNodes,
    /// The present files of its nodes are not judged before a stop.
    SkipsStartCheck,
    /// The host refuses its own machine as a target.
    RebootsMachines,
    /// A protected cluster asks for consent.
    Irreversible,
    /// Arguments that lift [`Self::Irreversible`].
    MakesCopy,
    /// A cluster's saved health checks do not apply.
    SkipsSavedChecks,
    /// `--gate` takes its name.
    HealthCheck,
    /// The stage that self-healing approves.
    HealsThrough,
    /// The plugin's own duration for a maintenance mark.
    DefaultMarkTime,
    /// It gets a cluster's saved key.
    StoreKey,
    /// Flags of quorate whose names its arguments have.
    TakenFlags,
    /// A permission that a manifest without `roles` has by the names of its arguments.
    ImpliedByName(Permission),
    /// A permission that the operator must grant.
    Grant(Permission),
}

impl PluginEffect {
    /// Returns the words that follow "it" in a sentence about the plugin.
    pub fn text(self) -> String {
        let text = match self {
            HiddenFlags => "has flags that its help does not show",
            CreatesCluster => "creates a cluster on new hosts",
            DeletesCluster => {
                "deletes a whole cluster: it stops all nodes without the quorum check"
            }
            DryRunStages => "runs these stages in a dry run, which trusts them to change nothing",
            LighterStages => "can run these stages without the quorum check",
            StartsEmptyNodes => "can start a node whose data directories are empty",
            SkipsStartCheck => "can stop a node whose present configuration would not start",
            RebootsMachines => "counts as a reboot, so quorate refuses its own machine as a target",
            Irreversible => "counts as irreversible, so a protected cluster asks",
            MakesCopy => "does not count as irreversible with these flags",
            SkipsSavedChecks => "runs without a cluster's saved health checks",
            HealthCheck => "runs as a health check beside any job whose --gate names it",
            HealsThrough => "passes this stage without a question if self-healing runs it",
            DefaultMarkTime => "marks nodes for this long, unless you give another time",
            StoreKey => "gets the key that a cluster saves for its backups",
            TakenFlags => "takes over these flags of quorate, and decides what they do",
            ImpliedByName(permission) => {
                return format!("may {}, by the names of its flags", permission.description());
            }
            Grant(permission) => return format!("may {}", permission.description()),
        };
        text.into()
    }

    /// Returns `true` if the effect adds a check, so that it is its loss that needs consent.
    pub fn is_safeguard(self) -> bool {
        matches!(self, RebootsMachines | Irreversible)
    }

    /// Returns the permission that the operator must grant for it, if any.
    pub fn permission(self) -> Option<Permission> {
        if let Grant(permission) = self { Some(permission) } else { None }
    }
}

/// A command's effects, each with the flags, values or stages that it applies to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PluginEffects(BTreeMap<PluginEffect, BTreeSet<String>>);

impl PluginEffects {
    /// Reads all effects of a manifest. Only the command line knows the flags that it takes over.
    pub fn of(manifest: &Manifest) -> Self {
        let roles = CommandRoles::of(manifest);
        let mut effects = roles.effects();
        let change = manifest.cluster_change.map(|change| match change {
            ClusterChange::Create => CreatesCluster,
            ClusterChange::Delete => DeletesCluster,
        });
        for effect in manifest.permissions.iter().copied().map(Grant).chain(change) {
            effects.0.entry(effect).or_default();
        }
        effects.add(DryRunStages, manifest.dry_run_stages.iter().cloned());
        effects.add(LighterStages, manifest.lighter_stages.iter().cloned());
        effects.add(HealsThrough, roles.heal_through.clone());
        for argument in &manifest.arguments {
            let flag = argument.hidden.then(|| format!("--{}", argument.shown_name()));
            effects.add(HiddenFlags, flag);
            if roles.argument_has(&argument.name, ArgumentRole::MaintenanceTime) {
                effects.add(DefaultMarkTime, argument.default.clone());
            }
        }
        effects
    }

    /// Adds the flags of quorate that the command takes over.
    #[must_use]
    pub fn with_taken_flags(mut self, flags: &BTreeSet<String>) -> Self {
        self.add(TakenFlags, flags.iter().cloned());
        self
    }

    /// Adds an effect unless it has no items.
    fn add(&mut self, effect: PluginEffect, items: impl IntoIterator<Item = String>) {
        for item in items {
            self.0.entry(effect).or_default().insert(item);
        }
    }

    /// Returns each effect with its items, which may be none.
    pub fn iter(&self) -> impl Iterator<Item = (PluginEffect, &BTreeSet<String>)> {
        self.0.iter().map(|(effect, items)| (*effect, items))
    }

    /// Returns the permissions that the operator must grant.
    pub fn permissions(&self) -> BTreeSet<Permission> {
        self.0.keys().filter_map(|effect| effect.permission()).collect()
    }

    /// Lists the declarations that rest on a grant, as the consent screen shows them.
    pub fn scope(&self, permission: Permission) -> BTreeSet<String> {
        self.0.get(&Grant(permission)).cloned().unwrap_or_default()
    }

    /// Returns the effects and the items that `other` lacks.
    #[must_use]
    pub fn beyond(&self, other: &Self) -> Self {
        let excess = self.iter().filter_map(|(effect, items)| match other.0.get(&effect) {
            Some(known) => (!items.is_subset(known)).then(|| (effect, items - known)),
            None => Some((effect, items.clone())),
        });
        Self(excess.collect())
    }
}

impl CommandRoles {
    /// Returns the effects of these roles.
    pub fn effects(&self) -> PluginEffects {
        let mut effects = PluginEffects::default();
        for (role, effect) in COMMAND_ROLES {
            // A command's name gives it no permission.
            if !self.is_declared && effect.permission().is_some() {
                continue;
            }
            if matches!(effect, Irreversible | Grant(Permission::SkipConfirmation)) {
                let values = self.values_with(role).map(|(name, value)| format!("{name} {value}"));
                effects.add(effect, values.chain(self.has(role).then(|| "any arguments".into())));
            } else if self.has_with(role, |_, _| effect.permission().is_some()) {
                effects.0.entry(effect).or_default();
            }
        }
        for (role, effect, suffix) in ARGUMENT_ROLES {
            let implied = effect.permission().filter(|_| !self.is_declared);
            let flag = |name| format!("--{}{suffix}", self.spellings.own_flag(name));
            effects.add(implied.map_or(effect, ImpliedByName), self.arguments(role).map(flag));
        }
        effects
    }
}

/// Returns the roles by which the operator allows an exception from the topology check.
pub(super) fn exception_roles() -> impl Iterator<Item = ArgumentRole> {
    ARGUMENT_ROLES.into_iter().filter(|row| row.1 == EXCEPTION).map(|row| row.0)
}

pub(super) fn command_grant(role: CommandRole) -> Option<Permission> {
    COMMAND_ROLES.into_iter().filter(|row| row.0 == role).find_map(|row| row.1.permission())
}

pub(super) fn argument_grant(role: ArgumentRole) -> Option<Permission> {
    ARGUMENT_ROLES.into_iter().filter(|row| row.0 == role).find_map(|row| row.1.permission())
}
