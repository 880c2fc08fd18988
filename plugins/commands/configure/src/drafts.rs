//! Computes the new contents of a node's files from a request, before anything is written.
use crate::{
    diff, job_copies, jvm_faults,
    jvm_files::{ENV_SCRIPT, JvmFiles},
    old_values::{mask_options, mask_settings},
    owner,
    reading::{MAX_TEXT_BYTES, read_yaml, refused},
    request::{ConfigureRequest, FileSource, FileUpload},
    script,
    undo::FileUndo,
};
use quorate_confedit::jvm;
use quorate_lifecycle::{Paths, Release, require_no_start_limit, setting_edits};
use quorate_sdk::{Failure, FileFacts, Files, Host, Node, Script, WriteOptions};

/// Suffix of the empty marker beside a new file, which records that there was none.
pub(crate) const ABSENT_SUFFIX: &str = ".quorate-was-absent";

/// The files that hold a node's identity, or the marks that keep clients from it.
const ESSENTIAL_FILES: [&str; 3] = ["cassandra.yaml", "cassandra-rackdc.properties", ENV_SCRIPT];

/// The current and the intended state of one file.
pub(crate) struct FileDraft {
    /// With links followed.
    pub(crate) path: String,
    pub(crate) old: Option<FileFacts>,
    /// The changes, described for the operator and without secrets; empty if the file needs none.
    pub(crate) differences: Vec<String>,
    /// `UID:GID` to give the file to after writing it.
    pub(crate) owner: Option<String>,
    pub(crate) undo: FileUndo,
    content: DraftContent,
    /// Only the mode or the owner changes, for which a write makes no copy.
    keeps_content: bool,
}

