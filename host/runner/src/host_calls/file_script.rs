//! The node's side of the `files` calls: builds the script `files.sh`, parses its reports, and
//! fetches the copies that it makes of files that are read.
use super::{
    call_error,
    driver_link::{DriverLink, DriverMessage},
    node_access::NodeAccess,
};
use crate::action_io::upload_content::sha256;
use quorate_contract::FileFacts;
use quorate_ports::{ActionOutcome, CallError, DirectoryLimits, Exit, Program, Query, Secret};
use std::{sync::LazyLock, time::Duration};

/// How long one try to fetch a copy may take.
const FETCH_TIMEOUT: Duration = Duration::from_secs(120);

/// The number of bytes of error output that a fetch may print.
const MAX_ERROR_BYTES: usize = 4 << 10;

/// The size of the largest file that a component can read.
pub(crate) const MAX_READ_BYTES: u64 = 16 << 20;

/// Returns the script, stripped of comments and indentation.
fn script_text() -> &'static str {
    static TEXT: LazyLock<String> = LazyLock::new(|| {
        let lines = include_str!("files.sh").lines().map(str::trim_start);
        lines.filter(|l| !l.starts_with('#')).flat_map(|l| [l, "\n"]).collect()
    });
    &TEXT
}

/// Returns the script with these arguments.
pub(super) fn program(args: Vec<String>) -> Program {
    Program::Script { text: script_text().into(), interpreter: String::new(), args }
}

/// Returns the query that prints a file. A file that grows meanwhile may exceed `max_bytes` by one.
pub(super) fn print_query(path: &str, max_bytes: u64, limits: &DirectoryLimits) -> Query {
    let argv = ["sh", "-c", script_text(), "sh", "print", path, &format!("most={max_bytes}")];
    Query {
        argv: argv.into_iter().map(str::to_owned).chain(limits.words()).collect(),
        timeout: FETCH_TIMEOUT,
        max_output_bytes: MAX_ERROR_BYTES + max_bytes as usize,
        private_files: Vec::new(),
    }
}

/// Returns the error that a failure of the script stands for.
pub(super) fn script_error(stderr: &[u8], exit: Exit) -> CallError {
    let code = match exit {
        DirectoryLimits::EXCEEDED => return CallError::Denied(failure_text(stderr, exit)),
        Exit::Code(3) => "absent",
        Exit::Code(4) => "too-large",
        Exit::Code(5) => "changed",
        Exit::Code(_) | Exit::Signal(_) => "file",
    };
    call_error(code, failure_text(stderr, exit))
}

/// The script's report on a file.
pub(crate) struct FileReport {
    pub(crate) facts: FileFacts,
    /// For a read, the path of the copy. For a write, empty if the file had the content already.
    pub(crate) remark: String,
}

impl FileReport {
    /// Parses the script's outcome. Returns `None` if there is no file to report on.
    pub(crate) fn from_outcome(outcome: &ActionOutcome) -> Result<Option<Self>, CallError> {
        if outcome.exit != Exit::Code(0) {
            return Err(script_error(&outcome.stderr.head, outcome.exit));
        }
        if outcome.stdout.head.is_empty() {
            return Ok(None);
        }
        let unparsable =
            || call_error("file", "cannot parse the file's metadata from the node".into());
        Self::parse(&outcome.stdout.head).map(Some).ok_or_else(unparsable)
    }

    fn parse(printed: &[u8]) -> Option<Self> {
        let fields: Vec<&str> = std::str::from_utf8(printed).ok()?.split('\0').collect();
        let [path, sha256, size, mode, modified, replaceable, remark, ""] = fields[..] else {
            return None;
        };
        let seconds = modified.parse::<i64>().ok()?.max(0).unsigned_abs();
        let facts = FileFacts {
            path: path.into(),
            sha256: (!sha256.is_empty()).then(|| sha256.into()),
            size: size.parse().ok()?,
            mode: format!("{mode:0>3}"),
            modified_ms: seconds.saturating_mul(1000),
            replaceable: replaceable.parse().ok()?,
        };
        Some(Self { facts, remark: remark.into() })
    }

    /// Fetches the content of a file that was read, up to `max_bytes`. The journal says that the
    /// read succeeded, so the component cannot get an error: if the copy is gone, the run ends
    /// here.
    pub(crate) async fn fetch_content(
        &self,
        access: &NodeAccess,
        link: &DriverLink,
        max_bytes: u64,
    ) -> Secret {
        let why = match self.read_copy(access, max_bytes).await {
            Ok(content) => return content,
            Err(why) => why,
        };
        let path = &self.facts.path;
        let text = format!("cannot fetch the node's saved copy of {path}: {why}");
        link.end_run(DriverMessage::AbortRun(access.node, "copy-gone", text)).await
    }

    async fn read_copy(&self, access: &NodeAccess, max_bytes: u64) -> Result<Secret, String> {
        let target = access.relocate_target().await.map_err(|error| error.to_string())?;
        let query = Query {
            argv: vec!["cat".into(), self.remark.clone()],
            timeout: FETCH_TIMEOUT,
            max_output_bytes: MAX_ERROR_BYTES.max(max_bytes as usize),
            private_files: Vec::new(),
        };
        let answer =
            access.retry_until_reached(|| access.transport.query(&target, query.clone())).await;
        let answer = answer.map_err(|error| error.to_string())?;
        if answer.exit != Exit::Code(0) {
            return Err(failure_text(&answer.stderr, answer.exit));
        }
        match self.facts.sha256 == Some(sha256(&answer.stdout)) {
            true => Ok(Secret::new(answer.stdout)),
            false => Err(format!("{} has been changed", self.remark)),
        }
    }
}

fn failure_text(stderr: &[u8], exit: Exit) -> String {
    match String::from_utf8_lossy(stderr).trim() {
        "" => format!("the work on the file ended with {exit}"),
        text => text.replace('\n', "; "),
    }
}
