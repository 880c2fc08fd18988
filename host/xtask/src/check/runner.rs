//! Runs suites, several at once where the cores allow, and records their results.
use super::{
    inputs::SourceDigests,
    records::{Records, SuiteResult, SuiteState},
    report,
    shell::Shell,
    suites::{Need, SOAK, Suite},
    tally::Tally,
};
use crate::dev_build::succeeds;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fs::{self, File},
    io::{self, Read},
    os::unix::fs::DirBuilderExt,
    process::Child,
    thread,
    time::{Duration, Instant},
};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Selects the seeds of a soak suite.
const SOAK_ROUND: &str = "QUORATE_SOAK_ROUND";

/// The surroundings of a run.
pub(super) struct Runner<'a> {
    pub(super) shell: &'a Shell,
    pub(super) records: &'a Records,
    pub(super) needs: &'a BTreeMap<String, Need>,
}

/// A suite that is to run.
struct Task<'a> {
    suite: &'a Suite,
    state: &'a mut SuiteState,
    /// The digest of its inputs, from before anything was built for it.
    digest: u64,
}

/// A running suite. It writes to its log and not to a pipe, so that after Ctrl-C it can still take
/// its servers down.
struct Process<'a> {
    task: Task<'a>,
    child: Child,
    started: Instant,
    /// The log, read as far as it has been printed.
    log: File,
}

impl Runner<'_> {
    /// Runs the suites that have not passed, or with `again` all, and updates their states.
    pub(super) fn run(
        &self,
        suites: &[&Suite],
        states: &mut [SuiteState],
        again: bool,
    ) -> Result<(), String> {
        let _lock = self.records.lock()?;
        let (mut sources, mut waiting) = (SourceDigests::new(&self.shell.root), VecDeque::new());
        for (suite, state) in suites.iter().zip(states) {
            if again || !state.has_passed() {
                waiting.push_back(Task { suite, state, digest: sources.of_suite(suite)? });
            }
        }
        let missing = self.provide(waiting.iter().flat_map(|task| &task.suite.needs));
        let mut running: Vec<Process<'_>> = Vec::new();
        while !waiting.is_empty() || !running.is_empty() {
            while let Some(task) = waiting.pop_front_if(|task| self.has_room(task.suite, &running))
            {
                running.push(self.start(task, &missing)?);
            }
            thread::sleep(POLL_INTERVAL);
            for mut process in std::mem::take(&mut running) {
                let name = &process.task.suite.name;
                match process.poll().map_err(|error| format!("cannot follow {name}: {error}"))? {
                    Some(has_succeeded) => self.finish(process, has_succeeded)?,
                    None => running.push(process),
                }
            }
        }
        Ok(())
    }

    /// Installs the tools of these suites, and builds nothing. This may run beside other suites.
    pub(super) fn install_tools(&self, suites: &[&Suite]) -> Result<(), String> {
        let needs = suites.iter().flat_map(|suite| &suite.needs);
        let missing = self.provide(needs.filter(|name| !self.needs[*name].is_build));
        let names = Vec::from_iter(missing.into_iter().cloned()).join(", ");
        if names.is_empty() { Ok(()) } else { Err(format!("cannot install {names}")) }
    }

    /// Installs or builds each need once. Returns those for which that failed.
    fn provide<'a>(&self, names: impl Iterator<Item = &'a String>) -> BTreeSet<&'a String> {
        let mut seen = BTreeSet::new();
        let is_missing = |name: &&String| {
            let Need { check, run, .. } = &self.needs[*name];
            if check.as_ref().is_some_and(|check| succeeds(&mut self.shell.command(check))) {
                return false;
            }
            println!("==> preparing {name}: {}", run.trim());
            !self.shell.command(run).status().is_ok_and(|status| status.success())
        };
        names.filter(|name| seen.insert(*name)).filter(is_missing).collect()
    }

    fn has_room(&self, suite: &Suite, running: &[Process<'_>]) -> bool {
        let others = running.iter().map(|process| process.task.suite.cores);
        let cores: Option<f64> = others.chain([suite.cores]).sum();
        let fills_idle_time =
            |other: &Suite| other.cores == Some(0.0) && other.level == suite.level;
        running.iter().all(|process| fills_idle_time(process.task.suite))
            || cores.is_some_and(|cores| cores <= self.shell.cores as f64)
    }

    fn start<'a>(
        &self,
        task: Task<'a>,
        missing: &BTreeSet<&String>,
    ) -> Result<Process<'a>, String> {
        let suite = task.suite;
        println!("==> {} (about {} s)", suite.name, suite.seconds);
        self.records.forget(suite)?;
        let mut command = match suite.needs.iter().find(|need| missing.contains(need)) {
            Some(need) => self.shell.command(&format!("echo 'cannot prepare {need}'; false")),
            None => self.shell.command(&suite.run),
        };
        if suite.level == SOAK && std::env::var_os(SOAK_ROUND).is_none() {
            command.env(SOAK_ROUND, self.records.soak_round(suite)?.to_string());
        }
        let (path, home) = (self.records.path(suite, "log"), self.records.path(suite, "home"));
        let mut spawn = || -> io::Result<(Child, File)> {
            if home.exists() {
                fs::remove_dir_all(&home)?;
            }
            fs::DirBuilder::new().mode(0o700).create(&home)?;
            let (output, log) = (File::create(&path)?, File::open(&path)?);
            // Colours would hide the summaries from the tally.
            command.env("QUORATE_HOME", &home).env("CARGO_TERM_COLOR", "never");
            Ok((command.stdout(output.try_clone()?).stderr(output).spawn()?, log))
        };
        let (child, log) =
            spawn().map_err(|error| format!("cannot start {}: {error}", suite.name))?;
        Ok(Process { task, child, started: Instant::now(), log })
    }

    fn finish(&self, process: Process<'_>, has_succeeded: bool) -> Result<(), String> {
        let Task { suite, state, digest } = process.task;
        let tally = Tally::of_output(&self.records.output(suite)?, has_succeeded);
        let result = SuiteResult { tally, seconds: process.started.elapsed().as_secs() };
        println!("<== {}: {}, {} s", suite.name, report::verdict(tally), result.seconds);
        *state = SuiteState::Finished(result);
        if suite.level == SOAK && state.has_passed() {
            self.records.finish_soak_round(suite)?;
        }
        if SourceDigests::new(&self.shell.root).of_suite(suite) == Ok(digest) {
            self.records.write(suite, digest, result)?;
        } else {
            println!("    The result is not recorded, because its inputs have changed meanwhile.");
        }
        Ok(())
    }
}

impl Process<'_> {
    /// Prints the new output; of a suite that runs beside others, only at its end. Returns whether
    /// the command has succeeded, or `None` while it runs.
    fn poll(&mut self) -> io::Result<Option<bool>> {
        let status = self.child.try_wait()?;
        if status.is_some() || self.task.suite.cores.is_none() {
            let mut bytes = Vec::new();
            self.log.read_to_end(&mut bytes)?;
            print!("{}", String::from_utf8_lossy(&bytes));
        }
        Ok(status.map(|status| status.success()))
    }
}
