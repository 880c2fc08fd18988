//! Installs a release on a node from the operator's scripts, a package, or a tarball.
use quorate_lifecycle::Release;
use quorate_sdk::{
    Args, Argument, ArgumentKind, Call, Failure, Files, Host, Node, OnLost, Script, Upload,
    WriteOptions, argument,
};

const PACKAGE: &str = concat!(include_str!("strict.sh"), include_str!("package.sh"));
const TARBALL: &str = concat!(include_str!("strict.sh"), include_str!("tarball.sh"));
const DEFAULT_LINK: &str = "/opt/cassandra";
const METHOD_USAGE: &str =
    "use exactly one of --install-script, --install, --tarball and --tarball-url";
/// Words of an install script that edits the yaml, brings another `conf`, or has a tool do so.
const CONFIGURING_WORDS: [&str; 8] =
    ["yaml", "tar", "ln", "rsync", "ansible", "puppet", "chef", "salt"];

enum InstallMethod<'a> {
    Script(&'a str),
    Package(&'a str),
    Upload(Upload),
    Url { url: &'a str, sha256: &'a str },
}

/// The arguments that say how releases are installed.
pub struct Installer<'a> {
    method: Option<InstallMethod<'a>>,
    link: &'a str,
    fetch_script: Option<&'a str>,
    /// The text of `--config-script`.
    pub config_script: Option<&'a str>,
}

impl<'a> Installer<'a> {
    /// Returns the declarations of the install arguments.
    pub fn arguments() -> [Argument; 8] {
        use ArgumentKind::{File, Text};
        let link =
            argument("link", Text, "Symlink to the unpacked tarball").with_value_name("PATH");
        [
            argument(
                "install-script",
                File,
                "Script that installs $VERSION; also used to roll back",
            ),
            argument("install", Text, "Install the cassandra package with apt or dnf")
                .with_value_name("TOOL"),
            argument("tarball", ArgumentKind::Upload, "Upload and install this .tar.gz"),
            argument("tarball-url", Text, "Download this .tar.gz on the nodes (needs --sha256)")
                .with_value_name("URL"),
            argument("sha256", Text, "SHA-256 checksum of the tarball").with_value_name("DIGEST"),
            Argument { default: Some(DEFAULT_LINK.into()), ..link },
            argument(
                "fetch-script",
                File,
                "Script that downloads $VERSION before any node is stopped",
            ),
            argument("config-script", File, "Script that edits $CONF_DIR after the install"),
        ]
    }

    /// Parses and validates the install arguments.
    pub fn read(args: &'a Args) -> Result<Self, Failure> {
        let sha256 = args.text("sha256")?;
        let methods = [
            args.text("install-script")?.map(InstallMethod::Script),
            args.text("install")?.map(InstallMethod::Package),
            args.upload("tarball")?.map(InstallMethod::Upload),
            args.text("tarball-url")?
                .map(|url| InstallMethod::Url { url, sha256: sha256.unwrap_or("") }),
        ];
        let mut methods = methods.into_iter().flatten();
        let (method, other) = (methods.next(), methods.next());
        let link = args.text("link")?.unwrap_or(DEFAULT_LINK).trim_end_matches('/');
        let is_digest = |text: &str| {
            text.len() == 64 && text.bytes().all(|c| matches!(c, b'0'..=b'9' | b'a'..=b'f'))
        };
        let (flag, why) = match &method {
            _ if other.is_some() => return Err(Failure::usage(METHOD_USAGE)),
            _ if !link.starts_with('/') => ("link", "--link takes an absolute path"),
            Some(InstallMethod::Package(tool)) if !["apt", "dnf"].contains(tool) => {
                ("install", "--install takes apt or dnf")
            }
            Some(InstallMethod::Upload(file)) if file.rest.is_some() => {
                ("tarball", "--tarball takes a file name without a colon")
            }
            Some(InstallMethod::Upload(file))
                if sha256.is_some_and(|given| given != file.sha256) =>
            {
                ("tarball", "the checksum of --tarball does not match --sha256")
            }
            Some(InstallMethod::Url { sha256, .. }) if !is_digest(sha256) => (
                "tarball-url",
                "--tarball-url needs --sha256 with 64 hexadecimal digits in lower case",
            ),
            Some(InstallMethod::Url { url, .. }) if url.contains(['@', '?']) => (
                "tarball-url",
                "--tarball-url must not contain a login or a query, because the journal stores it; \
                 use ~/.netrc on the nodes, or --tarball",
            ),
            None | Some(InstallMethod::Script(_) | InstallMethod::Package(_))
                if sha256.is_some() =>
            {
                ("sha256", "--sha256 needs --tarball or --tarball-url")
            }
            _ => {
                let fetch_script = args.text("fetch-script")?;
                let config_script = args.text("config-script")?;
                return Ok(Self { method, link, fetch_script, config_script });
            }
        };
        Err(Failure::usage(why).for_argument(flag))
    }

