//! Reads and damages the files of a store without quorate's code.
use crate::site::Site;
use std::{collections::BTreeMap, fs};

const CRYPT_REMOTE: &str = "export RCLONE_CONFIG_OWN_TYPE=crypt \
    RCLONE_CONFIG_OWN_REMOTE=store/test/encrypted root=own:
    [ -f obscured ] || rclone obscure - <key >obscured
    export RCLONE_CONFIG_OWN_PASSWORD=$(cat obscured)";

/// The rows in each SSTable of a backup, by the path of its object; `None` if that is unreadable.
pub(crate) type StoredRows = BTreeMap<String, Option<String>>;

impl Site {
    pub(crate) fn is_encrypted(&self) -> bool {
        self.read("key").is_some()
    }

    /// Runs a line of shell, in which rclone shows the cluster's directory at `$root`.
    pub(crate) fn with_root(&self, line: &str) -> String {
        let setup = if self.is_encrypted() { CRYPT_REMOTE } else { "root=store/test" };
        self.sh(&format!("{setup}; {line}"))
    }

    /// Returns the backups and pins that have both records, by their names.
    pub(crate) fn finished_backups(&self) -> BTreeMap<String, StoredRows> {
        let mut place = "store/test";
        if self.is_encrypted() {
            // A damaged file is left out, and makes rclone fail.
            self.with_root("rm -rf plain; rclone copy --retries 1 $root plain || :");
            place = "plain";
        }
        let read = |path: &str| self.read(&format!("{place}/{path}"));
        let index = fs::read_dir(format!("{}/{place}/index", self.machine.root));
        let mut backups = BTreeMap::new();
        for file in index.into_iter().flatten() {
            let file = file.unwrap().file_name().into_string().unwrap();
            let Some(name) = file.strip_suffix(".started.json") else { continue };
            let has = |kind: &str| {
                read(&format!("index/{name}.{kind}.json")).is_some_and(|text| text.ends_with("}\n"))
            };
            if !has("started") || !has("finished") {
                continue;
            }
            let list = read(&format!("lists/token_-5/{name}.txt")).unwrap_or_default();
            let objects = (list.lines().map(|line| Vec::from_iter(line.split(' '))))
                .filter(|words| words.len() == 4)
                .filter(|words| words[2].ends_with("-Data.db") && !words[2].contains("/."))
                .map(|words| format!("data/token_-5/{}.{}", words[0], words[3]));
            backups.insert(name.into(), objects.map(|path| (path.clone(), read(&path))).collect());
        }
        backups
    }

    /// Runs a line of shell, in which `$file` is the file that holds this path of the store.
    pub(crate) fn change_file(&self, path: &str, line: &str) {
        let file = match self.is_encrypted() {
            true => "encrypted/$(rclone cryptdecode --reverse $root $path | awk '{ print $NF }')",
            false => "$path",
        };
        self.with_root(&format!("path={path}; file=store/test/{file}; {line}"));
    }
}

pub(crate) fn tag_of(name: &str) -> &str {
    name.split_once('@').map_or(name, |(tag, _)| tag)
}

/// Joins rows as `Site::restored_rows` does.
pub(crate) fn sorted_rows<'a>(rows: impl Iterator<Item = &'a String>) -> String {
    let mut rows = Vec::from_iter(rows.map(|row| row.trim_end()));
    rows.sort_unstable();
    rows.join("\n")
}
