//! Installs a release on a node from the operator's scripts, a package, or a tarball.
use crate::{record::UpgradeRecord, server::UpgradeHost};
use quorate_lifecycle::Release;
use quorate_sdk::{Args, Argument, ArgumentKind, Failure, Node, Upload, WriteOptions, argument};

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
pub(crate) struct Installer<'a> {
    method: Option<InstallMethod<'a>>,
    link: &'a str,
    fetch_script: Option<&'a str>,
    pub(crate) config_script: Option<&'a str>,
}

impl<'a> Installer<'a> {
    /// Returns the declarations of the install arguments.
    pub(crate) fn arguments() -> [Argument; 8] {
        use ArgumentKind::{File, Text};
        let link = argument("link", Text, "Symlink to the unpacked tarball");
        [
            argument(
                "install-script",
                File,
                "Script that installs $VERSION; also used to roll back",
            ),
            argument("install", Text, "Install the cassandra package with apt or dnf"),
            argument("tarball", ArgumentKind::Upload, "Upload and install this .tar.gz"),
            argument("tarball-url", Text, "Download this .tar.gz on the nodes (needs --sha256)"),
            argument("sha256", Text, "SHA-256 checksum of the tarball"),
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
    pub(crate) fn read(args: &'a Args) -> Result<Self, Failure> {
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
        Err(Failure::usage(match &method {
            _ if other.is_some() => METHOD_USAGE,
            _ if !link.starts_with('/') => "--link takes an absolute path",
            Some(InstallMethod::Package(tool)) if !["apt", "dnf"].contains(tool) => {
                "--install takes apt or dnf"
            }
            Some(InstallMethod::Upload(file)) if file.rest.is_some() => {
                "--tarball takes a file name without a colon"
            }
            Some(InstallMethod::Upload(file))
                if sha256.is_some_and(|given| given != file.sha256) =>
            {
                "the checksum of --tarball does not match --sha256"
            }
            Some(InstallMethod::Url { sha256, .. }) if !is_digest(sha256) => {
                "--tarball-url needs --sha256 with 64 hexadecimal digits in lower case"
            }
            Some(InstallMethod::Url { url, .. }) if url.contains(['@', '?']) => {
                "--tarball-url must not contain a login or a query, because the journal stores it; \
                 use ~/.netrc on the nodes, or --tarball"
            }
            None | Some(InstallMethod::Script(_) | InstallMethod::Package(_))
                if sha256.is_some() =>
            {
                "--sha256 needs --tarball or --tarball-url"
            }
            _ => {
                let fetch_script = args.text("fetch-script")?;
                let config_script = args.text("config-script")?;
                return Ok(Self { method, link, fetch_script, config_script });
            }
        }))
    }

    /// Fails if no install method is given. A job needs one only if a node changes releases.
    pub(crate) fn require(&self) -> Result<(), Failure> {
        self.method.as_ref().map(drop).ok_or(Failure::usage(METHOD_USAGE))
    }

    /// Whether anything is downloaded ahead.
    pub(crate) fn fetches(&self) -> bool {
        self.fetch_script.is_some() || self.can_inspect_release()
    }

    /// Whether the new release's files can be looked at after `fetch`.
    pub(crate) fn can_inspect_release(&self) -> bool {
        !matches!(self.method, None | Some(InstallMethod::Script(_)))
    }

    pub(crate) fn uses_packages(&self) -> bool {
        matches!(self.method, Some(InstallMethod::Package(_)))
    }

    /// Returns the kind of install as trial.sh names it, and `--link`.
    pub(crate) fn source(&self) -> (&str, &str) {
        let method = match self.method {
            None | Some(InstallMethod::Script(_)) => "script",
            Some(InstallMethod::Package(tool)) => tool,
            Some(InstallMethod::Upload(_) | InstallMethod::Url { .. }) => "tarball",
        };
        (method, self.link)
    }

    /// Whether the install script looks as if it converts or replaces the configuration itself.
    pub(crate) fn may_change_configuration(&self) -> bool {
        let Some(InstallMethod::Script(text)) = self.method else { return false };
        // dpkg's options that keep the files.
        let text = text.to_ascii_lowercase().replace("confold", "").replace("confdef", "");
        let mut words = text.split(|c: char| !c.is_ascii_alphanumeric());
        words.any(|word| word.starts_with("conf") || CONFIGURING_WORDS.contains(&word))
    }

    /// Says why a tarball's release wouldn't find the node's files, if it wouldn't.
    pub(crate) fn describe_misplaced_files(
        &self,
        node: &Node<impl UpgradeHost>,
        record: &UpgradeRecord,
    ) -> Result<Option<String>, Failure> {
        // A fetch script may still make the link. `fetch` checks the same after it.
        if !self.can_inspect_release() || self.uses_packages() || self.fetch_script.is_some() {
            return Ok(None);
        }
        let words: Vec<_> = ["check", self.link].into_iter().chain(directories(record)).collect();
        let call = record.hook(node, &record.to, TARBALL, &words);
        match call.titled("checking the installation").internal().check() {
            Err(failure) if failure.code == "exit" => Ok(Some(failure.message)),
            end => end.map(|_| None),
        }
    }

    /// Brings the new release onto a node that goes on serving.
    pub(crate) fn fetch(
        &self,
        node: &Node<impl UpgradeHost>,
        record: &UpgradeRecord,
    ) -> Result<(), Failure> {
        let run = |text, words: &[&str]| hook(node, record, "fetching", &record.to, text, words);
        if let Some(script) = self.fetch_script {
            run(script, &[])?;
        }
        let (url, sha256) = match &self.method {
            None | Some(InstallMethod::Script(_)) => return Ok(()),
            Some(InstallMethod::Package(tool)) => {
                run(PACKAGE, &["fetch", tool])?;
                return warn_of_new_java(node, record, tool);
            }
            Some(InstallMethod::Url { url, sha256 }) => (*url, *sha256),
            Some(InstallMethod::Upload(file)) => {
                let path = format!("{}-{}.tar.gz", self.link, file.sha256);
                node.host().put(&file.sha256, &path, &WriteOptions::default())?;
                ("", file.sha256.as_str())
            }
        };
        let mut words = vec!["fetch", self.link, sha256, url];
        words.extend(directories(record));
        run(TARBALL, &words)
    }

    /// Installs either release of the record on a stopped node.
    pub(crate) fn install(
        &self,
        node: &Node<impl UpgradeHost>,
        record: &UpgradeRecord,
        release: &Release,
    ) -> Result<(), Failure> {
        let run = |text, words: &[&str]| hook(node, record, "installing", release, text, words);
        match self.method.as_ref().ok_or(Failure::usage(METHOD_USAGE))? {
            InstallMethod::Script(script) => run(script, &[]),
            // rpm overwrites the service's settings, whether or not they were edited.
            InstallMethod::Package("dnf") => {
                run(PACKAGE, &["install", "dnf"]).and_then(|()| record.restore_settings(node))
            }
            InstallMethod::Package(tool) => run(PACKAGE, &["install", tool]),
            _ if *release == record.from => run(TARBALL, &["back", self.link]),
            _ => run(TARBALL, &["install", self.link]),
        }
    }

    /// Runs `--config-script`, if it is given.
    pub(crate) fn run_config_script(
        &self,
        node: &Node<impl UpgradeHost>,
        record: &UpgradeRecord,
    ) -> Result<(), Failure> {
        let run = |script| hook(node, record, "configuring", &record.to, script, &[]);
        self.config_script.map_or(Ok(()), run)
    }
}

fn warn_of_new_java(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
    tool: &str,
) -> Result<(), Failure> {
    let call = record.hook(node, &record.to, PACKAGE, &["new-java", tool]);
    let packages = call.titled("looking for a new Java").internal().check()?.stdout.text()?;
    let packages = packages.lines().collect::<Vec<_>>().join(", ");
    if !packages.is_empty() {
        node.warn(&format!(
            "{} also installs {packages}, which may become the machine's default Java",
            record.to
        ));
    }
    Ok(())
}

fn hook(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
    doing: &str,
    release: &Release,
    text: &str,
    words: &[&str],
) -> Result<(), Failure> {
    let title = format!("{doing} {release}");
    node.progress(&title);
    record.hook(node, release, text, words).titled(title).check().map(drop)
}

fn directories(record: &UpgradeRecord) -> impl Iterator<Item = &str> {
    record.layout.data.iter().chain(&record.layout.others).map(String::as_str)
}
