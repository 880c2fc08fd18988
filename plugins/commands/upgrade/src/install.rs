//! How a release gets onto a node: the operator's scripts, a package, or a tarball.
use crate::{record::Record, server::Access};
use quorate_lifecycle::Release;
use quorate_sdk::{Args, Argument, ArgumentKind, Failure, Node, Upload, WriteOptions, argument};

const PACKAGE: &str = concat!(include_str!("strict.sh"), include_str!("package.sh"));
const TARBALL: &str = concat!(include_str!("strict.sh"), include_str!("tarball.sh"));
const LINK: &str = "/opt/cassandra";
const WAYS: &str = "give one of --install-script, --install, --tarball and --tarball-url";
/// Words of an install script that edits the yaml, brings another `conf`, or has a tool do so.
const CONFIGURING_WORDS: [&str; 8] =
    ["yaml", "tar", "ln", "rsync", "ansible", "puppet", "chef", "salt"];

enum Way<'a> {
    Script(&'a str),
    Package(&'a str),
    Upload(Upload),
    Url { url: &'a str, sha256: &'a str },
}

/// The arguments that say how releases are installed.
pub(crate) struct Installer<'a> {
    way: Option<Way<'a>>,
    link: &'a str,
    fetch_script: Option<&'a str>,
    pub(crate) config_script: Option<&'a str>,
}

impl<'a> Installer<'a> {
    /// What `--help` shows.
    pub(crate) fn arguments() -> [Argument; 8] {
        use ArgumentKind::{File, Text};
        let link = argument("link", Text, "The symbolic link to the tarball that is in use");
        [
            argument(
                "install-script",
                File,
                "Installs $VERSION on a stopped node, also the old one to take the node back; \
                 may run twice",
            ),
            argument("install", Text, "Install the package cassandra with apt or with dnf"),
            argument("tarball", ArgumentKind::Upload, "Send this .tar.gz to the nodes"),
            argument("tarball-url", Text, "Let the nodes download this .tar.gz; needs --sha256"),
            argument("sha256", Text, "The digest of the tarball"),
            Argument { default: Some(LINK.into()), ..link },
            argument("fetch-script", File, "Downloads $VERSION before any node is stopped"),
            argument("config-script", File, "Adapts $CONF_DIR between the install and the start"),
        ]
    }

    /// Fails with what is wrong with the arguments.
    pub(crate) fn read(args: &'a Args) -> Result<Self, Failure> {
        let sha256 = args.text("sha256")?;
        let ways = [
            args.text("install-script")?.map(Way::Script),
            args.text("install")?.map(Way::Package),
            args.upload("tarball")?.map(Way::Upload),
            args.text("tarball-url")?.map(|url| Way::Url { url, sha256: sha256.unwrap_or("") }),
        ];
        let mut ways = ways.into_iter().flatten();
        let (way, other) = (ways.next(), ways.next());
        let link = args.text("link")?.unwrap_or(LINK).trim_end_matches('/');
        let is_digest = |text: &str| {
            text.len() == 64 && text.bytes().all(|c| matches!(c, b'0'..=b'9' | b'a'..=b'f'))
        };
        Err(Failure::usage(match &way {
            _ if other.is_some() => WAYS,
            _ if !link.starts_with('/') => "--link takes an absolute path",
            Some(Way::Package(tool)) if !["apt", "dnf"].contains(tool) => {
                "--install takes apt or dnf"
            }
            Some(Way::Upload(file)) if file.rest.is_some() => "--tarball takes only a file's name",
            Some(Way::Upload(file)) if sha256.is_some_and(|given| given != file.sha256) => {
                "the file of --tarball doesn't have the digest of --sha256"
            }
            Some(Way::Url { sha256, .. }) if !is_digest(sha256) => {
                "--tarball-url needs --sha256 with 64 hexadecimal digits in lower case"
            }
            Some(Way::Url { url, .. }) if url.contains(['@', '?']) => {
                "the journal would keep a login or a query in --tarball-url; use ~/.netrc on the \
                 nodes, or --tarball"
            }
            None | Some(Way::Script(_) | Way::Package(_)) if sha256.is_some() => {
                "--sha256 needs --tarball or --tarball-url"
            }
            _ => {
                let fetch_script = args.text("fetch-script")?;
                let config_script = args.text("config-script")?;
                return Ok(Self { way, link, fetch_script, config_script });
            }
        }))
    }

