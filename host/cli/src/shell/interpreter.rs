//! Runs lines and scripts. Carries out the shell's own words, and holds the selection.
use super::{
    children::{Children, signal_exit_code},
    execution::{Confirmation, Execution},
    line::{CQL_VERB, Line},
    lookup::Lookup,
    output::{Output, report, tell},
    script::ScriptLine,
    servers::{Selection, Site, Sites},
};
use crate::{args::Cli, command_catalog::load_commands};
use clap::{Command, CommandFactory};
use quorate_engine::EngineError;
use quorate_spec::NO_CLUSTER;
use rustix::process::Signal;
use serde_json::{Value, json};
use std::{ops::ControlFlow, sync::Arc, thread, time::Duration};
use tokio::runtime::Handle;

/// The time that a server has to answer `servers` or `use`.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

const HELP: &str = "\
A line is:  [@SERVER,…] COMMAND [ARGUMENTS] [| json] [| grep WORD] [> FILE]

  help commands      List quorate's commands
  help COMMAND       Show the help of a command
  use CLUSTER        Select a cluster for the next lines; `use none` selects none
  use @SERVER        Select a server; @local is this machine
  servers            List the servers, and check that they answer
  exit               Leave the shell; jobs continue

  @eu,us jobs        Run on two servers at once; @* is all servers
  cql SELECT …       Run the rest of the line as a CQL statement

A change on several servers needs --yes-all. On a cluster with the label env=prod, a change
shows its plan and asks for the cluster's name.

Tab completes, Ctrl-R searches the history, and Ctrl-D exits. Ctrl-C leaves a job running;
to stop the job, type `stop JOB`.
";

/// The state of a shell.
pub(super) struct Interpreter {
    pub(super) sites: Arc<Sites>,
    pub(super) selection: Selection,
    pub(super) children: Arc<Children>,
    pub(super) confirmation: Confirmation,
    pub(super) runtime: Handle,
    /// The flags of the verb `cql`; `None` if the user's own command has that name.
    pub(super) cql: Option<Command>,
}

impl Interpreter {
    /// Runs lines until one fails, and returns its exit code. Breaks for `exit`. Runs nothing if a
    /// line cannot be parsed.
    pub(super) fn run(&mut self, lines: &[ScriptLine]) -> ControlFlow<u8, u8> {
        let is_script = lines.len() > 1 || matches!(self.confirmation, Confirmation::Given(_));
        let mut parsed = Vec::new();
        for ScriptLine { location, text } in lines {
            match Line::parse(text, self.cql.as_ref()) {
                Ok(line) => parsed.push((location, line)),
                Err(error) if is_script => {
                    return ControlFlow::Continue(report(&error.at(location), None));
                }
                Err(error) => return ControlFlow::Continue(report(&error, None)),
            }
        }
        for (location, line) in &parsed {
            let code = match self.run_line(line, is_script) {
                Ok(flow) => flow?,
                Err(error) => report(&error, None),
            };
            let (code, what) = match code {
                _ if self.children.is_interrupted() => {
                    (signal_exit_code(Signal::INT), "was interrupted".into())
                }
                0 => continue,
                code => (code, format!("exited with code {code}")),
            };
            if is_script {
                tell(&format!("quorate: stopped at {location}: the line {what}"));
            }
            return ControlFlow::Continue(code);
        }
        ControlFlow::Continue(0)
    }

    fn run_line(
        &mut self,
        line: &Line,
        is_script: bool,
    ) -> Result<ControlFlow<u8, u8>, EngineError> {
        let words = Vec::from_iter(line.words.iter().map(String::as_str));
        let is_own = !line.names_program && line.servers.is_empty();
        match words[..] {
            [] => {}
            ["exit"] if is_own => return Ok(ControlFlow::Break(0)),
            ["exit", code] if is_own => {
                let invalid = |_| EngineError::usage("exit: expected a number from 0 to 255");
                return Ok(ControlFlow::Break(code.parse().map_err(invalid)?));
            }
            ["help"] | ["help", "use" | "servers" | "exit"] if is_own => print(line, HELP)?,
            ["servers"] if is_own => print(line, &self.describe_servers(line.is_json))?,
            ["use", ref names @ ..] if is_own => self.selection = self.select(names)?,
            ["use" | "servers" | "exit", ..] if !line.names_program => {
                let text = format!("`{}` cannot be used in this way", words[0]);
                return Err(EngineError::usage(text).hint("type `help`"));
            }
            [flag, ..] if flag.starts_with("--server") => {
                return Err(EngineError::usage("--server cannot be used in the shell")
                    .hint("begin the line with @NAME; `servers` lists the names"));
            }
            _ => {
                let mut line = line.clone();
                if words == ["help", "commands"] {
                    line.words.pop();
                }
                let selections = self.sites.select(&line.servers, &self.selection)?;
                let Self { children, confirmation, runtime, .. } = &*self;
                let execution =
                    Execution { line: &line, children, confirmation, is_script, runtime };
                return Ok(ControlFlow::Continue(execution.run(selections)));
            }
        }
        Ok(ControlFlow::Continue(0))
    }

