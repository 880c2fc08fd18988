//! A node's cassandra.yaml with a run's edits, and the start that writes it.
//!
//! Only a start shows whether Cassandra accepts a value. So edits stay in memory until then, and a
//! run that ends earlier, in whatever way, leaves the file as it was. Only values with which
//! Cassandra already runs are saved at once.
use quorate_confedit::{Refusal, Yaml};
use quorate_drift::RunningSettings;
use quorate_lifecycle::{
    Paths, Process, Release,
    rollback::{OLD_COPY_SUFFIX, ROLL_BACK_MINUTES, TrialStart},
    setting_access::{check_absent_keys, public_value},
    setting_edits::{self, SettingEdit, UnknownKeys},
};
use quorate_sdk::{
    Condition, Failure, FileFacts, Files, Host, Node, NodeFactsExt, Nodetool, Script, SettingValue,
    Shell, WriteOptions,
};
use quorate_service::Service;

/// The file as it was read, and as it shall be.
#[derive(Clone)]
pub(super) struct YamlDraft {
    file: FileFacts,
    old_text: String,
    yaml: Yaml,
    /// The copy of an older file, which an unfinished attempt or job has left.
    leftover: Option<FileFacts>,
    /// Cassandra ran with that copy's content: `configure` writes before it stops a node.
    ran_with_leftover: bool,
}

impl YamlDraft {
    pub(super) fn read<H: Host + Files>(node: &Node<H>, paths: &Paths) -> Result<Self, Failure> {
        let (old_text, file) = paths.read_yaml(node)?;
        let yaml = Yaml::parse(&old_text).map_err(|refusal| refused(&file, &refusal))?;
        Ok(Self { file, old_text, yaml, leftover: None, ran_with_leftover: false })
    }

    pub(super) fn values(
        &self,
        node: &Node<impl Host>,
        keys: &[String],
    ) -> Result<Vec<SettingValue>, Failure> {
        check_absent_keys(&self.yaml, keys, Release::of(node.facts()).ok().as_ref())?;
        Ok(keys.iter().map(|key| public_value(&self.yaml, key)).collect())
    }

    /// Returns the draft with these edits, or `None` if there is nothing to write.
    pub(super) fn edited<H: Host + Files + Nodetool + Shell>(
        mut self,
        node: &Node<H>,
        edits: &[SettingEdit],
    ) -> Result<Option<Self>, Failure> {
        self.leftover = node.host().stat(&self.old_copy_path())?;
        let (old, path) = (self.yaml.clone(), &self.file.path);
        let differences = setting_edits::apply(&mut self.yaml, edits)
            .map_err(|refusal| refused(&self.file, &refusal))?;
        if let Ok(release) = Release::of(node.facts()) {
            let warnings = setting_edits::check_release(
                path,
                (&old, &self.yaml),
                &release,
                edits,
                UnknownKeys::Refused,
            )?;
            warnings.iter().for_each(|warning| node.warn(warning));
        }
        if !self.differs() && self.leftover.is_none() {
            return Ok(None);
        }
        self.require_replaceable()?;
        if let Some(copy) = self.leftover.as_ref().filter(|_| node.facts().is_up()) {
            self.ran_with_leftover |= process_predates(node, copy)?;
        }
        if !differences.is_empty() {
            node.info(&format!("at the next start: {}", differences.join(", ")));
        }
        Ok(Some(self))
    }

    /// Writes values with which Cassandra runs. Returns `true` if the file has changed.
    pub(super) fn save<H: Host + Files>(
        mut self,
        node: &Node<H>,
        settings: &[(String, String)],
        running: &RunningSettings,
    ) -> Result<bool, Failure> {
        let edits = running.edits_to_save(&self.yaml, settings)?;
        // A rollback to that copy would take the saved values out of the file.
        if node.host().stat(&self.old_copy_path())?.is_some() {
            let why = format!(
                "an earlier change of {} is unfinished, and has left {}; finish that job first",
                self.file.path,
                self.old_copy_path()
            );
            return Err(Failure::new("refused", why));
        }
        let differences = setting_edits::apply(&mut self.yaml, &edits)
            .map_err(|refusal| refused(&self.file, &refusal))?;
        if !self.differs() {
            return Ok(false);
        }
        self.require_replaceable()?;
        let options =
            WriteOptions { replaces: self.file.sha256.clone(), ..WriteOptions::default() };
        node.host().write_atomic(&self.file.path, self.yaml.text().as_bytes(), &options)?;
        node.info(&format!("saved in {}: {}", self.file.path, differences.join(", ")));
        Ok(true)
    }

