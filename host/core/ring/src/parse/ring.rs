//! `nodetool ring`.
//!
//! ```text
//! Datacenter: dc1
//! ==========
//! Address    Rack   Status State   Load        Owns  Token
//!                                                    7371852887512410111
//! 127.0.0.2  rack2  Up     Normal  296.72 KiB  ?     -8299202260738906374
//! …
//!
//!   Warning: "nodetool ring" is used to output all the tokens of a node.
//!   To view status related info of a node use "nodetool status" instead.
//! ```
//!
//! A rack may hold spaces, and one that is longer than its column touches the next, so that a row
//! is read from its end, where no cell can. Each block's first line repeats its greatest token,
//! unless it has but one: a block that doesn't end with it was cut.
//!
//! The whole ends with an empty line and two spaces, behind which the note stands where there is
//! one. Other than everything else that nodetool prints, this has no line end: only the two spaces,
//! or a remark, show that no data center is lacking.
use super::{ParseError, address, line_reader::LineReader};
use crate::{Address, DataCenter, NodeMode, OwnedToken, Partitioner, Token, hashing::ResultCache};
use alloc::{collections::BTreeSet, format, string::ToString as _, vec::Vec};

/// The lines after the last block.
const REMARKS: [&str; 3] = ["Warning: ", "To view status related info ", "Note: "];

/// The usual length of a row, from which the number of rows is estimated.
const ROW_BYTES: usize = 120;

/// The owner and its mode, by the text before a row's token. All rows of a node repeat that text.
type OwnerCache<'a> = ResultCache<&'a str, (Address, NodeMode)>;

/// Parses the output of `nodetool ring` for this partitioner: all tokens, ascending within each
/// data center.
///
/// # Errors
/// Unknown columns, an invalid or duplicate token, a block that ends before its greatest token,
/// truncated output, names instead of addresses, or any other text. A load or a share never causes
/// an error.
pub fn ring(partitioner: Partitioner, text: &str) -> Result<Vec<OwnedToken>, ParseError> {
    let marked = text.ends_with("\n  ");
    let mut lines =
        LineReader::new("nodetool ring", if marked { text.trim_end_matches(' ') } else { text });
    let expected_rows = text.len() / ROW_BYTES;
    let (mut rows, mut seen) = (Vec::with_capacity(expected_rows), BTreeSet::new());
    let mut owners = OwnerCache::new(expected_rows);
    lines.skip_empty()?;
    let mut next = Some(lines.require("`Datacenter: …`")?);
    while let Some(line) = next.filter(|line| rows.is_empty() || line.text.starts_with(DATA_CENTER))
    {
        lines.push_back(line);
        block(partitioner, &mut lines, &mut seen, &mut owners, &mut rows)?;
        lines.skip_empty()?;
        next = lines.next()?;
    }
    let mut ended = marked;
    while let Some(line) = next {
        let remark = line.text.trim();
        let is_known = REMARKS.iter().any(|known| remark.starts_with(known));
        if !remark.is_empty() && !is_known {
            return Err(lines.unexpected(line, "the end of the output"));
        }
        ended |= is_known;
        next = lines.next()?;
    }
    if !ended {
        return Err(lines.at_end("the two spaces that end the output (is it truncated?)"));
    }
    match duplicate_token(&rows) {
        Some(token) => Err(lines.at_end(format!("no duplicate tokens (`{token}` appears twice)"))),
        None => Ok(rows),
    }
}

/// A token that comes in two blocks.
fn duplicate_token(rows: &[OwnedToken]) -> Option<&Token> {
    let mut tokens: Vec<&Token> = rows.iter().map(|row| &row.token).collect();
    // The blocks are sorted already, which this sort makes use of.
    tokens.sort();
    tokens.windows(2).find(|pair| pair[0] == pair[1]).map(|pair| pair[0])
}

const DATA_CENTER: &str = "Datacenter: ";

