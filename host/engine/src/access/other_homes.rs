//! Moves the paths of a job that another server has begun into this server's home directory.
use crate::{EngineError, Session};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;

/// The directories of a home that a server's job names files in.
const DIRECTORIES: [&str; 2] = ["/secrets/", "/server/blobs/"];

/// Replaces the prefix of a path, which may follow `file:` or `NAME=`.
fn move_path(text: &str, old: &str, new: &str) -> Option<String> {
    let (before, rest) = text.split_once(old)?;
    let is_name = |name: &str| !name.contains([' ', '/']);
    (["", "file:"].contains(&before) || before.strip_suffix('=').is_some_and(is_name))
        .then(|| format!("{before}{new}{rest}"))
}

fn move_all(value: &mut Value, moves: &[(String, String)]) {
    match value {
        Value::String(text) => {
            if let Some(moved) = moves.iter().find_map(|(old, new)| move_path(text, old, new)) {
                *text = moved;
            }
        }
        Value::Array(values) => values.iter_mut().for_each(|it| move_all(it, moves)),
        Value::Object(values) => values.values_mut().for_each(|it| move_all(it, moves)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

impl Session {
    /// Returns a job's settings with the paths that they have on this server.
    pub(crate) fn with_own_paths<T: Serialize + DeserializeOwned>(
        &self,
        settings: T,
    ) -> Result<T, EngineError> {
        let (others, own) = (self.caller.other_homes(), self.home.root().display());
        if others.is_empty() {
            return Ok(settings);
        }
        let pair = |home: &String, it| (format!("{home}{it}"), format!("{own}{it}"));
        let moves = others.iter().flat_map(|home| DIRECTORIES.map(|it| pair(home, it)));
        let mut json = serde_json::to_value(settings).map_err(EngineError::unreadable)?;
        move_all(&mut json, &Vec::from_iter(moves));
        serde_json::from_value(json).map_err(EngineError::unreadable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_paths_move() {
        for (text, expected) in [
            ("/a/secrets/key", Some("/b/secrets/key")),
            ("file:/a/secrets/jmx", Some("file:/b/secrets/jmx")),
            ("user-data=/a/secrets/init", Some("user-data=/b/secrets/init")),
            ("/srv/a/secrets/key", None),
            ("cat /a/secrets/key", None),
        ] {
            assert_eq!(move_path(text, "/a/secrets/", "/b/secrets/").as_deref(), expected);
        }
    }
}
