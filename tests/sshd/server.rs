//! Test fixtures: a private sshd, a client for it, and an agent.
use quorate_actions::{ActionOptions, SshTransport};
use quorate_ports::{
    Action, ActionEnd, ActionId, ActionListener, JobId, NodeHost, NodeKey, OutputStream, Program,
    Query, QueryOutput, Transport, TransportError,
};
use quorate_ssh::SshOptions;
use std::{
    fs,
    net::TcpListener,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

/// A server, and the home directories of both ends.
pub(crate) struct TestSshd {
    directory: tempfile::TempDir,
    pub(crate) port: u16,
    listener: Option<Child>,
    config: String,
    /// The part of the system that it has a private copy of.
    isolation: Isolation,
}

/// The part of the system that a server has a private copy of.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Isolation {
    Off,
    /// Accounts.
    Accounts,
    /// Process ids: each new process gets the next one.
    Pids,
}

/// The password of [`TestSshd::start_with_password`].
pub(crate) const PASSWORD: &str = "open sesame";
/// As `openssl passwd -6` makes it.
const HASH: &str = "$6$quorate$VhQAajAcJsEQj5Q6M2YpDjnfYW8euTDG/9QRPsXX1VrgVlGzg9ik39jIBwF4BUltzR1.A6iQvwzYpdmjkkaIR1";

