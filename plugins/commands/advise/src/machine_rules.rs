//! The rules about one node's machine: its kernel, its memory and its disks.
use crate::{
    rule::Rule,
    verdicts::{NODES, Verdicts, shell_word},
};
use quorate_drift::{Configuration, Part};
use quorate_lifecycle::{DirectorySettings, ScriptReport};
use quorate_membership::text::bytes;
use quorate_sdk::{Failure, Host, Node, PeerScript};
use std::collections::BTreeSet;

/// The end of the script that reads the configuration.
pub(crate) const SCRIPT: &str = concat!(include_str!("disks.sh"), include_str!("machine.sh"));
/// The script for directories that `machine.sh` has not guessed.
pub(crate) const DISKS_SCRIPT: &str = concat!(include_str!("disks.sh"), "disks \"$@\"\n");

/// The limits below which Cassandra warns at its start.
const MIN_MAP_COUNT: u64 = 1_048_575;
const MIN_OPEN_FILES: u64 = 10_000;
const MAX_DISK_PERCENT: u64 = 80;

pub(crate) fn check<H: Host + PeerScript>(
    node: &Node<H>,
    found: &Configuration,
    verdicts: &mut Verdicts,
) {
    check_kernel(&found.report, verdicts);
    match found.gaps.iter().find(|gap| gap.part == Part::Process) {
        Some(gap) => verdicts.skip(&[Rule::Heap, Rule::OpenFiles], &gap.why),
        None => {
            check_heap(found, verdicts);
            check_open_files(&found.report, verdicts);
        }
    }
    match read_disks(node, found) {
        Ok(report) => {
            check_space(&report, verdicts);
            check_snapshots(&report, verdicts);
        }
        Err(failure) => verdicts.skip(&[Rule::DiskSpace, Rule::OldSnapshots], failure.message),
    }
}

/// Finds a value in the lines `PATH:VALUE` that grep prints.
fn kernel_setting(report: &ScriptReport, name: &str) -> Option<u64> {
    let path = format!("/sys/vm/{name}:");
    report.0.lines().find_map(|line| line.rsplit_once(&path)?.1.parse().ok())
}

fn check_kernel(report: &ScriptReport, verdicts: &mut Verdicts) {
    match (report.number("swap"), kernel_setting(report, "swappiness")) {
        (Some(0), _) | (Some(_), Some(0 | 1)) => {}
        (Some(kibibytes), Some(swappiness)) => verdicts.fault(
            Rule::Swap,
            "",
            "swap is on, so a node can become very slow without counting as down",
            format!("{} of swap, vm.swappiness {swappiness}", bytes(kibibytes << 10)),
            format!("`quorate run --sudo --command 'swapoff -a' {NODES}`, and edit /etc/fstab"),
        ),
        _ => verdicts.skip(&[Rule::Swap], "cannot read the size of the swap from /proc"),
    }
    match kernel_setting(report, "max_map_count") {
        Some(MIN_MAP_COUNT..) => {}
        Some(count) => verdicts.fault(
            Rule::MaxMapCount,
            "",
            format!("vm.max_map_count is below {MIN_MAP_COUNT}, so Cassandra can fail as it grows"),
            format!("vm.max_map_count {count}"),
            format!(
                "`quorate run --sudo --command 'sysctl -w vm.max_map_count={MIN_MAP_COUNT}' \
                 {NODES}`, and save that in /etc/sysctl.d"
            ),
        ),
        None => verdicts.skip(&[Rule::MaxMapCount], "cannot read vm.max_map_count from /proc"),
    }
}

fn check_open_files(report: &ScriptReport, verdicts: &mut Verdicts) {
    match report.number("open-files") {
        Some(MIN_OPEN_FILES..) => {}
        Some(limit) => verdicts.fault(
            Rule::OpenFiles,
            "",
            format!("Cassandra may open fewer than {MIN_OPEN_FILES} files, and stops at its limit"),
            format!("the process's limit is {limit}"),
            format!("set LimitNOFILE=100000 for the service, then `quorate restart {NODES}`"),
        ),
        None if report.last_value("open-files") == Some("unlimited") => {}
        None => verdicts.skip(&[Rule::OpenFiles], "cannot read the limits of the process"),
    }
}

