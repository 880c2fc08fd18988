//! `nodetool describering KEYSPACE`; ranges are indented by a tab.
//!
//! ```text
//! Schema Version:4631f8b1-ca56-39c7-8dd5-52ba2e8b8a76
//! TokenRange:
//!     TokenRange(start_token:-1, end_token:7, endpoints:[127.0.0.2, 127.0.0.3], rpc_endpoints:[…], endpoint_details:[EndpointDetails(host:127.0.0.2, datacenter:dc1, rack:rack2), …])
//! ```
//!
//! Names of data centers and racks are printed as they are and may hold any of the punctuation, so
//! that the line is read from its front, by the words between which the addresses stand.
use super::{ParseError, address, line_reader::LineReader, line_reader::NumberedLine};
use crate::{Address, DataCenter, DescribedRing, KeyspaceName, Rack, RangeReplicas};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    vec::Vec,
};

/// Reads the output of `nodetool describering` for a keyspace.
///
/// The ranges of a keyspace make one ring: each begins where another ends. That is checked, so that
/// an output that lacks a line is never taken for a whole one.
///
/// # Errors
/// On anything else, an output without ranges (a keyspace that doesn't exist) or with a gap.
pub fn describering(keyspace: &KeyspaceName, text: &str) -> Result<DescribedRing, ParseError> {
    let mut lines = LineReader::new(format!("nodetool describering {keyspace}"), text);
    let (line, version) = lines.field("Schema Version:")?;
    if !address::is_uuid(version.trim()) {
        return Err(lines.unexpected(line, "`Schema Version:UUID`"));
    }
    lines.literal("TokenRange:")?;
    read_ranges(lines)
}

/// Reads the ranges that Cassandra returns over JMX, which `describering` prints one to a line.
///
/// # Errors
/// Those of [`describering`].
pub fn token_ranges(keyspace: &KeyspaceName, ranges: &[&str]) -> Result<DescribedRing, ParseError> {
    let text: String = ranges.iter().flat_map(|range| ["\t", range, "\n"]).collect();
    read_ranges(LineReader::new(format!("describeRingJMX({keyspace})"), &text))
}

fn read_ranges(mut lines: LineReader<'_>) -> Result<DescribedRing, ParseError> {
    let mut ranges = Vec::new();
    let mut locations = BTreeMap::new();
    while let Some(line) = lines.next()? {
        if line.text.is_empty() {
            lines.push_back(line);
            break;
        }
        ranges.push(range(&lines, line, &mut locations)?);
    }
    lines.skip_empty()?;
    if let Some(line) = lines.next()? {
        return Err(lines.unexpected(line, "the end of the output"));
    }
    match find_gap(&ranges) {
        None => Ok(DescribedRing { ranges, locations }),
        Some(expected) => Err(lines.at_end(expected)),
    }
}

fn range(
    lines: &LineReader<'_>,
    line: NumberedLine<'_>,
    locations: &mut BTreeMap<Address, (DataCenter, Rack)>,
) -> Result<RangeReplicas, ParseError> {
    let parts = RangeFields::split(line.text).ok_or_else(|| {
        lines.unexpected(
            line,
            "`TokenRange(start_token:…, end_token:…, endpoints:[…], rpc_endpoints:[…], \
             endpoint_details:[…])`",
        )
    })?;
    let endpoints =
        address::addresses(parts.endpoints).map_err(|what| lines.unexpected(line, what))?;
    let details = details(parts.endpoints, parts.details)
        .ok_or_else(|| lines.unexpected(line, "details of the same endpoints in the same order"))?;
    for (endpoint, detail) in endpoints.iter().zip(details) {
        if !locations.contains_key(endpoint) {
            locations.extend(parse_location(detail).map(|location| (*endpoint, location)));
        }
    }
    if endpoints.iter().collect::<BTreeSet<_>>().len() != endpoints.len() {
        return Err(lines.unexpected(line, "no duplicate endpoints in a range"));
    }
    Ok(RangeReplicas { start: parts.start.into(), end: parts.end.into(), endpoints })
}

