//! Actions from their delivery to their end, by every shell that is installed, on machines where
//! much goes wrong.
use super::*;
use crate::{
    linger::Lingering,
    place::Machine,
    remote::tests::{Node, found, is_running, nodes, sh, write_program},
    removal::forget,
};
use quorate_ports::{Nonce, Stream};
use std::{
    fs,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
};
use tokio::{sync::Semaphore, task::JoinSet};

#[path = "idle_tests.rs"]
mod idle;
#[path = "restart_tests.rs"]
mod restart;
#[path = "take_up_tests.rs"]
mod take_up;

/// Longer than any of these may take: what is tried for ever fails its test.
const LIMIT: Duration = Duration::from_secs(120);

/// What was printed, what was told, and how many outputs can't be kept.
#[derive(Default)]
struct Heard {
    out: Mutex<Vec<u8>>,
    told: Mutex<Vec<String>>,
    full: Mutex<u32>,
    /// The action may not be delivered again.
    is_withheld: bool,
}

impl ActionWatch for Heard {
    fn output(&self, stream: Stream, bytes: &[u8]) -> Result<(), String> {
        let mut full = self.full.lock().unwrap();
        if *full > 0 {
            *full -= 1;
            return Err("no space left".into());
        }
        if stream == Stream::Stdout {
            self.out.lock().unwrap().extend_from_slice(bytes);
        }
        Ok(())
    }

    fn claimed(&self) {}

    fn may_deliver(&self) -> bool {
        !self.is_withheld
    }

    fn connection(&self, text: &str) {
        self.told.lock().unwrap().push(text.into());
    }
}

impl Heard {
    fn text(&self) -> String {
        String::from_utf8(self.out.lock().unwrap().clone()).unwrap()
    }

    fn told(&self) -> Vec<String> {
        self.told.lock().unwrap().clone()
    }
}

/// The shells of a machine, and more variables for them.
fn here(node: &Node, variables: &[(&str, &str)]) -> Machine {
    let home = node.home.path().display().to_string();
    let own = [("PATH", node.path.as_str()), ("HOME", home.as_str())];
    let all = own.iter().chain(variables);
    Machine {
        root: format!("{home}/.quorate"),
        directory: node.home.path().to_owned(),
        environment: all.map(|(name, value)| ((*name).into(), (*value).into())).collect(),
        kill_grace: Duration::from_millis(500),
        lingering: Lingering::default(),
    }
}

async fn run(here: &Machine, action: &Action, heard: &Heard) -> Result<ActionEnd, Fault> {
    let place = Place::Here(here);
    let run = async { act(place, ready(place).await?, action, heard).await };
    timeout(LIMIT, run).await.expect("it never ends")
}

fn exited(code: i32) -> Result<ActionEnd, Fault> {
    Ok(ActionEnd::Exited(Exit::Code(code)))
}

/// How often the program began.
fn count(path: &Path) -> usize {
    fs::read_to_string(path).unwrap_or_default().lines().count()
}

/// Puts a script in the place of a program of the machine; `$own` in it is that program.
fn replace(node: &mut Node, program: &str, text: &str) {
    let own = match node.shell {
        "busybox" => format!("{} {program}", found("busybox").unwrap().display()),
        shell if program == "sh" => found(shell).unwrap().display().to_string(),
        _ => found(program).unwrap().display().to_string(),
    };
    let path = node.path("bin").join(program);
    // What is there may be a link to the shell itself.
    let _ = fs::remove_file(&path);
    write_program(&path, &format!("#!/bin/sh\nown='{own}'\n{text}\n"));
    let bin = node.path("bin").display().to_string();
    if !node.path.starts_with(&bin) {
        node.path = format!("{bin}:{}", node.path);
    }
}