    fn require_replaceable(&self) -> Result<(), Failure> {
        if self.file.replaceable {
            return Ok(());
        }
        Err(Failure::new("refused", format!("cannot change {} (try --sudo)", self.file.path)))
    }

    /// Returns `true` if Cassandra runs with an earlier content of the file.
    pub(super) fn is_newer_than_process<H: Host + Nodetool + Shell>(
        &self,
        node: &Node<H>,
    ) -> Result<bool, Failure> {
        process_predates(node, &self.file)
    }

    /// Writes the file of a stopped node, starts Cassandra, and rolls back as `configure` does.
    pub(super) fn start<H: Host + Files + Nodetool + Script + Shell>(
        mut self,
        node: &Node<H>,
        service: &Service,
        paths: &Paths,
    ) -> Result<(), Failure> {
        let written = match self.write(node) {
            Ok(written) => written,
            Err(failure) => {
                let failure = failure.because("cannot change the settings");
                service.bring_up(node).map_err(|start| start.because(&failure))?;
                return Err(failure);
            }
        };
        // With `--timeout`, a start gets a third of that time, so slow nodes can have more.
        let wanted_ms = node.context().timeout_ms.unwrap_or(ROLL_BACK_MINUTES * 60_000);
        TrialStart { node, service, paths, wanted_ms }.run(|cause| {
            node.progress("rolling back");
            self.restore(node, &written)
                .map_err(|failure| failure.because(format!("{cause}; cannot restore the old file")))
        })?;
        self.remove_old_copy(node.host())
    }

    fn differs(&self) -> bool {
        self.yaml.text() != self.old_text
    }

    fn old_copy_path(&self) -> String {
        format!("{}{OLD_COPY_SUFFIX}", self.file.path)
    }

    fn write<H: Host + Files>(&mut self, node: &Node<H>) -> Result<FileFacts, Failure> {
        // A process that a supervisor has started since the stop would never read the new file.
        if node.wait(Condition::Stopped {}, Some(0)).is_err() && node.refresh().is_ok() {
            return Err(Failure::new("refused", "something has started Cassandra after its stop"));
        }
        // The copy is outdated if the node has come up with the present file.
        let was_up = node.facts().is_up() && node.context().attempt == 1;
        if self.leftover.is_some() && was_up && !self.ran_with_leftover && self.differs() {
            self.remove_old_copy(node.host())?;
            self.leftover = None;
        }
        let options = WriteOptions {
            replaces: self.file.sha256.clone(),
            backup: self.leftover.is_none().then(|| self.old_copy_path()),
            ..WriteOptions::default()
        };
        Ok(node.host().write_atomic(&self.file.path, self.yaml.text().as_bytes(), &options)?)
    }

    fn restore<H: Host + Files>(&self, node: &Node<H>, written: &FileFacts) -> Result<(), Failure> {
        let (path, context) = (&self.file.path, node.context());
        // Somebody may have edited the file since an earlier run left its copy.
        let backup = self
            .leftover
            .is_some()
            .then(|| format!("{path}.quorate-{}-{}", context.job, context.attempt));
        let options =
            WriteOptions { replaces: written.sha256.clone(), backup, ..WriteOptions::default() };
        node.host().copy(&self.old_copy_path(), path, &options)?;
        if let Some(backup) = &options.backup {
            node.warn(&format!("an unfinished change was undone too; the failed file is {backup}"));
        }
        self.remove_old_copy(node.host())
    }

    fn remove_old_copy(&self, host: &impl Files) -> Result<(), Failure> {
        let sha256 = self.leftover.as_ref().unwrap_or(&self.file).sha256.as_deref();
        Ok(host.remove(&self.old_copy_path(), sha256.unwrap_or_default())?)
    }
}

/// Returns `true` if Cassandra runs, and was started before the file was last written.
fn process_predates<H: Host + Nodetool + Shell>(
    node: &Node<H>,
    file: &FileFacts,
) -> Result<bool, Failure> {
    Ok(Process::find(node)?.is_some_and(|process| process.is_surely_older_than(file)))
}