enum DraftContent {
    Text { bytes: Vec<u8>, diff: String },
    Upload { sha256: String, mode: Option<String>, render: bool },
    Copy { source: String, mode: Option<String> },
    Absent,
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
            let differences = differences.into_iter().map(diff::mask_difference).collect();
            let mut undo = FileUndo::of_yaml(&old, &new, &request.keys);
            if let Ok(release) = Release::of(node.facts()) {
                warnings.extend(request.check_release(&paths.yaml, (&old, &new), &release)?);
                // `--set` would refuse to bring back an unknown key.
                if request.check_release(&paths.yaml, (&new, &old), &release).is_err() {
                    undo = FileUndo::Restore;
                }
            }
            let diff = diff::unified(&facts.path, old.text(), new.text(), mask_settings);
            let content = DraftContent::Text { bytes: new.text().into(), diff };
            drafts.push(Self::from_edit(host, facts, content, differences, undo)?);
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
            let undo = FileUndo::of_jvm(&old, &new);
            for (before, file) in concerned {
                let (facts, differences) = (file.facts.clone(), file.differences.clone());
                let diff = diff::unified(&facts.path, &before.text, &file.text, mask_options);
                let content = DraftContent::Text { bytes: file.bytes(), diff };
                drafts.push(Self::from_edit(host, facts, content, differences, undo.clone())?);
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
            DraftContent::Copy { .. } | DraftContent::Absent => format!("{}\n", self.summary()),
        }
    }

    /// Returns the new content of an edited file, and `None` for an upload.
    pub(crate) fn text(&self) -> Option<String> {
        let DraftContent::Text { bytes, .. } = &self.content else { return None };
        Some(String::from_utf8_lossy(bytes).into())
    }

    /// Returns `true` if the file is replaced or removed as a whole.
    pub(crate) fn is_upload(&self) -> bool {
        !matches!(self.content, DraftContent::Text { .. })
    }

    /// Writes the file, and keeps the old one beside it under the job's name.
    /// Returns `None` if the file is removed.
    pub(crate) fn write<H: Host + Files>(
        &self,
        node: &Node<H>,
    ) -> Result<Option<FileFacts>, Failure> {
        let backup = self.old.as_ref().map(|_| self.backup_path(node));
        if let Some(backup) = &backup
            && (self.keeps_content || matches!(self.content, DraftContent::Absent))
            && node.host().stat(backup)?.is_none()
        {
            node.host().copy(&self.path, backup, &WriteOptions::default())?;
        }
        self.send(node.host(), WriteOptions { backup, ..WriteOptions::default() })
    }

    pub(crate) fn backup_path<H: Host>(&self, node: &Node<H>) -> String {
        job_copies::path(&self.path, &node.context().job, node.context().attempt)
    }

    fn dry_run(&self, host: &impl Files) -> Result<Option<FileFacts>, Failure> {
        self.send(host, WriteOptions { dry_run: true, ..WriteOptions::default() })
    }

    fn send(
        &self,
        host: &impl Files,
        mut options: WriteOptions,
    ) -> Result<Option<FileFacts>, Failure> {
        options.replaces = self.old.as_ref().and_then(|old| old.sha256.clone());
        Ok(Some(match &self.content {
            DraftContent::Text { bytes, .. } => host.write_atomic(&self.path, bytes, &options)?,
            DraftContent::Upload { sha256, mode, render } => {
                (options.mode, options.render) = (mode.clone(), *render);
                host.put(sha256, &self.path, &options)?
            }
            DraftContent::Copy { source, mode } => {
                options.mode.clone_from(mode);
                host.copy(source, &self.path, &options)?
            }
            DraftContent::Absent => {
                if let Some(sha256) = options.replaces.filter(|_| !options.dry_run) {
                    host.remove(&self.path, &sha256)?;
                }
                return Ok(None);
            }
        }))
    }

    fn from_edit(
        host: &impl Files,
        old: FileFacts,
        content: DraftContent,
        differences: Vec<String>,
        undo: FileUndo,
    ) -> Result<Self, Failure> {
        let path = old.path.clone();
        let draft = Self {
            path,
            old: Some(old),
            differences,
            owner: None,
            undo,
            content,
            keeps_content: false,
        };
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
        let (host, path, mut upload) = (node.host(), upload.path(paths), upload.clone());
        let old = host.stat(&path)?;
        let content = match upload.source.clone() {
            FileSource::Sent(sha256) => {
                DraftContent::Upload { sha256, mode: upload.mode.clone(), render }
            }
            FileSource::JobCopy(job) => {
                let source = job_copies::find(node, (&path, &job), &mut upload)?;
                DraftContent::Copy { source, mode: upload.mode.clone() }
            }
            FileSource::Absent => DraftContent::Absent,
        };
        if old.is_some() && path.ends_with(ENV_SCRIPT) {
            require_no_start_limit(host, &path)?;
        }
        if old.is_some() && diff::file_name(&path) == diff::file_name(&paths.yaml) {
            require_no_start_block(host, &path)?;
        }
        let undo = if old.is_some() { FileUndo::Restore } else { FileUndo::Remove };
        let mut draft = Self {
            old,
            path,
            differences: Vec::new(),
            owner: None,
            undo,
            content,
            keeps_content: false,
        };
        let Some(new) = draft.dry_run(host)? else { return draft.into_removal(node, paths) };
        draft.keeps_content = draft.old.as_ref().is_some_and(|old| old.sha256 == new.sha256);
        let mut differences = match &draft.old {
            None => vec![format!("new, mode {}", new.mode)],
            Some(old) => {
                let content = (old.sha256 != new.sha256).then(|| "content differs".into());
                let mode = upload.mode.as_ref().filter(|mode| **mode != old.mode);
                let mode = mode.map(|mode| format!("mode {} -> {mode}", old.mode));
                content.into_iter().chain(mode).collect()
            }
        };
        // An earlier attempt may have created the file, and ended before it set the owner.
        let is_new =
            draft.old.is_none() || host.stat(&format!("{}{ABSENT_SUFFIX}", new.path))?.is_some();
        let ownership = owner::choose(node, (&upload, is_new), &new, paths, warnings)?;
        let ownership = ownership.filter(|it| it.old.as_ref() != Some(&it.new));
        differences.extend(ownership.as_ref().map(|it| match &it.old {
            Some(old) => format!("owner {old} -> {}", it.new),
            None => format!("owner {}", it.new),
        }));
        Ok(Self { path: new.path, differences, owner: ownership.map(|it| it.new), ..draft })
    }

    fn into_removal<H: Host + Script>(
        self,
        node: &Node<H>,
        paths: &Paths,
    ) -> Result<Self, Failure> {
        let Some(old) = &self.old else { return Ok(self) };
        let is_essential =
            |path: &str| path == paths.yaml || ESSENTIAL_FILES.contains(&diff::file_name(path));
        let why = if is_essential(&self.path) || is_essential(&old.path) {
            "Cassandra needs this file"
        } else if old.path != self.path
            && script::run(node, "looking for a link", ["is-link", self.path.as_str()])? == "yes"
        {
            "it is a symbolic link, which a rollback could not bring back"
        } else if old.sha256.is_none() {
            "it is not a regular file"
        } else if !old.replaceable {
            "this account may not replace it (see --sudo)"
        } else {
            return Ok(Self {
                path: old.path.clone(),
                differences: vec!["removed".into()],
                ..self
            });
        };
        Err(Failure::new("refused", format!("cannot remove {}: {why}", self.path)))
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