fn parse_size(text: &str) -> Option<u64> {
    let units = [("GiB", 30), ("MiB", 20), ("KiB", 10), ("B", 0)];
    units.into_iter().find_map(|(unit, shift)| {
        text.strip_suffix(unit)?.parse::<u64>().ok()?.checked_mul(1 << shift)
    })
}

/// Cassandra also needs memory outside of its heap. Its start script gives the heap half at most.
fn check_heap(found: &Configuration, verdicts: &mut Verdicts) {
    let Some(memory) = found.report.number("memory").map(|kibibytes| kibibytes << 10) else {
        return verdicts.skip(&[Rule::Heap], "cannot read the size of the memory from /proc");
    };
    let sides = found.settings.get("-Xmx").into_iter().flat_map(|it| [&it.running, &it.file]);
    match sides.filter_map(|side| parse_size(side.text()?)).max() {
        Some(heap) if heap > memory / 4 * 3 => {
            let half = (memory >> 21).min(31 << 10);
            verdicts.fault(
                Rule::Heap,
                "",
                "the heap may take over 3/4 of the memory, so the kernel can kill Cassandra",
                format!("heap {}, memory {}", bytes(heap), bytes(memory)),
                format!("`quorate configure --jvm=-Xms{half}M --jvm=-Xmx{half}M {NODES}`"),
            );
        }
        Some(_) => {}
        None => verdicts.skip_always(&[Rule::Heap], "the command line has no -Xmx"),
    }
}

/// Returns the output of `disks.sh` for the directories of the node's `cassandra.yaml`.
fn read_disks<H: Host + PeerScript>(
    node: &Node<H>,
    found: &Configuration,
) -> Result<ScriptReport, Failure> {
    let settings = DirectorySettings::parse(found.yaml.text(), &found.paths)?;
    let data = settings.sstables()?.into_iter().map(|path| format!("data:{path}"));
    let wanted = BTreeSet::from_iter(data.chain([format!("commitlog:{}", settings.commitlog()?)]));
    let guessed = found.report.values("directory").map(|it| it.trim_end_matches('/').to_owned());
    if wanted == guessed.collect() {
        return Ok(ScriptReport(found.report.0.clone()));
    }
    let call = node.peer_script(&node.facts().key, DISKS_SCRIPT, wanted);
    Ok(ScriptReport(call.titled("reading the disks").check()?.stdout.text()?))
}

/// Returns the mount point, the used percentage and the free KiB in a line of `df -P`. The names of
/// the device and the mount point may hold blanks.
fn parse_df_line(line: &str) -> Option<(&str, u64, u64)> {
    let (numbers, _) = line.split_once("% ")?;
    let mut words = numbers.split_whitespace().rev();
    let mount_point = line[numbers.len() + 1..].trim_start();
    Some((mount_point, words.next()?.parse().ok()?, words.next()?.parse().ok()?))
}

fn check_space(report: &ScriptReport, verdicts: &mut Verdicts) {
    let lines = report.0.lines().skip_while(|line| *line != "df");
    let mut disks = Vec::from_iter(lines.filter_map(parse_df_line));
    disks.sort_unstable();
    disks.dedup_by_key(|(mount_point, ..)| *mount_point);
    if disks.is_empty() || report.last_value("df-failed").is_some() {
        verdicts.skip(&[Rule::DiskSpace], "df cannot read each directory; try --sudo");
    }
    for (mount_point, percent, free) in disks.into_iter().filter(|it| it.1 > MAX_DISK_PERCENT) {
        verdicts.fault(
            Rule::DiskSpace,
            mount_point,
            format!("{mount_point} is over {MAX_DISK_PERCENT} % full, so compactions can fail"),
            format!("{percent} % used, {} free", bytes(free << 10)),
            format!(
                "look for old snapshots with `quorate list-snapshots {NODES}`, or `quorate grow`"
            ),
        );
    }
}

fn check_snapshots(report: &ScriptReport, verdicts: &mut Verdicts) {
    if let Some(path) = report.last_value("closed") {
        verdicts.skip(&[Rule::OldSnapshots], format!("cannot read {path}; use --sudo"));
    }
    for tag in BTreeSet::from_iter(report.values("snapshot")) {
        verdicts.fault(
            Rule::OldSnapshots,
            tag,
            format!("the snapshot {tag} is over 30 days old, and keeps replaced SSTables on disk"),
            "see `quorate list-snapshots`",
            format!("`quorate clear-snapshots --tag {} {NODES}`", shell_word(tag)),
        );
    }
}