/// Reads one data center's block with the empty line after it.
fn block<'a>(
    partitioner: Partitioner,
    lines: &mut LineReader<'a>,
    seen: &mut BTreeSet<DataCenter>,
    owners: &mut OwnerCache<'a>,
    rows: &mut Vec<OwnedToken>,
) -> Result<(), ParseError> {
    let (line, name) = lines.field(DATA_CENTER)?;
    if name.is_empty() || !seen.insert(DataCenter::new(name)) {
        return Err(lines.unexpected(line, "a data center that was not listed before"));
    }
    let line = lines.require("a line of `=`")?;
    if line.text.is_empty() || !line.text.bytes().all(|b| b == b'=') {
        return Err(lines.unexpected(line, "a line of `=`"));
    }
    let line = lines.require("the header of the columns")?;
    let names = ["Address", "Rack", "Status", "State", "Load", "Owns", "Token"];
    if !line.text.split_whitespace().eq(names) {
        let expected = "the columns `Address Rack Status State Load Owns Token`";
        return Err(lines.unexpected(line, expected));
    }
    let greatest = greatest_token(partitioner, lines)?;
    let first = rows.len();
    loop {
        let line = lines.require("an empty line after the last row (is the output truncated?)")?;
        if line.text.is_empty() {
            let whole = match (&greatest, &rows[first..]) {
                (None, [_]) => true,
                (Some(greatest), [.., last]) => last.token == *greatest,
                _ => false,
            };
            let expected = match &greatest {
                Some(token) => format!("the row of the greatest token, {token}"),
                None => "only one row, since no greatest token is shown".to_string(),
            };
            return if whole { Ok(()) } else { Err(lines.unexpected(line, expected)) };
        }
        let row = row(partitioner, line.text, owners).map_err(|what| {
            lines.unexpected(line, format!("a token's row of 7 columns with {what}"))
        })?;
        if rows[first..].last().is_some_and(|before| before.token >= row.token) {
            return Err(lines.unexpected(line, "tokens in ascending order"));
        }
        rows.push(row);
    }
}

/// The line of the greatest token; it is empty where the data center has but one.
fn greatest_token(
    partitioner: Partitioner,
    lines: &mut LineReader<'_>,
) -> Result<Option<Token>, ParseError> {
    let line = lines.require("the greatest token")?;
    if line.text.is_empty() {
        return Ok(None);
    }
    match partitioner.parse_token(line.text.trim()) {
        Some(token) => Ok(Some(token)),
        None => Err(lines.unexpected(line, "the greatest token of the data center")),
    }
}

/// Reads a row. The error says what the row lacks.
fn row<'a>(
    partitioner: Partitioner,
    text: &'a str,
    owners: &mut OwnerCache<'a>,
) -> Result<OwnedToken, &'static str> {
    let text = text.trim_ascii();
    let (owner, token) = last_word(text);
    let Some(token) = partitioner.parse_token(token).filter(|_| !owner.is_empty()) else {
        // An invalid address explains more, so it is reported first.
        split_address(text)?;
        return Err("a token of the cluster's partitioner");
    };
    let (address, mode) = owners.get_or_compute(owner, || owner_cells(owner))?;
    Ok(OwnedToken { address, mode, token })
}

/// Returns the address at the start of a row, and the rest.
fn split_address(text: &str) -> Result<(Address, &str), &'static str> {
    let (first, rest) = text.split_once(' ').unwrap_or((text, ""));
    Ok((address::address(first)?, rest))
}

/// Reads the cells before a row's token.
fn owner_cells(text: &str) -> Result<(Address, NodeMode), &'static str> {
    let (address, rest) = split_address(text)?;
    let (rest, mode) = match without_load(rest).map(last_word) {
        Some((rest, word)) => (rest, mode(word)),
        None => before_odd_load(rest),
    };
    let mode = mode.ok_or("a state of `Normal`, `Leaving`, `Joining` or `Moving`")?;
    // The rack may touch the status, and comes from `nodetool status` anyway.
    let rest = rest.trim_ascii_end();
    if !["Up", "Down", "?"].iter().any(|status| rest.ends_with(status)) {
        return Err("a status of `Up`, `Down` or `?`");
    }
    Ok((address, mode))
}

fn mode(word: &str) -> Option<NodeMode> {
    match word {
        "Normal" => Some(NodeMode::Normal),
        "Leaving" => Some(NodeMode::Leaving),
        "Joining" => Some(NodeMode::Joining),
        "Moving" => Some(NodeMode::Moving),
        _ => None,
    }
}

/// A row without its load and its share, where they have their usual forms.
fn without_load(row: &str) -> Option<&str> {
    let (rest, owns) = last_word(row);
    let share = owns.strip_suffix(['%', '٪']);
    if owns != "?" && !share.is_some_and(is_number) && !matches!(owns, "NaN" | "NaN%" | "\u{fffd}")
    {
        return None;
    }
    let (rest, unit) = last_word(rest);
    match (unit, last_word(rest)) {
        ("?", _) => Some(rest),
        (
            "bytes" | "KiB" | "MiB" | "GiB" | "TiB" | "PiB" | "KB" | "MB" | "GB" | "TB" | "PB",
            (rest, number),
        ) if is_number(number) => Some(rest),
        _ => None,
    }
}

