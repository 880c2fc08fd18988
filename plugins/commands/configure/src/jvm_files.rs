//! A node's files of JVM options, and the choice of the file that gets an option.
//!
//! The start script passes the main file's options to the JVM, then those of the one
//! `jvmNN-server.options` that fits its Java. Which Java the next start uses is unknown, so an edit
//! has to be right for each of them.
use crate::{
    reading::{MAX_TEXT_BYTES, refused},
    script,
};
use quorate_confedit::jvm;
use quorate_lifecycle::{Paths, Release, start_obstacles::known_unlock};
use quorate_sdk::{Failure, FileFacts, Files, Host, Node, Script};

const MAIN_FILE: &str = "jvm-server.options";
/// The only file of a release before 4.0.
const OLD_MAIN_FILE: &str = "jvm.options";
pub(crate) const ENV_SCRIPT: &str = "cassandra-env.sh";

/// A text file of which the shell or Java reads bytes, so that any encoding is allowed.
#[derive(Clone)]
pub(crate) struct TextFile {
    pub(crate) facts: FileFacts,
    pub(crate) text: String,
    /// The file isn't UTF-8: each character of `text` stands for one byte.
    is_latin1: bool,
    /// The edits so far.
    pub(crate) differences: Vec<String>,
}

impl TextFile {
    pub(crate) fn read(host: &impl Files, path: &str) -> Result<Self, Failure> {
        let content = host.read(path, MAX_TEXT_BYTES)?;
        let (text, is_latin1) = match String::from_utf8(content.bytes) {
            Ok(text) => (text, false),
            Err(error) => (error.into_bytes().into_iter().map(char::from).collect(), true),
        };
        Ok(Self { facts: content.facts, text, is_latin1, differences: Vec::new() })
    }

    pub(crate) fn bytes(&self) -> Vec<u8> {
        match self.is_latin1 {
            true => self.text.chars().map(|c| c as u8).collect(),
            false => self.text.clone().into_bytes(),
        }
    }

    fn set(&mut self, option: &str) -> Result<(), Failure> {
        let new = jvm::set(&self.text, option).map_err(|why| refused(&self.facts.path, &why))?;
        self.differences.extend((new != self.text).then(|| option.into()));
        self.text = new;
        Ok(())
    }

    fn unset(&mut self, option: &str) -> Result<(), Failure> {
        self.text =
            jvm::unset(&self.text, option).map_err(|why| refused(&self.facts.path, &why))?;
        self.differences.push(format!("{} removed", jvm::name(option)));
        Ok(())
    }

    fn has(&self, option: &str) -> bool {
        jvm::has(&self.text, option)
    }

    fn unlocks(&self) -> impl Iterator<Item = &str> {
        jvm::options(&self.text).filter(|option| jvm::is_unlock(option))
    }
}

/// All files of options that the node's release may read.
#[derive(Clone)]
pub(crate) struct JvmFiles {
    pub(crate) main: TextFile,
    pub(crate) by_java: Vec<TextFile>,
}

/// Whether a file of this name takes part in building the JVM's options.
pub(crate) fn is_jvm_file(name: &str) -> bool {
    [ENV_SCRIPT, OLD_MAIN_FILE].contains(&name)
        || (name.starts_with("jvm") && name.ends_with("-server.options"))
}