fn refused(file: &FileFacts, refusal: &Refusal) -> Failure {
    Failure::new("refused", refusal.to_string()).because(&file.path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::{
        CallError, Content,
        testing::{Reply, Scripted, args, exit, facts, ok, printed},
    };
    use serde_json::json;

    type Call = (&'static str, Reply);
    const START: &str = "shell service cassandra start";
    const REMOVE: &str = "remove /y.quorate-was";

    fn file() -> FileFacts {
        FileFacts {
            path: "/y".into(),
            replaceable: true,
            modified_ms: 50_000,
            ..FileFacts::default()
        }
    }

    fn on_file(call: &'static str) -> Call {
        (call, Reply::Json(json!(file())))
    }

    fn seen(call: &'static str) -> Call {
        (call, Reply::Node(facts("UN")))
    }

    /// Puts the look at the process before the calls. The files are 50 seconds old.
    fn with_uptime(seconds: u32, calls: &[Call]) -> Vec<Call> {
        let info = printed(&format!("Uptime (seconds) : {seconds}"));
        let look = [("nodetool info", info), ("shell date +%s", printed("100"))];
        [&look[..], calls].concat()
    }

    /// Sets `concurrent_reads` to 1 and starts. Returns the error's code, and the write's backup.
    fn apply(
        state: &str,
        old: u32,
        has_leftover: bool,
        calls: &[Call],
    ) -> (Option<String>, Option<String>) {
        let content = Content { bytes: format!("concurrent_reads: {old}\n").into(), facts: file() };
        let first = [
            ("read /y", Reply::Content(content)),
            ("stat /y.quorate-was", Reply::Json(json!(has_leftover.then(file)))),
        ];
        let host = Scripted::new([&first[..], calls].concat());
        let (node, paths) = (host.node(state), Paths::parse("conf /\nyaml /y").unwrap());
        let edits = [("concurrent_reads".into(), Some("1".into()))];
        let draft = YamlDraft::read(&node, &paths).unwrap().edited(&node, &edits).unwrap().unwrap();
        let end = draft.start(&node, &Service::read(&args([])).unwrap(), &paths);
        host.assert_finished();
        let backup = host.written().into_iter().next().and_then(|(_, options)| options.backup);
        (end.err().map(|failure| failure.code), backup)
    }

    #[test]
    fn failed_start_is_rolled_back_also_by_a_later_run() {
        let calls = [
            seen("wait stopped"),
            on_file("write /y"),
            (START, ok()),
            ("wait healthy", Reply::Error(CallError::new("exit", "must be at least 2"))),
            ("nodetool info", exit(1, "")),
            on_file("copy /y.quorate-was /y"),
            (REMOVE, Reply::Json(json!(null))),
            ("shell service cassandra stop", ok()),
            seen("wait stopped"),
            (START, ok()),
            seen("wait healthy"),
        ];
        let code = || Some("rolled-back".to_owned());
        assert_eq!(apply("UN", 32, false, &calls), (code(), Some("/y.quorate-was".into())));
        assert_eq!(apply("DN", 1, true, &calls), (code(), None));
        assert_eq!(apply("DN", 0, true, &calls), (code(), None));
        assert_eq!(apply("UN", 0, true, &with_uptime(90, &calls)), (code(), None));
    }

    #[test]
    fn outdated_copy_is_replaced_and_then_removed() {
        let remove = || (REMOVE, Reply::Json(json!(null)));
        let calls = [
            seen("wait stopped"),
            remove(),
            on_file("write /y"),
            (START, ok()),
            seen("wait healthy"),
            remove(),
        ];
        let calls = with_uptime(50, &calls);
        assert_eq!(apply("UN", 32, true, &calls), (None, Some("/y.quorate-was".into())));
    }

    #[test]
    fn node_is_started_if_the_file_cannot_be_written() {
        let changed = ("write /y", Reply::Error(CallError::new("changed", "by hand")));
        let end = apply("UN", 32, false, &[seen("wait stopped"), changed, (START, ok())]);
        assert_eq!(end.0.unwrap(), "changed");
        let runs = ("wait stopped", Reply::Error(CallError::timed_out(0)));
        let end = apply("UN", 32, false, &[runs, seen("refresh n1"), (START, ok())]);
        assert_eq!(end, (Some("refused".into()), None));
    }
}
