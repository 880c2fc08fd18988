//! What `/proc` shows of a node's Cassandra and of its kernel, with [`SimSpec::shows_processes`].
//!
//! [`SimSpec::shows_processes`]: crate::SimSpec::shows_processes
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};
use std::{fs, io};

use crate::disk::NodeDisk;
use crate::sim_spec::SimRelease;

/// Processes get ids from here on, so that a restart shows a new one.
const FIRST_PID: u64 = 1000;

/// Writes the kernel's files of a machine that is well set up. It has booted in 1970.
pub(crate) fn write_kernel_files(proc: &Path) -> io::Result<()> {
    fs::create_dir_all(proc.join("sys/vm"))?;
    [
        ("stat", "btime 0\n"),
        ("meminfo", "MemTotal:       16777216 kB\nSwapTotal:             0 kB\n"),
        ("sys/vm/swappiness", "60\n"),
        ("sys/vm/max_map_count", "1048575\n"),
    ]
    .into_iter()
    .try_for_each(|(name, text)| fs::write(proc.join(name), text))
}

/// Shows a process that has started now, with the options of the node's files.
pub(crate) fn show(proc: &Path, disk: &NodeDisk, version: SimRelease) -> io::Result<()> {
    hide(proc)?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let ticks = now.as_millis() as u64 / 10;
    let pid = FIRST_PID + ticks % 4_000_000;
    let directory = proc.join(pid.to_string());
    fs::create_dir(&directory)?;
    let home = disk.home().display();
    let mut words = vec!["java".to_owned()];
    words.extend(disk.jvm_options(version));
    words.extend([
        format!("-Dcassandra.logdir={home}/logs"),
        format!("-Dcassandra.storagedir={home}/data"),
        "-cp".into(),
        format!("{home}/conf:{home}/lib/apache-cassandra-{version}.jar"),
        "org.apache.cassandra.service.CassandraDaemon\0".into(),
    ]);
    // The 22nd field is the time of the start.
    fs::write(directory.join("stat"), format!("{pid} (java) S {}{ticks} 0\n", "0 ".repeat(18)))?;
    fs::write(directory.join("limits"), "Max open files  100000  100000  files\n")?;
    fs::write(directory.join("cmdline"), words.join("\0"))
}

/// Removes the process, if there is one.
pub(crate) fn hide(proc: &Path) -> io::Result<()> {
    for entry in fs::read_dir(proc)? {
        let entry = entry?;
        if entry.file_name().to_string_lossy().parse().is_ok_and(|pid: u64| pid >= FIRST_PID) {
            fs::remove_dir_all(entry.path())?;
        }
    }
    Ok(())
}
