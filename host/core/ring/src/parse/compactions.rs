//! Parser of the table of running tasks in `nodetool compactionstats`.
use super::{ParseError, line_reader::LineReader};
use alloc::{format, string::String, vec::Vec};

const TITLES: [&str; 8] =
    ["id", "compaction type", "keyspace", "table", "completed", "total", "unit", "progress"];

/// A part of the line after the table.
const FOOTER: &str = "compaction remaining time";

/// A running task of Cassandra's compaction manager.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Compaction {
    /// Cassandra's name for the work, such as `Compaction`, `Cleanup` or `Validation`.
    pub kind: String,
    /// `KEYSPACE.TABLE`; `None` if the task belongs to no table.
    pub table: Option<String>,
    /// The finished units.
    pub done: u64,
    /// Cassandra's estimate of all units. `done` can exceed it.
    pub total: u64,
    /// The unit, such as `bytes` or `keys`.
    pub unit: String,
}

impl Compaction {
    /// Builds a task from Cassandra's texts. Returns `None` if a count is not a number.
    pub fn from_texts([kind, keyspace, table, done, total, unit]: [&str; 6]) -> Option<Self> {
        let count = |text: &str| text.parse::<i64>().ok().map(|count| count.max(0).unsigned_abs());
        let has_table = !matches!((keyspace, table), ("", "") | ("null", "null"));
        Some(Self {
            kind: kind.into(),
            table: has_table.then(|| format!("{keyspace}.{table}")),
            done: count(done)?,
            total: count(total)?,
            unit: unit.into(),
        })
    }

    /// Returns the progress from 0 to 100; `None` without a total.
    pub fn percent(&self) -> Option<u64> {
        self.done.min(self.total).saturating_mul(100).checked_div(self.total)
    }
}

/// Returns the offset of each column; `None` if the line is not the head of the table.
fn column_starts(head: &str) -> Option<[usize; 8]> {
    let (is_right_aligned, mut starts, mut end) = (head.starts_with(' '), [0; 8], 0);
    for (start, title) in starts.iter_mut().zip(TITLES) {
        let rest = head[end..].trim_start();
        *start = if is_right_aligned { end } else { head.len() - rest.len() };
        end = head.len() - rest.strip_prefix(title)?.len();
    }
    Some(starts)
}

/// Cuts a row by offsets, because cells can be empty or have spaces.
fn parse_row(row: &str, starts: &[usize; 8]) -> Option<Compaction> {
    let cell = |column: usize| row.get(starts[column]..starts[column + 1]).map(str::trim);
    Compaction::from_texts([cell(1)?, cell(2)?, cell(3)?, cell(4)?, cell(5)?, cell(6)?])
}

/// Reads the running tasks from `nodetool compactionstats`. An idle node prints no table.
///
/// # Errors
/// The table has other columns, or is cut.
pub fn running_compactions(text: &str) -> Result<Vec<Compaction>, ParseError> {
    super::pending_tasks::compactionstats(text)?;
    let mut lines = LineReader::new("nodetool compactionstats", text);
    let (mut tasks, expected) = (Vec::new(), "a table of running compactions");
    let starts = loop {
        let Some(line) = lines.next()? else { return Ok(tasks) };
        if let Some(starts) = column_starts(line.text) {
            break starts;
        }
        if line.text.contains(FOOTER) {
            return Err(lines.unexpected(line, expected));
        }
    };
    loop {
        let line = lines.require(expected)?;
        if line.text.contains(FOOTER) {
            return Ok(tasks);
        }
        tasks.push(parse_row(line.text, &starts).ok_or_else(|| lines.unexpected(line, expected))?);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output(pad: impl Fn(&str) -> String) -> String {
        let rows = [
            TITLES,
            ["a", "View build", "shop", "by_day", "3", "4", "token range parts", "75,00%"],
            ["", "Index summary redistribution", "", "", "5000000000", "0", "bytes", "n/a"],
        ];
        let table = rows.map(|row| row.map(&pad).concat()).join("\n");
        format!("pending tasks: 1\n\n{table}\nActive compaction remaining time :        n/a\n")
    }

    #[test]
    fn cells_may_be_empty_or_have_spaces() {
        for text in [output(|cell| format!("{cell:29}")), output(|cell| format!("{cell:>31}"))] {
            let [view, summary]: [Compaction; 2] =
                running_compactions(&text).unwrap().try_into().unwrap();
            assert_eq!((view.table.as_deref(), view.percent()), (Some("shop.by_day"), Some(75)));
            assert_eq!([view.kind, view.unit], ["View build", "token range parts"]);
            assert_eq!((summary.percent(), summary.done), (None, 5_000_000_000));
            assert_eq!(summary.table, None);
        }
    }

    #[test]
    fn unknown_or_cut_table_is_not_idle() {
        let text = output(|cell| format!("{cell:29}"));
        let other = text.replace("completed", "sstables ");
        for bad in ["", other.as_str(), text.split("Active").next().unwrap()] {
            assert!(running_compactions(bad).is_err(), "{bad}");
        }
        assert_eq!(running_compactions("pending tasks: 2\n- k.t: 2\n\n"), Ok(Vec::new()));
    }
}
