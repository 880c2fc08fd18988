//! Builds nodetool's command line for a host, both to run it and to show it to the operator.
use quorate_ports::{PrivateFile, Secret};

/// The part of the command line before nodetool's subcommand. It is the same on every node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodetoolCall {
    /// The program's name or path there; or a command line that ends in it:
    /// `docker exec cassandra nodetool`. Never empty.
    pub program: Vec<String>,
    /// Arguments that come first and are passed on unchecked: `--ssl`,
    /// `-Dcom.sun.jndi.rmiURLParsing=legacy`.
    pub extra_args: Vec<String>,
    /// The JMX port. `None` means nodetool's default.
    pub port: Option<u16>,
    /// The JMX login, if one is required.
    pub user: Option<JmxUser>,
    /// Whether nodetool runs on the operator's machine and connects to the host with `-h`.
    pub runs_locally: bool,
}

/// A login for JMX.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JmxUser {
    /// The role's name. Neither it nor the password may hold white space: nodetool's password files
    /// can't.
    pub name: String,
    /// Its password.
    pub password: JmxPassword,
}

/// Where nodetool finds a password. It is never an argument.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JmxPassword {
    /// In this file, which is on every node already.
    OnNode(String),
    /// In a private file of each call.
    Given(Secret),
}

impl Default for NodetoolCall {
    fn default() -> Self {
        Self {
            program: vec!["nodetool".into()],
            extra_args: Vec::new(),
            port: None,
            user: None,
            runs_locally: false,
        }
    }
}

impl NodetoolCall {
    /// The whole command line for a nodetool command on a host, and the private files that it
    /// needs.
    pub fn command(&self, host: &str, args: &[String]) -> (Vec<String>, Vec<PrivateFile>) {
        let (mut argv, mut private) = (self.connection_argv(host), Vec::new());
        if let Some(JmxUser { name, password }) = &self.user {
            let file = match password {
                JmxPassword::OnNode(path) => path.clone(),
                JmxPassword::Given(secret) => {
                    // As `jmxremote.password` has it: a line for each role.
                    let line = [name.as_bytes(), b" ", secret.expose(), b"\n"].concat();
                    let file = PrivateFile { name: "jmx-password", bytes: Secret::new(line) };
                    let word = file.placeholder();
                    private.push(file);
                    word
                }
            };
            argv.extend(["-u".to_owned(), name.clone(), "-pwf".to_owned(), file]);
        }
        argv.extend(args.iter().cloned());
        (argv, private)
    }

    /// Returns the arguments that come before the login.
    pub(crate) fn connection_argv(&self, host: &str) -> Vec<String> {
        let mut argv = self.program.clone();
        argv.extend(self.extra_args.iter().cloned());
        if self.runs_locally {
            argv.extend(["-h".to_owned(), host.to_owned()]);
        }
        if let Some(port) = self.port {
            argv.extend(["-p".to_owned(), port.to_string()]);
        }
        argv
    }

    /// Returns the command that the operator can type to repeat a call. Unless the node has the
    /// password, nodetool asks for it, which it does only on a terminal.
    pub(crate) fn manual_command(&self, host: &str, args: &[&str]) -> String {
        let (mut argv, mut ssh) = (self.connection_argv(host), "ssh");
        if let Some(JmxUser { name, password }) = &self.user {
            argv.extend(["-u".to_owned(), name.clone()]);
            match password {
                JmxPassword::OnNode(path) => argv.extend(["-pwf".to_owned(), path.clone()]),
                JmxPassword::Given(_) => ssh = "ssh -t",
            }
        }
        argv.extend(args.iter().map(|arg| (*arg).to_owned()));
        self.line_through(ssh, host, &argv)
    }

    /// Formats a command line for the operator to type: locally, or through `ssh`.
    pub(crate) fn shell_line(&self, host: &str, argv: &[String]) -> String {
        self.line_through("ssh", host, argv)
    }

    fn line_through(&self, ssh: &str, host: &str, argv: &[String]) -> String {
        let line = argv.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ");
        match self.runs_locally {
            true => line,
            false => format!("{ssh} {host} {}", quoted(&line)),
        }
    }

    /// Returns the command line of the cqlsh next to nodetool: same container, user and directory.
    /// All words but the last are kept, whatever nodetool is called.
    pub(crate) fn cqlsh_argv(&self) -> Vec<String> {
        let (last, before) =
            self.program.split_last().map_or(("", &[][..]), |(l, b)| (l.as_str(), b));
        let directory = match last.rsplit_once('/') {
            Some((directory, "nodetool")) => format!("{directory}/"),
            _ => String::new(),
        };
        [before, &[format!("{directory}cqlsh")]].concat()
    }
}