    /// Fails where no way to install is given, which a job needs only if a node changes releases.
    pub(crate) fn require(&self) -> Result<(), Failure> {
        self.way.as_ref().map(drop).ok_or(Failure::usage(WAYS))
    }

    /// Whether anything is downloaded ahead.
    pub(crate) fn fetches(&self) -> bool {
        self.fetch_script.is_some() || self.is_at_hand()
    }

    /// Whether the new release's files can be looked at after `fetch`.
    pub(crate) fn is_at_hand(&self) -> bool {
        !matches!(self.way, None | Some(Way::Script(_)))
    }

    pub(crate) fn uses_packages(&self) -> bool {
        matches!(self.way, Some(Way::Package(_)))
    }

    /// Returns the kind of install as trial.sh names it, and `--link`.
    pub(crate) fn source(&self) -> (&str, &str) {
        let way = match self.way {
            None | Some(Way::Script(_)) => "script",
            Some(Way::Package(tool)) => tool,
            Some(Way::Upload(_) | Way::Url { .. }) => "tarball",
        };
        (way, self.link)
    }

    /// Whether the install script looks as if it converts or replaces the configuration itself.
    pub(crate) fn may_change_configuration(&self) -> bool {
        let Some(Way::Script(text)) = self.way else { return false };
        // dpkg's options that keep the files.
        let text = text.to_ascii_lowercase().replace("confold", "").replace("confdef", "");
        let mut words = text.split(|c: char| !c.is_ascii_alphanumeric());
        words.any(|word| word.starts_with("conf") || CONFIGURING_WORDS.contains(&word))
    }

    /// Says why a tarball's release wouldn't find the node's files, if it wouldn't.
    pub(crate) fn misplaced(
        &self,
        node: &Node<impl Access>,
        record: &Record,
    ) -> Result<Option<String>, Failure> {
        // A fetch script may still make the link. `fetch` checks the same after it.
        if !self.is_at_hand() || self.uses_packages() || self.fetch_script.is_some() {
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
    pub(crate) fn fetch(&self, node: &Node<impl Access>, record: &Record) -> Result<(), Failure> {
        let run = |text, words: &[&str]| hook(node, record, "fetching", &record.to, text, words);
        if let Some(script) = self.fetch_script {
            run(script, &[])?;
        }
        let (url, sha256) = match &self.way {
            None | Some(Way::Script(_)) => return Ok(()),
            Some(Way::Package(tool)) => {
                run(PACKAGE, &["fetch", tool])?;
                return warn_of_new_java(node, record, tool);
            }
            Some(Way::Url { url, sha256 }) => (*url, *sha256),
            Some(Way::Upload(file)) => {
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
        node: &Node<impl Access>,
        record: &Record,
        release: &Release,
    ) -> Result<(), Failure> {
        let run = |text, words: &[&str]| hook(node, record, "installing", release, text, words);
        match self.way.as_ref().ok_or(Failure::usage(WAYS))? {
            Way::Script(script) => run(script, &[]),
            // rpm overwrites the service's settings, whether or not they were edited.
            Way::Package("dnf") => {
                run(PACKAGE, &["install", "dnf"]).and_then(|()| record.restore_settings(node))
            }
            Way::Package(tool) => run(PACKAGE, &["install", tool]),
            _ if *release == record.from => run(TARBALL, &["back", self.link]),
            _ => run(TARBALL, &["install", self.link]),
        }
    }

    /// Runs `--config-script`, if it is given.
    pub(crate) fn adapt(&self, node: &Node<impl Access>, record: &Record) -> Result<(), Failure> {
        let run = |script| hook(node, record, "configuring", &record.to, script, &[]);
        self.config_script.map_or(Ok(()), run)
    }
}

fn warn_of_new_java(node: &Node<impl Access>, record: &Record, tool: &str) -> Result<(), Failure> {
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
    node: &Node<impl Access>,
    record: &Record,
    doing: &str,
    release: &Release,
    text: &str,
    words: &[&str],
) -> Result<(), Failure> {
    let title = format!("{doing} {release}");
    node.progress(&title);
    record.hook(node, release, text, words).titled(title).check().map(drop)
}

fn directories(record: &Record) -> impl Iterator<Item = &str> {
    record.layout.data.iter().chain(&record.layout.others).map(String::as_str)
}