    /// Fails if no install method is given. A job needs one only if a node changes releases.
    pub fn require(&self) -> Result<(), Failure> {
        self.method.as_ref().map(drop).ok_or(Failure::usage(METHOD_USAGE))
    }

    /// Whether anything is downloaded ahead.
    pub fn fetches(&self) -> bool {
        self.fetch_script.is_some() || self.can_inspect_release()
    }

    /// Whether the new release's files can be looked at after `fetch`.
    pub fn can_inspect_release(&self) -> bool {
        !matches!(self.method, None | Some(InstallMethod::Script(_)))
    }

    /// Returns whether the method is apt or dnf.
    pub fn uses_packages(&self) -> bool {
        matches!(self.method, Some(InstallMethod::Package(_)))
    }

    /// Returns the method (`script`, `apt`, `dnf` or `tarball`) and `--link`.
    pub fn source(&self) -> (&str, &str) {
        let method = match self.method {
            None | Some(InstallMethod::Script(_)) => "script",
            Some(InstallMethod::Package(tool)) => tool,
            Some(InstallMethod::Upload(_) | InstallMethod::Url { .. }) => "tarball",
        };
        (method, self.link)
    }

    /// Whether the install script looks as if it converts or replaces the configuration itself.
    pub fn may_change_configuration(&self) -> bool {
        let Some(InstallMethod::Script(text)) = self.method else { return false };
        // dpkg's options that keep the files.
        let text = text.to_ascii_lowercase().replace("confold", "").replace("confdef", "");
        let mut words = text.split(|c: char| !c.is_ascii_alphanumeric());
        words.any(|word| word.starts_with("conf") || CONFIGURING_WORDS.contains(&word))
    }

    /// Returns whether an install method is given.
    pub fn has_method(&self) -> bool {
        self.method.is_some()
    }

    /// Returns the link to the unpacked tarball, or `None` for the other methods.
    pub fn tarball_link(&self) -> Option<&'a str> {
        (self.can_inspect_release() && !self.uses_packages()).then_some(self.link)
    }

    /// Says why a tarball's release wouldn't find the node's files, if it wouldn't.
    pub fn describe_misplaced_files(
        &self,
        node: &Node<impl Host + Script>,
        target: &InstallTarget,
    ) -> Result<Option<String>, Failure> {
        // A fetch script may still make the link. `fetch` checks the same after it.
        if self.tarball_link().is_none() || self.fetch_script.is_some() {
            return Ok(None);
        }
        let words = [&["check", self.link], &target.directories[..]].concat();
        let call = target.script(node, TARBALL, &words);
        match call.titled("checking the installation").internal().check() {
            Err(failure) if failure.code == "exit" => Ok(Some(failure.message)),
            end => end.map(|_| None),
        }
    }

    /// Downloads or uploads the release. A Cassandra that runs on the node is not affected.
    pub fn fetch(
        &self,
        node: &Node<impl Host + Script + Files>,
        target: &InstallTarget,
    ) -> Result<(), Failure> {
        let run = |text, words: &[&str]| target.run(node, "fetching", text, words);
        if let Some(script) = self.fetch_script {
            run(script, &[])?;
        }
        let (url, sha256) = match &self.method {
            None | Some(InstallMethod::Script(_)) => return Ok(()),
            Some(InstallMethod::Package(tool)) => {
                run(PACKAGE, &["fetch", tool])?;
                return target.replaces.map_or(Ok(()), |_| warn_of_new_java(node, target, tool));
            }
            Some(InstallMethod::Url { url, sha256 }) => (*url, *sha256),
            Some(InstallMethod::Upload(file)) => {
                let path = format!("{}-{}.tar.gz", self.link, file.sha256);
                node.host().put(&file.sha256, &path, &WriteOptions::default())?;
                ("", file.sha256.as_str())
            }
        };
        run(TARBALL, &[&["fetch", self.link, sha256, url], &target.directories[..]].concat())
    }

    /// Installs a fetched release on a node on which no Cassandra runs.
    pub fn install(
        &self,
        node: &Node<impl Host + Script>,
        target: &InstallTarget,
    ) -> Result<(), Failure> {
        let run = |text, words: &[&str]| target.run(node, "installing", text, words);
        match self.method.as_ref().ok_or(Failure::usage(METHOD_USAGE))? {
            InstallMethod::Script(script) => run(script, &[]),
            InstallMethod::Package(tool) => run(PACKAGE, &["install", tool]),
            _ if target.is_rollback => run(TARBALL, &["back", self.link]),
            _ => run(TARBALL, &["install", self.link]),
        }
    }

    /// Runs `--config-script`, if it is given.
    pub fn run_config_script(
        &self,
        node: &Node<impl Host + Script>,
        target: &InstallTarget,
    ) -> Result<(), Failure> {
        self.config_script.map_or(Ok(()), |script| target.run(node, "configuring", script, &[]))
    }
}

