//! The flags that name a store, and the scripts that reach it from the run's node.
use crate::{
    Part,
    url::{StoreUrl, path_component},
};
use quorate_node_data::{Transfer, answer, step};
use quorate_sdk::{
    Args, Argument, ArgumentKind, ArgumentRole, Call, Failure, Files, Host, Node, Script, argument,
};
use serde::Serialize;
use std::collections::BTreeSet;

/// The shell functions that download a node's files. Put them before the script of a step.
pub const DOWNLOAD_SCRIPT: &str = concat!(include_str!("download.sh"), include_str!("remains.sh"));
pub(crate) const PIECES_SCRIPT: &str = include_str!("pieces.sh");
const FUNCTIONS: &str = concat!(
    include_str!("crypt.sh"),
    include_str!("store.sh"),
    include_str!("local_files.sh"),
    include_str!("objects.sh"),
    include_str!("lists.sh"),
    include_str!("damage.sh")
);
/// The host hands over no larger answer.
const MAX_DOCUMENT_BYTES: u64 = 8 << 20;

const KEY_FLAG: &str = "encrypt-key-from";

/// The values of `--store`, `--bandwidth` and `--encrypt-key-from`.
#[derive(Clone, Debug)]
pub struct StoreOptions {
    /// Never empty.
    urls: Vec<StoreUrl>,
    bandwidth: String,
    key_handle: Option<String>,
}

impl StoreOptions {
    /// Describes `--store` and `--bandwidth`, which has this default.
    pub fn arguments(bandwidth: &str) -> [Argument; 2] {
        let store = "s3://BUCKET/PREFIX, gs://…, azure://…, file:///DIR, REMOTE:PATH or DC=URL,…";
        let limit = "Bytes per second on each node for --store, such as 50M, or off";
        [
            argument("store", ArgumentKind::Text, store).with_role(ArgumentRole::Store),
            Argument {
                default: Some(bandwidth.into()),
                value_name: Some("RATE".into()),
                ..argument("bandwidth", ArgumentKind::Text, limit)
                    .with_role(ArgumentRole::Identifier)
            },
        ]
    }

    /// Describes `--encrypt-key-from`. Its command needs the permission `remote-secrets`.
    pub fn key_argument() -> Argument {
        let help = "Key that encrypts the store: file:PATH, env:NAME or exec:COMMAND";
        let key = argument(KEY_FLAG, ArgumentKind::Text, help).with_role(ArgumentRole::StoreKey);
        Argument { secret: true, ..key }
    }

    /// Reads the arguments. Returns `None` without `--store`.
    ///
    /// # Errors
    /// A value is invalid (code `usage`).
    pub fn read(args: &Args) -> Result<Option<Self>, Failure> {
        let bandwidth = args.text("bandwidth")?.unwrap_or("off");
        Transfer::bytes_per_second(args)?;
        let urls = args.text("store")?.map(StoreUrl::parse_all).transpose()?;
        let key_handle = args.text(KEY_FLAG)?.map(String::from);
        if urls.is_none() && key_handle.is_some() {
            return Err(Failure::usage("--encrypt-key-from needs --store").for_argument(KEY_FLAG));
        }
        Ok(urls.map(|urls| Self { urls, bandwidth: bandwidth.into(), key_handle }))
    }

    /// Reads the arguments of a command that cannot work without a store.
    ///
    /// # Errors
    /// `--store` is missing, or a value is invalid (code `usage`).
    pub fn require(args: &Args) -> Result<Self, Failure> {
        let why = "--store is missing; `quorate cluster set NAME --store URL` saves it";
        Self::read(args)?.ok_or_else(|| Failure::usage(why).for_argument("store"))
    }

    /// Returns `false` if data centers have different stores.
    pub fn is_single(&self) -> bool {
        self.urls.len() == 1
    }