/// The name of whoever runs the tests: an sshd that isn't root's lets nobody else in.
pub(crate) fn user() -> String {
    let output = Command::new("id").arg("-un").output().unwrap();
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

/// Makes a key pair without a passphrase; `kind` is as for `ssh-keygen -t`, with its options.
pub(crate) fn keygen(path: &Path, kind: &[&str]) {
    keygen_with(path, kind, "");
}

/// The same of the usual kind, with this comment.
pub(crate) fn keygen_with_comment(path: &Path, comment: &str) {
    let words = ["-q", "-t", "ed25519", "-N", "", "-C", comment, "-f"];
    let status = Command::new("ssh-keygen").args(words).arg(path).status().unwrap();
    assert!(status.success());
}

pub(crate) fn keygen_with(path: &Path, kind: &[&str], passphrase: &str) {
    let output = Command::new("ssh-keygen")
        .args(["-q", "-C", "a test", "-N", passphrase, "-f"])
        .arg(path)
        .arg("-t")
        .args(kind)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
}

pub(crate) fn wait_for(what: &str, mut holds: impl FnMut() -> bool) {
    let started = Instant::now();
    while !holds() {
        assert!(started.elapsed() < Duration::from_secs(30), "{what} did not come about");
        std::thread::sleep(Duration::from_millis(10));
    }
}

impl TestSshd {
    /// A server that accepts the key `id_ed25519` of the client's home.
    pub(crate) fn start() -> Self {
        Self::start_with("")
    }

    /// The same with more lines of configuration, which win over the usual ones.
    pub(crate) fn start_with(more: &str) -> Self {
        Self::start_isolated(more, Isolation::Off)
    }

    /// Starts a server in its own pid namespace. Prints a message and returns `None` unless the
    /// tests run as root.
    pub(crate) fn start_in_pid_namespace() -> Option<Self> {
        if user() != "root" {
            eprintln!("left out: only root can make numbers of processes of its own");
            return None;
        }
        Some(Self::start_isolated("", Isolation::Pids))
    }

    /// A server at which root has a password, without touching the system's: files are mounted over
    /// `/etc/shadow` and `/etc/pam.d/sshd` where only this server sees it. `None`, and a word,
    /// where the tests don't run as root: no other sshd can check a password.
    pub(crate) fn start_with_password(more: &str) -> Option<Self> {
        if user() != "root" {
            eprintln!("left out: passwords need an sshd that is root's");
            return None;
        }
        let methods = "PasswordAuthentication yes\nKbdInteractiveAuthentication yes\nUsePAM yes";
        Some(Self::start_isolated(&format!("{more}\n{methods}"), Isolation::Accounts))
    }

    fn start_isolated(more: &str, isolation: Isolation) -> Self {
        // sshd ignores for its sessions what it was started to ignore.
        quorate_signals::restore_defaults_for_children();
        let directory = tempfile::tempdir().unwrap();
        for name in ["node", "client", "client/.ssh"] {
            fs::create_dir(directory.path().join(name)).unwrap();
        }
        let path = directory.path().display();
        let config = format!(
            "{more}\nListenAddress 127.0.0.1\nHostKey {path}/host_key\nAuthorizedKeysFile {path}/authorized_keys\nPidFile none\n\
             StrictModes no\nUsePAM no\nPasswordAuthentication no\nKbdInteractiveAuthentication no\nPermitRootLogin yes\n\
             SetEnv HOME={path}/node\nLogLevel VERBOSE\nPrintMotd no\n"
        );
        let mut server = Self { directory, port: 0, listener: None, config, isolation };
        keygen(&server.path("host_key"), &["ed25519"]);
        keygen(&server.client_home().join(".ssh/id_ed25519"), &["ed25519"]);
        server.authorize(&server.client_home().join(".ssh/id_ed25519.pub"));
        // The port is free when it is asked for; somebody else may be quicker.
        for _ in 0..5 {
            server.port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
            if server.listen() {
                return server;
            }
        }
        panic!("sshd does not start: {}", server.log());
    }

    /// Adds lines to the server's configuration, for its next start.
    pub(crate) fn add_config(&mut self, more: &str) {
        self.config = format!("{more}\n{}", self.config);
    }

    /// As [`Self::add_config`], but first removes the lines `before`.
    pub(crate) fn replace_config(&mut self, before: &str, more: &str) {
        if !before.is_empty() {
            self.config = self.config.replacen(&format!("{before}\n"), "", 1);
        }
        self.add_config(more);
    }

    /// Starts the listener on the server's port.
    pub(crate) fn listen(&mut self) -> bool {
        // Where root's sshd changes its root directory to before it knows anybody.
        if user() == "root" {
            fs::create_dir_all("/run/sshd").unwrap();
        }
        let config = self.path("sshd_config");
        fs::write(&config, format!("Port {}\n{}", self.port, self.config)).unwrap();
        let log = fs::OpenOptions::new().create(true).append(true).open(self.path("log")).unwrap();
        let known = self.log().len();
        let sshd = ["/usr/sbin/sshd", "/usr/bin/sshd", "/usr/local/sbin/sshd"]
            .iter()
            .find(|path| Path::new(path).exists());
        let sshd = sshd.expect("openssh-server is not installed");
        let mut command = match self.isolation {
            Isolation::Off => Command::new(sshd),
            Isolation::Accounts => self.with_accounts(sshd),
            Isolation::Pids => {
                let mut command = Command::new("unshare");
                command.args(["--pid", "--fork", "--mount-proc", "--kill-child", sshd]);
                command
            }
        };
        let mut child = command
            .args(["-D", "-e", "-f"])
            .arg(config)
            .stdin(Stdio::null())
            .stderr(log)
            .spawn()
            .unwrap();
        let started = Instant::now();
        while started.elapsed() < Duration::from_secs(20) {
            if child.try_wait().unwrap().is_some() {
                return false;
            }
            // A connection would also succeed to another test's sshd.
            if self.log()[known..].contains("Server listening on 127.0.0.1") {
                self.listener = Some(child);
                return true;
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        child.kill().unwrap();
        child.wait().unwrap();
        false
    }

    /// sshd in a mount namespace of its own.
    fn with_accounts(&self, sshd: &str) -> Command {
        let (shadow, pam) = (self.path("shadow"), self.path("pam"));
        fs::write(&shadow, format!("root:{HASH}:19000:0:99999:7:::\nsshd:!:19000::::::\n"))
            .unwrap();
        let rules = "auth required pam_unix.so\naccount required pam_permit.so\nsession required pam_permit.so\n";
        fs::write(&pam, rules).unwrap();
        let script = format!(
            "mount --bind {} /etc/shadow && mount --bind {} /etc/pam.d/sshd && exec {sshd} \"$@\"",
            shadow.display(),
            pam.display()
        );
        let mut command = Command::new("unshare");
        command.args(["-m", "sh", "-c", &script, "sh"]);
        command
    }

    /// Kills the listener and every session process, none of which can say good-bye.
    pub(crate) fn kill(&mut self) {
        let Some(mut listener) = self.listener.take() else { return };
        let sessions = self.descendants(listener.id());
        listener.kill().unwrap();
        listener.wait().unwrap();
        for pid in sessions {
            Command::new("kill")
                .args(["-KILL", &pid.to_string()])
                .stderr(Stdio::null())
                .status()
                .unwrap();
        }
    }

    /// Kills the session processes only.
    pub(crate) fn kill_sessions(&self) {
        for pid in self.sessions() {
            Command::new("kill")
                .args(["-KILL", &pid.to_string()])
                .stderr(Stdio::null())
                .status()
                .unwrap();
        }
    }

    /// The processes of sessions, not what runs in them.
    pub(crate) fn sessions(&self) -> Vec<u32> {
        self.listener.as_ref().map(|listener| self.descendants(listener.id())).unwrap_or_default()
    }

    fn descendants(&self, of: u32) -> Vec<u32> {
        let mut parents = Vec::new();
        for entry in fs::read_dir("/proc").unwrap().flatten() {
            let Ok(stat) = fs::read_to_string(entry.path().join("stat")) else { continue };
            let Some((head, rest)) = stat.rsplit_once(") ") else { continue };
            let (pid, name) = head.split_once(" (").unwrap();
            let mut fields = rest.split(' ');
            let state = fields.next().unwrap();
            if name.starts_with("sshd") && state != "Z" {
                parents.push((
                    pid.parse::<u32>().unwrap(),
                    fields.next().unwrap().parse::<u32>().unwrap(),
                ));
            }
        }
        let mut found = vec![of];
        loop {
            let more: Vec<u32> = parents
                .iter()
                .filter(|(pid, parent)| found.contains(parent) && !found.contains(pid))
                .map(|(pid, _)| *pid)
                .collect();
            if more.is_empty() {
                return found.split_off(1);
            }
            found.extend(more);
        }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// The home directory of logins.
    pub(crate) fn node_home(&self) -> PathBuf {
        self.path("node")
    }

    /// The operator's home directory.
    pub(crate) fn client_home(&self) -> PathBuf {
        self.path("client")
    }

    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.path("log")).unwrap_or_default()
    }

    /// Lets a public key in.
    pub(crate) fn authorize(&self, public: &Path) {
        let path = self.path("authorized_keys");
        let mut text = fs::read_to_string(&path).unwrap_or_default();
        text.push_str(&fs::read_to_string(public).unwrap());
        fs::write(path, text).unwrap();
    }

    /// Lets nobody in.
    pub(crate) fn authorize_nobody(&self) {
        fs::write(self.path("authorized_keys"), "").unwrap();
    }

    pub(crate) fn known_hosts(&self) -> PathBuf {
        self.client_home().join(".ssh/known_hosts")
    }

    /// Writes the operator's `~/.ssh/config`.
    pub(crate) fn configure(&self, text: &str) {
        fs::write(self.client_home().join(".ssh/config"), text).unwrap();
    }

    /// A client with this home, port and nothing else.
    pub(crate) fn ssh(&self) -> TestClient {
        self.ssh_with(|_| {})
    }

    /// A client with changed SSH options.
    pub(crate) fn ssh_with(&self, change: impl FnOnce(&mut SshOptions)) -> TestClient {
        self.ssh_with_options(change, |_| {})
    }

    /// A client with changed action options.
    pub(crate) fn ssh_with_action_options(
        &self,
        change: impl FnOnce(&mut ActionOptions),
    ) -> TestClient {
        self.ssh_with_options(|_| {}, change)
    }

    pub(crate) fn ssh_with_options(
        &self,
        reach: impl FnOnce(&mut SshOptions),
        act: impl FnOnce(&mut ActionOptions),
    ) -> TestClient {
        let notices = Arc::new(Mutex::new(Vec::new()));
        let mut options = SshOptions::new(self.client_home(), user());
        options.port = Some(self.port);
        let kept = notices.clone();
        options.notice = Arc::new(move |line| kept.lock().unwrap().push(line.to_owned()));
        reach(&mut options);
        let mut actions =
            ActionOptions { kill_grace: Duration::from_millis(500), ..ActionOptions::default() };
        act(&mut actions);
        TestClient { ssh: SshTransport::new(options, actions).unwrap(), notices }
    }
}

impl Drop for TestSshd {
    fn drop(&mut self) {
        self.kill();
        // Supervisors of actions that a failed test left: the directory they work in goes.
        if std::thread::panicking() {
            eprintln!("sshd's log:\n{}", self.log());
        }
    }
}

/// A transport and the messages that it reported.
pub(crate) struct TestClient {
    pub(crate) ssh: SshTransport,
    pub(crate) notices: Arc<Mutex<Vec<String>>>,
}

impl TestClient {
    pub(crate) async fn query(&self, argv: &[&str]) -> Result<QueryOutput, TransportError> {
        self.query_at("127.0.0.1", argv).await
    }

    pub(crate) async fn query_at(
        &self,
        host: &str,
        argv: &[&str],
    ) -> Result<QueryOutput, TransportError> {
        let query = Query {
            argv: strings(argv),
            timeout: Duration::from_secs(20),
            max_output_bytes: 1 << 20,
            private_files: Vec::new(),
        };
        self.ssh.query(&target(host), query).await
    }

    pub(crate) async fn act(
        &self,
        action: &Action,
        watch: &dyn ActionListener,
    ) -> Result<ActionEnd, TransportError> {
        self.ssh.prepare_action(&target("127.0.0.1")).await?.run_action(action, watch).await
    }

    pub(crate) fn messages(&self) -> Vec<String> {
        self.notices.lock().unwrap().clone()
    }
}

pub(crate) fn target(host: &str) -> NodeHost {
    NodeHost { key: NodeKey("127.0.0.1".into()), host: host.into() }
}

pub(crate) fn strings(texts: &[&str]) -> Vec<String> {
    texts.iter().map(ToString::to_string).collect()
}

pub(crate) fn action(argv: &[&str]) -> Action {
    Action {
        id: ActionId {
            job: JobId("j1".into()),
            node: NodeKey("127.0.0.1".into()),
            stage: "main".into(),
            attempt: 1,
            seq: 1,
            nonce: None,
        },
        digest: "ab12".into(),
        program: Program::Argv(strings(argv)),
        stdin: Vec::new(),
        env: Vec::new(),
        timeout_ms: None,
        private_files: Vec::new(),
        fence: None,
        known_actions: None,
        has_secrets: false,
    }
}

/// A watch that records all output and messages.
#[derive(Default)]
pub(crate) struct RecordingWatch {
    pub(crate) out: Mutex<Vec<u8>>,
    pub(crate) err: Mutex<Vec<u8>>,
    pub(crate) messages: Mutex<Vec<String>>,
}

impl ActionListener for RecordingWatch {
    fn on_output(&self, stream: OutputStream, bytes: &[u8]) -> Result<(), String> {
        match stream {
            OutputStream::Stdout => self.out.lock().unwrap().extend_from_slice(bytes),
            OutputStream::Stderr => self.err.lock().unwrap().extend_from_slice(bytes),
        }
        Ok(())
    }

    fn on_claimed(&self) {}

    fn on_disconnected(&self, text: &str) {
        self.messages.lock().unwrap().push(text.to_owned());
    }
}

impl RecordingWatch {
    pub(crate) fn text(&self) -> String {
        String::from_utf8(self.out.lock().unwrap().clone()).unwrap()
    }

    pub(crate) fn errors(&self) -> String {
        String::from_utf8(self.err.lock().unwrap().clone()).unwrap()
    }

    pub(crate) fn messages(&self) -> Vec<String> {
        self.messages.lock().unwrap().clone()
    }

    /// Waits until so many bytes of standard output have come.
    pub(crate) async fn wait_for_output(&self, bytes: usize) {
        let started = Instant::now();
        while self.out.lock().unwrap().len() < bytes {
            assert!(
                started.elapsed() < Duration::from_secs(30),
                "only this was printed: {}",
                self.text()
            );
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    pub(crate) async fn wait_for_message(&self, part: &str) {
        let started = Instant::now();
        while !self.messages().iter().any(|line| line.contains(part)) {
            assert!(
                started.elapsed() < Duration::from_secs(30),
                "only this was told: {:?}",
                self.messages()
            );
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }
}

/// An agent that ends with the test.
pub(crate) struct TestAgent {
    pub(crate) socket: PathBuf,
    child: Child,
}

impl TestAgent {
    pub(crate) fn start(directory: &Path) -> Self {
        quorate_signals::restore_defaults_for_children();
        let socket = directory.join("agent");
        let child = Command::new("ssh-agent")
            .arg("-D")
            .arg("-a")
            .arg(&socket)
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        wait_for("the agent", || socket.exists());
        Self { socket, child }
    }

    pub(crate) fn add(&self, key: &Path) {
        let status = Command::new("ssh-add")
            .arg("-q")
            .arg(key)
            .env("SSH_AUTH_SOCK", &self.socket)
            .stdin(Stdio::null())
            .stderr(Stdio::null())
            .status()
            .unwrap();
        assert!(status.success());
    }
}

impl Drop for TestAgent {
    fn drop(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}
