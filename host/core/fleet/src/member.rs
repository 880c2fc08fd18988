//! The state of a *member*: the schedule that a schedule by label has on one of its clusters.
use crate::task::Needs;
use quorate_spec::Consequence;
use serde::{Deserialize, Serialize};

/// The reason why a member does not run as it was saved.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MemberHold {
    /// The cluster's leader has not checked the request yet. Slots wait for that.
    Unchecked,
    /// The author had lost the rights when the cluster got the labels.
    AuthorLacksRights,
    /// The request fails its check on this cluster, with this message.
    Refused(String),
    /// Nobody has consented to a request of this class.
    NeedsConsent(Consequence),
    /// Nobody has consented to the purge, so the backup runs without it.
    WithoutPurge,
}

/// What a schedule by label knows about one cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The name of the schedule by label.
    pub of: String,
    /// Somebody has saved the request while the cluster had the labels, or has consented since.
    pub has_consent: bool,
    /// `None` if the request runs as it was saved.
    pub hold: Option<MemberHold>,
}

impl Member {
    /// Returns `true` if no task of the member may be queued.
    pub fn is_held(&self) -> bool {
        self.hold.as_ref().is_some_and(|hold| *hold != MemberHold::WithoutPurge)
    }

    /// Returns `true` if a consent would end its hold.
    pub fn awaits_consent(&self) -> bool {
        matches!(self.hold, Some(MemberHold::NeedsConsent(_) | MemberHold::WithoutPurge))
    }

    /// Returns the fault and its remedy, for the member with this name; `None` without an alarm.
    pub fn alarm(&self, name: &str) -> Option<String> {
        let (of, consent) =
            (&self.of, format!("to consent, run `quorate schedule consent {name}`"));
        Some(match self.hold.as_ref()? {
            MemberHold::Unchecked => return None,
            MemberHold::AuthorLacksRights => format!(
                "schedule {name} does not run, because its author no longer has the rights for a \
                 further cluster; to take it over, run `quorate schedule resume {of}`"
            ),
            MemberHold::Refused(why) => format!(
                "schedule {name} does not run, because it fails its check: {why}; correct the \
                 cluster's settings, or the schedule {of}"
            ),
            MemberHold::NeedsConsent(class) => {
                format!("schedule {name} does not run yet, because it {}; {consent}", class.text())
            }
            MemberHold::WithoutPurge => format!(
                "schedule {name} runs without its purge, because that cannot be undone; {consent}"
            ),
        })
    }
}

/// The cause of a [`MemberRecord`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MemberChange {
    /// The request was checked, and no alarm has changed.
    Checked,
    /// The request was checked, and an alarm has begun, changed or ended.
    Alarm,
    /// An operator has saved the request while the cluster had the labels.
    Saved,
    /// An operator has consented.
    Consented,
}

/// The new state of a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberRecord {
    /// The member's name.
    pub schedule: String,
    /// Its cluster.
    pub cluster: String,
    /// What its tasks need of that cluster.
    pub needs: Needs,
    /// Its state.
    pub member: Member,
    /// The cause of the record.
    pub change: MemberChange,
}