#[tokio::test]
async fn what_shells_and_loaders_print_when_they_start_is_no_word_of_ours() {
    let both = "echo hello from sh; echo hello from sh >&2\nexec $own \"$@\"";
    for variable in [("LC_ALL", "xx_YY.UTF-8"), ("LD_PRELOAD", "/none.so"), ("NOISE", "1")] {
        for mut node in nodes() {
            if variable.0 == "NOISE" {
                replace(&mut node, "sh", both);
            }
            let action = sh("echo x >>count; echo done");
            let (here, heard) = (here(&node, &[variable]), Heard::default());
            let end = run(&here, &action, &heard).await;
            assert_eq!(end, exited(0), "{} {variable:?}", node.shell);
            assert!(heard.text().ends_with("done\n"), "{} {variable:?}", node.shell);
            assert_eq!(heard.told(), Vec::<String>::new(), "{} {variable:?}", node.shell);
            assert_eq!(count(&node.path("count")), 1);
        }
    }
}

#[tokio::test]
async fn a_login_that_prints_before_and_behind_the_mark_is_passed_over() {
    let noisy = "case $2 in *IFS=*)\n  printf 'welcome '; echo to >&2; echo here\n  \
                 (n=0; while [ $n -lt 30 ]; do echo you have mail; echo mail >&2; printf 'and '; sleep 0.02; n=$((n + 1)); done) &\n\
                 esac\nexec $own \"$@\"";
    for mut node in nodes() {
        replace(&mut node, "sh", noisy);
        // Long enough for the mail to come among the words of the attachment.
        let action = sh("echo x >>count; sleep 0.4; exit 3");
        let (here, heard) = (here(&node, &[]), Heard::default());
        assert_eq!(run(&here, &action, &heard).await, exited(3), "{}", node.shell);
        assert_eq!(heard.told(), Vec::<String>::new(), "{}", node.shell);
        assert_eq!(count(&node.path("count")), 1);
        forget(Place::Here(&here), &action.id).await.unwrap();
    }
}

#[tokio::test]
async fn nothing_is_sent_to_a_login_that_is_not_seen_to_run_our_shell() {
    // It prints more than is taken from any login, doesn't care who reads it, and then it does run
    // our shell.
    for stream in ["", ">&2"] {
        let flood = format!(
            "trap '' PIPE\ncase $2 in *IFS=*)\n  echo $$ >pid; n=0\n  \
             while [ $n -lt 20000 ]; do echo a welcome without any end to it; n=$((n + 1)); done {stream} 2>/dev/null\n\
             esac\nexec $own \"$@\""
        );
        for mut node in nodes() {
            replace(&mut node, "sh", &flood);
            let (here, heard) = (here(&node, &[]), Heard::default());
            let action = sh("echo x >>count");
            let fault = run(&here, &action, &heard).await.unwrap_err();
            assert!(fault.message.contains("welcome"), "{}: {fault:?}", node.shell);
            let pid = fs::read_to_string(node.path("pid")).unwrap();
            while is_running(&pid) {
                sleep(Duration::from_millis(10)).await;
            }
            assert!(!node.directory(&action).exists(), "{}", node.shell);
            assert_eq!(count(&node.path("count")), 0, "{}", node.shell);
        }
    }
}

#[tokio::test]
async fn a_machine_that_takes_no_more_of_an_action_is_not_waited_for() {
    // What writes the bundle hangs, as on a dead disk, until the test is over.
    let hangs =
        "echo >\"$HOME/hangs\"\nwhile [ -e \"$HOME/hangs\" ]; do sleep 0.1; done; kill -KILL 0";
    // BusyBox has a cat of its own.
    for mut node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        replace(&mut node, "cat", hangs);
        // More than a pipe holds.
        let action = Action { stdin: vec![b'x'; 1 << 20], ..sh("cat") };
        let (here, heard) = (here(&node, &[]), Heard::default());
        let place = Place::Here(&here);
        let waiting = ready(place).await.unwrap();
        let told = async {
            while !node.path("hangs").exists() {
                sleep(Duration::from_millis(10)).await;
            }
            // Nothing more will happen there, and time flies.
            tokio::time::pause();
            while heard.told().is_empty() {
                sleep(SILENCE).await;
            }
            tokio::time::resume();
        };
        tokio::select! {
            end = act(place, waiting, &action, &heard) => panic!("{}: {end:?}", node.shell),
            told = timeout(10 * SILENCE, told) => told.expect("it is waited for"),
        }
        let told = heard.told();
        assert!(told[0].starts_with("nothing came from this machine for 90 s"), "{told:?}");
    }
}