/// Returns the row before its state, and the state, if load and share have an unusual form. Nothing
/// depends on those two.
fn before_odd_load(row: &str) -> (&str, Option<NodeMode>) {
    let mut rest = row;
    for _ in 0..=MAX_LOAD_AND_SHARE_WORDS {
        let (before, word) = last_word(rest);
        if let Some(mode) = mode(word) {
            return (before, Some(mode));
        }
        rest = before;
    }
    (row, None)
}

/// Maximum number of words of a load and a share together, in any locale.
const MAX_LOAD_AND_SHARE_WORDS: usize = 5;

/// A number in the node's locale.
fn is_number(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_numeric() || matches!(c, '.' | ',' | '٫'))
}

/// The last word and what comes before it.
fn last_word(text: &str) -> (&str, &str) {
    let text = text.trim_ascii_end();
    match text.bytes().rposition(|byte| byte == b' ') {
        Some(space) => (&text[..space], &text[space + 1..]),
        None => ("", text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::String;

    const HEADER: &str = "Address         Rack        Status State   Load            Owns                Token                                       ";

    fn block(dc: &str, last: &str, rows: &str) -> String {
        format!("Datacenter: {dc}\n==========\n{HEADER}\n{last}\n{rows}\n")
    }

    fn parse_block(
        partitioner: Partitioner,
        last: &str,
        rows: &str,
    ) -> Result<Vec<OwnedToken>, ParseError> {
        ring(partitioner, &format!("\n{}\n  ", block("dc1", &format!("   {last}   "), rows)))
    }

    fn row(token: &str) -> String {
        format!("10.0.0.1  r  Up  Normal  1 bytes  ?  {token}\n")
    }

    #[test]
    fn accepts_any_rack_name_and_touching_columns() {
        let rows = parse_block(
            Partitioner::Murmur3,
            "7",
            "127.0.0.1  rack 1 - Up  Down   Joining ?  ?  -5  \n\
             127.0.0.2               ?      Moving  1 bytes  ?  3\n\
             ::1  a-very-long-rackUp     Normal  70,21 KiB  33,3%  7\n",
        )
        .unwrap();
        assert_eq!(rows[0].mode, NodeMode::Joining);
        assert_eq!(
            (rows[1].mode, rows[1].address.to_string()),
            (NodeMode::Moving, "127.0.0.2".into())
        );
        assert_eq!(rows[2].address.to_string(), "::1");
        assert_eq!(rows[2].token, Token::Number(7));
    }

    #[test]
    fn accepts_any_load_and_share() {
        for cells in [
            "1 apple  ?",
            "one KiB  ?",
            "1 bytes  half",
            "1 bytes  %",
            "1 bytes  33,3 %",
            "-1 bytes  -1",
            "NaN  NaN",
            "?",
            "8,1 Gio  33,3 %",
            "1 KiB  ",
            "  33.3%",
            "",
        ] {
            let text = format!("10.0.0.1  rack Up Normal Up  Leaving  {cells}  7\n");
            let rows = parse_block(Partitioner::Murmur3, "7", &format!("{}{text}", row("6")));
            let rows = rows.unwrap_or_else(|error| panic!("{cells}: {error}"));
            assert_eq!((rows[1].mode, rows[1].token.to_string()), (NodeMode::Leaving, "7".into()));
        }
    }

    #[test]
    fn other_locales_unknown_loads_and_shares_are_read() {
        for cells in
            ["?  ?", "٢٨٣٫٩٣ KiB  ٩٩٫٩٪", "1,5 GB  NaN", "1 bytes  \u{fffd}", "0 bytes  0.00%"]
        {
            let row = format!("10.0.0.1  r  Up  Normal  {cells}  7\n");
            assert!(parse_block(Partitioner::Murmur3, "7", &row).is_ok(), "{cells}");
        }
    }

    #[test]
    fn reads_ipv6_and_ports_but_rejects_names() {
        for (cell, read) in [
            ("2001:db8:0:0:0:0:0:1", "2001:db8::1"),
            ("[2001:db8:0:0:0:0:0:1]:7000", "2001:db8::1"),
            ("127.0.0.2:7000", "127.0.0.2"),
        ] {
            let row = format!("{cell}  r  Up  Normal  1 bytes  ?  7\n");
            let rows = parse_block(Partitioner::Murmur3, "7", &row).unwrap();
            assert_eq!(rows[0].address.to_string(), read);
        }
        let error = parse_block(Partitioner::Murmur3, "7", "node1  r  Up  Normal  1 bytes  ?  7\n");
        let error = error.unwrap_err();
        assert_eq!(error.line_number, 6);
        assert!(error.to_string().contains("without `-r`"), "{error}");
    }

    #[test]
    fn tokens_of_other_partitioners_are_read() {
        let row = "10.0.0.1  r  Up  Normal  1 bytes  ?  0aff\n";
        let rows = parse_block(Partitioner::ByteOrdered, "0aff", row).unwrap();
        assert_eq!(rows[0].token, Token::Bytes([0x0a, 0xff].into()));
        assert!(parse_block(Partitioner::Murmur3, "0aff", row).is_err());
        // Longer than its column: nothing stands behind it.
        let long = "ab".repeat(40);
        let row = format!("10.0.0.1  r  Up  Normal  1 bytes  ?  {long}\n");
        assert!(parse_block(Partitioner::ByteOrdered, &long, &row).is_ok());
        let row = "10.0.0.1:7000  r  Up  Leaving  1 bytes  100.00%  85070591730234615865843651857942052864\n";
        let rows = parse_block(Partitioner::Random, "85070591730234615865843651857942052864", row)
            .unwrap();
        assert_eq!((rows[0].mode, &rows[0].token), (NodeMode::Leaving, &Token::Large(1 << 126)));
    }

    #[test]
    fn single_token_block_has_no_greatest_token() {
        let dc2 = block("dc2", "", &row("7"));
        let text = format!("\n{}{dc2}\n  ", block("dc1", "5", &(row("-5") + &row("5"))));
        assert_eq!(ring(Partitioner::Murmur3, &text).unwrap().len(), 3);
        for rows in [row("7") + &row("8"), String::new()] {
            let text = format!("\n{}\n  ", block("dc1", "", &rows));
            let error = ring(Partitioner::Murmur3, &text).unwrap_err();
            assert!(error.expected.contains("one row"), "{error}");
        }
    }

    #[test]
    fn rejects_truncated_and_malformed_blocks() {
        let refused = |last: &str, rows: &str, part: &str| {
            let error = parse_block(Partitioner::Murmur3, last, rows).unwrap_err().to_string();
            assert!(error.contains(part), "{error}");
        };
        refused("7", &row("5"), "the row of the greatest token, 7");
        refused("7", "", "the row of the greatest token, 7");
        refused("7", &format!("{}{}", row("7"), row("5")), "ascending");
        refused("7", &format!("{}{}", row("7"), row("7")), "ascending");
        refused("7", "10.0.0.1  r  Up  Idle  1 bytes  ?  7\n", "a state of");
        refused("7", "10.0.0.1  r  Off  Normal  1 bytes  ?  7\n", "a status of");
        refused("7", "10.0.0.1  r  Up  Normal  1 2 3 4 5 6  7\n", "a state");
        refused("7", "10.0.0.1  r  Normal  1 apple  ?  7\n", "a status");
        refused("7", "10.0.0.1  r  Up  Odd  1 apple  ?  7\n", "a state");
        refused("7", "10.0.0.1\n", "a token");
        refused("x", &row("7"), "the greatest token");
        let error = ring(Partitioner::Murmur3, "\nError: no such keyspace\n").unwrap_err();
        assert!(error.to_string().contains("found `Error: no such"), "{error}");
    }

    #[test]
    fn rejects_duplicate_data_center_or_token() {
        let error = |blocks: [String; 2]| {
            let text = format!("\n{}\n  ", blocks.concat());
            ring(Partitioner::Murmur3, &text).unwrap_err().to_string()
        };
        let same_name = error([block("dc1", "", &row("5")), block("dc1", "", &row("7"))]);
        assert!(same_name.contains("not listed before"), "{same_name}");
        let same_token = error([block("dc1", "", &row("5")), block("dc2", "", &row("5"))]);
        assert!(same_token.contains("`5` appears twice"), "{same_token}");
    }

    #[test]
    fn rejects_truncation_between_data_centers() {
        let (dc1, dc2) = (block("dc1", "", &row("5")), block("dc2", "", &row("7")));
        for end in ["\n  ", "\n  Note: meaningless\n", "  Warning: \"nodetool ring\" is\n\n\n  "] {
            let whole = format!("\n{dc1}{dc2}{end}");
            let rows = ring(Partitioner::Murmur3, &whole).unwrap();
            assert_eq!(rows.len(), 2, "{end:?}");
            for at in 0..whole.len() {
                if let Ok(cut) = ring(Partitioner::Murmur3, &whole[..at]) {
                    assert_eq!(cut, rows, "{end:?} cut at {at}");
                }
            }
        }
        let error = ring(Partitioner::Murmur3, &format!("\n{dc1}")).unwrap_err();
        assert!(error.expected.contains("is it truncated?"), "{error}");
        let error = ring(Partitioner::Murmur3, &format!("\n{dc1}\nsomething\n  ")).unwrap_err();
        assert!(error.expected.contains("the end of the output"), "{error}");
    }
}
