//! A node in a directory. The file `installed` holds a release, and so does `running` while
//! Cassandra runs. `calls` lists what has changed the node.
use quorate_sdk::{testing, *};
use serde_json::Value;
use std::{fs, io::Seek, io::Write, process::Command, rc::Rc};

const SETUP: &str = r#"
mkdir -p bin conf logs data/commitlog data/data/system/local-1 data/data/shop/t-1/.index
echo 'num_tokens: 16' >conf/cassandra.yaml
for table in system/local-1 shop/t-1 shop/t-1/.index; do echo old >data/data/$table/me-1-big-Data.db; done
echo "$1" | tee installed >running
"#;
const NODETOOL: &str = r#"
[ -f running ] && [ ! -f "refuses-$1" ] || exit 1
case $1 in
version) echo "ReleaseVersion: $(cat running)" ;;
snapshot) for t in data/data/*/*; do cp -al $t s; mkdir $t/snapshots; mv s $t/snapshots/$3; done ;;
clearsnapshot) rm -rf data/data/*/*/snapshots ;;
info) printf '%s\n' 'Gossip active: true' 'Native Transport active: true' 'Uptime (seconds): 10' 'ID: a'
  tokens=$(cat tokens 2>/dev/null || sed -n 's/^num_tokens: //p' conf/cassandra.yaml)
  seq "${tokens:-1}" | sed 's/^/Token: /' ;;
getautorepairconfig) echo 'enabled: true' ;;
repair) echo "$*" >>calls; [ -f loses-server ] || echo 'Repair command #1 finished' ;;
*) echo "$*" >>calls; [ ! -f "on-$1" ] || . "./on-$1" ;;
esac"#;
const SERVICE: &str = r#"
[ "$1" != date ] || exec echo 20
echo "$3" >>calls
if [ "$3" = stop ]; then rm -f running
elif grep -q unknown conf/cassandra.yaml; then echo 'ERROR Invalid yaml' >logs/system.log
elif [ ! -f running ]; then
  [ ! -f on-start ] || . ./on-start
  cp installed running; cat conf/cassandra.yaml overrides >loaded 2>/dev/null || :
fi"#;

#[derive(Clone)]
pub(crate) struct MockNode(Rc<tempfile::TempDir>);

impl MockNode {
    pub(crate) fn on(release: &str) -> Self {
        let machine = Self(Rc::new(tempfile::tempdir().unwrap()));
        assert!(machine.execute(SETUP, &[release.into()], &Request::default()).succeeded());
        machine
    }

    pub(crate) fn path(&self, name: &str) -> String {
        format!("{}/{name}", self.0.path().display())
    }

    fn execute(&self, text: &str, words: &[String], request: &Request) -> Finished {
        let root = self.0.path();
        let roots = ["HOME", "CASSANDRA_HOME", "QUORATE_TEST_ROOT", "QUORATE_TEST_PROC"];
        // With a changed PATH, only a full path avoids a fork of this process.
        let mut sh = Command::new("/bin/sh");
        sh.args(["-c", text, "sh"]).args(words).current_dir(root).env_clear();
        sh.env("PATH", format!("{}:{}", self.path("bin"), env!("PATH")));
        sh.envs(roots.map(|name| (name, root))).envs(&request.options.env);
        let mut input = tempfile::tempfile().unwrap();
        input.write_all(&request.stdin).unwrap();
        input.rewind().unwrap();
        let end = sh.stdin(input).output().unwrap();
        let (stdout, stderr) = (Output::whole(end.stdout), Output::whole(end.stderr));
        Finished { exit: Exit::Code(end.status.code().unwrap()), stdout, stderr }
    }

    /// What a script prints, which has to succeed, with `, ` between its lines.
    pub(crate) fn sh(&self, text: &str) -> String {
        let end = self.execute(&format!("set -e; {text}"), &[], &Request::default());
        assert!(end.succeeded(), "{text}: {}", end.describe());
        end.stdout.text().unwrap().trim().replace('\n', ", ")
    }