#[tokio::test]
async fn what_cannot_be_kept_here_waits_there_until_it_can() {
    for node in nodes() {
        let action = sh("echo x >>count; echo one; echo two");
        let (here, heard) = (here(&node, &[]), Heard::default());
        *heard.full.lock().unwrap() = 3;
        assert_eq!(run(&here, &action, &heard).await, exited(0), "{}", node.shell);
        assert_eq!(heard.text(), "one\ntwo\n", "{}", node.shell);
        assert_eq!(count(&node.path("count")), 1);
        let told = heard.told();
        assert!(
            told[0].contains("can't be kept here: no space left; the action goes on"),
            "{told:?}"
        );
        assert!(told.len() == 2 && told[1].starts_with("attached again"), "{told:?}");
    }
}

#[tokio::test]
async fn that_a_program_empties_its_own_output_is_told_once_with_the_cure() {
    for node in nodes() {
        let text = "for n in 1 2 3; do echo $n >/dev/stdout; until [ -f seen.$n ]; do sleep 0.02; done; done";
        let (here, heard) = (here(&node, &[]), Heard::default());
        let action = sh(text);
        let seen = async {
            for n in 1..=3 {
                while !heard.text().ends_with(&format!("{n}\n")) {
                    tokio::task::yield_now().await;
                }
                fs::write(node.path(&format!("seen.{n}")), "").unwrap();
            }
        };
        let (end, ()) = tokio::join!(run(&here, &action, &heard), seen);
        assert_eq!(end, exited(0), "{}", node.shell);
        assert_eq!(heard.text(), "1\n2\n3\n", "{}", node.shell);
        assert_eq!(heard.told(), [EMPTIED], "{}", node.shell);
    }
}

#[tokio::test]
async fn a_supervisor_whose_word_is_not_heard_is_taken_for_what_its_claim_says() {
    // It is started, and all that it says is lost; the script goes on when the claim is made, or at
    // once.
    for waits in ["while [ ! -d \"$3/run\" ]; do sleep 0.01; done", ""] {
        let deaf = format!(
            "case $2 in */bundle.*) ;; *) exec $own \"$@\" ;; esac\n$own \"$@\" >/dev/null 2>&1 &\n{waits}"
        );
        // BusyBox has a setsid of its own.
        for mut node in nodes().into_iter().filter(|node| node.shell != "busybox") {
            replace(&mut node, "setsid", &deaf);
            let action = sh("echo x >>count");
            let end = run(&here(&node, &[]), &action, &Heard::default()).await;
            if waits.is_empty() && end.is_err() {
                let claim = node.directory(&action).join("run");
                assert!(claim.join("unstarted").exists(), "{}: {end:?}", node.shell);
                assert!(!claim.join("ab12").exists(), "{}: {end:?}", node.shell);
                continue;
            }
            assert_eq!((end, count(&node.path("count"))), (exited(0), 1), "{}", node.shell);
        }
    }
}

/// A `mkdir` that ends its script the first time and then fails as on a disk that was remounted, so
/// many times.
fn remounted(times: u32) -> String {
    format!(
        "n=0; [ ! -f calls ] || read -r n <calls\nn=$((n + 1)); echo $n >calls\n\
         [ $n -gt 1 ] || kill -KILL 0\n\
         [ $n -gt {} ] || {{ echo 'mkdir: read-only file system' >&2; exit 1; }}\nexec $own \"$@\"",
        times.saturating_add(1)
    )
}

