//! Computes the new contents of a node's files from a request, before anything is written.
use crate::{
    diff, jvm_faults,
    jvm_files::{ENV_SCRIPT, JvmFiles},
    owner,
    reading::{MAX_TEXT_BYTES, read_yaml, refused},
    request::{ConfigureRequest, FileUpload},
};
use quorate_confedit::jvm;
use quorate_lifecycle::{Paths, Release, require_no_start_limit, setting_edits};
use quorate_sdk::{Failure, FileFacts, Files, Host, Node, Script, WriteOptions};

/// Suffix of the empty marker beside a new file, which records that there was none.
pub(crate) const ABSENT_SUFFIX: &str = ".quorate-was-absent";

/// The current and the intended state of one file.
pub(crate) struct FileDraft {
    /// With links followed.
    pub(crate) path: String,
    pub(crate) old: Option<FileFacts>,
    /// The changes, described for the operator and without secrets; empty if the file needs none.
    pub(crate) differences: Vec<String>,
    /// `UID:GID` to give the file to after writing it.
    pub(crate) owner: Option<String>,
    content: DraftContent,
}

enum DraftContent {
    Text { bytes: Vec<u8>, diff: String },
    Upload { sha256: String, mode: Option<String>, render: bool },
}

impl FileDraft {
    /// Returns a draft of each file that the request concerns, and checks that each can be written.
    pub(crate) fn for_request<H: Host + Files + Script>(
        node: &Node<H>,
        request: &ConfigureRequest,
        paths: &Paths,
        warnings: &mut Vec<String>,
    ) -> Result<Vec<Self>, Failure> {
        let host = node.host();
        let mut drafts = Vec::new();
        if !request.keys.is_empty() {
            let (old, facts) = read_yaml(host, &paths.yaml)?;
            let mut new = old.clone();
            let edited = setting_edits::apply(&mut new, &request.keys);
            let differences = edited.map_err(|refusal| refused(&paths.yaml, &refusal))?;
            if let Ok(release) = Release::of(node.facts()) {
                warnings.extend(request.check_release(&paths.yaml, (&old, &new), &release)?);
            }
            let diff = diff::unified(&facts.path, old.text(), new.text());
            let content = DraftContent::Text { bytes: new.text().into(), diff };
            drafts.push(Self::from_edit(host, facts, content, differences)?);
        }
        if request.edits_jvm() {
            let old = JvmFiles::read(node, paths)?;
            let mut new = old.clone();
            warnings.extend(new.edit(&request.jvm_set, &request.jvm_unset)?);
            // A sent file can be read only once it is on the node: `uploads` checks the sum.
            if !request.sends_jvm_file() {
                warnings.extend(jvm_faults::check(host, (&old, &new), paths, request)?);
            }
            // A file that has none of the options may be replaced by a sent one.
            let concerned = old.all().zip(new.all()).filter(|(_, file)| {
                !file.differences.is_empty()
                    || request.jvm_set.iter().any(|option| jvm::has(&file.text, option))
                    || request.files.iter().all(|upload| upload.path(paths) != file.facts.path)
            });
            for (before, file) in concerned {
                let (facts, differences) = (file.facts.clone(), file.differences.clone());
                let diff = diff::unified(&facts.path, &before.text, &file.text);
                let content = DraftContent::Text { bytes: file.bytes(), diff };
                drafts.push(Self::from_edit(host, facts, content, differences)?);
            }
        }
        for upload in &request.files {
            let draft = Self::from_upload(node, upload, request.render, paths, warnings)?;
            if drafts.iter().any(|other| other.path == draft.path) {
                return Err(Failure::usage(format!(
                    "two arguments change the same file: {}",
                    draft.path
                )));
            }
            drafts.push(draft);
        }
        Ok(drafts)
    }

    pub(crate) fn differs(&self) -> bool {
        !self.differences.is_empty()
    }

    /// Describes the changes in one line that is the same on nodes with the same changes.
    pub(crate) fn summary(&self) -> String {
        format!("{}: {}", diff::file_name(&self.path), self.differences.join(", "))
    }

    /// Returns the diff of an edit. An upload has only a summary: a command cannot read it.
    pub(crate) fn diff(&self) -> String {
        match &self.content {
            DraftContent::Text { diff, .. } => diff.clone(),
            DraftContent::Upload { .. } => format!("{} (no diff for --file)\n", self.summary()),
        }
    }

    pub(crate) fn is_upload(&self) -> bool {
        matches!(self.content, DraftContent::Upload { .. })
    }

