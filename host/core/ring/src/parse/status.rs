//! `nodetool status`.
//!
//! ```text
//! Datacenter: dc1
//! ===============
//! Status=Up/Down
//! |/ State=Normal/Leaving/Joining/Moving
//! --  Address    Load        Tokens  Owns  Host ID                               Rack
//! UN  127.0.0.2  283.93 KiB  4       ?     209c9362-ad56-41c1-b68c-314642ba141f  rack2
//!
//! Note: Non-system keyspaces don't have the same replication settings, …
//! ```
use super::{ParseError, address, line_reader::LineReader, line_reader::NumberedLine};
use crate::{Address, DataCenter, HostId, NodeStatus, Rack, RingMember};
use alloc::{
    collections::BTreeSet,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

/// One row of `nodetool status`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatusRow {
    /// The two letters.
    pub status: NodeStatus,
    /// Broadcast address; a port is dropped.
    pub address: Address,
    /// As printed, in the node's locale: `104,11 KiB`; `?` if it is unknown or unreadable. No
    /// safety rule depends on it.
    pub load: String,
    /// How many tokens; `None` in the single-token form, which prints the token itself.
    pub tokens: Option<u32>,
    /// The token, in the single-token form.
    pub token: Option<String>,
    /// As printed: `26.7%`; `?` if it is unknown or unreadable. Nothing depends on it.
    pub owns: String,
    /// Absent where `null` or nothing is printed: the node is about to join.
    pub host_id: Option<HostId>,
    /// May hold spaces.
    pub rack: Rack,
    /// From the block's header.
    pub data_center: DataCenter,
}

impl StatusRow {
    /// Returns the load in bytes, or `None` if it is unknown.
    pub fn load_bytes(&self) -> Option<u64> {
        load_bytes(&self.load)
    }
}

/// Converts a load to bytes; `None` if it is unknown. Cassandra prints at most two decimals, after
/// a point or a comma, and its units are powers of 1024.
pub fn load_bytes(load: &str) -> Option<u64> {
    let (number, unit) = load.split_once(' ')?;
    let power = "bKMGTP".find(unit.chars().next()?)?;
    let number: f64 = number.replace(',', ".").parse().ok()?;
    (number.is_finite() && number >= 0.0)
        .then_some((number * (1_u64 << (10 * power)) as f64) as u64)
}

/// Reads the members of the ring off the output of `nodetool status`.
///
/// # Errors
/// Those of [`status`].
pub fn members(text: &str) -> Result<Vec<RingMember>, ParseError> {
    let member = |row: StatusRow| {
        let StatusRow {
            status,
            address,
            tokens: token_count,
            token,
            host_id,
            rack,
            data_center,
            ..
        } = row;
        RingMember { status, address, host_id, data_center, rack, token_count, token }
    };
    Ok(status(text)?.into_iter().map(member).collect())
}

/// Parses the output of `nodetool status`.
///
/// # Errors
/// No block, a block without rows or without its final empty line, unknown columns or letters,
/// names instead of addresses, or any other text. A load or a share never causes an error.
pub fn status(text: &str) -> Result<Vec<StatusRow>, ParseError> {
    let mut lines = LineReader::new("nodetool status", text);
    let mut rows = Vec::new();
    let mut seen = BTreeSet::new();
    lines.skip_empty()?;
    loop {
        block(&mut lines, &mut seen, &mut rows)?;
        match lines.next()? {
            None => return Ok(rows),
            Some(line) if line.text.starts_with("Note: ") => {
                lines.finish()?;
                return Ok(rows);
            }
            Some(line) => lines.push_back(line),
        }
    }
}