#[tokio::test]
async fn withheld_action_is_not_delivered_again() {
    // BusyBox has a mkdir of its own.
    for mut node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        replace(&mut node, "mkdir", &remounted(0));
        let heard = Heard { is_withheld: true, ..Heard::default() };
        let end = run(&here(&node, &[]), &sh("echo x >>count"), &heard).await;
        assert!(end.is_err_and(|fault| fault.message.contains("had not begun")), "{}", node.shell);
        assert_eq!(count(&node.path("count")), 0);
    }
}

#[tokio::test]
async fn a_fault_on_a_redelivery_is_settled_or_ends_as_lost() {
    for (times, is_settled) in [(2, true), (1_000, false)] {
        // BusyBox has a mkdir of its own.
        for mut node in nodes().into_iter().filter(|node| node.shell != "busybox") {
            replace(&mut node, "mkdir", &remounted(times));
            let (here, heard) = (here(&node, &[]), Heard::default());
            let end = run(&here, &sh("echo x >>count"), &heard).await;
            match is_settled {
                true => assert!(
                    end.as_ref().is_err_and(|fault| fault.message.contains("had not begun")),
                    "{}: {end:?}",
                    node.shell
                ),
                false => assert!(
                    matches!(&end, Ok(ActionEnd::Lost(why)) if why.contains("read-only")),
                    "{}: {end:?}",
                    node.shell
                ),
            }
            assert_eq!(count(&node.path("count")), 0);
        }
    }
}

#[tokio::test]
async fn output_is_never_that_of_another_action_of_the_same_name() {
    for node in nodes() {
        let (here, heard) = (here(&node, &[]), Heard::default());
        assert_eq!(run(&here, &sh("echo x >>count; echo old"), &heard).await, exited(0));
        let other = Action { digest: "cd34".into(), ..sh("echo y >>count; echo new") };
        for _ in 0..2 {
            let heard = Heard::default();
            let fault = run(&here, &other, &heard).await.unwrap_err();
            assert_eq!(fault.kind, FaultKind::Foreign, "{}", node.shell);
            assert!(fault.message.contains("belongs to another action: ab12"), "{fault:?}");
            assert_eq!(heard.text(), "");
        }
        // The same after its files were removed; another job's has a directory of its own.
        forget(Place::Here(&here), &other.id).await.unwrap();
        let fault = run(&here, &other, &Heard::default()).await.unwrap_err();
        assert_eq!(fault.kind, FaultKind::Foreign, "{}", node.shell);
        assert_eq!(count(&node.path("count")), 1);
        let mut next = other;
        next.id.nonce = Some(Nonce(7));
        assert_eq!(run(&here, &next, &Heard::default()).await, exited(0));
        assert_eq!(count(&node.path("count")), 2);
    }
}

/// A machine whose every external command is counted, and where the process group of the n-th is
/// killed.
struct Killed {
    node: Node,
    counts: PathBuf,
    /// Before each script, where its commands can't be replaced.
    functions: String,
}

/// Counts a command and kills its process group where it is the one; `$run` is what it would run.
/// Where the directory of the counts is gone, so is the test: what is left of an action ends.
const COUNTED: &str = "at=1\nset -C\nwhile ! { true >\"$COUNTS/$at\"; } 2>/dev/null; do\n\
    [ -d \"$COUNTS\" ] || exit 1\nat=$((at + 1))\ndone\nset +C\n\
    if [ $at = \"$KILL_AT\" ]; then\n  [ \"$KILL_WHEN\" = before ] || $run \"$@\"\n  kill -KILL 0\nfi\n";
const TOOLS: [&str; 13] = [
    "cat", "chmod", "dd", "ls", "mkdir", "mv", "rm", "rmdir", "setsid", "sleep", "tail", "tr", "wc",
];

impl Killed {
    fn new(shell: &str) -> Self {
        let mut node = nodes().into_iter().find(|node| node.shell == shell).unwrap();
        let counts = node.path("counts");
        fs::create_dir(&counts).unwrap();
        let mut functions = String::new();
        if shell == "busybox" {
            // It runs what it has itself, whatever is in the PATH; but functions come first.
            functions = format!("counted() {{\nrun=command\n{COUNTED}command \"$@\"\n}}\n");
            for tool in TOOLS {
                functions.push_str(&format!("{tool}() {{ counted {tool} \"$@\"; }}\n"));
            }
            replace(&mut node, "sh", "exec $own -c \"$WAITING\"");
        } else {
            for tool in TOOLS.into_iter().chain(["sh"]) {
                replace(&mut node, tool, &format!("run=$own\n{COUNTED}exec $own \"$@\""));
            }
        }
        Self { node, counts, functions }
    }

