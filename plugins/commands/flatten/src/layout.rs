//! A node's data directories, and the two edits of its `cassandra.yaml`.
use quorate_confedit::{Refusal, Yaml};
use quorate_lifecycle::{DirectorySettings, Paths};
use quorate_sdk::{Args, Failure, FileFacts, Files, Host, Node, Script};

/// Cassandra refuses to start with a key that it doesn't know, and names the key. So neither an
/// operator nor a reboot can start a node whose data is half moved.
pub(crate) const LOCK_KEY: &str = "quorate_flatten_unfinished";

pub(crate) struct DataLayout {
    /// The directory that stays, then those that go.
    pub(crate) directories: Vec<String>,
    /// Cassandra's other directories, which have to stay where they are.
    pub(crate) others: Vec<String>,
    /// `cassandra.yaml` as it was read.
    pub(crate) file: FileFacts,
    pub(crate) is_locked: bool,
    text: String,
}

impl DataLayout {
    pub(crate) fn read<H: Host + Script + Files>(
        node: &Node<H>,
        args: &Args,
    ) -> Result<Self, Failure> {
        let paths = Paths::find(node, args)?;
        let (text, file) = paths.read_yaml(node)?;
        let settings = DirectorySettings::parse(&text, &paths)?;
        let mut directories = settings.data()?;
        if let Some(into) = args.text("into")? {
            let index = Paths::position(node, into, &directories)?.ok_or_else(|| {
                Failure::usage(format!(
                    "--into {into} is not one of the data directories: {}",
                    directories.join(", ")
                ))
                .for_argument("into")
            })?;
            directories[..=index].rotate_right(1);
        }
        let others = other_directories(node, &settings.with_working_directory(node)?);
        let is_locked = Yaml::parse(&text).map_err(refused)?.has(LOCK_KEY);
        Ok(Self { directories, others, file, is_locked, text })
    }

    pub(crate) fn is_flat(&self) -> bool {
        self.directories.len() == 1 && !self.is_locked
    }

    /// The yaml with all directories, on which Cassandra doesn't start.
    pub(crate) fn locked_yaml(&self) -> Result<String, Failure> {
        self.edited(|yaml| yaml.set(LOCK_KEY, "true"))
    }

    /// The yaml with one directory, on which Cassandra starts again.
    pub(crate) fn flat_yaml(&self) -> Result<String, Failure> {
        self.edited(|yaml| {
            yaml.set_list("data_file_directories", &self.directories[..1])?;
            yaml.unset(LOCK_KEY)
        })
    }

    fn edited(&self, edit: impl Fn(&mut Yaml) -> Result<(), Refusal>) -> Result<String, Failure> {
        let mut yaml = Yaml::parse(&self.text).map_err(refused)?;
        edit(&mut yaml).map_err(refused)?;
        Ok(yaml.text().into())
    }
}

/// Returns the directories that flatten must leave alone. One that can't be resolved blocks
/// nothing: a relative one is known while the node runs, which is when the check is made.
fn other_directories<H: Host>(node: &Node<H>, settings: &DirectorySettings) -> Vec<String> {
    let all = [settings.commitlog(), settings.hints(), settings.saved_caches()];
    let all = all.into_iter().chain(settings.local_system_data().transpose());
    let warn = |failure: &Failure| {
        node.warn(&format!(
            "check by hand that this directory is outside the data directories: {failure}"
        ));
    };
    all.filter_map(|directory| directory.inspect_err(warn).ok()).collect()
}

fn refused(refusal: Refusal) -> Failure {
    Failure::new("refused", format!("cassandra.yaml: {refusal}"))
}
