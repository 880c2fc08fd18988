//! The TOML file of a named cluster. Edits keep the operator's comments and order.
//!
//! No error quotes a value or a line of the file, since somebody may have written a password there.
use super::table_reader::{FORMAT, TableReader};
use crate::{CatalogError, error::line_at, toml_file};
use quorate_spec::{ClusterSpec, SettingValue, find_setting};
use std::path::{Path, PathBuf};
use toml_edit::{Document, DocumentMut, Item, Table, TableLike, Value};

/// The name of this kind of file in errors.
const NOUN: &str = "cluster file";

/// A cluster's file: valid TOML, whose settings are not checked yet.
#[derive(Clone, Debug)]
pub struct ClusterFile {
    path: PathBuf,
    document: DocumentMut,
    /// The file has Windows line ends; the document has LF.
    uses_crlf: bool,
}

impl ClusterFile {
    /// Creates a file without settings. Writes nothing.
    pub fn empty(path: PathBuf) -> Self {
        let mut document = DocumentMut::new();
        document["format"] = toml_edit::value(FORMAT);
        Self { path, document, uses_crlf: false }
    }

    /// Reads a file that only this user or root can have written.
    ///
    /// # Errors
    /// The file is unreadable, writable by others, too large, or not TOML.
    pub fn read(path: PathBuf) -> Result<Self, CatalogError> {
        let bytes = toml_file::read_bytes(&path, NOUN)?;
        Self::from_bytes(path, &bytes)
    }

    fn from_bytes(path: PathBuf, bytes: &[u8]) -> Result<Self, CatalogError> {
        let document = toml_file::parse(&path, bytes, NOUN)?.into_mut();
        Ok(Self { path, document, uses_crlf: bytes.windows(2).any(|pair| pair == b"\r\n") })
    }

    /// Returns the file's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the file's text, with LF line ends.
    pub fn text(&self) -> String {
        self.document.to_string()
    }

    /// Returns the text with the line ends that the file had.
    pub(super) fn text_to_save(&self) -> String {
        if self.uses_crlf { self.text().replace('\n', "\r\n") } else { self.text() }
    }

    /// Returns `FILE:LINE` of the value under a path of keys, or `FILE` if there is none.
    pub fn location(&self, keys: &[&str]) -> String {
        let text = self.text();
        let find = || {
            let parsed = Document::parse(text.as_str()).ok()?;
            let (key, tables) = keys.split_last()?;
            let item = tables.iter().try_fold(parsed.as_item(), |item, name| item.get(*name))?;
            item.as_table_like()?.key(key)?.span()
        };
        match find() {
            Some(key) => format!("{}:{}", self.path.display(), line_at(text.as_bytes(), key.start)),
            None => self.path.display().to_string(),
        }
    }

    /// Sets the value under a path of keys, such as `["labels", "team"]`.
    pub fn set(&mut self, keys: &[&str], value: &SettingValue) {
        let Some((key, tables)) = keys.split_last() else { return };
        let mut value = match value {
            SettingValue::Switch(is_on) => Value::from(*is_on),
            SettingValue::Number(number) => Value::from(*number),
            SettingValue::Text(text) => Value::from(text),
            SettingValue::List(texts) => texts.iter().collect(),
        };
        let mut item = self.document.as_item_mut();
        for name in tables {
            item = &mut item[*name];
            if !item.is_table_like() {
                let mut table = Table::new();
                table.set_implicit(true);
                *item = Item::Table(table);
            }
        }
        if let Some(old) = item.get(*key).and_then(Item::as_value) {
            value.decor_mut().clone_from(old.decor());
        }
        item[*key] = Item::Value(value);
    }

    /// Returns the strings of a list.
    pub fn texts(&self, key: &str) -> Vec<String> {
        let old = self.document.get(key);
        let items = old.and_then(Item::as_array).into_iter().flatten().filter_map(Value::as_str);
        items.chain(old.and_then(Item::as_str)).map(str::to_owned).collect()
    }

    /// Adds to a list the texts that it lacks.
    pub fn append(&mut self, key: &str, texts: Vec<String>) {
        let mut all = self.texts(key);
        for text in texts {
            if !all.contains(&text) {
                all.push(text);
            }
        }
        self.set(&[key], &SettingValue::List(all));
    }

