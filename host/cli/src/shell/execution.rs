//! Runs one line on its sites, in parallel, after the confirmations that it needs.
use super::{
    children::{self, Children, signal_exit_code},
    line::{Line, YES_ALL},
    output::{Output, report, tell},
    preparation::{PreparedLine, prepare},
    servers::{ALL, Selection},
};
use crate::{consent::ask_for_name, error_output::ExitStatus, exit_code::more_severe};
use quorate_engine::EngineError;
use rustix::process::Signal;
use std::{
    io::{self, Write},
    process::Stdio,
    sync::mpsc::{Receiver, RecvTimeoutError, channel},
    thread,
    time::{Duration, Instant},
};
use tokio::runtime::Handle;

/// The interval at which a wait for the sites checks for Ctrl-C.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The time that a change waits for other servers, so that all questions come before it begins.
const GATHER_TIME: Duration = Duration::from_secs(1);

/// The exit codes which promise that nothing was touched.
const UNTOUCHED_CODES: [u8; 2] = [ExitStatus::Usage as u8, ExitStatus::NotStarted as u8];

/// The stack of a thread that parses command lines: as much as a main thread has.
pub(super) const STACK_BYTES: usize = 8 << 20;

/// The source of confirmations for production clusters.
#[derive(Clone, Debug)]
pub(super) enum Confirmation {
    /// The operator types each name.
    Typed,
    /// A script may change the clusters of `--confirm`.
    Given(Vec<String>),
}

/// The run of one line.
pub(super) struct Execution<'a> {
    pub(super) line: &'a Line,
    pub(super) children: &'a Children,
    pub(super) confirmation: &'a Confirmation,
    /// Further lines may follow. A key on the live board would end a line before its job.
    pub(super) is_script: bool,
    pub(super) runtime: &'a Handle,
}

/// The name of a site, and the result of preparing the line for it.
type Preparation = (String, Result<PreparedLine, EngineError>);