/// Quotes a word for a shell. A word that cannot be quoted is returned unchanged.
fn quoted(word: &str) -> String {
    shlex::try_quote(word).map_or_else(|_| word.to_owned(), Into::into)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn password_is_passed_only_in_a_file() {
        let given = JmxPassword::Given(Secret::new("hunter2"));
        let call = NodetoolCall {
            program: vec!["/opt/cassandra/bin/nodetool".into()],
            extra_args: vec!["--ssl".into()],
            port: Some(7299),
            user: Some(JmxUser { name: "ops".into(), password: given }),
            runs_locally: false,
        };
        let (argv, private) = call.command("n1", &["status".into()]);
        let word = private[0].placeholder();
        let expected = [
            "/opt/cassandra/bin/nodetool",
            "--ssl",
            "-p",
            "7299",
            "-u",
            "ops",
            "-pwf",
            &word,
            "status",
        ];
        assert_eq!(argv, expected);
        assert_eq!(private[0].bytes.expose(), b"ops hunter2\n");
        assert!(!format!("{call:?} {argv:?} {private:?}").contains("hunter2"));
        assert!(!call.manual_command("n1", &["status"]).contains("hunter2"));

        let user = JmxUser { name: "ops".into(), password: JmxPassword::OnNode("/etc/pw".into()) };
        let call = NodetoolCall { user: Some(user), ..NodetoolCall::default() };
        let (argv, private) = call.command("n1", &["info".into()]);
        assert_eq!(
            (argv.join(" ").as_str(), private.len()),
            ("nodetool -u ops -pwf /etc/pw info", 0)
        );
    }

    #[test]
    fn manual_command_has_the_login() {
        let given = || JmxPassword::Given(Secret::new("hunter2"));
        for (password, runs_locally, expected) in [
            (given(), false, "ssh -t n1 'nodetool -u ops info'"),
            (given(), true, "nodetool -h n1 -u ops info"),
            (JmxPassword::OnNode("/pw".into()), false, "ssh n1 'nodetool -u ops -pwf /pw info'"),
        ] {
            let user = Some(JmxUser { name: "ops".into(), password });
            let call = NodetoolCall { user, runs_locally, ..NodetoolCall::default() };
            assert_eq!(call.manual_command("n1", &["info"]), expected);
        }
    }

    #[test]
    fn wrapper_command_comes_first_and_is_quoted() {
        let words = |line: &str| line.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let mut call = NodetoolCall {
            program: words("docker exec cassandra nodetool"),
            extra_args: words("--ssl"),
            port: Some(7299),
            ..NodetoolCall::default()
        };
        let (argv, _) = call.command("n1", &["status".into()]);
        assert_eq!(argv, words("docker exec cassandra nodetool --ssl -p 7299 status"));
        let typed = call.manual_command("n1", &["status"]);
        assert_eq!(typed, "ssh n1 'docker exec cassandra nodetool --ssl -p 7299 status'");
        assert_eq!(call.cqlsh_argv(), words("docker exec cassandra cqlsh"));
        call.runs_locally = true;
        let typed = call.manual_command("n1", &["status"]);
        assert_eq!(typed, "docker exec cassandra nodetool --ssl -h n1 -p 7299 status");
        call.program = vec!["/opt/it's/nodetool".into()];
        assert!(shlex::split(&call.manual_command("n1", &[])).unwrap()[0] == call.program[0]);
        assert_eq!(call.cqlsh_argv(), ["/opt/it's/cqlsh"]);
    }

    #[test]
    fn cqlsh_runs_where_nodetool_does() {
        for (line, cqlsh) in [
            ("nodetool", "cqlsh"),
            ("/opt/cassandra/bin/nodetool", "/opt/cassandra/bin/cqlsh"),
            ("/nodetool", "/cqlsh"),
            ("docker exec cassandra nodetool", "docker exec cassandra cqlsh"),
            (
                "docker exec cassandra /opt/cassandra/bin/nodetool",
                "docker exec cassandra /opt/cassandra/bin/cqlsh",
            ),
            ("sudo -u cassandra bin/nodetool", "sudo -u cassandra bin/cqlsh"),
            // However it is called there, cqlsh isn't run anywhere else.
            ("docker exec cassandra /opt/tools/nt", "docker exec cassandra cqlsh"),
            ("/usr/local/bin/nodetool-wrapper", "cqlsh"),
        ] {
            let words = |line: &str| line.split(' ').map(str::to_owned).collect::<Vec<_>>();
            let call = NodetoolCall { program: words(line), ..NodetoolCall::default() };
            assert_eq!(call.cqlsh_argv(), words(cqlsh), "{line}");
        }
    }
}
