//! Combinations of JVM options with which the JVM or the stock cassandra-env.sh refuses to start.
use crate::{
    jvm_files::{ENV_SCRIPT, JvmFiles, TextFile},
    jvm_unlocks::known_unlock,
    request::{ConfigureRequest, SKIP_JVM_CHECK},
};
use quorate_confedit::jvm;
use quorate_lifecycle::Paths;
use quorate_sdk::{Failure, Files, Remedy};

const G1: &str = "-XX:+UseG1GC";
const COLLECTORS: [&str; 6] = [
    G1,
    "-XX:+UseConcMarkSweepGC",
    "-XX:+UseParallelGC",
    "-XX:+UseSerialGC",
    "-XX:+UseShenandoahGC",
    "-XX:+UseZGC",
];
const HEAP: [&str; 3] = ["-Xms", "-Xmx", "-Xmn"];

#[derive(PartialEq)]
struct JvmFault {
    text: String,
    /// `false` if the node may start all the same.
    is_certain: bool,
}

/// Refuses a change that keeps the node from starting under every Java. Returns warnings about
/// the change's other faults, and about lines that are almost options.
pub(crate) fn check(
    host: &impl Files,
    (old, new): (&JvmFiles, &JvmFiles),
    paths: &Paths,
    request: &ConfigureRequest,
) -> Result<Vec<String>, Failure> {
    let env = EnvScript::read(host, paths)?;
    let mut warnings = Vec::new();
    for file in new.all() {
        let lines = jvm::near_misses(&file.text).into_iter();
        warnings.extend(lines.map(|line| format!("{}: {line}", file.facts.path)));
    }
    let mut fails_always = true;
    let mut refusal = None;
    for ((path, old), (_, new)) in by_java(old).into_iter().zip(by_java(new)) {
        let (before, after) = (faults(&old, &env), faults(&new, &env));
        fails_always &= after.iter().any(|fault| fault.is_certain);
        for fault in after.into_iter().filter(|fault| !before.contains(fault)) {
            warnings.push(format!("Cassandra may not start with {path}: {}", fault.text));
            refusal = refusal.or(fault.is_certain.then_some(fault.text));
        }
    }
    match refusal.filter(|_| fails_always && !request.skip_jvm_check) {
        Some(text) => {
            let hint = "start a new job with the corrected options, or with";
            let why = format!("Cassandra would not start: {text} ({hint} --{SKIP_JVM_CHECK})");
            Err(Failure::new("refused", why).with_remedy(Remedy::CorrectArgument))
        }
        None => Ok(warnings),
    }
}

/// Returns the options under each Java, with the path of the last file that is read.
fn by_java(files: &JvmFiles) -> Vec<(&str, Vec<&str>)> {
    let main = || jvm::options(&files.main.text);
    if files.by_java.is_empty() {
        return vec![(&files.main.facts.path, main().collect())];
    }
    let each = files.by_java.iter();
    each.map(|it| (it.facts.path.as_str(), main().chain(jvm::options(&it.text)).collect()))
        .collect()
}

/// The lines of the node's cassandra-env.sh that aren't comments.
struct EnvScript(Vec<String>);

impl EnvScript {
    fn read(host: &impl Files, paths: &Paths) -> Result<Self, Failure> {
        let path = format!("{}/{ENV_SCRIPT}", paths.conf_dir);
        let file = host.stat(&path)?.map(|_| TextFile::read(host, &path)).transpose()?;
        let lines = file.iter().flat_map(|file| file.text.lines()).map(str::trim);
        Ok(Self(lines.filter(|line| !line.starts_with('#')).map(Into::into).collect()))
    }

    /// Whether one of the script's conditions tests both variables, as the stock script's do.
    fn tests_both(&self, one: &str, other: &str) -> bool {
        self.0.iter().any(|line| line.contains(one) && line.contains(other))
    }

    /// Whether the operator has added such an option to the script. The stock script sets sizes
    /// only from variables, and only if the files don't.
    fn adds_option(&self, start: &str) -> bool {
        let mut assignments = self.0.iter().filter(|line| line.contains("_OPTS="));
        assignments.any(|line| {
            let is_stock = |rest: &str| {
                rest.starts_with("${MAX_HEAP_SIZE}") || rest.starts_with("${HEAP_NEWSIZE}")
            };
            line.split(start).skip(1).any(|rest| !is_stock(rest))
        })
    }
}

fn faults(options: &[&str], env: &EnvScript) -> Vec<JvmFault> {
    let mut faults = Vec::new();
    let mut add = |text: String, is_certain| faults.push(JvmFault { text, is_certain });
    for (at, option) in options.iter().enumerate() {
        let name = option.split('=').next().unwrap_or_default();
        if jvm::has_wrong_case(option) {
            add(format!("the JVM doesn't know {name}: write -X, -XX: or -D"), true);
        }
        if HEAP.iter().any(|it| option.strip_prefix(it).is_some_and(|it| parse_size(it).is_none()))
        {
            add(format!("{name} needs a size such as 8G or 512M"), true);
        }
        if let Some(unlock) = known_unlock(option).filter(|it| !options[..at].contains(it)) {
            add(
                format!("{name} needs {unlock} before it; add --jvm={unlock}"),
                !env.adds_option(unlock),
            );
        }
    }
    let is_on = |switch: &&str| {
        options.iter().rfind(|option| jvm::name(option) == jvm::name(switch)) == Some(switch)
    };
    if let [one, other, ..] = Vec::from_iter(COLLECTORS.into_iter().filter(is_on))[..] {
        let text = format!("{one} and {other} choose two garbage collectors; --unset one");
        add(text, !env.adds_option("-XX:-Use"));
    }
    let [min, max, young] = HEAP.map(|it| options.iter().rev().find_map(|o| o.strip_prefix(it)));
    let is_stock = !HEAP.iter().any(|start| env.adds_option(start));
    if min.is_some() != max.is_some() {
        let text = "cassandra-env.sh needs -Xms and -Xmx together; set or unset both";
        add(text.into(), is_stock && env.tests_both("$DEFINED_XMX", "$DEFINED_XMS"));
    }
    if young.is_some() && max.is_none() {
        let text = "cassandra-env.sh needs -Xms and -Xmx if -Xmn is set";
        add(text.into(), is_stock && env.tests_both("$DEFINED_XMN", "$DEFINED_XMX"));
    }
    if young.is_some() && options.contains(&G1) && env.tests_both("$DEFINED_XMN", "$USING_G1") {
        // Older scripts only warn.
        add("cassandra-env.sh may refuse -Xmn with G1".into(), false);
    }
    if let Some((min, max)) = min.zip(max)
        && parse_size(min).zip(parse_size(max)).is_some_and(|(min, max)| min > max)
    {
        add(format!("-Xms{min} is larger than -Xmx{max}; set both"), is_stock);
    }
    faults
}

/// Parses a size as the JVM does: `8G`, `512m`, `1073741824`.
fn parse_size(size: &str) -> Option<u64> {
    let size = size.to_ascii_lowercase();
    let unit = ['k', 'm', 'g', 't'].into_iter().zip(1..).find(|(unit, _)| size.ends_with(*unit));
    let (number, power) = unit.map_or((&*size, 0), |(_, power)| (&size[..size.len() - 1], power));
    let number = match number.strip_prefix("0x") {
        Some(hex) => u64::from_str_radix(hex, 16),
        None => number.parse(),
    };
    number.ok()?.checked_mul(1024_u64.pow(power))
}
