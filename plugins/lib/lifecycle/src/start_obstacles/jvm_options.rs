//! JVM options with which the JVM, the stock cassandra-env.sh or Cassandra refuses to start.
use super::{
    ObstacleKind, StartObstacle,
    facts::{ConfigFile, FileAge, StartFacts},
    jvm_unlocks::known_unlock,
};
use quorate_confedit::jvm;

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

/// Finds a `-Dcassandra.replace_address`, which a member refuses unless it also gets the option
/// that ends in `_first_boot`. The process has started with it, so the file's age proves nothing.
pub(super) fn replace_address(facts: &StartFacts) -> Option<StartObstacle> {
    const OPTION: &str = "-Dcassandra.replace_address";
    let has = |text: &str| text.split([' ', '\t', '"', '\'', '=']).any(|word| word == OPTION);
    let in_options = |file: &&ConfigFile| jvm::options(&file.text).any(has);
    let in_script = |start: &'static str| {
        let sets = |line: &str| line.starts_with(start) && has(line);
        facts.env_script.as_ref().filter(|_| script_lines(facts).any(sets))
    };
    let sure = facts.main_options.as_ref().filter(in_options).or_else(|| in_script("JVM_OPTS="));
    let file =
        sure.or_else(|| facts.java_options.iter().find(in_options)).or_else(|| in_script(""));
    let name = &file.filter(|_| !facts.mentions("-Dcassandra.replace_address_first_boot"))?.name;
    let problem = format!("{OPTION} is left over in {name}");
    let obstacle = StartObstacle::new(ObstacleKind::ReplaceAddress, name, problem, "remove it");
    Some(obstacle.certain_if(sure.is_some()))
}

/// Returns the faults under each Java. The Java of the next start is unknown, so they are certain
/// only if every Java has one.
pub(super) fn obstacles(facts: &StartFacts) -> Vec<StartObstacle> {
    let Some(main) = &facts.main_options else { return Vec::new() };
    let age = facts.age_of(facts.java_options.iter().chain([main]).chain(&facts.env_script));
    if age == FileAge::Unchanged {
        return Vec::new();
    }
    let under = |java: Option<&ConfigFile>| {
        let options = [main].into_iter().chain(java).flat_map(|file| jvm::options(&file.text));
        faults(&java.unwrap_or(main).name, &Vec::from_iter(options), facts)
    };
    let by_java = match facts.java_options.is_empty() {
        true => vec![under(None)],
        false => facts.java_options.iter().map(Some).map(under).collect(),
    };
    let fails_always = by_java.iter().all(|faults| faults.iter().any(|fault| fault.is_certain));
    let mut found: Vec<StartObstacle> = Vec::new();
    for fault in by_java.iter().flatten() {
        let has_it = |all: &Vec<StartObstacle>| all.iter().any(|it| it.problem == fault.problem);
        let file = if by_java.iter().all(has_it) { &main.name } else { &fault.file };
        let fault = StartObstacle { file: file.clone(), ..fault.clone() };
        let fault = fault.certain_if(fails_always && age == FileAge::Changed);
        found.extend((!found.contains(&fault)).then_some(fault));
    }
    found
}

/// Returns the lines of cassandra-env.sh that aren't comments.
fn script_lines(facts: &StartFacts) -> impl Iterator<Item = &str> {
    let lines = facts.env_script.iter().flat_map(|file| file.text.lines());
    lines.filter(|line| !line.trim_start().starts_with('#'))
}

/// Returns `true` if the operator adds such an option outside of the files of options. The stock
/// script sets sizes only from variables, and only if the files don't.
fn adds_option(facts: &StartFacts, start: &str) -> bool {
    let is_stock =
        |rest: &str| rest.starts_with("${MAX_HEAP_SIZE}") || rest.starts_with("${HEAP_NEWSIZE}");
    let mut assignments = script_lines(facts).filter(|line| line.contains("_OPTS="));
    assignments.any(|line| line.split(start).skip(1).any(|rest| !is_stock(rest)))
        || facts.other_options.iter().any(|option| option.starts_with(start))
}

fn faults(file: &str, options: &[&str], facts: &StartFacts) -> Vec<StartObstacle> {
    let mut faults = Vec::new();
    let mut add = |problem: &str, cure: &str, is_certain| {
        let fault = StartObstacle::new(ObstacleKind::JvmOptions, file, problem.into(), cure);
        faults.push(fault.certain_if(is_certain));
    };
    for (at, option) in options.iter().enumerate() {
        let name = option.split('=').next().unwrap_or_default();
        if jvm::has_wrong_case(option) {
            add(&format!("the JVM doesn't know {name}"), "write -X, -XX: or -D", true);
        }
        let size = HEAP.iter().find_map(|start| option.strip_prefix(start));
        if let Some(size) = size.filter(|size| parse_size(size).is_none()) {
            // OpenJ9 has options such as -Xmso and -Xmns, and the script hides odd sizes as `?`.
            let is_size = !size.starts_with(['o', 's', 'x', '?']);
            add(&format!("{name} needs a size"), "write one such as 8G or 512M", is_size);
        }
        if let Some(unlock) = known_unlock(option).filter(|it| !options[..at].contains(it)) {
            let problem = format!("{name} needs {unlock} before it");
            add(&problem, "add that option", !adds_option(facts, unlock));
        }
    }
    let is_on = |switch: &&str| {
        options.iter().rfind(|option| jvm::name(option) == jvm::name(switch)) == Some(switch)
    };
    if let [one, other, ..] = Vec::from_iter(COLLECTORS.into_iter().filter(is_on))[..] {
        let problem = format!("{one} and {other} choose two garbage collectors");
        add(&problem, "remove one", !adds_option(facts, "-XX:-Use"));
    }
    // The stock script has a condition on each of these pairs of variables.
    let tests_both =
        |one, other| script_lines(facts).any(|line| line.contains(one) && line.contains(other));
    let [min, max, young] = HEAP.map(|it| options.iter().rev().find_map(|o| o.strip_prefix(it)));
    let is_stock = !HEAP.iter().any(|start| adds_option(facts, start));
    if min.is_some() != max.is_some() {
        let is_certain = is_stock && tests_both("$DEFINED_XMX", "$DEFINED_XMS");
        add("cassandra-env.sh needs -Xms and -Xmx together", "set or unset both", is_certain);
    }
    if young.is_some() && max.is_none() {
        let is_certain = is_stock && tests_both("$DEFINED_XMN", "$DEFINED_XMX");
        add("cassandra-env.sh needs -Xms and -Xmx if -Xmn is set", "set both", is_certain);
    }
    if young.is_some() && options.contains(&G1) && tests_both("$DEFINED_XMN", "$USING_G1") {
        // Older scripts only warn.
        add("cassandra-env.sh may refuse -Xmn with G1", "remove -Xmn", false);
    }
    if let Some((min, max)) = min.zip(max)
        && parse_size(min).zip(parse_size(max)).is_some_and(|(min, max)| min > max)
    {
        add(&format!("-Xms{min} is larger than -Xmx{max}"), "set both", is_stock);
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
