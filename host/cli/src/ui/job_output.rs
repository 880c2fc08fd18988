//! Prints what the nodes of a job printed, or where to find it, when the job has ended.
use crate::{
    invoked_name::ProgramName,
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_journal::JobView;
use quorate_ports::OutputStream;
use quorate_ring::NodeId;
use quorate_store::{Home, output_path};
use quorate_views::FoldedOutput;
use std::{
    env,
    fs::File,
    io::{self, Read},
    path::Path,
};

const STREAMS: [(OutputStream, &str); 2] =
    [(OutputStream::Stdout, ""), (OutputStream::Stderr, " (standard error)")];

/// Prints the folded output of a job that affects no client: such a job is run for its answer. The
/// output of any other job is a by-product, so only the command that shows it is named.
pub(crate) fn print_job_output(home: &Home, view: &JobView) {
    // Programs read the standard output of cstar and cstarpar.
    let program = ProgramName::from_args(&Vec::from_iter(env::args_os().take(1)));
    if view.job.end().is_none() || program != ProgramName::Quorate {
        return;
    }
    let job = &view.definition.job;
    let path = |node: NodeId, stream| output_path(home, job, view.key(node), stream);
    if view.job.policy().affects_clients() {
        let is_used = |node, stream| path(node, stream).metadata().is_ok_and(|it| it.len() > 0);
        let has_output = |node: &NodeId| STREAMS.iter().any(|(stream, _)| is_used(*node, *stream));
        if view.definition.targets.iter().any(has_output) {
            print_line(&format!("see the nodes' output with `quorate logs {job}`"));
        }
        return;
    }
    let mut is_shortened = false;
    for (stream, label) in STREAMS {
        match FoldedOutput::new(view, label, |node, max| read_head(&path(node, stream), max)) {
            Ok(folded) => {
                folded.lines.iter().for_each(|line| print_line(line));
                is_shortened |= folded.is_shortened;
            }
            Err(error) => eprint_line(&format!("quorate: {error}")),
        }
    }
    if is_shortened {
        print_line(&format!("output shortened; see all of it with `quorate logs {job}`"));
    }
}

/// Reads the first bytes of a file. A node on which nothing ran has no file.
fn read_head(path: &Path, max_bytes: usize) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    match File::open(path).and_then(|file| file.take(max_bytes as u64).read_to_end(&mut bytes)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(format!("cannot read {}: {error}", path.display()))
        }
        _ => Ok(bytes),
    }
}