    /// Checks that the nodes of a data center have a store for their backups.
    ///
    /// # Errors
    /// They have none (code `usage`).
    pub fn check_data_center(&self, name: &str) -> Result<(), Failure> {
        if self.urls.iter().any(|url| url.serves(name)) {
            return Ok(());
        }
        let why = format!("--store has no store for the data center {name}: add {name}=URL");
        Err(Failure::usage(why).for_argument("store"))
    }

    /// Returns the backups of `cluster` in this store, as the run's node reaches them.
    pub fn open<'a, H>(&self, node: &'a Node<H>, cluster: &str) -> Store<'a, H> {
        let (options, cluster) = (self.clone(), cluster.into());
        Store { node, options, cluster, marks_damage: true, is_read_only: false }
    }
}

/// The backups of one cluster in a store, or in the stores of its data centers.
pub struct Store<'a, H> {
    node: &'a Node<H>,
    options: StoreOptions,
    cluster: String,
    marks_damage: bool,
    is_read_only: bool,
}

impl<H> Clone for Store<'_, H> {
    fn clone(&self) -> Self {
        Self { options: self.options.clone(), cluster: self.cluster.clone(), ..*self }
    }
}

impl<'a, H: Host + Script + Files> Store<'a, H> {
    /// Returns `false` if this stands for several stores.
    pub fn is_single(&self) -> bool {
        self.options.is_single()
    }

    /// Returns each store by itself, in an order that all jobs share.
    pub fn each(&self) -> Vec<Self> {
        let only = |url: &StoreUrl| {
            let mut store = self.clone();
            store.options.urls = vec![url.clone()];
            store
        };
        self.options.urls.iter().map(only).collect()
    }

    /// Returns the stores to which the run's node and these data centers back up.
    ///
    /// # Errors
    /// Those of [`StoreOptions::check_data_center`].
    pub fn of_data_centers(&self, names: &BTreeSet<String>) -> Result<Self, Failure> {
        let names = || names.iter().chain([&self.node.facts().data_center]);
        names().try_for_each(|name| self.options.check_data_center(name))?;
        let mut store = self.clone();
        store.options.urls.retain(|url| names().any(|name| url.serves(name)));
        Ok(store)
    }

    /// Returns the store to which the run's node backs up.
    ///
    /// # Errors
    /// Those of [`StoreOptions::check_data_center`].
    pub fn own(&self) -> Result<Self, Failure> {
        self.of_data_centers(&BTreeSet::new())
    }

    /// Returns `true` if the nodes of this data center back up here.
    pub fn serves(&self, data_center: &str) -> bool {
        self.options.urls.iter().any(|url| url.serves(data_center))
    }

    /// Names one of several stores in a message.
    pub(crate) fn title(&self) -> String {
        format!("the store of {}", self.options.urls[0].data_centers.join(" and "))
    }

    /// Returns all URLs, with that of the data center first.
    fn urls_near(&self, data_center: &str) -> Vec<&StoreUrl> {
        let mut urls = Vec::from_iter(&self.options.urls);
        urls.sort_by_key(|url| !url.serves(data_center));
        urls
    }

    /// Chooses whether a read that finds damage marks it in the store. A dry run must not.
    #[must_use]
    pub fn marking_damage(self, marks_damage: bool) -> Self {
        Self { marks_damage, ..self }
    }

    /// Makes the scripts refuse every request that would change the store, and mark no damage.
    #[must_use]
    pub fn read_only(self) -> Self {
        Self { marks_damage: false, is_read_only: true, ..self }
    }