/// Reads one data center's block with the empty lines after it.
fn block(
    lines: &mut LineReader<'_>,
    seen: &mut BTreeSet<DataCenter>,
    rows: &mut Vec<StatusRow>,
) -> Result<(), ParseError> {
    let (line, name) = lines.field("Datacenter: ")?;
    let data_center = DataCenter::new(name);
    if name.is_empty() || !seen.insert(data_center.clone()) {
        return Err(lines.unexpected(line, "a data center that was not listed before"));
    }
    let line = lines.require("a line of `=`")?;
    if line.text.is_empty() || !line.text.bytes().all(|b| b == b'=') {
        return Err(lines.unexpected(line, "a line of `=`"));
    }
    lines.field("Status=Up/Down")?;
    lines.field("|/ State=Normal/Leaving/Joining/Moving")?;
    let line = lines.require("the header of the columns")?;
    let header = StatusHeader::read(line.text)
        .ok_or_else(|| lines.unexpected(line, "a known column header"))?;
    let first = rows.len();
    loop {
        let Some(line) = lines.next()? else {
            return Err(lines.at_end("an empty line after the last row (is the output truncated?)"));
        };
        // Before 4.0 the next block follows at once.
        let ends = line.text.trim().is_empty() || line.text.starts_with("Datacenter: ");
        if ends && rows.len() == first {
            return Err(lines.unexpected(line, "a node's row"));
        }
        if ends {
            lines.push_back(line);
            lines.skip_empty()?;
            return Ok(());
        }
        rows.push(header.row(lines, line, &data_center)?);
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StatusColumn {
    Address,
    Load,
    Tokens,
    Owns,
    HostId,
    Token,
    Rack,
}

/// What the header calls the columns. A name comes before another that it begins with.
const NAMES: [(&str, StatusColumn); 8] = [
    ("Address", StatusColumn::Address),
    ("Load", StatusColumn::Load),
    ("Tokens", StatusColumn::Tokens),
    ("Token", StatusColumn::Token),
    ("Owns (effective)", StatusColumn::Owns),
    ("Owns", StatusColumn::Owns),
    ("Host ID", StatusColumn::HostId),
    ("Rack", StatusColumn::Rack),
];

/// The columns in order, each with its start position.
struct StatusHeader(Vec<(StatusColumn, usize)>);

impl StatusHeader {
    /// Reads the header. Every column that matters must be there once; the rack, which alone may
    /// hold any text, must be the last.
    fn read(text: &str) -> Option<Self> {
        let mut columns: Vec<(StatusColumn, usize)> = Vec::new();
        let mut rest = text.strip_prefix("--")?;
        while !rest.trim_start().is_empty() {
            let (blank, trimmed) = (rest.starts_with(' '), rest.trim_start());
            let (name, column) = NAMES.iter().find(|(name, _)| trimmed.starts_with(name))?;
            if !blank || columns.iter().any(|(known, _)| known == column) {
                return None;
            }
            columns.push((*column, text.len() - trimmed.len()));
            rest = &trimmed[name.len()..];
        }
        let has = |column| columns.iter().any(|(known, _)| *known == column);
        let complete =
            [StatusColumn::Address, StatusColumn::Load, StatusColumn::Owns, StatusColumn::HostId]
                .map(has)
                == [true; 4]
                && has(StatusColumn::Tokens) != has(StatusColumn::Token)
                && columns.last()?.0 == StatusColumn::Rack;
        complete.then_some(Self(columns))
    }

    fn row(
        &self,
        lines: &LineReader<'_>,
        line: NumberedLine<'_>,
        data_center: &DataCenter,
    ) -> Result<StatusRow, ParseError> {
        self.cells(line.text, data_center).map_err(|what| {
            let columns = self.0.len() + 1;
            lines.unexpected(line, format!("a node's row of {columns} columns with {what}"))
        })
    }

    /// Parses a row by what each column can contain. Positions cannot separate the cells: before
    /// 4.0 a long cell shifts those after it. They are only a fallback for cells of unknown form.
    fn cells(&self, row: &str, data_center: &DataCenter) -> Result<StatusRow, String> {
        let mut rest = row;
        let status = NodeStatus::from_letters(take_word(&mut rest))
            .ok_or("a status of `U`, `D` or `?` and a state of `N`, `L`, `J`, `M`, `S` or `?`")?;
        let (mut address, mut load, mut tokens, mut owns) = (None, None, None, None);
        let (mut host_id, mut token, mut rack) = (None, None, None);
        for (i, (column, _)) in self.0.iter().enumerate() {
            match column {
                StatusColumn::Address => address = Some(address::address(take_word(&mut rest))?),
                StatusColumn::Load => load = Some(self.load(i, row, &mut rest)),
                StatusColumn::Tokens => {
                    let count = take_word(&mut rest).parse::<u32>();
                    tokens = Some(count.map_err(|_| "a number of tokens")?);
                }
                StatusColumn::Owns => owns = Some(self.owns(i, row, &mut rest)),
                StatusColumn::HostId => host_id = self.host_id(i, row, &mut rest)?,
                StatusColumn::Token => {
                    let text = take_word(&mut rest);
                    if text.is_empty() {
                        return Err("a token".into());
                    }
                    token = Some(text.into());
                }
                StatusColumn::Rack => rack = Some(rest.trim()).filter(|rack| !rack.is_empty()),
            }
        }
        Ok(StatusRow {
            status,
            address: address.ok_or("an address")?,
            load: load.ok_or("a load")?,
            tokens,
            token,
            owns: owns.ok_or("an ownership percentage")?,
            host_id,
            rack: Rack::new(rack.ok_or("a rack")?),
            data_center: data_center.clone(),
        })
    }

    /// A UUID; `null`; or nothing at all, which only the place of the column can tell from the next
    /// cell.
    fn host_id(&self, i: usize, row: &str, rest: &mut &str) -> Result<Option<HostId>, String> {
        let before = *rest;
        let cell = take_word(rest);
        if cell == "null" {
            return Ok(None);
        }
        if let Some(id) = address::host_id(cell) {
            return Ok(Some(id));
        }
        let (start, end) = (self.0[i].1, self.0.get(i + 1).map_or(usize::MAX, |(_, start)| *start));
        if !cell.is_empty() && is_blank(row, start, end) {
            *rest = before;
            return Ok(None);
        }
        Err("a host id or `null`".into())
    }

    /// Takes the load: `?`, a value with a unit, or whatever precedes the
    /// next column's position.
    fn load<'a>(&self, i: usize, row: &'a str, rest: &mut &'a str) -> String {
        let mut after = *rest;
        let number = take_word(&mut after);
        let alone = after;
        let unit = take_word(&mut after);
        if UNITS.contains(&unit) {
            *rest = after;
            return format!("{number} {unit}");
        }
        if matches!(number, "?" | "NaN" | "null") {
            *rest = alone;
            return number.into();
        }
        let next = self.0.get(i + 1).and_then(|(_, start)| byte_offset(row, *start));
        let offset = row.len() - rest.len();
        if let Some(next) = next.filter(|next| *next >= offset && row[..*next].ends_with(' ')) {
            *rest = &row[next..];
        }
        "?".into()
    }

    /// Takes the share, on which nothing depends: one word, or whatever precedes the host id.
    fn owns(&self, i: usize, row: &str, rest: &mut &str) -> String {
        let mut after = *rest;
        let cell = take_word(&mut after);
        let is_share = cell.strip_suffix(['%', '٪']).is_some_and(|n| {
            !n.is_empty() && n.chars().all(|c| c.is_numeric() || matches!(c, '.' | ',' | '٫'))
        });
        if cell == "?" || is_share || matches!(cell, "NaN" | "NaN%" | "\u{fffd}") {
            *rest = after;
            return cell.to_string();
        }
        // `33,3 %`, `-1`, or nothing.
        let position = self.0.get(i + 1).and_then(|(_, start)| byte_offset(row, *start));
        let mut left = *rest;
        for _ in 0..=MAX_SHARE_WORDS {
            let id = left.trim_start();
            let here = row.len() - id.len();
            let cell = take_word(&mut left);
            if address::host_id(cell).is_some() || cell == "null" && position == Some(here) {
                *rest = id;
                return "?".into();
            }
        }
        *rest = after;
        "?".into()
    }
}

/// What a load may be counted in.
const UNITS: [&str; 13] =
    ["bytes", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB", "KB", "MB", "GB", "TB", "PB", "EB"];

/// Maximum number of words of a share, in any locale.
const MAX_SHARE_WORDS: usize = 3;

/// Takes the next word away; empty at the end.
fn take_word<'a>(rest: &mut &'a str) -> &'a str {
    let trimmed = rest.trim_start();
    let end = trimmed.find(char::is_whitespace).unwrap_or(trimmed.len());
    let (word, after) = trimmed.split_at(end);
    *rest = after;
    word
}

