//! Runs made-up suites in a made-up repository.
use super::{records::SuiteState, *};
use tempfile::TempDir;

/// A repository whose product is the folder `source`.
struct Repository {
    root: TempDir,
    list: SuiteList,
}

/// Returns a list of these suites: name, command and further keys. Each notes its start in `ran`.
fn list(suites: &[(&str, &str, &str)]) -> String {
    let head = "inputs = ['source']\n\
                need.tool = { check = 'test -e tool', run = 'echo install >>ran; touch tool' }\n\
                need.binary = { build = true, run = 'echo build >>ran' }\n\
                need.broken = { run = 'false' }\n";
    suites.iter().fold(head.to_owned(), |text, (name, run, keys)| {
        let run = format!("echo {name} >>ran; {run}");
        format!(
            "{text}[[suite]]\nname = '{name}'\nlevel = 'ci'\nseconds = 1\nrun = '{run}'\n{keys}\n"
        )
    })
}

impl Repository {
    fn new(suites: &[(&str, &str, &str)]) -> Self {
        let root = TempDir::new().unwrap();
        fs::create_dir_all(root.path().join("source/target")).unwrap();
        Self { root, list: SuiteList::parse(&list(suites)).unwrap() }
    }

    fn write(&self, path: &str, text: &str) {
        fs::write(self.root.path().join(path), text).unwrap();
    }

    fn records(&self) -> Records {
        Records::new(self.root.path(), self.root.path())
    }

    fn suites(&self) -> Vec<&suites::Suite> {
        self.list.choose(&["ci"]).or_else(|_| self.list.choose(&["soak"])).unwrap()
    }

    fn states(&self) -> Vec<SuiteState> {
        self.records().states(&self.suites()).unwrap()
    }

    fn status(&self) -> String {
        report::summary(&self.suites(), &self.states(), &self.records())
    }

    /// Runs the suites on two cores, and returns the words that they have noted.
    fn check(&self, again: bool) -> String {
        self.write("ran", "");
        // A child that another test has just forked may still hold the last run's lock.
        let _ = fs::remove_file(self.root.path().join("checks/lock"));
        let mut shell = Shell::new(self.root.path(), self.root.path());
        shell.cores = 2;
        let runner = Runner { shell: &shell, records: &self.records(), needs: &self.list.needs };
        runner.run(&self.suites(), &mut self.states(), again).unwrap();
        fs::read_to_string(self.root.path().join("ran")).unwrap().trim().replace('\n', " ")
    }
}

#[test]
fn second_run_repeats_only_what_has_not_passed() {
    let repository =
        Repository::new(&[("bad", "cat fixed", ""), ("good", "echo 3 passed, 0 failed", "")]);
    assert!(repository.status().ends_with("not run\n0 passed, 2 failed\n"));
    assert_eq!(repository.check(false), "bad good");
    let status = repository.status();
    assert!(status.contains("cat: ") && status.ends_with("\n3 passed, 1 failed\n"), "{status}");
    repository.write("fixed", "");
    assert_eq!(repository.check(false), "bad");
    assert!(repository.status().ends_with("\n4 passed, 0 failed\n"));
    assert_eq!(repository.check(false), "");
    assert_eq!(repository.check(true), "bad good");
}

#[test]
fn changed_input_or_command_outdates_a_pass() {
    let one = ("one", "true", "inputs = ['own']");
    let mut repository = Repository::new(&[one, ("two", "true", "")]);
    for (file, text, ran) in [
        ("own", "1", "one two"),
        ("own", "1", ""),
        ("own", "2", "one"),
        ("source/target/built", "", ""),
        ("source/new", "", "one two"),
    ] {
        repository.write(file, text);
        assert_eq!(repository.check(false), ran, "{file}");
    }
    repository.list = SuiteList::parse(&list(&[one, ("two", ":", "")])).unwrap();
    assert_eq!(repository.states()[1], SuiteState::Outdated);
}

