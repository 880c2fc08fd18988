//! Damage that drills have found. A drill cannot write to the store, so the next job that can
//! copies the findings there from the cluster's history.
//!
//! A finding is no damage mark: `verify` cannot see what only Cassandra sees, so it must not end
//! one. Earlier and later backups may have the same bad file.
use crate::{Backup, Inventory, KeepReasons, OWN_RING, Store, to_json_line};
use quorate_sdk::{Backups, DrillResult, Failure, Files, Host, Node, Script};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The result of the later drills of the same node. It only ever moves down this list.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum FindingState {
    #[default]
    Open,
    /// A later backup has passed.
    Superseded,
    /// The backup has passed after all.
    Passed,
}

/// The damage that one drill has found in one backup. A file that is unreadable counts as open.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Finding {
    state: FindingState,
    /// `None` if a record of the whole backup is bad.
    node: Option<String>,
    /// The backup that was drilled, which may be another one with the same bad file.
    tag: Option<String>,
}

/// The findings of drills, from the stores and from the cluster's history.
pub struct DrillDamage {
    /// The backups that were in the inventory, oldest first, as tag and ring.
    backups: Vec<(String, Option<u32>)>,
    /// The key is a position in `backups`, and the time of the drill.
    findings: BTreeMap<(usize, u64), Finding>,
}

impl DrillDamage {
    /// Collects the findings about the inventory's backups.
    ///
    /// # Errors
    /// The cluster's history cannot be read.
    pub fn read(node: &Node<impl Host + Backups>, inventory: &Inventory) -> Result<Self, Failure> {
        let drills = node.host().backup_context()?.drills;
        let mut damage = Self { backups: Vec::new(), findings: BTreeMap::new() };
        inventory.backups.iter().for_each(|backup| damage.add_backup(inventory, backup, &drills));
        if !damage.findings.is_empty() && !drills.is_empty() {
            let nodes = node.host().topology()?.nodes;
            let members = BTreeSet::from_iter(nodes.into_iter().map(|member| member.address));
            for pass in drills.iter().filter(|drill| drill.damaged.is_empty()) {
                damage.add_pass(pass, &members);
            }
        }
        Ok(damage)
    }

    fn add_backup(&mut self, inventory: &Inventory, backup: &Backup, drills: &[DrillResult]) {
        let (start, ring) = (&backup.start, inventory.ring_of(backup));
        let position = self.backups.len();
        self.backups.push((start.tag.clone(), ring));
        let mut add = |time: u64, finding: Finding| {
            let known = self.findings.entry((position, time)).or_default();
            if finding > *known {
                *known = finding;
            }
        };
        let entries = inventory.indexes.iter().filter_map(|index| index.get(&start.tag));
        for ((_, time), text) in entries.flat_map(|entry| &entry.drill_findings) {
            add(*time, serde_json::from_str(text).unwrap_or_default());
        }
        for drill in drills {
            if ring == Some(OWN_RING) && drill.damaged.contains(&start.job_ms) {
                let (node, tag) = (drill.node.clone(), drill.tag.clone());
                add(drill.at, Finding { state: FindingState::Open, node, tag });
            }
        }
    }

    fn add_pass(&mut self, pass: &DrillResult, members: &BTreeSet<String>) {
        let found = self.backups.iter().position(|(tag, _)| Some(tag) == pass.tag.as_ref());
        let Some(passed) = found else { return };
        for (&(position, time), finding) in &mut self.findings {
            if pass.at <= time || self.backups[position].1 != self.backups[passed].1 {
                continue;
            }
            let is_same_node = finding.node.is_none() || finding.node == pass.node;
            // No later backup has a part of such a node.
            let has_left = finding.node.as_ref().is_some_and(|node| !members.contains(node));
            if is_same_node && (passed == position || pass.tag == finding.tag) {
                finding.state = FindingState::Passed;
            } else if passed > position && (is_same_node || has_left) {
                finding.state = finding.state.max(FindingState::Superseded);
            }
        }
    }

    /// Returns the tags of the damaged backups.
    pub fn tags(&self) -> BTreeSet<&str> {
        let damaged = self.findings.iter().filter(|(_, it)| it.state != FindingState::Passed);
        damaged.map(|((position, _), _)| self.backups[*position].0.as_str()).collect()
    }

    /// Returns the open findings of a ring with the positions of their backups, newest first.
    fn open(&self, ring: u32) -> impl Iterator<Item = (usize, &Finding)> {
        let all = self.findings.iter().rev().map(|((position, _), finding)| (*position, finding));
        all.filter(move |(position, finding)| {
            finding.state == FindingState::Open && self.backups[*position].1 == Some(ring)
        })
    }

    /// Returns `true` if a purge keeps backups until this node of the job's ring passes a drill.
    pub fn needs_drill_of(&self, address: &str) -> bool {
        self.open(OWN_RING).any(|(_, finding)| finding.node.as_deref() == Some(address))
    }

    /// Describes the ring's newest open finding.
    pub(crate) fn describe(&self, ring: u32) -> Option<String> {
        let (position, finding) = self.open(ring).next()?;
        let part = finding.node.as_ref().map(|node| format!("the part of {node} in "));
        let (part, tag) = (part.unwrap_or_default(), &self.backups[position].0);
        Some(format!("a drill has found damage in {part}{tag}"))
    }

    /// Keeps each backup that has an open finding, and all earlier ones of its ring.
    pub(crate) fn keep_earlier_backups(&self, ring: u32, reasons: &mut KeepReasons) {
        let Some((newest, _)) = self.open(ring).next() else { return };
        for (tag, _) in self.backups[..=newest].iter().filter(|(_, own)| *own == Some(ring)) {
            reasons.add(tag, ["failed drill"]);
        }
    }
}

impl<H: Host + Script + Files + Backups> Store<'_, H> {
    /// Reads the findings of drills, warns of open ones, and writes those that the stores lack. If
    /// a store cannot be written, that is only a warning.
    ///
    /// # Errors
    /// The cluster's history cannot be read.
    pub fn save_drill_damage(&self, inventory: &Inventory) -> Result<DrillDamage, Failure> {
        let (node, damage) = (self.node(), DrillDamage::read(self.node(), inventory)?);
        for (store, index) in self.each().iter().zip(&inventory.indexes) {
            let mut lines = String::new();
            for (&(position, time), finding) in &damage.findings {
                let Some(entry) = index.get(&damage.backups[position].0) else { continue };
                let line = to_json_line(finding)?;
                let stored = entry.drill_findings.get(&(entry.source.clone(), time));
                if stored.map(String::as_str) != Some(line.trim_end()) {
                    lines += &format!("{}.drill.{time}.json {line}", entry.source);
                }
            }
            if !lines.is_empty()
                && let Err(failure) = store.step("", "put_findings", &[]).stdin(lines).check()
            {
                node.warn(&format!("cannot save the result of a drill in the store: {failure}"));
            }
        }
        for found in inventory.rings().into_iter().filter_map(|ring| damage.describe(ring)) {
            node.warn(&format!(
                "{found}, so a purge keeps that backup and all earlier ones: run `backups verify`, \
                 make a new backup, and repeat the drill"
            ));
        }
        Ok(damage)
    }
}
