//! Records a node's Java and heap before an upgrade, and restores the old Java on a rollback.
use crate::{matrix, options::UpgradeOptions, permissions::UpgradeHost, record::UpgradeRecord};
use quorate_lifecycle::ScriptReport;
use quorate_sdk::{Failure, Node};

const SCRIPT: &str =
    concat!(include_str!("../../../lib/install/src/strict.sh"), include_str!("java.sh"));

/// The Java and heap of a running node.
pub(crate) struct JavaFacts {
    /// The major version of the Java that Cassandra's start script would choose for this login.
    pub(crate) login: Option<u32>,
    /// Whether the service starts that Java too. `None` if Cassandra's process can't be seen.
    pub(crate) service_uses_it: Option<bool>,
    /// The value of the process's `-Xmx`.
    pub(crate) heap: Option<String>,
    /// The variables with which the service sizes the heap.
    pub(crate) heap_variables: Vec<(&'static str, String)>,
}

impl JavaFacts {
    pub(crate) fn find(
        node: &Node<impl UpgradeHost>,
        record: &UpgradeRecord,
    ) -> Result<Self, Failure> {
        let report = script(node, record, "checking Java", "look", None)?;
        let variable = |name| Some((name, report.last_value(name)?.to_owned()));
        let names = ["MAX_HEAP_SIZE", "HEAP_NEWSIZE"];
        Ok(Self {
            login: report.last_value("login").and_then(|major| major.parse().ok()),
            service_uses_it: report.last_value("service").map(|service| service == "same"),
            heap: report.last_value("heap").map(str::to_owned),
            heap_variables: names.into_iter().filter_map(variable).collect(),
        })
    }