    pub(crate) fn program(&self, name: &str, text: &str) {
        self.sh(&format!("cat >bin/{name} <<'END'\n#!/bin/sh\n{text}\nEND\nchmod +x bin/{name}"));
    }

    /// Writes a file, and the directories above it.
    pub(crate) fn write(&self, name: &str, text: &str) {
        let path = std::path::PathBuf::from(self.path(name));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// Gives the login this Java, and the node enough disk for `check`.
    pub(crate) fn ready(release: &str, java: &str) -> Self {
        let machine = Self::on(release);
        let refuses = "case $* in *ConcMark*) echo \"Unrecognized VM option 'UseConcMarkSweepGC'\"; \
                       exit 1 ;; esac";
        machine.program("java", &format!("{refuses}; echo 'openjdk version \"{java}\"' >&2"));
        machine.program("df", "echo; echo 'disk 9 9 9000000 1% /'");
        machine
    }

    /// Returns and clears the logged messages.
    pub(crate) fn take_messages(&self) -> String {
        self.take_lines("said")
    }

    /// Returns and clears the recorded calls.
    pub(crate) fn calls(&self) -> String {
        self.take_lines("calls")
    }

    fn take_lines(&self, name: &str) -> String {
        let Some(text) = self.file(name) else { return String::new() };
        fs::remove_file(self.path(name)).unwrap();
        text.replace('\n', ", ")
    }

    fn file(&self, name: &str) -> Option<String> {
        fs::read_to_string(self.path(name)).ok().map(|text| text.trim().into())
    }

    pub(crate) fn running(&self) -> Option<String> {
        self.file("running")
    }

    fn facts(&self) -> NodeFacts {
        let version = self.running();
        let state = if version.is_some() { "UN" } else { "DN" };
        NodeFacts { version, ..testing::facts(state) }
    }

    pub(crate) fn run(&self, stage: &str, given: &Value) -> Result<Outcome, Failure> {
        let context = testing::Scripted::default().node_in(stage, "UN").context().clone();
        let left_out = self.file("skipped").is_some().into();
        let job = self.file("job").unwrap_or(context.job.clone());
        let context = RunContext { left_out, job, ..context };
        let args = Args::new(serde_json::from_value(given.clone()).unwrap());
        let args = args.declared(&command_upgrade::manifest().arguments);
        command_upgrade::run(&Node::new(self.clone(), self.facts(), context), &args)
    }
}

impl Host for MockNode {
    fn log(&self, _: Level, text: &str) {
        let file = fs::File::options().create(true).append(true).open(self.path("said"));
        writeln!(file.unwrap(), "{text}").unwrap();
    }
    fn progress(&self, _: &str, _: u64, _: u64) {}
    fn sleep_ms(&self, _: u64) {}
    fn now_ms(&self) -> u64 {
        0
    }
    fn random(&self) -> u64 {
        0
    }
    fn topology(&self) -> Result<Topology, CallError> {
        let version = self.file("neighbour").or(self.running());
        let state = self.file("neighbour-state").unwrap_or("UN".into());
        let neighbour = NodeFacts { key: "n2".into(), version, ..testing::facts(&state) };
        Ok(Topology { cluster: "Test Cluster".into(), nodes: vec![self.facts(), neighbour] })
    }
    fn refresh(&self, _: &str) -> Result<NodeFacts, CallError> {
        Ok(self.facts())
    }
    /// The file `not-CONDITION` makes a wait fail, and names the gate.
    fn wait(&self, condition: &Condition, _: Option<u64>) -> Result<WaitResult, CallError> {
        let mut error = CallError::timed_out(1000);
        error.extra.gate = self.file(&format!("not-{condition}"));
        let wants_stopped = matches!(condition, Condition::Stopped {});
        if error.extra.gate.is_some() || self.running().is_some() == wants_stopped {
            return Err(error);
        }
        Ok(WaitResult { waited_ms: 1000, node: self.facts() })
    }
}

impl Nodetool for MockNode {
    fn run_nodetool(&self, words: &[String], request: &Request) -> Result<Finished, CallError> {
        Ok(self.execute(NODETOOL, words, request))
    }
}

impl Shell for MockNode {
    fn run_shell(&self, words: &[String], request: &Request) -> Result<Finished, CallError> {
        Ok(self.execute(SERVICE, words, request))
    }
}

impl Script for MockNode {
    fn run_script(
        &self,
        text: &[u8],
        words: &[String],
        request: &Request,
    ) -> Result<Finished, CallError> {
        if String::from_utf8_lossy(text).contains("tablestats") {
            return Ok(self.execute("echo shop t 4 0 0 0 0 0", &[], request));
        }
        Ok(self.execute(&String::from_utf8_lossy(text), words, request))
    }
}

impl Files for MockNode {
    fn read(&self, path: &str, _: u64) -> Result<Content, CallError> {
        let modified_ms = if self.file("edited-since-start").is_some() { 20_000 } else { 0 };
        let facts = FileFacts { modified_ms, replaceable: true, ..FileFacts::default() };
        let bytes = fs::read(path).map_err(|error| CallError::new("absent", error.to_string()))?;
        Ok(Content { bytes, facts })
    }
    fn write_atomic(
        &self,
        path: &str,
        bytes: &[u8],
        _: &WriteOptions,
    ) -> Result<FileFacts, CallError> {
        if self.file("full").is_some() {
            return Err(CallError::new("failed", "no space left"));
        }
        fs::write(path, bytes).unwrap();
        Ok(FileFacts::default())
    }
    fn put(&self, _: &str, path: &str, options: &WriteOptions) -> Result<FileFacts, CallError> {
        self.write_atomic(path, &fs::read(self.path("upload")).unwrap(), options)
    }
    fn stat(&self, path: &str) -> Result<Option<FileFacts>, CallError> {
        let text = fs::read_to_string(path).ok();
        Ok(text.map(|text| FileFacts { sha256: Some(text), ..FileFacts::default() }))
    }
    fn copy(&self, _: &str, _: &str, _: &WriteOptions) -> Result<FileFacts, CallError> {
        panic!("an upgrade copies files with its scripts")
    }
    fn remove(&self, _: &str, _: &str) -> Result<(), CallError> {
        panic!("an upgrade removes no file")
    }
}

/// The settings table has the lines that the last start has loaded.
impl Cql for MockNode {
    fn query(&self, _: &str, _: &CqlOptions) -> Result<CqlRows, CallError> {
        let loaded = self.file("loaded").unwrap_or_default();
        let rows = loaded.lines().filter_map(|line| line.split_once(": "));
        let rows = rows.map(|(key, value)| vec![key.into(), value.into()]).collect();
        Ok(CqlRows { columns: Vec::new(), rows, warnings: Vec::new() })
    }
}

impl Replicas for MockNode {
    fn keyspaces(&self) -> Result<Vec<Keyspace>, CallError> {
        Ok(vec![Keyspace { name: self.file("keyspace").unwrap_or("shop".into()), replicas: 3 }])
    }
    fn ranges(&self, _: &str) -> Result<Vec<Range>, CallError> {
        panic!("an upgrade asks for no ranges")
    }
    fn claim(&self, _: &Claim) -> Result<Claimed, CallError> {
        panic!("an upgrade claims no nodes")
    }
    fn release(&self, _: u64) -> Result<(), CallError> {
        panic!("an upgrade claims no nodes")
    }
}

impl Repairs for MockNode {
    fn add_repaired(&self, _: &RepairedRanges) -> Result<(), CallError> {
        self.write("repaired", "");
        Ok(())
    }
    fn remaining(&self, _: &RepairQuery) -> Result<RemainingRanges, CallError> {
        let range =
            Range { start: "0".into(), end: "9".into(), replicas: vec!["n1".into(), "n2".into()] };
        let ranges = Vec::from_iter(self.file("repaired").is_none().then_some(range));
        Ok(RemainingRanges { ranges, ..RemainingRanges::default() })
    }
    fn ring(&self, _: bool) -> Result<RingState, CallError> {
        Ok(RingState::default())
    }
}

impl Tunables for MockNode {
    fn changed(&self) -> Result<std::collections::BTreeMap<String, Value>, CallError> {
        Ok([].into())
    }
}