    /// Removes the value under a path of keys, and keeps the comments above it. Returns `false` if
    /// there was none.
    pub fn unset(&mut self, keys: &[&str]) -> bool {
        let Some((key, tables)) = keys.split_last() else { return false };
        let root: &mut dyn TableLike = self.document.as_table_mut();
        let table =
            tables.iter().try_fold(root, |table, it| table.get_mut(it)?.as_table_like_mut());
        let Some(table) = table.filter(|table| table.contains_key(key)) else { return false };
        let above = |table: &dyn TableLike, key: &str| {
            let prefix = table.key(key).and_then(|key| key.leaf_decor().prefix()?.as_str());
            prefix.unwrap_or_default().to_owned()
        };
        let comments = above(table, key);
        let below = table.iter().skip_while(|(name, _)| name != key).skip(1);
        let next =
            below.filter(|(_, item)| item.is_value()).map(|(name, _)| name.to_owned()).next();
        table.remove(key);
        if !comments.contains('#') {
            return true;
        }
        let moved = next.and_then(|next| {
            let joined = format!("{comments}{}", above(table, &next));
            table.key_mut(&next).map(|mut next| next.leaf_decor_mut().set_prefix(joined))
        });
        if moved.is_none() {
            let end = self.document.trailing().as_str().unwrap_or_default();
            self.document.set_trailing(format!("{comments}{end}"));
        }
        true
    }