/// The release to install, and the installation that it replaces.
pub struct InstallTarget<'a> {
    /// `$VERSION` of the scripts.
    pub release: &'a Release,
    /// `$FROM_VERSION`; `None` on a new host, of whose installation nothing is kept.
    pub replaces: Option<&'a Release>,
    /// The node returns to a release that it had before.
    pub is_rollback: bool,
    /// `$CONF_DIR`; empty if the host has no configuration yet.
    pub conf_dir: &'a str,
    /// The directories with the node's data, which the new release has to find.
    pub directories: Vec<&'a str>,
}

impl<'a> InstallTarget<'a> {
    /// Describes the install on a host that is not a node yet.
    pub fn for_new_host(release: &'a Release, conf_dir: &'a str) -> Self {
        Self { release, replaces: None, is_rollback: false, conf_dir, directories: Vec::new() }
    }

    /// Prepares a script with the variables of an install. It runs again if its result is lost.
    pub fn script<'n>(
        &self,
        node: &'n Node<impl Host + Script>,
        text: &str,
        words: &[&str],
    ) -> Call<'n> {
        node.script(text, words.iter().copied())
            .env("VERSION", self.release.to_string())
            .env("FROM_VERSION", self.replaces.map(Release::to_string).unwrap_or_default())
            .env("CONF_DIR", self.conf_dir)
            .env("CLUSTER", &node.context().cluster)
            .env("DC", &node.facts().data_center)
            .env("RACK", &node.facts().rack)
            .on_lost(OnLost::Again)
    }

    fn run(
        &self,
        node: &Node<impl Host + Script>,
        activity: &str,
        text: &str,
        words: &[&str],
    ) -> Result<(), Failure> {
        let title = format!("{activity} {}", self.release);
        node.progress(&title);
        self.script(node, text, words).titled(title).check().map(drop)
    }
}

fn warn_of_new_java(
    node: &Node<impl Host + Script>,
    target: &InstallTarget,
    tool: &str,
) -> Result<(), Failure> {
    let call = target.script(node, PACKAGE, &["new-java", tool]);
    let packages = call.titled("looking for a new Java").internal().check()?.stdout.text()?;
    let packages = packages.lines().collect::<Vec<_>>().join(", ");
    if !packages.is_empty() {
        node.warn(&format!(
            "{} also installs {packages}, which may become the machine's default Java",
            target.release
        ));
    }
    Ok(())
}

quorate_sdk::instantiate![
    Installer::fetch as fn(_, &Node<Real>, _) -> _,
    Installer::install as fn(_, &Node<Real>, _) -> _,
    Installer::run_config_script as fn(_, &Node<Real>, _) -> _,
];
