//! Parsers of a node's pending work: `nodetool compactionstats`, `tpstats` and `listpendinghints`.
use super::{ParseError, line_reader::LineReader};
use crate::ThreadPools;
use alloc::vec::Vec;

fn number(word: &str) -> Option<u64> {
    word.parse::<u32>().ok().map(u64::from)
}

/// Reads the pending tasks from `nodetool compactionstats`: `pending tasks: 2` up to 4.1, a row of
/// a table from 5.0 on.
///
/// # Errors
/// There is no such line.
pub fn compactionstats(text: &str) -> Result<u64, ParseError> {
    let mut lines = LineReader::new("nodetool compactionstats", text);
    let expected = "`pending tasks` and a number";
    loop {
        let line = lines.require(expected)?;
        if let Some(rest) = line.text.strip_prefix("pending tasks") {
            let pending = number(rest.trim_matches([':', ' ']));
            return pending.ok_or_else(|| lines.unexpected(line, expected));
        }
    }
}

/// Reads the first table of `nodetool tpstats`.
///
/// # Errors
/// The table has other columns, or is cut.
pub fn tpstats(text: &str) -> Result<ThreadPools, ParseError> {
    let mut lines = LineReader::new("nodetool tpstats", text);
    let (head, columns) = lines.field("Pool Name ")?;
    if !columns.split_whitespace().take(2).eq(["Active", "Pending"]) {
        return Err(lines.unexpected(head, "the columns `Active` and `Pending`"));
    }
    let mut pools = ThreadPools::default();
    let expected = "a pool with its active and pending tasks, or an empty line";
    loop {
        let line = lines.require(expected)?;
        let mut words = line.text.split_whitespace();
        let Some(name) = words.next() else { return Ok(pools) };
        let tasks = words.next().and_then(number).zip(words.next().and_then(number));
        let (active, pending) = tasks.ok_or_else(|| lines.unexpected(line, expected))?;
        pools.0.insert(name.into(), active + pending);
    }
}

/// Reads from `nodetool listpendinghints` (4.1 and later) how many files wait for nodes that are
/// up.
///
/// # Errors
/// A line is no row of that table.
pub fn listpendinghints(text: &str) -> Result<u64, ParseError> {
    let mut lines = LineReader::new("nodetool listpendinghints", text);
    let expected = "a table of pending hints";
    let head = lines.require(expected)?;
    if head.text != "This node does not have any pending hints" && !head.text.starts_with("Host ID")
    {
        return Err(lines.unexpected(head, expected));
    }
    let mut waiting = 0;
    while let Some(line) = lines.next()? {
        // From the end, since racks may have spaces: status, files, and two times of two words.
        let words: Vec<&str> = line.text.split_whitespace().rev().skip(4).take(2).collect();
        let files = words.first().and_then(|files| number(files)).zip(words.get(1));
        let (files, status) = files.ok_or_else(|| lines.unexpected(line, expected))?;
        waiting += if *status == "UP" { files } else { 0 };
    }
    Ok(waiting)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pending_compactions_are_read_in_both_forms() {
        assert_eq!(compactionstats("pending tasks: 2\n- k.t: 2\n\n"), Ok(2));
        assert_eq!(
            compactionstats("concurrent compactors   1  \npending tasks    38   \n"),
            Ok(38)
        );
        for text in ["", "pending tasks: 2", "pending tasks: many\n", "compactions completed 4\n"] {
            assert!(compactionstats(text).is_err(), "{text}");
        }
    }

    #[test]
    fn idle_repair_pool_counts_as_repair() {
        let text = "Pool Name        Active Pending Completed Blocked All time blocked\n\
                    Repair#1         0      0       1         0       0\n\
                    HintsDispatcher  1      2       1         0       0\n\
                    Repair-Task      0      0       1         0       0\n\n";
        let pools = tpstats(text).unwrap();
        assert_eq!((pools.repairs(), pools.hint_deliveries()), (1, 3));
        assert!(tpstats(&text[..text.len() - 1]).is_err());
    }

    #[test]
    fn ignores_hints_for_down_nodes() {
        let text = "Host ID Address Rack DC Status Total files Newest Oldest\n\
            a 10.0.0.2:7000 rack2  dc1 DOWN 7 2026-12-25 03:50:02,835 2026-12-25 03:50:02,835\n\
            b 10.0.0.3:7000 rack 3 dc1 UP   2 2026-12-25 03:50:02,835 2026-12-25 03:50:02,835\n";
        assert_eq!(listpendinghints(text), Ok(2));
        assert_eq!(listpendinghints("This node does not have any pending hints\n"), Ok(0));
        assert!(listpendinghints("Host ID\nsomething else\n").is_err());
    }
}