    /// Returns the selection for the arguments of `use`.
    fn select(&self, names: &[&str]) -> Result<Selection, EngineError> {
        let (site, cluster) = match names {
            [site] if site.starts_with('@') => (self.sites.find(&site[1..])?, NO_CLUSTER),
            [site, cluster] if site.starts_with('@') => (self.sites.find(&site[1..])?, *cluster),
            [cluster] => (self.selection.site.clone(), *cluster),
            _ => {
                return Err(EngineError::usage(
                    "use: expected CLUSTER, @SERVER, or @SERVER CLUSTER",
                )
                .hint("`cluster list` shows the clusters; `use none` selects none"));
            }
        };
        if cluster == NO_CLUSTER {
            return Ok(Selection { site, cluster: None });
        }
        let lookup = Lookup::new(&site, &self.runtime)?;
        lookup.probe(PROBE_TIMEOUT).map_err(|error| site.locate(error))?;
        let found = lookup.clusters()?.into_iter().find(|it| it.name == cluster);
        let found = found.ok_or_else(|| {
            let (name, site) = (cluster.escape_debug(), &site.name);
            EngineError::usage(format!("@{site} has no cluster named '{name}'"))
                .hint(format!("`@{site} cluster list` shows its clusters"))
        })?;
        found.labels?;
        Ok(Selection { site, cluster: Some(found.name) })
    }

    fn describe_servers(&self, is_json: bool) -> String {
        let probe = |site: &Site| Lookup::new(site, &self.runtime)?.probe(PROBE_TIMEOUT);
        let answers: Vec<Result<Option<String>, EngineError>> = thread::scope(|scope| {
            let sites = self.sites.all.iter();
            let probes = Vec::from_iter(sites.map(|site| scope.spawn(move || probe(site))));
            let answers = probes.into_iter().map(|probe| probe.join());
            answers.map(|it| it.unwrap_or_else(|it| std::panic::resume_unwind(it))).collect()
        });
        let mut rows = vec![["NAME", "URL", "STATE"].map(String::from)];
        let mut objects: Vec<Value> = Vec::new();
        for (site, answer) in self.sites.all.iter().zip(answers) {
            let url = site.server.as_ref().map(|server| server.url.as_str());
            let error = answer.as_ref().err().map(|error| error.message.as_str());
            objects.extend(url.map(|url| json!({ "name": site.name, "url": url, "error": error })));
            let state = match answer {
                Ok(Some(owner)) => format!("connected as {owner}"),
                Ok(None) => "this machine".into(),
                Err(error) => error.message.replace(&format!(" from {}", site.selector()), ""),
            };
            rows.push([site.name.clone(), url.unwrap_or("-").into(), state]);
        }
        match is_json {
            true => json!({ "format": 1, "servers": objects }).to_string(),
            false => quorate_views::table(&rows),
        }
    }
}

fn print(line: &Line, text: &str) -> Result<(), EngineError> {
    let output = Output::new(line);
    output.open()?;
    output.copy(text.as_bytes(), None)
}

/// Returns the flags of the verb `cql`, unless a local command of the user has its name.
pub(super) fn cql_verb(site: &Site) -> Result<Option<Command>, EngineError> {
    let is_hidden = site.server.is_none() && load_commands(&[])?.find(CQL_VERB).is_some();
    Ok(Cli::command().find_subcommand(CQL_VERB).filter(|_| !is_hidden).cloned())
}
