//! Releases of Cassandra, and what each can do. The source of the rules is Cassandra's NEWS.txt.
use core::{cmp::Ordering, fmt};
use quorate_sdk::{Failure, NodeFacts};

/// The first two numbers of a release: `Line(4, 1)`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Line(pub u32, pub u32);

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.0, self.1)
    }
}

/// A release, ordered by age: `5.0-rc1` comes before `5.0.0`, and `5.0.9` before `5.0.10`.
/// `6.0-alpha2`, as a node reports itself, equals `6.0.0-alpha2`, as gossip reports it.
#[derive(Clone, Debug)]
pub struct Release {
    line: Line,
    /// The numbers behind the line. Vendors' builds have two.
    rest: Vec<u32>,
    is_final: bool,
    text: String,
}

impl Ord for Release {
    fn cmp(&self, other: &Self) -> Ordering {
        self.sort_key().cmp(&other.sort_key())
    }
}

impl PartialOrd for Release {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Release {
    fn eq(&self, other: &Self) -> bool {
        self.sort_key() == other.sort_key()
    }
}

impl Eq for Release {}

impl Release {
    /// Reads a release as `nodetool version` tells it: `4.1.9`, `5.0-rc1`, `4.0.0.2284`.
    ///
    /// # Errors
    /// Code `release`: the text is none. A bare line such as `4.1` is none either.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let read = || {
            let (numbers, label) = text.split_once('-').unzip();
            let numbers = numbers.unwrap_or(text).split('.').map(|number| number.parse().ok());
            let numbers: Vec<u32> = numbers.collect::<Option<_>>()?;
            let (&[major, minor], rest) = numbers.split_first_chunk()?;
            let is_plain = text.chars().all(|c| c.is_ascii_alphanumeric() || ".-_".contains(c));
            let is_whole = label.map_or(!rest.is_empty(), |label| !label.is_empty());
            (is_plain && is_whole).then(|| Self {
                line: Line(major, minor),
                rest: if rest.is_empty() { vec![0] } else { rest.into() },
                is_final: label.is_none(),
                text: text.into(),
            })
        };
        read().ok_or_else(|| {
            Failure::new("release", format!("{text:?} is not a version such as 4.1.9"))
        })
    }

    /// The release that a node ran when its facts were read.
    ///
    /// # Errors
    /// Code `release`: the release is unknown or can't be read.
    pub fn of(node: &NodeFacts) -> Result<Self, Failure> {
        let address = &node.address;
        match &node.version {
            Some(text) => Self::parse(text).map_err(|failure| failure.because(address)),
            None => Err(Failure::new(
                "release",
                format!("the Cassandra version of {address} is unknown"),
            )),
        }
    }

    fn sort_key(&self) -> (Line, &[u32], bool, Option<&str>) {
        (self.line, &self.rest, self.is_final, self.text.split_once('-').map(|(_, label)| label))
    }

    /// The line that the release belongs to.
    pub fn line(&self) -> Line {
        self.line
    }

    /// Whether `nodetool import` loads SSTables; older releases have only `refresh`.
    pub fn has_import(&self) -> bool {
        self.line >= Line(4, 0)
    }

    /// Whether `nodetool snapshot` takes `--skip-flush` (CASSANDRA-10907).
    pub fn has_skip_flush(&self) -> bool {
        self.line >= Line(3, 4)
    }

    /// Whether `nodetool snapshot` takes `--ttl`.
    pub fn has_snapshot_ttl(&self) -> bool {
        self.line >= Line(4, 1)
    }

    /// Whether a snapshot's manifest lists all SSTables with their paths. Older ones list only
    /// those of a table's last index, without its directory (CASSANDRA-10968).
    pub fn has_whole_snapshot_manifest(&self) -> bool {
        self.has_fix_of_3(21, 7)
    }

    /// Whether a view's `schema.cql` shows a view. Older ones show a table.
    pub fn shows_views_in_snapshots(&self) -> bool {
        self.has_fix_of_3(26, 12)
    }

    /// Whether the release has a fix that came with these patch releases of 3.0 and of 3.11.
    fn has_fix_of_3(&self, patch_of_3_0: u32, patch_of_3_11: u32) -> bool {
        match self.line {
            Line(3, 0) => self.rest.first() >= Some(&patch_of_3_0),
            Line(3, 11) => self.rest.first() >= Some(&patch_of_3_11),
            line => line >= Line(4, 0),
        }
    }

    /// Whether incremental repair marks the same data on every replica (CASSANDRA-9143).
    pub fn has_safe_incremental_repair(&self) -> bool {
        self.line >= Line(4, 0)
    }

    /// Whether `nodetool tablestats` shows the time window of a TWCS table.
    pub fn shows_time_windows(&self) -> bool {
        self.line >= Line(5, 0)
    }

    /// Whether cassandra.yaml knows `storage_compatibility_mode`.
    pub fn has_storage_mode(&self) -> bool {
        self.line >= Line(5, 0)
    }

    /// Returns the major versions of Java that the release supports.
    pub fn javas(&self) -> &'static [u32] {
        match self.line.0 {
            ..4 => &[8],
            4 => &[8, 11],
            _ => &[11, 17],
        }
    }

    /// The name of the file with the server's options that count under every Java.
    pub fn jvm_options_file(&self) -> &'static str {
        if self.line >= Line(4, 0) { "jvm-server.options" } else { "jvm.options" }
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshot_fixes_depend_on_the_patch_release() {
        for (texts, expected) in [
            ("3.0.20 3.10.0 3.11.6", (false, false)),
            ("3.0.21 3.0.25 3.11.7 3.11.11", (true, false)),
            ("3.0.26 3.11.12 4.0.0", (true, true)),
        ] {
            for release in texts.split(' ').map(|text| Release::parse(text).unwrap()) {
                let found =
                    (release.has_whole_snapshot_manifest(), release.shows_views_in_snapshots());
                assert_eq!(found, expected, "{release}");
            }
        }
    }

    fn row<T>(cell: fn(&Release) -> T) -> [T; 4] {
        ["3.11.17", "4.0.17", "4.1.9", "5.0.4"].map(|text| cell(&Release::parse(text).unwrap()))
    }

    #[test]
    fn releases_are_ordered_by_age() {
        let texts = "3.2.1 3.11.0 4.0.0.2284 5.0-beta1 5.0-rc1 5.0.0 5.0.9-SNAPSHOT 5.0.9 5.0.10";
        let releases = texts.split(' ').map(|text| Release::parse(text).unwrap());
        assert!(releases.is_sorted_by(|older, newer| older < newer));
    }

    #[test]
    fn both_spellings_of_a_pre_release_are_equal() {
        let [own, gossip, next] =
            ["6.0-alpha2", "6.0.0-alpha2", "6.0-beta1"].map(|text| Release::parse(text).unwrap());
        assert_eq!((&own, own.to_string()), (&gossip, "6.0-alpha2".into()));
        assert!(gossip < next);
    }

    #[test]
    fn other_texts_are_refused() {
        for wrong in ["", "4", "4.1", "4.1.", "4.1-", "v4.1.9", "4.+1.9", "4.1.9-a/b", "4.1.x"] {
            assert!(Release::parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn import_came_with_4_0() {
        assert_eq!(row(Release::has_import), [false, true, true, true]);
    }

    #[test]
    fn snapshots_expire_since_4_1() {
        assert_eq!(row(Release::has_snapshot_ttl), [false, false, true, true]);
    }

    #[test]
    fn incremental_repair_is_safe_since_4_0() {
        assert_eq!(row(Release::has_safe_incremental_repair), [false, true, true, true]);
    }

    #[test]
    fn the_storage_mode_came_with_5_0() {
        assert_eq!(row(Release::has_storage_mode), [false, false, false, true]);
    }

    #[test]
    fn the_file_of_jvm_options_was_renamed_in_4_0() {
        let new = "jvm-server.options";
        assert_eq!(row(Release::jvm_options_file), ["jvm.options", new, new, new]);
    }
}