impl JvmFiles {
    pub(crate) fn read<H: Host + Files + Script>(
        node: &Node<H>,
        paths: &Paths,
    ) -> Result<Self, Failure> {
        let path = |name: &str| format!("{}/{name}", paths.conf_dir);
        let name = main_name(node, paths)?;
        let main = TextFile::read(node.host(), &path(name))?;
        let mut by_java: Vec<TextFile> = Vec::new();
        if name == MAIN_FILE {
            let listed =
                script::run(node, "listing the JVM option files", ["list", &paths.conf_dir])?;
            for name in listed.split(' ').skip(1) {
                let file = TextFile::read(node.host(), &path(name))?;
                // Two names may be links to one file.
                if by_java.iter().chain([&main]).all(|other| other.facts.path != file.facts.path) {
                    by_java.push(file);
                }
            }
        }
        Ok(Self { main, by_java })
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &TextFile> {
        [&self.main].into_iter().chain(&self.by_java)
    }

    pub(crate) fn all_mut(&mut self) -> impl Iterator<Item = &mut TextFile> {
        [&mut self.main].into_iter().chain(&mut self.by_java)
    }

    /// Applies `--jvm` and `--unset`. Returns warnings.
    pub(crate) fn edit(
        &mut self,
        set: &[String],
        unset: &[String],
    ) -> Result<Vec<String>, Failure> {
        let mut warnings = Vec::new();
        for option in unset {
            warnings.extend(self.differs_in_case(option));
            self.all_mut().filter(|file| file.has(option)).try_for_each(|it| it.unset(option))?;
        }
        // The place of an option depends on those of the unlock options.
        let mut options: Vec<_> = set.iter().collect();
        options.sort_by_key(|option| !jvm::is_unlock(option));
        for option in options {
            warnings.extend(self.differs_in_case(option));
            self.set(option, &mut warnings)?;
        }
        Ok(warnings)
    }

    fn set(&mut self, option: &str, warnings: &mut Vec<String>) -> Result<(), Failure> {
        let needed = self.needed_unlocks(option);
        let is_unlocked_later = |unlock: &str| {
            !self.main.unlocks().any(|it| it == unlock)
                && self.by_java.iter().flat_map(TextFile::unlocks).any(|it| it == unlock)
        };
        // Any new -XX: option may be a locked one, which would precede its unlock in the main file.
        let avoids_main = option.starts_with("-XX:")
            && !jvm::is_unlock(option)
            && !self.main.has(option)
            && match self.by_java.iter().any(|file| file.has(option)) || !needed.is_empty() {
                true => needed.iter().any(|unlock| is_unlocked_later(unlock)),
                false => self.by_java.iter().flat_map(TextFile::unlocks).any(is_unlocked_later),
            };
        if !avoids_main {
            self.main.set(option)?;
        }
        for file in &mut self.by_java {
            let is_missing = |unlock: &&String| {
                !self.main.unlocks().chain(file.unlocks()).any(|it| it == unlock.as_str())
            };
            match needed.iter().find(is_missing) {
                _ if file.has(option) => file.set(option)?,
                _ if !avoids_main => {}
                None => file.set(option)?,
                Some(unlock) => warnings.push(format!(
                    "{} lacks {unlock}, so {option} is not set for that Java version",
                    file.facts.path
                )),
            }
        }
        Ok(())
    }

    /// Returns the unlock option that an option is known to need, else those that precede it in
    /// a `jvmNN-server.options`.
    fn needed_unlocks(&self, option: &str) -> Vec<String> {
        if let Some(unlock) = known_unlock(option) {
            return vec![unlock.into()];
        }
        let name = jvm::name(option);
        let before = |file: &TextFile| -> Vec<String> {
            let earlier = jvm::options(&file.text).take_while(|it| jvm::name(it) != name);
            earlier.filter(|it| jvm::is_unlock(it)).map(Into::into).collect()
        };
        // A later Java may have made the option an ordinary one, so one file is evidence enough.
        self.by_java.iter().filter(|file| file.has(option)).flat_map(before).collect()
    }

    fn differs_in_case(&self, option: &str) -> Option<String> {
        let name = jvm::name(option);
        self.all().find_map(|file| {
            let mut names = jvm::options(&file.text).map(jvm::name);
            let other = names.find(|it| *it != name && it.eq_ignore_ascii_case(&name))?;
            Some(format!("{} has {other}, which is not the same option as {name}", file.facts.path))
        })
    }
}

fn main_name<H: Host + Files>(node: &Node<H>, paths: &Paths) -> Result<&'static str, Failure> {
    let exists = |name: &str| node.host().stat(&format!("{}/{name}", paths.conf_dir));
    match Release::of(node.facts()) {
        Ok(release) => Ok(release.jvm_options_file()),
        // A node that is down may have no known release.
        Err(unknown) => match (exists(MAIN_FILE)?, exists(OLD_MAIN_FILE)?) {
            (Some(_), None) => Ok(MAIN_FILE),
            (None, Some(_)) => Ok(OLD_MAIN_FILE),
            (Some(_), Some(_)) | (None, None) => Err(unknown),
        },
    }
}
