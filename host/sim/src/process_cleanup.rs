//! Finds and ends the processes that belong to one simulation, and no others: those that carry its
//! root folder in their environment or work inside it. A process that left both behind is no longer
//! recognisable.
use std::fs;
use std::io::BufRead;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use crate::path_shims;

/// The variable of every process of a simulation; its value is the simulation's root folder.
pub(crate) const MARKER: &str = "QUORATE_SIM";

const ROUNDS: u32 = 400;
const PAUSE: Duration = Duration::from_millis(5);

/// The variable of every process of a node; its value is where the node's /proc is made up.
pub(crate) const PROC: &str = "QUORATE_TEST_PROC";

/// The process ids of the simulation in `root`. Processes that have ended but weren't collected yet
/// aren't among them.
pub(crate) fn list(root: &Path) -> Vec<u32> {
    find_marked(MARKER, root, root)
}

/// Returns the processes that have this variable or whose working directory is inside `place`.
fn find_marked(variable: &str, value: &Path, place: &Path) -> Vec<u32> {
    let mut marker = format!("{variable}=").into_bytes();
    marker.extend_from_slice(value.as_os_str().as_bytes());
    let own = std::process::id();
    let Ok(entries) = fs::read_dir("/proc") else {
        return Vec::new();
    };
    entries
        .flatten()
        .filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok())
        .filter(|pid| *pid != own)
        .filter(|pid| {
            let folder = Path::new("/proc").join(pid.to_string());
            let marked = fs::read(folder.join("environ")).is_ok_and(|environment| {
                BufRead::split(&environment[..], 0)
                    .map_while(Result::ok)
                    .any(|variable| variable == marker)
            });
            marked || fs::read_link(folder.join("cwd")).is_ok_and(|cwd| cwd.starts_with(place))
        })
        .collect()
}

/// Kills them all, and those that they start meanwhile. Returns those that are still there after
/// two seconds.
pub(crate) fn kill_all(root: &Path) -> Vec<u32> {
    kill_until_gone(|| list(root))
}

/// Like [`kill_all`], for the processes of one node.
pub(crate) fn kill_node(root: &Path, node: usize) -> Vec<u32> {
    let files = crate::proc_and_mounts::proc(root, node);
    kill_until_gone(|| find_marked(PROC, &files, &path_shims::home(root, node)))
}

fn kill_until_gone(all: impl Fn() -> Vec<u32>) -> Vec<u32> {
    for _ in 0..ROUNDS {
        let pids = all();
        if pids.is_empty() {
            return pids;
        }
        for pid in pids.iter().filter_map(|pid| Pid::from_raw(pid.cast_signed())) {
            // It may be gone already.
            let _ = kill_process(pid, Signal::KILL);
        }
        std::thread::sleep(PAUSE);
    }
    all()
}

/// Sends a signal to a process group. That the group is gone already is no error.
pub(crate) fn signal_group(signal: Signal, group: u32) {
    if let Some(group) = Pid::from_raw(group.cast_signed()) {
        let _ = kill_process_group(group, signal);
    }
}