#[test]
fn edit_during_a_run_leaves_no_record() {
    let repository = Repository::new(&[("edits", "touch source/new", ""), ("later", "true", "")]);
    repository.check(false);
    fs::remove_file(repository.root.path().join("source/new")).unwrap();
    assert_eq!(repository.states(), [SuiteState::NotRun; 2]);
}

#[test]
fn suite_without_its_need_fails_and_others_run() {
    let tool = "needs = ['tool']";
    let repository =
        Repository::new(&[("a", ":", "needs = ['broken']"), ("b", ":", tool), ("c", ":", tool)]);
    assert_eq!(repository.check(false), "install b c");
    assert_eq!(repository.check(true), "b c");
    let status = repository.status();
    assert!(status.contains("cannot prepare broken") && status.ends_with("2 passed, 1 failed\n"));
}

/// The first two suites can only end together.
#[test]
fn suites_share_the_cores_unless_they_run_alone() {
    let repository = Repository::new(&[
        ("pipe", "mkfifo pipe", ""),
        ("reader", "timeout 60 cat pipe; touch read", "cores = 1.5"),
        ("writer", "timeout 60 tee pipe; touch written", "cores = 0.5"),
        ("alone", "ls read written", ""),
    ]);
    repository.check(false);
    assert!(repository.states().iter().all(SuiteState::has_passed), "{}", repository.status());
}

#[test]
fn suite_with_zero_cores_delays_no_later_suite() {
    let repository = Repository::new(&[
        ("pipe", "mkfifo pipe", ""),
        ("reader", "timeout 60 cat pipe", "cores = 0"),
        ("writer", "timeout 60 tee pipe", ""),
    ]);
    repository.check(false);
    assert!(repository.states().iter().all(SuiteState::has_passed), "{}", repository.status());
}

#[test]
fn soak_repeats_a_failed_round_and_then_goes_on() {
    let suites = [("round", "echo $QUORATE_SOAK_ROUND >>ran; cat fixed", "")];
    let mut repository = Repository::new(&suites);
    repository.list = SuiteList::parse(&list(&suites).replace("'ci'", "'soak'")).unwrap();
    assert_eq!(repository.check(true), "round 0");
    repository.write("fixed", "");
    assert_eq!(repository.check(true), "round 0");
    assert_eq!(repository.check(true), "round 1");
}

#[test]
fn mistakes_in_the_list_are_named() {
    for (name, keys, error) in [
        ("a", "core = 1", "suite a: there is no key `core`"),
        ("a", "cores = 'one'", "suite a: `cores` has the wrong type"),
        ("a", "needs = ['java']", "suite a: there is no need `java`"),
        ("ci", "", "suite ci: a level or another suite has this name"),
    ] {
        assert_eq!(SuiteList::parse(&list(&[(name, ":", keys)])).err().unwrap(), error);
    }
    assert!(Repository::new(&[("a", ":", "")]).list.choose(&["a", "b"]).is_err());
}

#[test]
fn inputs_of_the_real_suites_exist() {
    let root = crate::root().unwrap();
    let list = SuiteList::parse(&fs::read_to_string(root.join("tests/suites.toml")).unwrap());
    for suite in list.unwrap().choose(&LEVELS).unwrap() {
        for input in &suite.inputs {
            assert!(root.join(input).exists(), "{}: {input}", suite.name);
        }
    }
}

#[test]
fn installing_tools_builds_and_runs_nothing() {
    let repository = Repository::new(&[("a", "true", "needs = ['binary', 'broken', 'tool']")]);
    let root = repository.root.path();
    let (shell, records) = (Shell::new(root, root), repository.records());
    let runner = Runner { shell: &shell, records: &records, needs: &repository.list.needs };
    assert_eq!(runner.install_tools(&repository.suites()), Err("cannot install broken".into()));
    assert_eq!(fs::read_to_string(root.join("ran")).unwrap(), "install\n");
}
