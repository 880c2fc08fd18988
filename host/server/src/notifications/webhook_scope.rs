//! Decides which entries of the journal a webhook gets.
//!
//! The scope is stored with the webhook's position, and follows the journal from there. So a late
//! event is judged by the labels of its own time, whichever server posts it.
use crate::options::WebhookFiles;
use quorate_fleet::{Fleet, Record};
use quorate_rest as rest;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The clusters and the open alarms of one webhook, at its position in the journal.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct WebhookScope {
    labels: BTreeMap<String, String>,
    /// The clusters with these labels; empty without labels. A removed cluster stays, because the
    /// event of its deletion follows its removal.
    clusters: BTreeSet<String>,
    /// The alarms whose beginning the webhook has got, each as its cluster and its key.
    open_alarms: BTreeSet<(String, String)>,
}

/// Returns the key of the alarm that an event is about, and `true` if that alarm is now open.
fn alarm_state(event: &rest::Event) -> Option<(String, bool)> {
    let text = |key: &str| event.details.get(key).and_then(Value::as_str).unwrap_or_default();
    let is_set = |key: &str| {
        event.details.get(key).is_some_and(|value| {
            value.as_bool() == Some(true) || value.as_array().is_some_and(|list| !list.is_empty())
        })
    };
    let kind = event.event.as_str();
    let (family, subject, is_open) = match kind {
        "alarm" => (kind, "", is_set("nodes")),
        "repair-alarm" => (kind, "", is_set("overdue") || is_set("due")),
        "backup-alarm" | "drill-alarm" => (kind, "", is_set("overdue")),
        "overdue" => (kind, text("schedule"), is_set("overdue")),
        "schedule-alarm" => (kind, text("schedule"), is_set("raised")),
        "check-alarm" => (kind, text("check"), text("change") == "raised"),
        "task-held" | "task-ended" => ("task-held", text("task"), is_set("held")),
        "finding" | "finding-ended" => ("finding", text("finding"), kind == "finding"),
        "suspended" | "suspension-ended" => ("suspended", "", kind == "suspended"),
        _ => return None,
    };
    Some((format!("{family} {subject}"), is_open))
}

impl WebhookScope {
    /// Selects the clusters anew if the webhook's labels have changed. Its open alarms stay.
    pub(super) fn set_labels(&mut self, labels: &BTreeMap<String, String>, fleet: &Fleet) {
        if self.labels != *labels {
            let own =
                fleet.clusters.values().filter(|it| !labels.is_empty() && it.has_labels(labels));
            self.clusters = own.map(|cluster| cluster.name.clone()).collect();
            self.labels.clone_from(labels);
        }
    }

    /// Returns `true` for the records that the scope needs besides the events for webhooks.
    pub(super) fn depends_on(record: &Record) -> bool {
        matches!(record, Record::ClusterSaved { .. } | Record::ClusterRemoved { .. })
    }

