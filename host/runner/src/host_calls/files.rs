//! The node's side of `files`: the script, what the script tells, and the copies that it keeps.
use super::{
    access::NodeAccess,
    link::{DriverLink, Note},
    other,
};
use crate::uploads::sha256;
use quorate_contract::FileFacts;
use quorate_ports::{ActionOutcome, CallError, Exit, Program, Query, Secret};
use std::time::Duration;

/// How long one try to fetch a copy may take.
const FETCH: Duration = Duration::from_secs(120);

/// Bytes of errors that a fetch may print.
const ERRORS: usize = 4 << 10;

/// The script with these arguments, without its comments and indentation.
pub(super) fn program(args: Vec<String>) -> Program {
    let lines = include_str!("files.sh").lines().map(str::trim_start);
    let text: String = lines.filter(|l| !l.starts_with('#')).flat_map(|l| [l, "\n"]).collect();
    Program::Script { text: text.into(), interpreter: String::new(), args }
}

/// What the script tells of a file.
pub(crate) struct Report {
    pub(crate) facts: FileFacts,
    /// Of a read, the path of the copy. Of a write, empty where the file had the content already.
    pub(crate) remark: String,
}

impl Report {
    /// Reads the script's end; none: there is no file to tell of.
    pub(crate) fn of(outcome: &ActionOutcome) -> Result<Option<Self>, CallError> {
        let code = match outcome.exit {
            Exit::Code(0) if outcome.stdout.head.is_empty() => return Ok(None),
            Exit::Code(0) => {
                let unread = || other("file", "the node's facts of the file can't be read".into());
                return Self::parse(&outcome.stdout.head).map(Some).ok_or_else(unread);
            }
            Exit::Code(3) => "absent",
            Exit::Code(4) => "too-large",
            Exit::Code(5) => "changed",
            Exit::Code(_) | Exit::Signal(_) => "file",
        };
        Err(other(code, complaint(&outcome.stderr.head, outcome.exit)))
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

    /// The content of a file that was read, of at most so many bytes. The journal says that the
    /// read went well, so the component can't be told an error: without the copy the run ends here.
    pub(crate) async fn fetch(&self, access: &NodeAccess, link: &DriverLink, most: u64) -> Secret {
        let why = match self.copy_of(access, most).await {
            Ok(content) => return content,
            Err(why) => why,
        };
        let path = &self.facts.path;
        let text = format!("the run has read {path}, and the node doesn't give its copy: {why}");
        link.end_run(Note::CutShort(access.node, "copy-gone", text)).await
    }

    async fn copy_of(&self, access: &NodeAccess, most: u64) -> Result<Secret, String> {
        let target = access.target_again().await.map_err(|error| error.to_string())?;
        let query = Query {
            argv: vec!["cat".into(), self.remark.clone()],
            timeout: FETCH,
            max_output: ERRORS.max(most as usize),
            private: Vec::new(),
        };
        let answer = access.insist(|| access.transport.query(&target, query.clone())).await;
        let answer = answer.map_err(|error| error.to_string())?;
        if answer.exit != Exit::Code(0) {
            return Err(complaint(&answer.stderr, answer.exit));
        }
        match self.facts.sha256 == Some(sha256(&answer.stdout)) {
            true => Ok(Secret::new(answer.stdout)),
            false => Err(format!("{} has been changed", self.remark)),
        }
    }
}

fn complaint(stderr: &[u8], exit: Exit) -> String {
    match String::from_utf8_lossy(stderr).trim() {
        "" => format!("the work on the file ended with {exit}"),
        said => said.replace('\n', "; "),
    }
}
