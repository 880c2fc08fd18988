//! Groups the files of the index by backup. A pin repeats the files of `TAG` as those of `TAG@ID`.
use crate::{FinishRecord, StartRecord};
use quorate_lifecycle::check_tag;
use quorate_sdk::RingRecord;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The protection of a backup from purges.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum PinState {
    /// A purge may remove the backup.
    #[default]
    Unpinned,
    /// `backups pin` still runs, or has failed. An older quorate can still purge the backup.
    Unfinished,
    /// No purge removes the backup.
    Pinned,
}

/// All that the index says about one tag.
#[derive(Clone, Debug, Default)]
pub(crate) struct IndexEntry {
    pub(crate) start: StartRecord,
    pub(crate) finish: Option<FinishRecord>,
    pub(crate) label: String,
    pub(crate) ring: Option<RingRecord>,
    /// The name whose records count: the tag, or that of a copy once the original is purged.
    pub(crate) source: String,
    /// The names of the original and the copies that exist.
    pub(crate) names: BTreeMap<String, PinState>,
    pub(crate) damaged_parts: BTreeSet<String>,
    /// The content of each file `NAME.drill.TIME.json`, by name and time.
    pub(crate) drill_findings: BTreeMap<(String, u64), String>,
    /// For a backup in several stores, the data centers of the job's targets.
    pub(crate) data_centers: BTreeSet<String>,
    /// For a backup in several stores, the data centers that owned data.
    pub(crate) ring_data_centers: BTreeSet<String>,
}

/// The members of a start record that older versions do not write.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct StartAdditions {
    /// The value of `--label`.
    pub label: Option<String>,
    /// For a backup in several stores, the data centers of the job's targets.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub data_centers: BTreeSet<String>,
    /// For a backup in several stores, the data centers that owned data.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub ring_data_centers: BTreeSet<String>,
    /// The ring that was backed up.
    pub ring: Option<RingRecord>,
}

/// Returns the tag in the name of an original or a copy; `None` for any other name.
pub(crate) fn tag_of(name: &str) -> Option<&str> {
    let (tag, id) = name.split_once('@').unwrap_or((name, "0"));
    let is_id = !id.is_empty() && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    (is_id && check_tag(tag).is_ok()).then_some(tag)
}

/// Returns the label of a tag `LABEL-JOB`. The job's id is a UUID, or else has no dash.
fn label_in(tag: &str) -> &str {
    let is_uuid = tag.rsplit('-').take(5).map(str::len).eq([12, 4, 4, 4, 8]);
    tag.rsplitn(if is_uuid { 6 } else { 2 }, '-').last().unwrap_or(tag)
}

/// Returns the tag and the part in the name of a damage mark.
pub(crate) fn parse_mark(file: &str) -> Option<(&str, String)> {
    let (name, token) = file.strip_suffix(".json")?.rsplit_once(".damaged.token_")?;
    Some((tag_of(name)?, format!("token_{token}")))
}

fn parse_finding(file: &str) -> Option<(&str, u64)> {
    let (name, time) = file.strip_suffix(".json")?.rsplit_once(".drill.")?;
    Some((name, time.parse().ok()?))
}

impl IndexEntry {
    pub(crate) fn pin_state(&self) -> PinState {
        self.names.values().copied().max().unwrap_or_default()
    }

    /// Parses the lines `NAME CONTENT` of the index. Returns the entries by tag.
    pub(crate) fn parse_all(text: &str) -> BTreeMap<String, Self> {
        let files = BTreeMap::from_iter(text.lines().filter_map(|line| line.split_once(' ')));
        let mut entries = BTreeMap::<String, Self>::new();
        for name in files.keys().filter_map(|file| file.strip_suffix(".started.json")) {
            if let Some(tag) = tag_of(name) {
                entries.entry(tag.into()).or_default().add(tag, name, &files);
            }
        }
        for (tag, part) in files.keys().filter_map(|file| parse_mark(file)) {
            if let Some(entry) = entries.get_mut(tag) {
                entry.damaged_parts.insert(part);
            }
        }
        for (file, &content) in &files {
            if let Some((name, time)) = parse_finding(file)
                && let Some(entry) = tag_of(name).and_then(|tag| entries.get_mut(tag))
            {
                entry.drill_findings.insert((name.into(), time), content.into());
            }
        }
        entries
    }

    /// Adds the original, which comes first, or a copy.
    fn add(&mut self, tag: &str, name: &str, files: &BTreeMap<&str, &str>) {
        let file = |kind: &str| files.get(format!("{name}.{kind}.json").as_str()).copied();
        let content = file("started").unwrap_or_default();
        let start = serde_json::from_str::<StartRecord>(content).ok();
        let start = (start.filter(|start| start.tag == tag))
            .unwrap_or(StartRecord { tag: tag.into(), ..Default::default() });
        let finish = file("finished").and_then(|content| serde_json::from_str(content).ok());
        let finish = finish.filter(|finish: &FinishRecord| finish.job_ms == start.job_ms);
        let state = match &finish {
            _ if name == tag || file("unpinned").is_some() => PinState::Unpinned,
            Some(_) => PinState::Pinned,
            None => PinState::Unfinished,
        };
        if self.names.is_empty() || self.finish.is_none() && finish.is_some() {
            let StartAdditions { data_centers, ring_data_centers, label, ring } =
                serde_json::from_str(content).unwrap_or_default();
            (self.data_centers, self.ring_data_centers) = (data_centers, ring_data_centers);
            let label = label.filter(|label| check_tag(label).is_ok());
            self.label = label.unwrap_or_else(|| label_in(tag).into());
            (self.start, self.finish, self.ring, self.source) = (start, finish, ring, name.into());
        }
        self.names.insert(name.into(), state);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::to_json_line;

    #[test]
    fn label_of_an_old_backup_comes_from_its_tag() {
        assert_eq!(label_in("before-migration-2rwq63lq"), "before-migration");
        assert_eq!(label_in("a-b-0f8fad5b-d9cb-469f-a165-70867728950e"), "a-b");
        assert_eq!(label_in("plain"), "plain");
    }

    #[test]
    fn only_a_finished_copy_stands_in_for_the_original() {
        let start = StartRecord { format: 2, tag: "a".into(), job_ms: 7, ..Default::default() };
        let read = |files: &str| {
            let line = |file: &str| match file.ends_with("started") {
                true => format!("{file}.json {}", to_json_line(&start).unwrap()),
                false => {
                    let finish = to_json_line(&FinishRecord::new(7, &[], &[])).unwrap();
                    format!("{file}.json {finish}")
                }
            };
            let entries = IndexEntry::parse_all(&String::from_iter(files.split(' ').map(line)));
            let entry = &entries["a"];
            format!("{} {:?} {}", entry.source, entry.pin_state(), entry.finish.is_some())
        };
        assert_eq!(read("a.started a.finished a@1.started"), "a Unfinished true");
        assert_eq!(read("a.finished a@1.started"), "a@1 Unfinished false");
        assert_eq!(read("a@1.started a@2.started a@2.finished"), "a@2 Pinned true");
        assert_eq!(read("a@1.started a@1.finished a@1.unpinned"), "a@1 Unpinned true");
    }
}
