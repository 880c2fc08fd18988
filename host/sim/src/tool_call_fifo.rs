//! How the shell scripts on a node's PATH reach the simulator without starting another program.
//!
//! A script takes a slot by creating `SLOT.call`, and writes its arguments there, separated by NUL.
//! It then sends `TOOL NODE SLOT` to the simulation's one FIFO for requests; so short a line is
//! atomic. The simulator opens the slot's files and frees their names for the next call. Later it
//! replaces the arguments with commands that print the answer, and writes a line to the FIFO
//! `SLOT.ready`.
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::{ffi::OsStrExt, fs::FileExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::fs::{CWD, Mode, mkfifoat};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::unix::pipe;
use tokio::task::JoinSet;

use crate::shared_state::World;
use crate::{
    SimError, cqlsh, nodetool, port_tools, service_systemctl, sstableloader, sstablescrub,
};

/// Longer output follows the commands as it is, because a shell would take long to parse it.
const MAX_QUOTED_BYTES: usize = 16 * 1024;

/// Where the calls of the scripts under `root` arrive.
pub(crate) fn request_fifo(root: &Path) -> PathBuf {
    root.join("requests")
}

/// Where the files of the calls lie.
pub(crate) fn calls_folder(root: &Path) -> PathBuf {
    root.join("calls")
}

/// The open end of the request FIFO.
pub(crate) struct RequestFifo(pipe::Receiver);

impl RequestFifo {
    /// Makes the FIFO and opens it; it never sees an end, because it is open for writing here too.
    pub(crate) fn open(root: &Path) -> Result<Self, SimError> {
        let path = request_fifo(root);
        fs::create_dir(calls_folder(root))
            .map_err(SimError::io("can't make the folder for calls"))?;
        make_fifo(&path).map_err(SimError::io("can't make the FIFO for requests"))?;
        let receiver = pipe::OpenOptions::new().read_write(true).open_receiver(&path);
        receiver.map(Self).map_err(SimError::io("can't open the FIFO for requests"))
    }

    /// Answers every call until this task is ended.
    pub(crate) async fn serve(self, world: Arc<World>) {
        let mut lines = BufReader::new(self.0).split(b'\n');
        let mut calls = JoinSet::new();
        loop {
            tokio::select! {
                line = lines.next_segment() => match line {
                    Ok(Some(line)) => {
                        calls.spawn(answer(Arc::clone(&world), line));
                    }
                    Ok(None) | Err(_) => return,
                },
                Some(_) = calls.join_next() => {}
            }
        }
    }
}

fn make_fifo(path: &Path) -> io::Result<()> {
    Ok(mkfifoat(CWD, path, Mode::RUSR | Mode::WUSR)?)
}

/// A call whose caller is gone has nobody to be told of an error, so errors end it silently; its
/// order stands.
async fn answer(world: Arc<World>, line: Vec<u8>) -> io::Result<()> {
    let call = parse(&line).filter(|(_, node, _)| *node < world.machines.len());
    let (tool, node, slot) = call.ok_or(io::ErrorKind::InvalidInput)?;
    let [call_path, ready_path] =
        ["call", "ready"].map(|kind| calls_folder(&world.root).join(format!("{slot}.{kind}")));
    let mut call = File::options().read(true).write(true).open(&call_path)?;
    let ready = pipe::OpenOptions::new().open_sender(&ready_path);
    fs::remove_file(&ready_path)?;
    make_fifo(&ready_path)?;
    fs::remove_file(&call_path)?;
    let mut argv = Vec::new();
    call.read_to_end(&mut argv)?;
    let argv: Vec<String> = match argv.strip_suffix(&[0]) {
        Some(argv) => argv
            .split(|byte| *byte == 0)
            .map(|word| String::from_utf8_lossy(word).into_owned())
            .collect(),
        None => Vec::new(),
    };
    let reply = match tool.as_str() {
        "nodetool" => nodetool::run(&world, node, &argv).await,
        "nodetool-launcher" => nodetool::launcher_arguments(&world, node, &argv),
        "cqlsh" => cqlsh::run(&world, node, &argv),
        "sstableloader" => sstableloader::run(&world, &argv),
        "sstablescrub" => sstablescrub::run(&world, node, &argv).await,
        "ss" => port_tools::ss(&world, node, &argv),
        "nc" => port_tools::nc(&world, node, &argv),
        "service" => service_systemctl::service(&world, node, &argv).await,
        _ => service_systemctl::systemctl(&world, node, &argv).await,
    };
    let (out, appended) = match reply.out.len() {
        ..MAX_QUOTED_BYTES => (print_command(&reply.out), &[][..]),
        length => (format!("tail -c {length} <&4").into_bytes(), &reply.out[..]),
    };
    let (err, exit) = (print_command(reply.err.as_ref()), format!(" >&2\nexit {}\n", reply.code));
    let commands = [&out[..], b"\n", &err, exit.as_bytes(), appended].concat();
    call.write_all_at(&commands, 0)?;
    call.set_len(commands.len() as u64)?;
    ready?.write_all(b"\n").await
}

/// Returns the shell command that prints `bytes`. A word cannot hold NUL, so the format has those.
fn print_command(bytes: &[u8]) -> Vec<u8> {
    let words = Vec::from_iter(bytes.split(|byte| *byte == 0).map(quoted_bytes));
    let format = vec!["%s"; words.len()].join(r"\000");
    [format!("printf '{format}' ").into_bytes(), words.join(&b' ')].concat()
}

fn parse(line: &[u8]) -> Option<(String, usize, u32)> {
    let line = String::from_utf8(line.to_vec()).ok()?;
    let mut words = line.split(' ');
    let (tool, node, slot) = (words.next()?, words.next()?, words.next()?);
    Some((tool.to_owned(), node.parse().ok()?, slot.parse().ok()?))
}

/// `path` as one word of a shell.
pub(crate) fn quoted(path: &Path) -> Vec<u8> {
    quoted_bytes(path.as_os_str().as_bytes())
}

fn quoted_bytes(bytes: &[u8]) -> Vec<u8> {
    let parts = Vec::from_iter(bytes.split(|byte| *byte == b'\''));
    [b"'", &parts.join(&br"'\''"[..])[..], b"'"].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_that_are_no_calls_are_refused() {
        assert_eq!(parse(b"nodetool 3 4711"), Some(("nodetool".to_owned(), 3, 4711)));
        assert_eq!(parse(b"nodetool x 4711"), None);
        assert_eq!(parse(b"nodetool 3"), None);
        assert_eq!(parse(b"\xff 3 1"), None);
    }

    #[test]
    fn every_byte_is_printed_as_it_is() {
        let bytes = Vec::from_iter((0..=255).chain([0, b'7', 0]));
        let command = print_command(&bytes);
        let mut shell = std::process::Command::new("/bin/sh");
        let output = shell.arg("-c").arg(std::ffi::OsStr::from_bytes(&command)).output().unwrap();
        assert_eq!(output.stdout, bytes);
    }

    #[test]
    fn quotes_in_a_path_stay_inside_its_word() {
        assert_eq!(quoted(Path::new("/a'b c")), br"'/a'\''b c'");
    }
}