impl Execution<'_> {
    /// Runs the line. Returns the most severe exit code.
    pub(super) fn run(&self, selections: Vec<Selection>) -> u8 {
        // `@*` is labelled even with one server, so that a script's output keeps its form.
        let is_alone = selections.len() == 1 && self.line.servers.iter().all(|it| it != ALL);
        let (arrivals, output) = (self.prepare_all(selections, is_alone), Output::new(self.line));
        thread::scope(|scope| {
            let (mut code, mut runs, mut is_touched) = (0, Vec::new(), false);
            while let Some(batch) = self.next_batch(&arrivals, is_alone, &mut code) {
                if let Err(error) = self.confirm_all(&batch, is_alone, &output) {
                    let error = if runs.is_empty() { error } else { error.others_started() };
                    code = more_severe(code, report(&error, None));
                    break;
                }
                for prepared in batch {
                    let (output, is_change) = (&output, prepared.is_change);
                    let run = scope.spawn(move || {
                        let label = (!is_alone).then_some(prepared.selection.site.name.as_str());
                        let result = self.run_child(&prepared, label, output);
                        result.unwrap_or_else(|error| report(&error, label))
                    });
                    runs.push((run, is_change));
                }
            }
            for (run, is_change) in runs {
                let own = run.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
                is_touched |= is_change && !UNTOUCHED_CODES.contains(&own);
                code = more_severe(code, own);
            }
            match is_touched && UNTOUCHED_CODES.contains(&code) {
                true => ExitStatus::NodeFailed as u8,
                false => code,
            }
        })
    }

    /// Prepares the line on a thread for each site. The thread of a hung server is left behind.
    fn prepare_all(&self, selections: Vec<Selection>, is_alone: bool) -> Receiver<Preparation> {
        let (sender, arrivals) = channel();
        for selection in selections {
            let (line, runtime) = (self.line.clone(), self.runtime.clone());
            let (name, own_sender) = (selection.site.name.clone(), sender.clone());
            let work = move || {
                let name = selection.site.name.clone();
                let _ = own_sender.send((name, prepare(&line, selection, is_alone, &runtime)));
            };
            if let Err(error) = thread::Builder::new().stack_size(STACK_BYTES).spawn(work) {
                let _ = sender.send((name, Err(EngineError::not_started(error))));
            }
        }
        arrivals
    }

    /// Waits for sites that are ready, and reports those that failed in `code`. Returns `None`
    /// after the last site, or after Ctrl-C.
    fn next_batch(
        &self,
        arrivals: &Receiver<Preparation>,
        is_alone: bool,
        code: &mut u8,
    ) -> Option<Vec<PreparedLine>> {
        let (mut batch, mut deadline) = (Vec::new(), None);
        while deadline.is_none_or(|deadline| Instant::now() < deadline) {
            match arrivals.recv_timeout(POLL_INTERVAL) {
                Err(RecvTimeoutError::Disconnected) => break,
                _ if self.children.is_interrupted() => {
                    *code = more_severe(*code, signal_exit_code(Signal::INT));
                    return None;
                }
                Ok((_, Ok(prepared))) => {
                    let wait = if prepared.is_change { GATHER_TIME } else { Duration::ZERO };
                    deadline.get_or_insert(Instant::now() + wait);
                    batch.push(prepared);
                }
                Ok((name, Err(error))) => {
                    *code =
                        more_severe(*code, report(&error, (!is_alone).then_some(name.as_str())));
                }
                Err(RecvTimeoutError::Timeout) => {}
            }
        }
        batch.sort_by(|one, other| one.selection.site.name.cmp(&other.selection.site.name));
        (!batch.is_empty()).then_some(batch)
    }

    /// Gets every confirmation that these sites need, and then opens the line's file.
    fn confirm_all(
        &self,
        batch: &[PreparedLine],
        is_alone: bool,
        output: &Output<'_>,
    ) -> Result<(), EngineError> {
        if !is_alone && !self.line.yes_all && batch.iter().any(|it| it.is_change) {
            let text = format!("`{}` is a change on several servers", self.line.verb());
            return Err(EngineError::usage(text).hint(format!("if you mean that, add {YES_ALL}")));
        }
        for prepared in batch.iter().filter(|it| !it.production.clusters.is_empty()) {
            let _silence = output.lock();
            self.confirm(prepared)?;
        }
        output.open()
    }

    fn confirm(&self, prepared: &PreparedLine) -> Result<(), EngineError> {
        let PreparedLine { selection, production, plan, .. } = prepared;
        let names = Vec::from_iter(production.clusters.iter().map(String::as_str));
        if let Confirmation::Given(given) = self.confirmation
            && let Some(name) = names.iter().find(|name| given.iter().all(|it| it != *name))
        {
            return Err(EngineError::usage(format!("{name} is a production cluster"))
                .hint(format!("to let this script change it, add --confirm {}", names.join(","))));
        }
        let (verb, site) = (self.line.verb(), &selection.site.name);
        tell(&format!("PRODUCTION: `{verb}` will change {} (@{site})", names.join(", ")));
        production.details.iter().for_each(|text| tell(&format!("  {text}")));
        if let Some(words) = plan {
            tell("");
            let mut command = children::command(selection, words);
            let code = self.children.wait(self.children.spawn(command.stdout(io::stderr()))?)?;
            if code != 0 {
                let text = format!("`{verb}` was not run, because its plan failed");
                return Err(if code == ExitStatus::Usage as u8 {
                    EngineError::usage(text)
                } else {
                    EngineError::not_started(text)
                });
            }
            tell("");
        }
        if matches!(self.confirmation, Confirmation::Typed) && !prepared.asks_itself {
            names.into_iter().try_for_each(ask_for_name)?;
        }
        Ok(())
    }

    fn run_child(
        &self,
        prepared: &PreparedLine,
        label: Option<&str>,
        output: &Output<'_>,
    ) -> Result<u8, EngineError> {
        let words = prepared.words_with_consent(&match self.confirmation {
            Confirmation::Typed => Vec::from_iter(prepared.production.clusters.iter().cloned()),
            Confirmation::Given(names) => names.clone(),
        });
        let (line, mut command) = (self.line, children::command(&prepared.selection, &words));
        if self.is_script {
            command.env("TERM", "dumb");
        }
        if label.is_some() {
            command.stdin(Stdio::null()).stderr(Stdio::piped());
        }
        if line.statement.is_some() {
            command.stdin(Stdio::piped());
        }
        if label.is_some() || !line.greps.is_empty() {
            command.stdout(Stdio::piped());
        } else if let Some(file) = &*output.lock() {
            command.stdout(file.try_clone().map_err(EngineError::not_started)?);
        }
        let mut child = self.children.spawn(&mut command)?;
        let (input, printed, errors) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let copied = thread::scope(|scope| {
            if let Some((mut input, statement)) = input.zip(line.statement.as_ref()) {
                // A child that fails before it reads reports that itself.
                scope.spawn(move || _ = input.write_all(statement.as_bytes()));
            }
            if let Some(errors) = errors {
                scope.spawn(move || output.copy_errors(errors, label));
            }
            printed.map_or(Ok(()), |printed| output.copy(printed, label))
        });
        let code = self.children.wait(child)?;
        Ok(more_severe(code, copied.map_or_else(|error| report(&error, label), |()| 0)))
    }
}