/// The pieces of a line that matter.
struct RangeFields<'a> {
    start: &'a str,
    end: &'a str,
    endpoints: &'a str,
    details: &'a str,
}

impl<'a> RangeFields<'a> {
    fn split(line: &'a str) -> Option<Self> {
        let rest = line.strip_prefix("\tTokenRange(start_token:")?;
        let (start, rest) = rest.split_once(", end_token:")?;
        let (end, rest) = rest.split_once(", endpoints:[")?;
        let (endpoints, rest) = rest.split_once("], rpc_endpoints:[")?;
        let (_, rest) = rest.split_once("], endpoint_details:[")?;
        let details = rest.strip_suffix("])")?;
        (!start.is_empty() && !end.is_empty()).then_some(Self { start, end, endpoints, details })
    }
}

/// The details of each endpoint after its host, if they are those of the endpoints, each in its
/// place.
fn details<'a>(endpoints: &str, details: &'a str) -> Option<Vec<&'a str>> {
    if endpoints.is_empty() {
        return details.is_empty().then(Vec::new);
    }
    const NEXT: &str = "), EndpointDetails(host:";
    let mut found = Vec::new();
    let mut rest = details.strip_prefix("EndpointDetails(host:")?;
    let hosts: Vec<&str> = endpoints.split(", ").collect();
    for (i, host) in hosts.iter().enumerate() {
        let after = rest.strip_prefix(host).filter(|after| after.starts_with([',', ')']))?;
        match hosts.get(i + 1) {
            None => found.push(after.strip_suffix(')')?),
            Some(_) => {
                let (own, next) = after.split_once(NEXT)?;
                found.push(own);
                rest = next;
            }
        }
    }
    Some(found)
}

/// `, datacenter:NAME, rack:NAME`. Names that hold the words between can't be told apart.
fn parse_location(details: &str) -> Option<(DataCenter, Rack)> {
    let names = details.strip_prefix(", datacenter:")?;
    let (center, rack) = names.split_once(", rack:")?;
    let clear = !center.is_empty() && !rack.is_empty() && !rack.contains(", rack:");
    clear.then(|| (DataCenter::new(center), Rack::new(rack)))
}

/// Returns what is missing for the ranges to form one ring, or `None` if they do.
fn find_gap(ranges: &[RangeReplicas]) -> Option<String> {
    let Some(first) = ranges.first() else {
        return Some("a token range (does the keyspace exist?)".into());
    };
    let mut next = BTreeMap::new();
    for range in ranges {
        if next.insert(range.start.as_str(), range.end.as_str()).is_some() {
            return Some(format!("only one range that begins at {}", short_token(&range.start)));
        }
    }
    let mut token = first.start.as_str();
    for _ in ranges {
        match next.remove(token) {
            Some(end) => token = end,
            None => break,
        }
    }
    if next.is_empty() && token == first.start {
        return None;
    }
    Some(format!("a range that begins at {} (is the output truncated?)", short_token(token)))
}