    /// Two actions, one after the other.
    async fn run(&self, at: usize, when: &str) -> [Result<ActionEnd, Fault>; 2] {
        let (counts, at) = (self.counts.display().to_string(), at.to_string());
        let waiting = format!("{}{}", self.functions, remote::READ);
        let variables = [
            ("COUNTS", counts.as_str()),
            ("KILL_AT", &at),
            ("KILL_WHEN", when),
            ("WAITING", &waiting),
        ];
        let here = here(&self.node, &variables);
        let first = self.act(&here, 1).await;
        // The next one takes the shell of the first, if that is still there.
        let place = Place::Here(&here);
        let _ = timeout(LIMIT, forget(place, &numbered(1).id)).await.expect("it never ends");
        [first, self.act(&here, 2).await]
    }

    async fn act(&self, here: &Machine, seq: u32) -> Result<ActionEnd, Fault> {
        let action = numbered(seq);
        let mut bundle = remote::bundle(&action, here.kill_grace).unwrap();
        let text = format!("{}{}", self.functions, bundle.text.unwrap());
        (bundle.bytes, bundle.text) = (text.clone().into(), Some(text));
        let heard = Heard::default();
        let place = Place::Here(here);
        let delivered =
            async { deliver(place, ready(place).await?, &action, &bundle, &heard).await };
        timeout(LIMIT, delivered).await.expect("it never ends")
    }
}

/// An action that leaves a line in a file of its own.
fn numbered(seq: u32) -> Action {
    let mut action = sh(&format!("echo x >>count.{seq}"));
    action.id.seq = seq;
    action
}

#[tokio::test(flavor = "multi_thread")]
async fn whichever_command_its_scripts_are_killed_at_an_action_runs_at_most_once() {
    let room = Arc::new(Semaphore::new(16));
    let mut runs = JoinSet::new();
    for shell in nodes().iter().map(|node| node.shell) {
        let whole = Killed::new(shell);
        assert_eq!(whole.run(0, "before").await, [exited(0), exited(0)], "{shell}");
        let commands = fs::read_dir(&whole.counts).unwrap().count();
        assert!(commands >= 7, "{shell}: {commands} commands were counted");
        for (at, when) in (1..=commands + 2).flat_map(|at| [(at, "before"), (at, "after")]) {
            let room = room.clone();
            runs.spawn(async move {
                let _room = room.acquire().await.unwrap();
                let killed = Killed::new(shell);
                let ends = killed.run(at, when).await;
                let ran = [1, 2].map(|seq| count(&killed.node.path(&format!("count.{seq}"))));
                (format!("{shell} {when} command {at}"), ends, ran)
            });
        }
    }
    let mut ends = Vec::new();
    while let Some(run) = runs.join_next().await {
        let (which, both, ran) = run.unwrap();
        for (end, ran) in both.into_iter().zip(ran) {
            assert!(ran <= 1, "{which}: it ran {ran} times, {end:?}");
            match &end {
                Err(_) => {
                    assert_eq!(ran, 0, "{which}: it ran, and is said not to have started: {end:?}")
                }
                Ok(ActionEnd::Exited(Exit::Code(0))) => {
                    assert_eq!(ran, 1, "{which}: it didn't run: {end:?}");
                }
                Ok(_) => {}
            }
            ends.push(end.map(|end| matches!(end, ActionEnd::Exited(_))));
        }
    }
    // Each kind of end was met: the commands of both scripts were hit.
    for kind in [true, false] {
        assert!(ends.iter().flatten().any(|exited| *exited == kind), "{ends:?}");
    }
}
