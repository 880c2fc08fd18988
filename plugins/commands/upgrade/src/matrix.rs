//! The supported upgrade paths and the requirements of each release line. The sources are NEWS.txt
//! and `BigFormat.java` of Cassandra, and `upgrade_manifest.py` of cassandra-dtest.
use quorate_lifecycle::{Line, Release};
use quorate_sdk::Failure;

/// The successors and requirements of a release line.
pub(crate) struct ReleaseLineInfo {
    /// The lines that may follow.
    next: &'static [Line],
    /// The major versions of Java that the line runs on.
    pub(crate) javas: &'static [u32],
    /// The first letters of the SSTable formats that the line reads; `d` is the format `bti`.
    formats: &'static str,
    /// The version of the JVM agent jamm, which cassandra-env.sh names.
    pub(crate) jamm: &'static str,
}

/// Returns the facts of a release's line. Fails for a line that this command doesn't know.
pub(crate) fn line_info(release: &Release) -> Result<ReleaseLineInfo, Failure> {
    let (next, formats, jamm): (&[Line], _, _) = match release.line() {
        Line(3, 0) => (&[Line(3, 11), Line(4, 0), Line(4, 1)], "jklm", "0.3.0"),
        Line(3, 11) => (&[Line(4, 0), Line(4, 1)], "jklm", "0.3.0"),
        Line(4, 0) => (&[Line(4, 1), Line(5, 0)], "mn", "0.3.2"),
        Line(4, 1) => (&[Line(5, 0)], "mn", "0.3.2"),
        Line(5, 0) => (&[], "mnod", "0.4.0"),
        _ => {
            let what = format!(
                "Cassandra {release} is not supported; upgrade supports 3.0, 3.11, 4.0, 4.1 and 5.0"
            );
            return Err(Failure::usage(what));
        }
    };
    Ok(ReleaseLineInfo { next, javas: release.javas(), formats, jamm })
}

/// Fails unless one upgrade leads from one release to the other.
pub(crate) fn check(from: &Release, to: &Release) -> Result<(), Failure> {
    let refuse =
        |why: &str| Err(Failure::usage(format!("cannot upgrade from {from} to {to}: {why}")));
    if from > to {
        return refuse("that version is older; use --back to roll back an upgrade");
    }
    if from.line() != to.line() && !line_info(from)?.next.contains(&to.line()) {
        return refuse("upgrade to 4.0 or 4.1 first");
    }
    let first = if from.line() == Line(3, 0) { "3.0.20" } else { "3.11.6" };
    if to.line() >= Line(4, 0) && *from < Release::parse(first)? {
        return refuse(&format!("upgrade to {first} or later first (CASSANDRA-15385)"));
    }
    Ok(())
}

/// Whether a release reads SSTables of a format as `data.sh` tells it: `nb`, or `nb+uuid` for the
/// names that 4.1 brought.
pub(crate) fn can_read(release: &Release, format: &str) -> bool {
    line_info(release).is_ok_and(|info| format.starts_with(|c| info.formats.contains(c)))
        && (release.line() >= Line(4, 1) || !format.ends_with("+uuid"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(text: &str) -> Release {
        Release::parse(text).unwrap()
    }

    #[test]
    fn each_release_has_its_successors() {
        let targets = ["3.11.17", "4.0.17", "4.1.9", "5.0.4"].map(of);
        for (from, allowed) in [
            ("2.2.19", [false, false, false, false]),
            ("3.0.19", [true, false, false, false]),
            ("3.0.20", [true, true, true, false]),
            ("3.11.5", [true, false, false, false]),
            ("3.11.6", [true, true, true, false]),
            ("4.0.2", [false, true, true, true]),
            ("4.1.10", [false, false, false, true]),
        ] {
            assert_eq!(
                targets.each_ref().map(|to| check(&of(from), to).is_ok()),
                allowed,
                "{from}"
            );
        }
    }

    #[test]
    fn each_line_has_its_formats() {
        for (release, read) in [
            ("3.11.17", "ka me"),
            ("4.0.17", "me nb"),
            ("4.1.9", "me nb nb+uuid"),
            ("5.0.4", "me nb nb+uuid oa da"),
        ] {
            let mut formats = vec!["ka", "me", "nb", "nb+uuid", "oa", "da", "unknown"];
            formats.retain(|format| can_read(&of(release), format));
            assert_eq!(formats.join(" "), read);
        }
    }
}