    /// Writes the file, and keeps the old one beside it under the job's name.
    pub(crate) fn write<H: Host + Files>(&self, node: &Node<H>) -> Result<FileFacts, Failure> {
        let backup = self.old.as_ref().map(|_| self.backup_path(node));
        self.send(node.host(), WriteOptions { backup, ..WriteOptions::default() })
    }

    /// The backup's path; no attempt overwrites that of another.
    pub(crate) fn backup_path<H: Host>(&self, node: &Node<H>) -> String {
        let (path, job) = (&self.path, &node.context().job);
        match node.context().attempt {
            1 => format!("{path}.quorate-{job}"),
            attempt => format!("{path}.quorate-{job}-{attempt}"),
        }
    }

    fn dry_run(&self, host: &impl Files) -> Result<FileFacts, Failure> {
        self.send(host, WriteOptions { dry_run: true, ..WriteOptions::default() })
    }

    fn send(&self, host: &impl Files, mut options: WriteOptions) -> Result<FileFacts, Failure> {
        options.replaces = self.old.as_ref().and_then(|old| old.sha256.clone());
        Ok(match &self.content {
            DraftContent::Text { bytes, .. } => host.write_atomic(&self.path, bytes, &options)?,
            DraftContent::Upload { sha256, mode, render } => {
                (options.mode, options.render) = (mode.clone(), *render);
                host.put(sha256, &self.path, &options)?
            }
        })
    }

    fn from_edit(
        host: &impl Files,
        old: FileFacts,
        content: DraftContent,
        differences: Vec<String>,
    ) -> Result<Self, Failure> {
        let path = old.path.clone();
        let draft = Self { path, old: Some(old), differences, owner: None, content };
        if draft.differs() {
            draft.dry_run(host)?;
        }
        Ok(draft)
    }

    fn from_upload<H: Host + Files + Script>(
        node: &Node<H>,
        upload: &FileUpload,
        render: bool,
        paths: &Paths,
        warnings: &mut Vec<String>,
    ) -> Result<Self, Failure> {
        let (host, path, mode) = (node.host(), upload.path(paths), &upload.mode);
        let content =
            DraftContent::Upload { sha256: upload.sha256.clone(), mode: mode.clone(), render };
        let old = host.stat(&path)?;
        if old.is_some() && path.ends_with(ENV_SCRIPT) {
            require_no_start_limit(host, &path)?;
        }
        if old.is_some() && diff::file_name(&path) == diff::file_name(&paths.yaml) {
            require_no_start_block(host, &path)?;
        }
        let draft = Self { old, path, differences: Vec::new(), owner: None, content };
        let new = draft.dry_run(host)?;
        let mut differences = match &draft.old {
            None => vec![format!("new, mode {}", new.mode)],
            Some(old) => {
                let content = (old.sha256 != new.sha256).then(|| "content differs".into());
                let mode = mode.as_ref().filter(|mode| **mode != old.mode);
                let mode = mode.map(|mode| format!("mode {} -> {mode}", old.mode));
                content.into_iter().chain(mode).collect()
            }
        };
        // An earlier attempt may have created the file, and ended before it set the owner.
        let is_new =
            draft.old.is_none() || host.stat(&format!("{}{ABSENT_SUFFIX}", new.path))?.is_some();
        let ownership = owner::choose(node, (upload, is_new), &new, paths, warnings)?;
        let ownership = ownership.filter(|it| it.old.as_ref() != Some(&it.new));
        differences.extend(ownership.as_ref().map(|it| match &it.old {
            Some(old) => format!("owner {old} -> {}", it.new),
            None => format!("owner {}", it.new),
        }));
        Ok(Self { path: new.path, differences, owner: ownership.map(|it| it.new), ..draft })
    }
}

/// Refuses to replace a cassandra.yaml in which a job has blocked the start with an unknown key.
/// The node is replaced or removed, or has only a part of its data.
fn require_no_start_block(host: &impl Files, path: &str) -> Result<(), Failure> {
    let bytes = host.read(path, MAX_TEXT_BYTES)?.bytes;
    let text = String::from_utf8_lossy(&bytes);
    let mut keys = text.lines().filter_map(|line| Some(line.split_once(':')?.0));
    let is_block = |key: &&str| {
        key.contains("quorate_") && key.chars().all(|c| c.is_ascii_lowercase() || c == '_')
    };
    let Some(key) = keys.find(is_block) else { return Ok(()) };
    let why = format!(
        "its key {key} keeps a node with old or incomplete data from starting: finish the job that \
         added it first"
    );
    Err(Failure::new("refused", why).because(path))
}