    /// Returns the node from which the store is reached.
    pub fn node(&self) -> &'a Node<H> {
        self.node
    }

    /// Returns the `cluster_name` of the backups.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    pub(crate) fn directory(&self) -> String {
        path_component(&self.cluster)
    }

    /// Returns `$STORE/$CLUSTER` of the scripts.
    pub(crate) fn location(&self) -> String {
        format!("{}/{}", self.urls_near(&self.node.facts().data_center)[0].path, self.directory())
    }

    /// Returns the name of the file that has the record of the run's node.
    pub fn node_record_name(&self) -> String {
        format!("{}.json", path_component(&self.node.facts().key))
    }

    /// Returns the run's share of a list that the nodes of the stage divide among themselves.
    pub fn share_of<T>(&self, all: Vec<T>) -> Vec<T> {
        let [index, count] = self.place();
        all.into_iter().skip(index).step_by(count).collect()
    }

    /// Returns the run's position in its stage, and the number of runs.
    pub(crate) fn place(&self) -> [usize; 2] {
        let context = self.node.context();
        [context.target_index as usize, context.target_count.max(1) as usize]
    }

    /// Calls the function `name` of a script, with the functions of `store.sh` at hand. The
    /// function must be safe to run twice. Of several stores, it opens the one that has its `PART`
    /// and `TAG`, or else the node's own.
    pub fn step(&self, script: &str, name: &str, arguments: &[String]) -> Call<'a> {
        self.step_near(&self.node.facts().data_center, script, name, arguments)
    }

    fn step_near(
        &self,
        data_center: &str,
        script: &str,
        name: &str,
        arguments: &[String],
    ) -> Call<'a> {
        let StoreOptions { bandwidth, key_handle, .. } = &self.options;
        let urls = self.urls_near(data_center);
        let script =
            [FUNCTIONS, if self.is_single() { "" } else { PIECES_SCRIPT }, script].concat();
        let call = step(self.node, &script, name, arguments)
            .env("STORE", &urls[0].path)
            .env("BACKEND", urls[0].default_backend)
            .env("CLUSTER", self.directory())
            .env("BANDWIDTH", bandwidth);
        let lines = urls.iter().map(|url| format!("{} {}", url.default_backend, url.path));
        let call = match self.is_single() {
            true => call,
            false => call.env("CANDIDATES", Vec::from_iter(lines).join("\n")),
        };
        let call = match key_handle {
            Some(handle) => call.secret_env("STORE_CRYPT_KEY", handle),
            None => call,
        };
        let call = if self.is_read_only { call.env("READ_ONLY_STORE", "yes") } else { call };
        if self.marks_damage { call } else { call.env("NO_DAMAGE_MARKS", "yes") }
    }

    /// Like [`Self::step`], for one part of the backup `tag`.
    pub fn part_step(
        &self,
        script: &str,
        name: &str,
        arguments: &[String],
        tag: &str,
        part: &Part,
    ) -> Call<'a> {
        let call = self.step_near(&part.data_center, script, name, arguments);
        let call = call.env("TAG", tag).env("PART", &part.name);
        call.env("MANIFEST_SHA256", &part.manifest_sha256).env("LIST_SHA256", &part.files.sha256)
    }

    /// Runs a step that ends with `hand_over`, and returns the text of that file.
    ///
    /// # Errors
    /// The step failed, or the file is too large or not UTF-8.
    pub fn document(&self, call: Call<'_>) -> Result<String, Failure> {
        let output = answer(call)?;
        // A login script may print lines of its own first.
        if let Some((_, text)) = format!("\n{output}").split_once("\ninline\n") {
            return Ok(text.into());
        }
        let (host, path) = (self.node.host(), output.lines().last().unwrap_or_default());
        let content = host.read(path, MAX_DOCUMENT_BYTES)?;
        host.remove(path, content.facts.sha256.as_deref().unwrap_or_default())?;
        String::from_utf8(content.bytes)
            .map_err(|_| Failure::new("manifest", "a record in the store is not UTF-8"))
    }
}

/// Encodes a record as one line.
///
/// # Errors
/// Those of the JSON encoder.
pub fn to_json_line(record: &impl Serialize) -> Result<String, Failure> {
    let line = serde_json::to_string(record);
    Ok(line.map_err(|error| Failure::new("manifest", error.to_string()))? + "\n")
}