    /// Returns the checked settings. `~/` in a path becomes `user_home`, and a relative path is
    /// taken from the file's directory.
    ///
    /// # Errors
    /// A key is unknown, or a value is invalid. The error names the line.
    pub fn to_spec(&self, user_home: Option<&Path>) -> Result<ClusterSpec, CatalogError> {
        let text = self.text();
        let parsed = Document::parse(text.as_str());
        let parsed = parsed.map_err(|error| CatalogError::in_file(&self.path, error.message()))?;
        let reader = TableReader { path: &self.path, text: &text };
        let root = parsed.as_table();
        reader.check_format(root)?;
        let mut spec = ClusterSpec::default();
        for (key, _) in root {
            match key {
                "format" => {}
                "labels" => spec.labels = reader.labels(reader.table(root, key)?)?,
                "arguments" => {
                    let commands = reader.table(root, key)?;
                    for (command, _) in commands.iter() {
                        let values = reader.values(reader.table(commands, command)?)?;
                        spec.arguments.insert(command.to_owned(), values);
                    }
                }
                _ => {
                    let setting = find_setting(key)
                        .ok_or_else(|| reader.unknown_key(root, key, &["arguments", "labels"]))?;
                    let value =
                        reader.resolve_paths(setting.kind, reader.value(root, key)?, user_home);
                    let value = value.map_err(|why| reader.error(root, key, why))?;
                    spec.settings.insert(key.to_owned(), value);
                }
            }
        }
        spec.validate().map_err(|(key, why)| match key {
            Some(key) => reader.error(root, key, why),
            None => CatalogError::in_file(&self.path, why),
        })?;
        Ok(spec)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(bytes: &[u8]) -> Result<ClusterFile, CatalogError> {
        ClusterFile::from_bytes("/c/prod.toml".into(), bytes)
    }

    fn spec(bytes: &[u8]) -> Result<ClusterSpec, CatalogError> {
        file(bytes)?.to_spec(Some(Path::new("/home/ann")))
    }

    #[test]
    fn label_may_have_the_name_of_a_later_setting() {
        let spec = spec(b"seed-host = \"n1\"\n[labels]\npool = \"a\"\nheal = \"b\"\njmx = \"c\"\n")
            .unwrap();
        assert_eq!((spec.labels.len(), spec.settings.len()), (3, 1));
    }

    #[test]
    fn line_endings_and_byte_order_mark_do_not_matter() {
        let clean = "# ours\nseed-host = [\"n1\"]\nsudo = true\n\n[labels]\nteam = \"db\"\n";
        let expected = spec(clean.as_bytes()).unwrap();
        assert_eq!(expected.labels["team"], "db");
        let crlf = clean.replace('\n', "\r\n");
        for saved in [&crlf, &format!("\u{feff}{crlf}"), clean.trim_end()] {
            assert_eq!(spec(saved.as_bytes()).as_ref(), Ok(&expected), "{saved:?}");
        }
    }

    #[test]
    fn errors_name_the_line_and_quote_no_value() {
        for (line, message, hint) in [
            (&b"ssh-usernme = \"hunter2\""[..], "ssh-usernme: unknown key", "ssh-username?"),
            (b"jmx_port = 7199", "unknown key", "jmx-port?"),
            (b"jmx-password = \"hunter2\"", "secrets cannot", "jmx-password-from"),
            (b"ssh-password-from = \"hunter2\"", "expected file:PATH", ""),
            (b"ssh-username = hunter2", "invalid TOML", "quotes"),
            (b"ssh-username = \xe2\x80\x9chunter2\xe2\x80\x9d", "invalid TOML", "straight"),
            (b"seed-host = \"hunter2\"", "duplicate", ""),
            (b"sudo = yes", "invalid TOML", "true or false"),
            (b"sudo\xc2\xa0= true", "invalid TOML", "no-break space"),
            (b"```toml", "invalid TOML", "backticks"),
            (b"sudo = true\rstrict = true", "invalid TOML", "LF or CRLF"),
            (b"cql-port = true", "expected a number", ""),
            (b"sudo = \"true\"", "without quotes", ""),
            (b"notify = [1]", "array of strings", ""),
            (b"format = 2", "unknown format", ""),
            (b"labels = \"hunter2\"", "expected a table", ""),
            (b"labels.sudo = true", "inside a [table]", "move the line"),
            (b"arguments.backup.ssh-jump = \"hunter2\"", "inside a [table]", "move the line"),
            (b"# K\xf6ln", "not UTF-8", "UTF-8"),
        ] {
            let error = spec(&[b"\xef\xbb\xbf# c\r\nseed-host = \"n1\"\r\n", line].concat());
            let error = error.unwrap_err();
            assert_eq!(error.at, "/c/prod.toml:3", "{error:?}");
            assert!(error.message.contains(message), "{error:?}");
            assert!(error.hints.concat().contains(hint), "{error:?}");
            assert!(!format!("{error:?}").contains("hunter2"), "{error:?}");
        }
        assert!(spec(b"\xff\xfes\0").unwrap_err().message.contains("UTF-16"));
    }

    #[test]
    fn provider_may_be_a_label_or_an_argument() {
        let saved =
            spec(b"seed-host = 'n1'\nlabels.provider = 'aws'\narguments.up.provider = 's3'");
        let ClusterSpec { labels, arguments, .. } = saved.unwrap();
        assert_eq!(labels["provider"], "aws");
        assert_eq!(arguments["up"]["provider"].texts(), ["s3"]);
    }

    #[test]
    fn paths_do_not_depend_on_the_working_directory() {
        let text = "seed-host = 'n1'\nssh-config = 'none'\nssh-identity-file = ['~/k', 'k', '/k']\n\
                    ssh-password-from = 'file:~/pw'";
        let settings = spec(text.as_bytes()).unwrap().settings;
        assert_eq!(settings["ssh-config"].texts(), ["none"]);
        assert_eq!(settings["ssh-identity-file"].texts(), ["/home/ann/k", "/c/k", "/k"]);
        assert_eq!(settings["ssh-password-from"].texts(), ["file:/home/ann/pw"]);
    }

    #[test]
    fn unset_keeps_the_comments_above_the_key() {
        let mut file =
            file(b"# head\nstrict = true\nseed-host = 'n1'\n# why\nsudo = true\n").unwrap();
        assert!(file.unset(&["strict"]) && file.unset(&["sudo"]));
        assert_eq!(file.text(), "# head\nseed-host = 'n1'\n# why\n");
    }

    #[test]
    fn edits_keep_windows_line_ends() {
        let mut file = file(b"# ours\r\nseed-host = 'n1'\r\n").unwrap();
        file.set(&["sudo"], &SettingValue::Switch(true));
        assert_eq!(file.text_to_save(), "# ours\r\nseed-host = 'n1'\r\nsudo = true\r\n");
        let script = SettingValue::Text("a\nb".into());
        file.set(&["arguments", "backup", "upload"], &script);
        let saved = spec(file.text_to_save().as_bytes()).unwrap();
        assert_eq!(saved.arguments["backup"]["upload"], script);
    }

    #[test]
    fn edits_keep_comments() {
        let mut file = file(b"# ours\nseed-host = 'n1' # rack 1\nstrict = true\n").unwrap();
        file.set(&["seed-host"], &SettingValue::Text("n2".into()));
        file.set(&["arguments", "backup", "tool"], &SettingValue::Text("a \"b\"".into()));
        file.set(&["sudo"], &SettingValue::Switch(true));
        assert!(file.unset(&["strict"]) && !file.unset(&["labels", "x"]));
        let expected = "# ours\nseed-host = \"n2\" # rack 1\nsudo = true\n\n[arguments.backup]\n\
                        tool = 'a \"b\"'\n";
        assert_eq!(file.text(), expected);
    }
}
