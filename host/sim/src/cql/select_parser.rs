//! The one statement that the nodes know: `SELECT a, b|* FROM ks.table [WHERE column = 'text']`.

/// A statement, taken apart.
pub(super) struct SelectStatement {
    /// `None` stands for `*`.
    pub(super) columns: Option<Vec<String>>,
    pub(super) keyspace: String,
    pub(super) table: String,
    /// A column, and the text that the column must have.
    pub(super) condition: Option<(String, String)>,
}

impl SelectStatement {
    pub(super) fn parse(statement: &str) -> Option<Self> {
        let statement = statement.trim().trim_end_matches(';').trim_end();
        let (words, text) = match statement.split_once('\'') {
            Some((words, rest)) => (words, Some(rest.strip_suffix('\'')?)),
            None => (statement, None),
        };
        let words = words.split_whitespace().collect::<Vec<_>>().join(" ").to_ascii_lowercase();
        let (columns, rest) = words.strip_prefix("select ")?.split_once(" from ")?;
        let (source, condition) = match (rest.split_once(" where "), text) {
            (Some((source, column)), Some(text)) if !text.contains('\'') => {
                (source, Some((name(column.strip_suffix('=')?)?, text.to_owned())))
            }
            (None, None) => (rest, None),
            _ => return None,
        };
        let columns = match columns {
            "*" => None,
            list => Some(list.split(',').map(name).collect::<Option<Vec<_>>>()?),
        };
        let (keyspace, table) = source.split_once('.')?;
        Some(Self { columns, keyspace: name(keyspace)?, table: name(table)?, condition })
    }
}

fn name(text: &str) -> Option<String> {
    let text = text.trim().trim_matches('"');
    let plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    (plain && !text.is_empty()).then(|| text.to_owned())
}