    /// Moves past one record and its event. Returns `true` if the webhook gets the event.
    pub(super) fn admit(
        &mut self,
        files: &WebhookFiles,
        record: &Record,
        event: &rest::Event,
    ) -> bool {
        let Some(cluster) = event.cluster.clone() else { return files.wants(&event.event, None) };
        if let Record::ClusterSaved { spec, .. } = record {
            self.clusters.remove(&cluster);
            let has_labels = self.labels.iter().all(|(key, own)| spec.labels.get(key) == Some(own));
            self.clusters.extend((has_labels && !self.labels.is_empty()).then_some(cluster));
            return false;
        }
        if matches!(record, Record::ClusterRemoved { .. }) {
            // No other event will end the cluster's alarms.
            let count = self.open_alarms.len();
            self.open_alarms.retain(|(other, _)| *other != cluster);
            return self.open_alarms.len() < count;
        }
        let has_labels = self.labels.is_empty() || self.clusters.contains(&cluster);
        let is_wanted = files.wants(&event.event, Some(has_labels));
        match alarm_state(event) {
            Some((key, false)) => self.open_alarms.remove(&(cluster, key)) || is_wanted,
            Some((key, true)) => {
                self.open_alarms.extend(is_wanted.then_some((cluster, key)));
                is_wanted
            }
            None => is_wanted,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{json::Event, store::EntryBody};
    use quorate_fleet::RepairAlarm;
    use quorate_spec::ClusterSpec;
    use serde_json::{from_value, json};

    /// A webhook whose server restarts before each record.
    struct Subscriber {
        files: WebhookFiles,
        stored: String,
        fleet: Fleet,
    }

    impl Subscriber {
        fn new(mut filter: Value) -> Self {
            (filter["url-file"], filter["secret-file"]) = (json!("url"), json!("key"));
            let (files, stored) = (from_value(filter).unwrap(), "{}".into());
            Self { files, stored, fleet: Fleet::default() }
        }

        fn gets(&mut self, record: Record) -> bool {
            let mut scope: WebhookScope = serde_json::from_str(&self.stored).unwrap();
            scope.set_labels(&self.files.labels, &self.fleet);
            let body = EntryBody { seq: 1, at: 1, by: None, record };
            let event = Event::new(&body.record).into_json(&body);
            let is_admitted = scope.admit(&self.files, &body.record, &event);
            self.stored = json!(scope).to_string();
            is_admitted
        }
    }

    fn saved(cluster: &str, team: &str) -> Record {
        let labels = [("team".to_owned(), team.to_owned())].into();
        let spec = ClusterSpec { labels, ..ClusterSpec::default() };
        Record::ClusterSaved { cluster: cluster.into(), spec, version: 1 }
    }

    /// Returns the beginnings or the ends of several kinds of alarms.
    fn alarms(cluster: &str, is_overdue: bool) -> [Record; 5] {
        let cluster = || cluster.to_owned();
        let names = || BTreeSet::from_iter(is_overdue.then(|| "a".to_owned()));
        let alarm = RepairAlarm { overdue: BTreeSet::new(), due: names() };
        [
            Record::BackupAlarm { cluster: cluster(), is_overdue },
            Record::DrillAlarm { cluster: cluster(), is_overdue },
            Record::Alarm { cluster: cluster(), nodes: names() },
            Record::RepairAlarm { cluster: cluster(), alarm },
            Record::Overdue { schedule: "s".into(), cluster: cluster(), is_overdue },
        ]
    }

    #[test]
    fn labels_and_kinds_must_both_match() {
        let mut hook =
            Subscriber::new(json!({"labels": {"team": "a"}, "events": ["backup-alarm"]}));
        assert!(!hook.gets(saved("own", "a")) && !hook.gets(saved("other", "b")));
        assert_eq!(alarms("own", true).map(|it| hook.gets(it)), [true, false, false, false, false]);
        assert_eq!(alarms("other", true).map(|it| hook.gets(it)), [false; 5]);
        assert_eq!(alarms("other", false).map(|it| hook.gets(it)), [false; 5]);
    }

    #[test]
    fn event_without_a_cluster_needs_its_name_beside_labels() {
        for (filter, expected) in [
            (json!({}), true),
            (json!({"events": ["alarm"]}), false),
            (json!({"labels": {"team": "a"}}), false),
            (json!({"labels": {"team": "a"}, "events": ["blind"]}), true),
        ] {
            let blind = Record::Blind { is_blind: true, pool: None };
            assert_eq!(Subscriber::new(filter).gets(blind), expected);
        }
    }

    #[test]
    fn alarm_ends_after_its_cluster_lost_the_label() {
        let mut hook = Subscriber::new(json!({"labels": {"team": "a"}}));
        hook.gets(saved("own", "a"));
        assert_eq!(alarms("own", true).map(|it| hook.gets(it)), [true; 5]);
        hook.gets(saved("own", "b"));
        assert_eq!(alarms("own", false).map(|it| hook.gets(it)), [true; 5]);
        for is_open in [true, false] {
            assert_eq!(alarms("own", is_open).map(|it| hook.gets(it)), [false; 5]);
        }
    }

    #[test]
    fn alarm_ends_after_the_webhook_got_other_labels() {
        let mut hook = Subscriber::new(json!({}));
        hook.fleet.apply(&saved("own", "a"), 1);
        assert_eq!(alarms("other", true).map(|it| hook.gets(it)), [true; 5]);
        hook.files.labels.insert("team".into(), "a".into());
        assert_eq!(alarms("other", false).map(|it| hook.gets(it)), [true; 5]);
        assert_eq!(alarms("other", true).map(|it| hook.gets(it)), [false; 5]);
        assert_eq!(alarms("own", true).map(|it| hook.gets(it)), [true; 5]);
    }

    #[test]
    fn removal_is_posted_only_while_an_alarm_is_open() {
        let mut hook = Subscriber::new(json!({"labels": {"team": "a"}}));
        let removed = || Record::ClusterRemoved { cluster: "own".into() };
        hook.gets(saved("own", "a"));
        assert!(hook.gets(Record::BackupAlarm { cluster: "own".into(), is_overdue: true }));
        assert!(hook.gets(removed()));
        hook.gets(saved("own", "a"));
        assert!(!hook.gets(removed()));
    }
}
