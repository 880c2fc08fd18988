//! Names that become arguments of nodetool and parts of paths.
use quorate_sdk::Failure;

/// Bytes of a directory's name on common file systems.
const LONGEST: usize = 255;

/// Checks the name of a keyspace.
///
/// # Errors
/// Code `usage`: the name isn't of letters, digits and `_`, as Cassandra demands.
pub fn check_keyspace(name: &str) -> Result<(), Failure> {
    check("keyspace", name, "")
}

/// Checks the name of a table, without its keyspace.
///
/// # Errors
/// As [`check_keyspace`].
pub fn check_table(name: &str) -> Result<(), Failure> {
    check("table", name, "")
}

/// Checks the tag of a snapshot, in which `-` and `.` may follow the first character. An empty tag
/// means every snapshot to `clearsnapshot` before 4.0, and the tag `..` is a table's live data.
///
/// # Errors
/// Code `usage`, with what a tag consists of.
pub fn check_tag(tag: &str) -> Result<(), Failure> {
    check("snapshot", tag, "-.")
}

fn check(what: &str, name: &str, inner: &str) -> Result<(), Failure> {
    let plain = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let fits = name.starts_with(plain) && name.chars().all(|c| plain(c) || inner.contains(c));
    if fits && name.len() <= LONGEST {
        return Ok(());
    }
    let more = if inner.is_empty() { "" } else { " (also - and . after the first character)" };
    Err(Failure::usage(format!(
        "{name:?} is not a valid {what} name: use 1 to {LONGEST} letters, digits and _{more}"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_name_is_an_option_a_path_or_a_pattern() {
        for check in [check_keyspace, check_table, check_tag] {
            assert_eq!(check("Shop_2"), Ok(()));
            for wrong in ["", "..", "--all", "a/b", "a b", "a*", "a,b", "ä", &"a".repeat(256)] {
                assert_eq!(check(wrong).unwrap_err().code, "usage", "{wrong}");
            }
        }
        assert_eq!(check_tag("pre-5.0.4"), Ok(()));
        assert!(check_table("shop.orders").is_err());
    }
}
