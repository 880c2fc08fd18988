//! Real sudo behind a real sshd, with users that these tests create and remove. Needs root.
use crate::server::{RecordingWatch, TestClient, TestSshd, action, target, user, wait_for};
use quorate_actions::SudoOptions;
use quorate_ports::{ActionEnd, Exit, Transport, TransportErrorKind};
use std::{
    fs,
    os::unix::fs::{MetadataExt, PermissionsExt, chown},
    path::PathBuf,
    process::Command,
    sync::atomic::{AtomicU32, Ordering},
};

/// A user that logs in, one that sudo becomes, and what sudoers says of them.
struct SudoUsers {
    login: String,
    other: String,
    home: PathBuf,
    rule: PathBuf,
    server: TestSshd,
}

fn run(program: &str, args: &[&str]) {
    let output = Command::new(program).args(args).output().unwrap();
    assert!(output.status.success(), "{program} {args:?}: {output:?}");
}

impl SudoUsers {
    /// `None` where the tests aren't root's. `rule` is the rest of the login's line in sudoers.
    fn new(rule: impl FnOnce(&str) -> String) -> Option<Self> {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        if user() != "root" {
            eprintln!("only root makes users: sudo is not tried");
            return None;
        }
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let name = |role: &str| format!("q{role}{}x{number}", std::process::id());
        let (login, other) = (name("in"), name("as"));
        let server = TestSshd::start();
        // sshd reads authorized_keys as whoever logs in.
        for open in [server.path(""), server.node_home()] {
            fs::set_permissions(open, fs::Permissions::from_mode(0o755)).unwrap();
        }
        let home = server.path("other");
        fs::create_dir(&home).unwrap();
        for (name, home) in [(&login, server.node_home()), (&other, home.clone())] {
            let home = home.display().to_string();
            // A password that fits none; an account that is locked isn't let in.
            run("useradd", &["-M", "-p", "*", "-s", "/bin/sh", "-d", &home, name]);
        }
        run("chown", &[&other, &home.display().to_string()]);
        let path = PathBuf::from(format!("/etc/sudoers.d/{login}"));
        let made = Self { login, other, home, rule: path, server };
        let rule = rule(&made.other);
        if !rule.is_empty() {
            fs::write(&made.rule, format!("{} {rule}\n", made.login)).unwrap();
            fs::set_permissions(&made.rule, fs::Permissions::from_mode(0o440)).unwrap();
            run("visudo", &["-cf", &made.rule.display().to_string()]);
        }
        Some(made)
    }

    fn client(&self, become_it: Option<&str>) -> TestClient {
        let sudo = become_it.map(|user| SudoOptions { user: Some(user.into()), args: Vec::new() });
        let user = self.login.clone();
        self.server.ssh_with_options(|ssh| ssh.user = Some(user), |actions| actions.sudo = sudo)
    }
}

impl Drop for SudoUsers {
    fn drop(&mut self) {
        self.server.kill();
        // Nothing is left to do where one of them was not made.
        let _ = fs::remove_file(&self.rule);
        for name in [&self.login, &self.other] {
            let _ = Command::new("userdel").arg("-f").arg(name).output();
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn everything_runs_as_target_user() {
    let Some(users) = SudoUsers::new(|other| format!("ALL=({other}) NOPASSWD: ALL")) else {
        return;
    };
    let client = users.client(Some(&users.other));
    let who = client.query(&["sh", "-c", "id -un; pwd; echo \"$HOME\""]).await.unwrap();
    let home = users.home.display().to_string();
    assert_eq!(
        String::from_utf8(who.stdout).unwrap(),
        format!("{}\n{home}\n{home}\n", users.other)
    );

    let action =
        action(&["sh", "-c", "echo begun; while [ ! -f go ]; do sleep 0.02; done; id -un; exit 6"]);
    let watch = std::sync::Arc::new(RecordingWatch::default());
    let running = tokio::spawn({
        let (watch, action) = (watch.clone(), action.clone());
        let client = users.client(Some(&users.other));
        async move { client.act(&action, &*watch).await.unwrap() }
    });
    watch.wait_for_output(6).await;
    // It survives its connection, and is attached to again.
    users.server.kill_sessions();
    watch.wait_for_message("reconnected after").await;
    fs::write(users.home.join("go"), "").unwrap();
    assert_eq!(running.await.unwrap(), ActionEnd::Exited(Exit::Code(6)));
    assert_eq!(watch.text(), format!("begun\n{}\n", users.other));
    let state = users.home.join(".quorate/actions/j1/127.0.0.1,main,1,1");
    let owner = fs::metadata(&users.home).unwrap().uid();
    assert_ne!(owner, 0);
    assert_eq!(fs::metadata(state.join("status")).unwrap().uid(), owner);
    assert!(!users.server.node_home().join(".quorate").exists());
    client.ssh.remove_action(&target("127.0.0.1"), &action.id).await.unwrap();
    assert!(!state.join("status").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn timeout_kills_target_users_processes() {
    let Some(users) = SudoUsers::new(|other| format!("ALL=({other}) NOPASSWD: ALL")) else {
        return;
    };
    let client = users.client(Some(&users.other));
    let mut action = action(&["sh", "-c", "trap '' TERM; echo $$; sleep 100; sleep 100"]);
    action.timeout_ms = Some(400);
    let watch = RecordingWatch::default();
    let end = client.act(&action, &watch).await.unwrap();
    assert_eq!(end, ActionEnd::TimedOut { limit_ms: 400 });
    let program = format!("/proc/{}", watch.text().trim());
    wait_for("the end of the program", || !fs::exists(&program).unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn sudo_denial_gives_hint_and_loses_nothing() {
    let Some(users) = SudoUsers::new(|_| String::new()) else { return };
    let (login, other) = (&users.login, &users.other);
    let client = users.client(Some(other));
    let error = client.query(&["true"]).await.unwrap_err();
    assert_eq!(error.kind, TransportErrorKind::Sudo, "{error:?}");
    let told = format!("sudo denied: {login} needs a password to become {other}");
    assert!(error.message.starts_with(&told), "{error}");
    assert!(error.hint.ends_with(&format!("{login} ALL=({other}) NOPASSWD: ALL")), "{error:?}");
    // An action isn't lost either: it's known not to have begun.
    let error = client.act(&action(&["true"]), &RecordingWatch::default()).await.unwrap_err();
    assert_eq!(error.kind, TransportErrorKind::Sudo, "{error:?}");

    let allowed = format!("{login} ALL=(nobody) NOPASSWD: ALL\n");
    fs::write(&users.rule, &allowed).unwrap();
    chown(&users.rule, Some(0), Some(0)).unwrap();
    let error = users.client(Some("no-such-user")).query(&["true"]).await.unwrap_err();
    assert!(error.message.contains("unknown user no-such-user"), "{error}");
    // What the rule doesn't hold, although it lets the login become somebody.
    let error = users.client(Some(other)).query(&["true"]).await.unwrap_err();
    assert_eq!(error.kind, TransportErrorKind::Sudo, "{error:?}");
    let who = users.client(Some("nobody")).query(&["id", "-un"]).await.unwrap();
    assert_eq!(who.stdout, b"nobody\n");
}
