//! The value that each node hands to the comparison. It must fit into 8 KiB.
use crate::selection::{Selection, is_per_node};
use quorate_drift::{Gap, Part, Setting, Value};
use quorate_lifecycle::Release;
use quorate_membership::text::digest;
use quorate_sdk::NodeFacts;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const MAX_VALUE_BYTES: usize = 8 << 10;
const MAX_TEXT_CHARS: usize = 60;
const MAX_ROWS: usize = 20;
const MAX_GAP_CHARS: usize = 200;
/// Options that a node has dozens of. Each kind is compared as a whole.
const REPEATED_OPTIONS: [&str; 3] = ["--add-exports", "--add-opens", "-XX:CompileCommand"];

/// A setting of one node, on both sides.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Row {
    pub(crate) name: String,
    pub(crate) source: String,
    pub(crate) file: String,
    pub(crate) running: String,
    pub(crate) is_pending: bool,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct NodeSummary {
    /// The data center and the release line. Only nodes of one group are compared.
    pub(crate) group: String,
    /// A line `NAME VALUE` for each setting to compare with other nodes, sorted by name.
    pub(crate) values: String,
    /// The first name that `values` has no room for.
    pub(crate) cut_at: Option<String>,
    pub(crate) lacks_options: bool,
    pub(crate) lacks_rack_file: bool,
    /// The pending settings, or all settings that the operator has named.
    pub(crate) rows: Vec<Row>,
    /// The text of each gap, and whether it is permanent.
    pub(crate) gaps: Vec<(String, bool)>,
}

/// Returns a value as one short line. Different values stay different.
fn shorten(text: &str) -> String {
    if text.chars().count() <= MAX_TEXT_CHARS && !text.contains(char::is_control) {
        return text.into();
    }
    let start = text.chars().filter(|c| !c.is_control()).take(MAX_TEXT_CHARS - 12);
    format!("{}... #{}", String::from_iter(start), short_digest(text))
}

fn short_digest(text: &str) -> String {
    digest(text).chars().take(6).collect()
}

/// Returns the values to compare between nodes: those of the files, but the JVM options of the
/// process. A value that Cassandra computes from the heap is so reported once, as the heap.
fn shared_values(settings: &[(&String, &Setting)]) -> BTreeMap<String, String> {
    let (mut values, mut repeated) = (BTreeMap::new(), BTreeMap::<_, Vec<&str>>::new());
    for (name, setting) in settings.iter().filter(|(name, _)| !is_per_node(name)) {
        let value = if name.starts_with('-') { &setting.running } else { &setting.file };
        let kind = name.split_once('=').map(|(kind, _)| kind);
        match (value, kind.filter(|kind| REPEATED_OPTIONS.contains(kind))) {
            (Value::Unknown | Value::Unset, _) => {}
            (_, Some(kind)) => repeated.entry(kind).or_default().push(name),
            (_, None) => {
                let text = value.text().map_or_else(|| value.to_string(), shorten);
                values.insert((*name).clone(), text);
            }
        }
    }
    for (kind, names) in repeated {
        let text = format!("{} in all #{}", names.len(), short_digest(&names.join(" ")));
        values.insert(kind.into(), text);
    }
    values
}

impl NodeSummary {
    pub(crate) fn new(
        facts: &NodeFacts,
        settings: &BTreeMap<String, Setting>,
        gaps: &[Gap],
        selection: &Selection,
    ) -> Self {
        let settings = Vec::from_iter(settings.iter().filter(|(name, _)| selection.includes(name)));
        let is_listed = |setting: &Setting| setting.is_pending || !selection.only.is_empty();
        let rows = settings.iter().filter(|(_, it)| is_listed(it)).map(|(name, setting)| Row {
            name: shorten(name),
            source: setting.source.clone(),
            file: shorten(&setting.file.to_string()),
            running: shorten(&setting.running.to_string()),
            is_pending: setting.is_pending,
        });
        let concerns = |gap: &&Gap| {
            let is_about_options = matches!(gap.part, Part::Process | Part::JvmFiles);
            selection.only.first().is_none_or(|name| name.starts_with('-') == is_about_options)
        };
        let text = |gap: &Gap| String::from_iter(gap.to_string().chars().take(MAX_GAP_CHARS));
        let line = Release::of(facts).map(|release| release.line().to_string());
        let mut summary = Self {
            group: format!("{} ({})", facts.data_center, line.as_deref().unwrap_or("any version")),
            lacks_options: gaps.iter().any(|gap| gap.part == Part::Process),
            lacks_rack_file: gaps.iter().any(|gap| gap.part == Part::RackFile),
            rows: rows.collect(),
            gaps: gaps.iter().filter(concerns).map(|gap| (text(gap), gap.is_permanent)).collect(),
            ..Self::default()
        };
        if summary.rows.len() > MAX_ROWS {
            summary.rows.truncate(MAX_ROWS);
            let text = format!("only the first {MAX_ROWS} pending changes are listed");
            summary.gaps.push((text, false));
        }
        summary.add_values(shared_values(&settings));
        summary
    }

    fn add_values(&mut self, values: BTreeMap<String, String>) {
        const ROOM_FOR_GAP: usize = 400;
        let mut bytes = serde_json::json!(self).to_string().len() + ROOM_FOR_GAP;
        for (name, value) in values {
            let line = format!("{name} {value}\n");
            bytes += line.len() + line.matches(['"', '\\', '\n']).count();
            if bytes > MAX_VALUE_BYTES {
                let name = String::from_iter(name.chars().take(MAX_TEXT_CHARS));
                let text = format!("too many settings: those from {name} on are not compared");
                self.gaps.push((text, false));
                self.cut_at = Some(name);
                return;
            }
            self.values.push_str(&line);
        }
    }

    /// Returns `false` if the node's value of this setting was not read.
    pub(crate) fn knows(&self, name: &str) -> bool {
        !(self.lacks_options && name.starts_with('-')
            || self.lacks_rack_file && matches!(name, "dc_suffix" | "prefer_local")
            || self.cut_at.as_deref().is_some_and(|first| name >= first))
    }
}
