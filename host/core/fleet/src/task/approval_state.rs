//! The approvals that a task needs and has asked for. `crate::approvals` decides who may give one.
use crate::request::is_default;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// An approval that a task waits for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Approval {
    /// The operator who asked, and who therefore cannot approve.
    pub requested_by: String,
    /// The flags, and the parts of the plan, that weaken a safety check.
    pub flags: Vec<String>,
}

/// The approval that a task needs, and what decides whether it will need another.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApprovalState {
    #[serde(default, rename = "approval", skip_serializing_if = "is_default")]
    missing: Option<Approval>,
    /// The flags of the last approval that it asked for, also after that was given.
    #[serde(default, skip_serializing_if = "is_default")]
    asked_flags: BTreeSet<String>,
    /// The number of times that it has asked for another approval than the one before.
    #[serde(default, skip_serializing_if = "is_default")]
    approval_changes: u32,
    #[serde(default, skip_serializing_if = "is_default")]
    risks: BTreeSet<String>,
    /// An admin asked for the task, so no risk needs an approval.
    #[serde(default, skip_serializing_if = "is_default")]
    is_by_admin: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    requesters: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    requester_issuer: Option<String>,
    /// Its approvals expire if they are not used. Those of released versions do not.
    #[serde(default, skip_serializing_if = "is_default")]
    approvals_expire: bool,
    /// All that was approved, and must be approved again after it expires.
    #[serde(default, skip_serializing_if = "is_default")]
    approved: Option<Approval>,
    /// The time at which that expires; `None` until the task's turn has come.
    #[serde(default, skip_serializing_if = "is_default")]
    approved_until: Option<u64>,
}

impl ApprovalState {
    /// Returns the approval that was asked for and not given. It outlasts the task's end.
    pub fn missing(&self) -> Option<&Approval> {
        self.missing.as_ref()
    }

    /// Returns the risks that the command declares or plans. Each is approved, or is missing.
    pub fn risks(&self) -> &BTreeSet<String> {
        &self.risks
    }

    /// Returns the number, from 1, by which an approver names the request that they have read.
    pub fn revision(&self) -> u64 {
        u64::from(self.approval_changes) + 1
    }

    /// Returns the people who may have asked, if even an admin needs a second person.
    pub(crate) fn requesters(&self) -> &BTreeSet<String> {
        &self.requesters
    }

    /// Returns the root token that has named the requesters, and so cannot approve either.
    pub(crate) fn requester_issuer(&self) -> Option<&String> {
        self.requester_issuer.as_ref()
    }

    pub(crate) fn set_requesters(&mut self, people: BTreeSet<String>, issuer: Option<String>) {
        (self.requesters, self.requester_issuer) = (people, issuer);
    }

    pub(crate) fn set_by_admin(&mut self, is_by_admin: bool) {
        self.is_by_admin = is_by_admin;
    }

    /// Adds risks that are known before the task asks for its approval.
    pub(crate) fn add_risks(&mut self, risks: impl IntoIterator<Item = String>) {
        self.risks.extend(risks);
    }

    /// Sets the approval that the task waits for. One that differs from the last is a new revision.
    /// With `is_further_work`, so is an equal one, as for one more node after `--stop-after 1`.
    pub(crate) fn ask_for(&mut self, approval: Option<Approval>, is_further_work: bool) {
        // The tasks of earlier releases have no `asked_flags`.
        self.asked_flags.extend(self.missing.take().into_iter().flat_map(|last| last.flags));
        if let Some(approval) = &approval {
            let flags = BTreeSet::from_iter(approval.flags.iter().cloned());
            let has_changed = is_further_work || flags != self.asked_flags;
            self.approval_changes += u32::from(has_changed && !self.asked_flags.is_empty());
            (self.asked_flags, self.approvals_expire) = (flags, true);
        }
        self.missing = approval;
    }

    /// Adds a risk to a new task, and asks for the approval of all that it has.
    pub(crate) fn ask_for_all_risks(&mut self, requested_by: &str, risk: &str) {
        let mut flags = self.missing.take().map(|approval| approval.flags).unwrap_or_default();
        self.risks.insert(risk.into());
        flags.retain(|flag| !self.risks.contains(flag));
        flags.extend(self.risks.iter().cloned());
        // Nobody has seen the task yet, so this is still its first revision.
        self.asked_flags.clear();
        self.ask_for(Some(Approval { requested_by: requested_by.into(), flags }), false);
    }

    /// Adds the new risks of a plan, and asks for their approval unless the task is an admin's.
    pub(crate) fn ask_for_new_risks(&mut self, requested_by: &str, risks: Vec<String>) {
        self.risks.extend(risks.iter().cloned());
        let approval = Approval { requested_by: requested_by.into(), flags: risks };
        self.ask_for((!self.is_by_admin).then_some(approval), false);
    }

    pub(crate) fn approve(&mut self) {
        let Some(mut given) = self.missing.take().filter(|_| self.approvals_expire) else { return };
        let earlier = self.approved.take().into_iter().flat_map(|earlier| earlier.flags);
        given.flags.extend(Vec::from_iter(earlier.filter(|flag| !given.flags.contains(flag))));
        (self.approved, self.approved_until) = (Some(given), None);
    }

    /// Returns `true` if the task has all its approvals, and those can expire.
    pub(crate) fn can_expire(&self) -> bool {
        self.missing.is_none() && self.approved.is_some()
    }

    /// Returns the time at which its approval expires, once that is known.
    pub fn lasts_until(&self) -> Option<u64> {
        self.approved_until
    }

    pub(crate) fn set_lasts_until(&mut self, until: Option<u64>) {
        self.approved_until = until;
    }

    /// Asks again for all that was approved, as a new revision.
    pub(crate) fn expire(&mut self) {
        let approved = self.approved.take();
        self.approved_until = None;
        self.ask_for(approved, true);
    }
}