    /// Says why the new release doesn't run on the login's Java, if it doesn't.
    pub(crate) fn describe_mismatch(
        &self,
        options: &UpgradeOptions,
    ) -> Result<Option<String>, Failure> {
        let javas = matrix::line_info(&options.to)?.javas;
        let found = match self.login {
            _ if options.any_java => return Ok(None),
            Some(java) if javas.contains(&java) => return Ok(None),
            Some(java) => format!("Java {java}"),
            None => "no Java".into(),
        };
        Ok(Some(format!(
            "{} needs Java {}, but the SSH user has {found}: use --any-java if the service or the \
             install provides another Java",
            options.to,
            list_versions(javas)
        )))
    }
}

/// Records the heap and the Java of the running Cassandra beside the copy of the configuration.
pub(crate) fn record_current(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<(), Failure> {
    script(node, record, "recording Java and the heap", "keep", None).map(drop)
}

/// Returns `true` if the machine has no Cassandra process, and this account saw the one that ran
/// before the upgrade.
pub(crate) fn is_process_gone(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<bool, Failure> {
    let report = script(node, record, "looking for Cassandra's process", "gone", None)?;
    Ok(report.last_value("gone").is_some())
}

/// Describes how the heap of the new process differs from the recorded one, if it does.
pub(crate) fn changed_heap(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<Option<String>, Failure> {
    let report = script(node, record, "comparing the heap", "heaps", None)?;
    let heaps = report.last_value("before").zip(report.last_value("after"));
    let changed = heaps.filter(|(before, after)| !is_same_size(before, after));
    Ok(changed.map(|(before, after)| format!("the heap has changed from {before} to {after}")))
}

/// Whether two values of `-Xmx` mean the same number of bytes.
pub(crate) fn is_same_size(one: &str, other: &str) -> bool {
    let bytes = |size: &str| {
        let digits = size.trim_end_matches(|c: char| c.is_ascii_alphabetic());
        let unit = size[digits.len()..].to_ascii_lowercase();
        let power = ["", "k", "m", "g", "t"].iter().position(|known| *known == unit)?;
        digits.parse::<u64>().ok()?.checked_mul(1 << (10 * power))
    };
    one == other || bytes(one).is_some_and(|one| Some(one) == bytes(other))
}

/// The action that a rollback needs for the machine's default Java.
enum DefaultJava {
    Fits,
    /// The path of the Java to choose among the alternatives.
    Choose(String),
    /// The old release doesn't run on the default, and no other Java can be chosen.
    Unfit {
        why: String,
        is_certain: bool,
    },
}

fn default_java(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &UpgradeRecord,
) -> Result<DefaultJava, Failure> {
    let report = script(node, record, "comparing Java", "candidates", None)?;
    fn split(line: &str) -> Option<(u32, &str)> {
        line.split_once(' ').and_then(|(major, path)| Some((major.parse().ok()?, path)))
    }
    // An earlier quorate recorded no Java. Of the installs, only a package brings one by itself.
    let recorded = report.last_value("kept").and_then(split);
    if report.last_value("unchanged").is_some()
        || recorded.is_none() && !options.installer.uses_packages()
    {
        return Ok(DefaultJava::Fits);
    }
    let supported = matrix::line_info(&record.from)?.javas;
    let wanted = recorded.map_or(supported.to_vec(), |(major, _)| vec![major]);
    let default = report.last_value("default").and_then(|major| major.parse().ok());
    if default.is_some_and(|major| wanted.contains(&major)) {
        return Ok(DefaultJava::Fits);
    }
    let candidates = report.values("candidate").filter_map(split);
    let fitting = candidates.filter(|(major, _)| wanted.contains(major));
    if let Some((_, path)) = fitting.max_by_key(|candidate| Some(*candidate) == recorded) {
        return Ok(DefaultJava::Choose(path.into()));
    }
    if default.is_some_and(|major| supported.contains(&major)) {
        return Ok(DefaultJava::Fits);
    }
    let found = default.map_or("missing".into(), |major| major.to_string());
    let why = format!(
        "{} needs Java {}, the default Java is {found}, and this account cannot select another",
        record.from,
        list_versions(&wanted)
    );
    Ok(DefaultJava::Unfit { why, is_certain: recorded.is_some() })
}

/// Fails if the old release would lack its Java. Changes nothing.
pub(crate) fn require_old(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &UpgradeRecord,
) -> Result<(), Failure> {
    match default_java(node, options, record)? {
        DefaultJava::Unfit { why, is_certain: true } if !options.any_java => {
            let hint =
                "install it, or use --any-java if the service or the install provides another Java";
            return Err(Failure::new("not-ready", format!("{why}: {hint}")));
        }
        DefaultJava::Unfit { why, .. } => node.warn(&why),
        DefaultJava::Fits | DefaultJava::Choose(_) => {}
    }
    Ok(())
}

/// Makes the old release's Java the machine's default again, if that has changed.
pub(crate) fn restore(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &UpgradeRecord,
) -> Result<(), Failure> {
    if let DefaultJava::Choose(path) = default_java(node, options, record)? {
        script(node, record, "choosing the old Java", "choose", Some(&path))?;
        node.warn(&format!("the machine's default Java is {path} again"));
    }
    Ok(())
}

/// Undoes [`restore`] if the new release doesn't run on the old Java. No package would do so, since
/// a default that was chosen stays.
pub(crate) fn advance(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<(), Failure> {
    let javas: Vec<_> = matrix::line_info(&record.to)?.javas.iter().map(u32::to_string).collect();
    script(node, record, "choosing the new Java", "advance", Some(&javas.join(" "))).map(drop)
}

fn list_versions(javas: &[u32]) -> String {
    javas.iter().map(u32::to_string).collect::<Vec<_>>().join(" or ")
}

fn script(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
    title: &str,
    verb: &str,
    operand: Option<&str>,
) -> Result<ScriptReport, Failure> {
    let words = [&*record.tag, &record.paths.conf_dir].into_iter().chain(operand);
    crate::record::run(node, SCRIPT, title, verb, words).map(ScriptReport)
}

#[cfg(test)]
mod tests {
    use super::is_same_size;

    #[test]
    fn heap_sizes_are_compared_in_bytes() {
        assert!(is_same_size("8G", "8192m") && is_same_size("1024", "1k"));
        assert!(!is_same_size("8G", "8M") && !is_same_size("big", "large"));
    }
}