/// Converts a position in UTF-16 units, as Java counts, into a byte offset.
fn byte_offset(row: &str, position: usize) -> Option<usize> {
    let mut units = 0;
    row.char_indices().find_map(|(at, c)| {
        let here = units;
        units += c.len_utf16();
        (here == position).then_some(at)
    })
}

/// Whether a row has only spaces between two places, counted as Java counts: in UTF-16 units.
fn is_blank(row: &str, start: usize, end: usize) -> bool {
    let mut position = 0;
    for c in row.chars() {
        if (start..end).contains(&position) && c != ' ' {
            return false;
        }
        position += c.len_utf16();
    }
    position >= end
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEGEND: &str = "Status=Up/Down\n|/ State=Normal/Leaving/Joining/Moving\n";
    const HOST: &str = "209c9362-ad56-41c1-b68c-314642ba141f";

    fn parse_block(header: &str, row: &str) -> Result<Vec<StatusRow>, ParseError> {
        status(&format!("Datacenter: dc1\n===============\n{LEGEND}{header}\n{row}\n\n"))
    }

    fn vnodes(row: &str) -> Result<Vec<StatusRow>, ParseError> {
        parse_block(
            "--  Address    Load        Tokens  Owns  Host ID                               Rack  ",
            row,
        )
    }

    #[test]
    fn reads_vnode_and_single_token_columns() {
        let rows =
            vnodes(&format!("UN  127.0.0.2  283.93 KiB  4       ?     {HOST}  rack2")).unwrap();
        assert_eq!(rows[0].tokens, Some(4));
        assert_eq!(rows[0].host_id, Some(HostId::new(HOST)));
        let rows = parse_block(
            "--  Address    Load        Owns (effective)  Host ID                               Token                Rack",
            &format!("DL  127.0.0.2  283.93 KiB  100.0%            {HOST}  -123  rack2"),
        )
        .unwrap();
        assert_eq!((rows[0].tokens, rows[0].token.as_deref()), (None, Some("-123")));
        assert_eq!((rows[0].owns.as_str(), rows[0].rack.as_str()), ("100.0%", "rack2"));
        assert_eq!(rows[0].status, NodeStatus::from_letters("DL").unwrap());
    }

    #[test]
    fn racks_with_spaces_and_dashes_are_kept_whole() {
        let rows =
            vnodes(&format!("UN  127.0.0.2  1 bytes  4  ?  {HOST}  rack 2 - über  ")).unwrap();
        assert_eq!(rows[0].rack.as_str(), "rack 2 - über");
    }

    #[test]
    fn unknown_loads_shares_and_other_locales_are_read() {
        let rows = vnodes(&format!("?J  127.0.0.2  ?           4       ?     {HOST}  r")).unwrap();
        assert_eq!((rows[0].load.as_str(), rows[0].owns.as_str()), ("?", "?"));
        let rows = vnodes(&format!("UN  ::1  283,93 KiB  4       99,9%     {HOST}  r")).unwrap();
        assert_eq!((rows[0].load.as_str(), rows[0].owns.as_str()), ("283,93 KiB", "99,9%"));
        let bytes = |load: &str| StatusRow { load: load.into(), ..rows[0].clone() }.load_bytes();
        assert_eq!(["7 bytes", "1,5 KiB", "2.5 TB"].map(bytes), [7, 1536, 5 << 39].map(Some));
        assert_eq!(["?", "-1 bytes", "NaN KiB"].map(bytes), [None; 3]);
        let rows = vnodes(&format!("UN  ::1  ٢٨٣٫٩٣ KiB  4       ٩٩٫٩٪     {HOST}  r")).unwrap();
        assert_eq!(rows[0].owns, "٩٩٫٩٪");
    }

    #[test]
    fn accepts_any_load_and_share() {
        let of = |load: &str, owns: &str| {
            let row = format!("UN  127.0.0.2  {load:<10}  4       {owns:<4}  {HOST}  rack 2");
            let rows = vnodes(&row).unwrap_or_else(|error| panic!("{row}: {error}"));
            let row = rows.into_iter().next().unwrap();
            assert_eq!((row.tokens, row.rack.as_str()), (Some(4), "rack 2"), "{load} {owns}");
            assert_eq!(row.host_id, Some(HostId::new(HOST)), "{load} {owns}");
            (row.load, row.owns)
        };
        for load in ["-1 bytes", "NaN KiB", "∞ TiB", "1'234.5 GiB", "1.2E7 MiB", "3.1 EiB", "NaN"]
        {
            assert_eq!(of(load, "?"), (load.into(), "?".into()));
        }
        for load in ["", "n/a", "8,1 Gio", "12 34 x", "12", "null.null"] {
            assert_eq!(of(load, "?"), ("?".into(), "?".into()), "{load}");
        }
        for owns in ["", "-1", "33,3 %", "33,3\u{a0}%", "n/a", "100", "Infinity%", "1 2 3"] {
            assert_eq!(of("1 KiB", owns), ("1 KiB".into(), "?".into()), "{owns}");
            assert_eq!(of("", owns), ("?".into(), "?".into()), "{owns}");
        }
        // In the single-token form as well, and where the host id is `null`.
        let header =
            "--  Address    Load        Owns  Host ID                               Token  Rack";
        let rows =
            parse_block(header, &format!("UN  127.0.0.2  n/a         x y   {HOST}  -12    r"))
                .unwrap();
        assert_eq!((rows[0].token.as_deref(), rows[0].rack.as_str()), (Some("-12"), "r"));
        let row =
            "UJ  127.0.0.2  n/a         4       x     null                                  r";
        assert_eq!(vnodes(row).unwrap()[0].host_id, None);
    }

    #[test]
    fn required_fields_never_come_from_other_cells() {
        for row in [
            format!("UN  127.0.0.2  16 Gio      x       ?     {HOST}  r"),
            format!("UN  127.0.0.2  1 KiB       x       ?     {HOST}  r"),
            format!("UN  127.0.0.2  n/a  4  ?  {HOST}  r"),
            "UN  127.0.0.2  1 KiB       4       x     nobody                                r"
                .into(),
            "UN  127.0.0.2  1 KiB       4       x     r null s".into(),
            format!("UN  127.0.0.2  1 KiB       4       a b c d e {HOST}  r"),
        ] {
            assert!(vnodes(&row).is_err(), "{row}: {:?}", vnodes(&row));
        }
    }

    #[test]
    fn accepts_null_or_missing_host_id() {
        let row =
            "UJ  127.0.0.2  ?           4       ?     null                                  rack2";
        assert_eq!(vnodes(row).unwrap()[0].host_id, None);
        let row =
            "UJ  127.0.0.2  ?           4       ?                                           rack 2";
        let rows = vnodes(row).unwrap();
        assert_eq!((rows[0].host_id.clone(), rows[0].rack.as_str()), (None, "rack 2"));
        let row =
            "UJ  127.0.0.2  ?           4       ?     209c9362-ad56                         rack2";
        assert!(vnodes(row).unwrap_err().expected.contains("host id"));
        // Before 4.0 cells shift; a rack in the host id's place is not taken for a rack.
        assert!(vnodes("UJ  127.0.0.2  ?  4  ?  rack2").is_err());
    }

    #[test]
    fn reads_ipv6_and_ports_but_rejects_names() {
        for (cell, read) in [
            ("2001:db8:0:0:0:0:0:1", "2001:db8::1"),
            ("2001:db8::1", "2001:db8::1"),
            ("[2001:db8::1]:7000", "2001:db8::1"),
            ("127.0.0.2:7000", "127.0.0.2"),
        ] {
            let rows = vnodes(&format!("UN  {cell}  1 KiB  4  ?  {HOST}  r")).unwrap();
            assert_eq!(rows[0].address.to_string(), read);
        }
        let error = vnodes(&format!("UN  localhost  1 KiB  4  ?  {HOST}  r")).unwrap_err();
        assert_eq!(error.line_number, 6);
        assert!(error.to_string().contains("without `-r`"), "{error}");
        let error = vnodes(&format!("UN  fe80::1%2  1 KiB  4  ?  {HOST}  r")).unwrap_err();
        assert!(error.to_string().contains("scope id"), "{error}");
    }

    #[test]
    fn rejects_unknown_status_letters() {
        for letters in ["XN", "UX", "U", "UNN", "un", "--"] {
            let error =
                vnodes(&format!("{letters}  127.0.0.2  1 KiB  4  ?  {HOST}  r")).unwrap_err();
            assert!(error.expected.contains("a status of"), "{error}");
        }
    }

    #[test]
    fn rejects_truncated_or_empty_output() {
        let error = status("").unwrap_err();
        assert_eq!((error.line_number, error.line), (1, None));
        assert!(status("\n\n").is_err());
        let whole = format!(
            "Datacenter: dc1\n===============\n{LEGEND}--  Address  Load  Tokens  Owns  Host ID  Rack\nUN  ::1  1 KiB  4  ?  {HOST}  r\n\n"
        );
        assert_eq!(status(&whole).unwrap().len(), 1);
        for end in 0..whole.len() {
            assert!(status(&whole[..end]).is_err(), "cut at {end}");
        }
    }

    #[test]
    fn rejects_unknown_columns_and_text() {
        for header in [
            "--  Address  Load  Tokens  Owns  Host ID  Rack  Health",
            "--  Address  Load  Tokens  Owns  Rack",
            "--  Address  Address  Load  Tokens  Owns  Host ID  Rack",
            "--  Address  Load  Tokens  Token  Owns  Host ID  Rack",
            "--  Address  Load  Tokens  Owns  Rack  Host ID",
            "--",
            "AddressLoad",
        ] {
            assert!(parse_block(header, "x").unwrap_err().expected.contains("header"), "{header}");
        }
        let error = status("Welcome to node 1!\nDatacenter: dc1\n").unwrap_err();
        assert!(
            error.to_string().contains("line 1: expected `Datacenter: …`, found `Welcome"),
            "{error}"
        );
        let block = format!(
            "Datacenter: dc1\n===\n{LEGEND}--  Address  Load  Tokens  Owns  Host ID  Rack\n"
        );
        assert!(status(&format!("{block}\n")).unwrap_err().expected.contains("row"));
        let twice = format!("{block}UN  ::1  1 KiB  4  ?  {HOST}  r\n\n").repeat(2);
        assert!(status(&twice).unwrap_err().expected.contains("not listed before"));
    }

    #[test]
    fn accepts_adjacent_blocks_before_4_0() {
        let block = |dc: &str| {
            format!(
                "Datacenter: {dc}\n===\n{LEGEND}--  Address  Load  Tokens  Owns  Host ID  Rack\nUN  ::1  1 KiB  4  ?  {HOST}  r\n"
            )
        };
        let rows = status(&format!("{}{}\n", block("a"), block("b c"))).unwrap();
        assert_eq!(rows[1].data_center.as_str(), "b c");
    }
}
