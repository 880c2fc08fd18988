//! Finds and reads a node's Cassandra files for the host's own checks, with the search and the
//! YAML parser that commands use. The yaml holds passwords, so it stays in memory.
use quorate_confedit::Yaml;
use quorate_lifecycle::{DirectorySettings, Paths};
use quorate_ports::{NodeHost, Query, QueryOutput, Transport, TransportError};
use std::time::Duration;

/// The shell functions with which the check-in script finds Cassandra's configuration and data.
pub const INSTALLATION_FUNCTIONS: &str = concat!(
    include_str!("../../../plugins/lib/lifecycle/src/usual_conf.sh"),
    include_str!("../../../plugins/lib/lifecycle/src/yaml_values.sh"),
    include_str!("installation/has_sstables.sh"),
    include_str!("installation/check_in_reader.sh")
);

/// A machine on which the host runs scripts that only read.
pub(crate) trait NodeShell: Sync {
    fn query(
        &self,
        query: Query,
    ) -> impl Future<Output = Result<QueryOutput, TransportError>> + Send;
}

/// A node that is reached through a transport.
pub(crate) struct RemoteShell<'a>(pub(crate) &'a dyn Transport, pub(crate) &'a NodeHost);

impl NodeShell for RemoteShell<'_> {
    async fn query(&self, query: Query) -> Result<QueryOutput, TransportError> {
        self.0.query(self.1, query).await
    }
}

/// Returns the query that runs a script with `sh`.
pub(crate) fn script_query(script: &str, arguments: &[&str], timeout: Duration) -> Query {
    let argv =
        ["sh", "-c", script, "sh"].iter().chain(arguments).map(|&word| word.into()).collect();
    Query { argv, timeout, max_output_bytes: 2 << 20, private_files: Vec::new() }
}

/// The places in which a stopped Cassandra is searched for.
#[derive(Clone, Copy)]
pub(crate) enum Search {
    /// Those that commands search.
    Node,
    /// Also the installation of the login's nodetool. That may be a mere client, so a file that it
    /// lacks proves nothing.
    AlsoNodetool,
}

/// The files of a node's Cassandra, as far as they are known.
pub(crate) struct Installation {
    /// `None` if no cassandra.yaml was found.
    pub(crate) paths: Option<Paths>,
    /// The text of cassandra.yaml, without most comments.
    pub(crate) text: Option<String>,
    /// The settings, or the reason why they cannot be read.
    pub(crate) yaml: Result<Yaml, String>,
}

impl Installation {
    /// Reads a node whose Cassandra need not run. `conf_dir` is empty if the cluster names none.
    pub(crate) async fn read(
        shell: &impl NodeShell,
        conf_dir: &str,
        search: Search,
    ) -> Result<Self, TransportError> {
        let script = Self::functions(search) + "print_installation \"$1\"";
        let query = script_query(&script, &[conf_dir], Duration::from_secs(30));
        Ok(Self::parse(&String::from_utf8_lossy(&shell.query(query).await?.stdout)))
    }

    /// Returns the shell code of `print_installation`, whose output [`Self::parse`] reads.
    pub(crate) fn functions(search: Search) -> String {
        let prelude = match search {
            Search::Node => "",
            Search::AlsoNodetool => "nodetool_path=$(command -v nodetool)\n",
        };
        [prelude, "look() (\n", Paths::SCRIPT, ")\n", include_str!("installation/read.sh")].concat()
    }

    /// Ignores what the node's shell prints around the answer, and a yaml that is cut off.
    pub(crate) fn parse(output: &str) -> Self {
        let (_, answer) = output.split_once("\nquorate-paths\n").unwrap_or_default();
        let (head, rest) = answer.split_once("\nquorate-yaml\n").unwrap_or_default();
        let is_storage_unknown = head.ends_with("\nquorate-unknown-storage");
        let paths = Paths::parse(head).ok().map(|paths| Paths {
            storage_dir: paths.storage_dir.filter(|_| !is_storage_unknown),
            ..paths
        });
        let text = rest.rsplit_once("\nquorate-end\n");
        let text = text.map(|(text, _)| text.replace("\r\n", "\n").replace('\r', "\n"));
        let yaml = match &text {
            Some(text) => Yaml::parse(text)
                .map_err(|refusal| format!("cannot parse cassandra.yaml: {refusal}")),
            None => Err("cannot read cassandra.yaml; check conf-dir and sudo".into()),
        };
        Self { paths, text, yaml }
    }

    /// Returns a single value. `None` means that it is unset or cannot be read.
    pub(crate) fn setting(&self, key: &str) -> Option<&str> {
        self.yaml.as_ref().ok()?.scalar(key).ok()?
    }

    /// Returns the directories, or `None` if cassandra.yaml cannot be read.
    pub(crate) fn directories(&self) -> Option<DirectorySettings> {
        let text = self.yaml.as_ref().ok()?.text();
        DirectorySettings::parse(text, self.paths.as_ref()?).ok()
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use quorate_ports::Exit;
    use std::{fs, path::Path, process::Command};

    /// A made-up machine whose /proc, /etc and /var are in this directory. Its file `environment`
    /// has the login's variables, in which `ROOT` stands for the directory.
    pub(crate) struct LocalShell<'a>(pub(crate) &'a Path);

    impl NodeShell for LocalShell<'_> {
        async fn query(&self, query: Query) -> Result<QueryOutput, TransportError> {
            let mut shell = Command::new("sh");
            shell.env_clear().envs([("PATH", "/usr/bin:/bin"), ("TZ", "UTC")]);
            let variables = fs::read_to_string(self.0.join("environment")).unwrap_or_default();
            let variables = variables.replace("ROOT", self.0.to_str().unwrap());
            shell.envs(variables.lines().filter_map(|line| line.split_once('=')));
            let end =
                shell.env("QUORATE_TEST_PROC", self.0).args(&query.argv[1..]).output().unwrap();
            let exit = Exit::Code(end.status.code().unwrap());
            Ok(QueryOutput { exit, stdout: end.stdout, stderr: end.stderr })
        }
    }

    pub(crate) fn create(path: &Path, text: &str) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// Writes the yaml, and returns its directory.
    pub(crate) fn configure(root: &Path, yaml: &str) -> String {
        create(&root.join("conf/cassandra.yaml"), yaml);
        format!("{}/conf", root.display())
    }

    pub(crate) fn block_on<T>(future: impl Future<Output = T>) -> T {
        tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(future)
    }

    #[test]
    fn reads_the_yaml_that_the_process_names() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        fs::create_dir(root.join("7")).unwrap();
        fs::write(root.join("own.yaml"), "# a\rnum_tokens: 4").unwrap();
        let main_class = "org.apache.cassandra.service.CassandraDaemon";
        let words = format!("java\0-Dcassandra.config=file://{}/own.yaml\0", root.display());
        fs::write(root.join("7/cmdline"), words + main_class).unwrap();
        let installation =
            block_on(Installation::read(&LocalShell(root), "", Search::Node)).unwrap();
        assert_eq!(installation.setting("num_tokens"), Some("4"));
    }

    #[test]
    fn truncated_yaml_is_unknown() {
        let output = "conf /motd\nquorate-paths\nconf /c\nyaml /c/y\nquorate-yaml\na: 1\n";
        let installation = Installation::parse(output);
        assert!(installation.yaml.is_err());
        assert_eq!(installation.paths.unwrap().conf_dir, "/c");
    }
}
