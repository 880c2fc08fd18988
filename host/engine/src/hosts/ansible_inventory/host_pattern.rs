//! The names of groups and hosts in INI and YAML inventories, with ranges and ports.
use std::net::Ipv6Addr;

/// The maximum number of hosts in one pattern, such as `node[001:999]`.
const MAX_RANGE_HOSTS: usize = 10_000;
/// The maximum number of ranges in one pattern. It bounds the recursion.
const MAX_RANGES: usize = 16;

/// Returns `true` if `name` can be written as a group in an INI file.
pub(super) fn is_group_name(name: &str) -> bool {
    !name.is_empty() && !name.contains([':', '[', ']', '#']) && !name.contains(char::is_whitespace)
}

/// Expands `HOST` or `HOST:PORT`, with ranges. An IPv6 address needs brackets if a port follows.
pub(super) fn parse_host_pattern(pattern: &str) -> Result<Vec<(String, Option<u16>)>, String> {
    // The pattern is not quoted: it may be a misplaced variable with a secret value.
    let invalid = || "invalid host: expected HOST, HOST:PORT or [IPV6]:PORT".to_owned();
    if pattern.matches('[').count() > MAX_RANGES {
        return Err(format!("a host has more than {MAX_RANGES} ranges"));
    }
    let port = |text: &str| match text.parse() {
        Ok(port @ 1..) => Ok(Some(port)),
        _ => Err(invalid()),
    };
    if let Some((address, number)) =
        pattern.strip_prefix('[').and_then(|rest| rest.split_once("]:"))
        && address.parse::<Ipv6Addr>().is_ok()
    {
        return Ok(vec![(address.to_owned(), port(number)?)]);
    }
    let split = |name: String| match name.split_once(':') {
        None => Ok((name, None)),
        Some((host, number)) if !host.is_empty() && !number.contains(':') => {
            Ok((host.to_owned(), port(number)?))
        }
        Some(_) => {
            let address = name.split('%').next().unwrap_or_default();
            match address.parse::<Ipv6Addr>() {
                Ok(_) => Ok((name, None)),
                Err(_) => Err(invalid()),
            }
        }
    };
    // Ansible treats the rest of a word with `#` as a comment.
    match pattern.contains(['#', '=']) || pattern.contains(char::is_whitespace) {
        true => Err(invalid()),
        false => expand_ranges(pattern)?.into_iter().map(split).collect(),
    }
}

/// Expands ranges of numbers or letters, as in `name[01:10].example.com`.
fn expand_ranges(pattern: &str) -> Result<Vec<String>, String> {
    let Some((before, rest)) = pattern.split_once('[') else { return Ok(vec![pattern.into()]) };
    let invalid = || "invalid range: expected [FIRST:LAST] or [FIRST:LAST:STEP]".to_owned();
    let (range, after) = rest.split_once(']').ok_or_else(invalid)?;
    let bounds: Vec<&str> = range.split(':').collect();
    let step = match bounds.get(2) {
        None => 1,
        Some(step) => step.parse().ok().filter(|step| *step > 0).ok_or_else(invalid)?,
    };
    let (first, last) = match *bounds {
        [first, last] | [first, last, _] => (first, last),
        _ => return Err(invalid()),
    };
    let letter = |text: &str| match text.as_bytes() {
        [letter] if letter.is_ascii_alphabetic() => Some(*letter),
        _ => None,
    };
    let backwards = || format!("the range [{range}] runs backwards: put the smaller value first");
    let too_many = || format!("the range [{range}] gives more than {MAX_RANGE_HOSTS} hosts");
    // Ansible reads `[:3]` as `[0:3]`.
    let first = if first.is_empty() { "0" } else { first };
    let values: Vec<String> = match (first.parse::<usize>(), last.parse::<usize>()) {
        (Ok(from), Ok(to)) if from > to => return Err(backwards()),
        (Ok(from), Ok(to)) if to - from < MAX_RANGE_HOSTS => {
            let width = if first.starts_with('0') { first.len() } else { 0 };
            (from..=to).step_by(step).map(|n| format!("{n:0width$}")).collect()
        }
        (Ok(_), Ok(_)) => return Err(too_many()),
        _ => match letter(first).zip(letter(last)) {
            Some((from, to)) if from.is_ascii_lowercase() != to.is_ascii_lowercase() => {
                return Err(format!("the range [{range}] mixes upper and lower case"));
            }
            Some((from, to)) if from > to => return Err(backwards()),
            Some((from, to)) => {
                (from..=to).step_by(step).map(|letter| char::from(letter).to_string()).collect()
            }
            None => return Err(invalid()),
        },
    };
    let rests = expand_ranges(after)?;
    if values.len() * rests.len() > MAX_RANGE_HOSTS {
        return Err(too_many());
    }
    let names = values
        .iter()
        .flat_map(|value| rests.iter().map(move |rest| format!("{before}{value}{rest}")));
    Ok(names.collect())
}