fn short_token(token: &str) -> String {
    super::error::shorten(token)
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;

    const HEAD: &str = "Schema Version:4631f8b1-ca56-39c7-8dd5-52ba2e8b8a76\nTokenRange: \n";

    fn row(start: &str, end: &str, nodes: &[&str]) -> String {
        let list = nodes.join(", ");
        let details: Vec<String> = nodes
            .iter()
            .map(|n| format!("EndpointDetails(host:{n}, datacenter:d, rack:r)"))
            .collect();
        let details = details.join(", ");
        format!(
            "\tTokenRange(start_token:{start}, end_token:{end}, endpoints:[{list}], rpc_endpoints:[{list}], endpoint_details:[{details}])\n"
        )
    }

    fn read(rows: &str) -> Result<Vec<RangeReplicas>, ParseError> {
        let described = describering(&KeyspaceName::new("app"), &format!("{HEAD}{rows}"))?;
        if !rows.contains("9.9.9.9") {
            let mut ends = described.ranges.iter().flat_map(|range| &range.endpoints);
            assert!(ends.all(|endpoint| described.locations.contains_key(endpoint)));
        }
        Ok(described.ranges)
    }

    #[test]
    fn ranges_are_read_in_any_order_and_address_family() {
        let rows = row("7", "-5", &["0:0:0:0:0:0:0:1", "::2"])
            + &row("-5", "0", &["10.0.0.1"])
            + &row("0", "7", &["[::2]:7000", "10.0.0.1:7000"]);
        let ranges = read(&rows).unwrap();
        assert_eq!(ranges.len(), 3);
        assert_eq!((ranges[0].start.as_str(), ranges[0].end.as_str()), ("7", "-5"));
        let shown: Vec<_> = ranges[0].endpoints.iter().map(ToString::to_string).collect();
        assert_eq!(shown, ["::1", "::2"]);
        assert_eq!(ranges[2].endpoints[0], ranges[0].endpoints[1]);
    }

    #[test]
    fn accepts_single_token_and_empty_replicas() {
        assert_eq!(read(&row("0", "0", &["::1"])).unwrap().len(), 1);
        assert_eq!(read(&row("0", "0", &[])).unwrap()[0].endpoints, []);
    }

    #[test]
    fn accepts_punctuation_in_names() {
        let odd = row("0", "0", &["10.0.0.1", "10.0.0.2"])
            .replace("datacenter:d", "datacenter:], rpc_endpoints:[9.9.9.9], rack:x)")
            .replace("rack:r", "rack:a, b: (c]) endpoints:[8.8.8.8");
        let ranges = read(&odd).unwrap();
        assert_eq!(ranges[0].endpoints.len(), 2);
    }

    #[test]
    fn detects_missing_duplicate_and_stray_ranges() {
        let rows = [row("0", "5", &["::1"]), row("5", "9", &["::1"]), row("9", "0", &["::1"])];
        for lacking in 0..3 {
            let some: String = rows
                .iter()
                .enumerate()
                .filter(|(i, _)| *i != lacking)
                .map(|(_, r)| r.as_str())
                .collect();
            let error = read(&some).unwrap_err();
            assert!(error.expected.contains("begins at"), "{error}");
        }
        assert!(read(&(rows.concat() + &rows[0])).is_err());
        assert!(read(&(rows.concat() + &row("20", "20", &["::1"]))).is_err());
        assert!(read("").unwrap_err().expected.contains("does the keyspace exist"));
    }

    #[test]
    fn rejects_malformed_lines() {
        let good = row("0", "0", &["10.0.0.1", "10.0.0.2"]);
        for (from, to) in [
            ("])\n", "]\n"),
            ("), EndpointDetails(host:10.0.0.2, datacenter:d, rack:r)", ")"),
            ("EndpointDetails(host:10.0.0.2", "EndpointDetails(host:10.0.0.22"),
            ("endpoints:[10.0.0.1, ", "endpoints:["),
            ("endpoints:[10.0.0.1", "endpoints:[node1"),
            ("endpoints:[10.0.0.1", "endpoints:[fe80::1%eth0"),
            ("start_token:0", "start_token:"),
            ("\tTokenRange", "TokenRange"),
        ] {
            let text = good.replacen(from, to, 1);
            assert_ne!(text, good, "{from}");
            assert!(read(&text).is_err(), "{to}");
        }
        let error = read(&row("0", "0", &["10.0.0.1:7000", "10.0.0.1:7001"])).unwrap_err();
        assert!(error.expected.contains("no duplicate endpoints"), "{error}");
        let whole = format!("{HEAD}{good}");
        for end in 0..whole.len() {
            assert!(
                describering(&KeyspaceName::new("app"), &whole[..end]).is_err(),
                "cut at {end}"
            );
        }
        let error = read("\terror: boom\n").unwrap_err();
        assert!(
            error
                .to_string()
                .starts_with("nodetool describering app, line 3: expected `TokenRange(")
        );
    }
}
