//! The groups of verbs and commands in the top-level help.
use quorate_contract::{HelpGroup, Manifest};

/// A section of the top-level help.
pub(super) struct Group {
    pub(super) title: &'static str,
    /// The group that commands declare to be listed here; `None` if it has only verbs.
    declared: Option<HelpGroup>,
    /// Runs of verbs, each with its position among the commands.
    verbs: &'static [(u32, &'static [&'static str])],
}

pub(super) const GROUPS: [Group; 8] = [
    Group {
        title: "Set up and check",
        declared: Some(HelpGroup::Check),
        verbs: &[
            (10, &["demo", "cluster", "doctor", "health", "node"]),
            (60, &["topology", "plan"]),
        ],
    },
    Group {
        title: "Change nodes",
        declared: Some(HelpGroup::Nodes),
        verbs: &[(60, &["par", "runbook"])],
    },
    Group {
        title: "Repair, back up and maintain data",
        declared: Some(HelpGroup::Data),
        verbs: &[(20, &["repairs"])],
    },
    Group {
        title: "Follow and control jobs",
        declared: None,
        verbs: &[(
            10,
            &[
                "jobs", "show", "watch", "logs", "explain", "pause", "resume", "stop", "continue",
                "set", "skip", "cancel",
            ],
        )],
    },
    Group {
        title: "Find faults, measure and query",
        declared: Some(HelpGroup::Measure),
        verbs: &[(90, &["cql", "stress"])],
    },
    Group {
        title: "Maintain SSTables and snapshots",
        declared: Some(HelpGroup::Sstables),
        verbs: &[],
    },
    Group {
        title: "Create, change and delete clusters",
        declared: Some(HelpGroup::Clusters),
        verbs: &[(140, &["machines"])],
    },
    Group {
        title: "Manage quorate",
        declared: None,
        verbs: &[(10, &["plugin", "cleanup-jobs", "completions", "man"])],
    },
];

impl Group {
    /// Returns the names of the group's verbs and commands, in order.
    pub(super) fn members<'a>(&self, manifests: &'a [Manifest]) -> Vec<&'a str> {
        let mut members: Vec<(u32, &str)> = Vec::new();
        for (position, verbs) in self.verbs {
            members.extend(verbs.iter().map(|verb| (*position, *verb)));
        }
        for Manifest { name, help, .. } in manifests {
            if help.group.is_none() {
                continue;
            }
            // A command may hide a verb.
            members.retain(|(_, member)| member != name);
            if help.group == self.declared {
                members.push((help.position.unwrap_or(u32::MAX), name));
            }
        }
        members.sort_by_key(|(position, _)| *position);
        members.into_iter().map(|(_, name)| name).collect()
    }
}
