//! The command line of nodetool on a host, and how a person types it.
use quorate_ports::{PrivateFile, Secret};

/// What comes before nodetool's command, the same on every node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodetoolCall {
    /// The program's name or path there; or a command line that ends in it:
    /// `docker exec cassandra nodetool`. Never empty.
    pub program: Vec<String>,
    /// Words that come first, whatever they mean to nodetool: `--ssl`,
    /// `-Dcom.sun.jndi.rmiURLParsing=legacy`.
    pub extra: Vec<String>,
    /// The port of JMX; nodetool's own choice where it isn't given.
    pub port: Option<u16>,
    /// Who asks; nobody in particular where JMX wants no login.
    pub user: Option<JmxUser>,
    /// It runs on the operator's machine, and is told with `-h` which host to connect to.
    pub from_here: bool,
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
            extra: Vec::new(),
            port: None,
            user: None,
            from_here: false,
        }
    }
}

impl NodetoolCall {
    /// The whole command line for a nodetool command on a host, and the private files that it
    /// needs.
    pub fn command(&self, host: &str, args: &[String]) -> (Vec<String>, Vec<PrivateFile>) {
        let (mut argv, mut private) = (self.to_jmx(host), Vec::new());
        if let Some(JmxUser { name, password }) = &self.user {
            let file = match password {
                JmxPassword::OnNode(path) => path.clone(),
                JmxPassword::Given(secret) => {
                    // As `jmxremote.password` has it: a line for each role.
                    let line = [name.as_bytes(), b" ", secret.expose(), b"\n"].concat();
                    let file = PrivateFile { name: "jmx-password", bytes: Secret::new(line) };
                    let word = file.word();
                    private.push(file);
                    word
                }
            };
            argv.extend(["-u".to_owned(), name.clone(), "-pwf".to_owned(), file]);
        }
        argv.extend(args.iter().cloned());
        (argv, private)
    }

    /// The words up to the one who asks.
    fn to_jmx(&self, host: &str) -> Vec<String> {
        let mut argv = self.program.clone();
        argv.extend(self.extra.iter().cloned());
        if self.from_here {
            argv.extend(["-h".to_owned(), host.to_owned()]);
        }
        if let Some(port) = self.port {
            argv.extend(["-p".to_owned(), port.to_string()]);
        }
        argv
    }

    /// What a person types to see the same, without the login.
    pub(crate) fn by_hand(&self, host: &str, args: &[&str]) -> String {
        let mut argv = self.to_jmx(host);
        argv.extend(args.iter().map(|arg| (*arg).to_owned()));
        self.typed(host, &argv)
    }

    /// A command line as a person types it: here, or through `ssh`.
    pub(crate) fn typed(&self, host: &str, argv: &[String]) -> String {
        let line = argv.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ");
        match self.from_here {
            true => line,
            false => format!("ssh {host} {}", quoted(&line)),
        }
    }

    /// The cqlsh beside nodetool: in the same container, as the same user, in the same directory.
    /// The words before the last lead there, however nodetool is called.
    pub(crate) fn cqlsh(&self) -> Vec<String> {
        let (last, before) =
            self.program.split_last().map_or(("", &[][..]), |(l, b)| (l.as_str(), b));
        let directory = match last.rsplit_once('/') {
            Some((directory, "nodetool")) => format!("{directory}/"),
            _ => String::new(),
        };
        [before, &[format!("{directory}cqlsh")]].concat()
    }
}

/// A word for a shell. One that no shell can be given is shown as it is.
fn quoted(word: &str) -> String {
    shlex::try_quote(word).map_or_else(|_| word.to_owned(), Into::into)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_in_a_file_and_nowhere_else() {
        let given = JmxPassword::Given(Secret::new("hunter2"));
        let call = NodetoolCall {
            program: vec!["/opt/cassandra/bin/nodetool".into()],
            extra: vec!["--ssl".into()],
            port: Some(7299),
            user: Some(JmxUser { name: "ops".into(), password: given }),
            from_here: false,
        };
        let (argv, private) = call.command("n1", &["status".into()]);
        let word = private[0].word();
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
        assert!(!call.by_hand("n1", &["status"]).contains("hunter2"));

        let user = JmxUser { name: "ops".into(), password: JmxPassword::OnNode("/etc/pw".into()) };
        let call = NodetoolCall { user: Some(user), ..NodetoolCall::default() };
        let (argv, private) = call.command("n1", &["info".into()]);
        assert_eq!(
            (argv.join(" ").as_str(), private.len()),
            ("nodetool -u ops -pwf /etc/pw info", 0)
        );
    }

    #[test]
    fn a_command_line_stands_before_everything_and_is_typed_as_a_shell_takes_it() {
        let words = |line: &str| line.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let mut call = NodetoolCall {
            program: words("docker exec cassandra nodetool"),
            extra: words("--ssl"),
            port: Some(7299),
            ..NodetoolCall::default()
        };
        let (argv, _) = call.command("n1", &["status".into()]);
        assert_eq!(argv, words("docker exec cassandra nodetool --ssl -p 7299 status"));
        let typed = call.by_hand("n1", &["status"]);
        assert_eq!(typed, "ssh n1 'docker exec cassandra nodetool --ssl -p 7299 status'");
        assert_eq!(call.cqlsh(), words("docker exec cassandra cqlsh"));
        call.from_here = true;
        let typed = call.by_hand("n1", &["status"]);
        assert_eq!(typed, "docker exec cassandra nodetool --ssl -h n1 -p 7299 status");
        call.program = vec!["/opt/it's/nodetool".into()];
        assert!(shlex::split(&call.by_hand("n1", &[])).unwrap()[0] == call.program[0]);
        assert_eq!(call.cqlsh(), ["/opt/it's/cqlsh"]);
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
            assert_eq!(call.cqlsh(), words(cqlsh), "{line}");
        }
    }
}
