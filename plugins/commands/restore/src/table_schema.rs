//! Parses the `schema.cql` that Cassandra writes into each table's snapshot.
//!
//! Cassandra prints keywords in upper case, and quotes a name that could be mistaken for one.
use std::collections::{BTreeMap, BTreeSet};

/// The properties of a table or view that decide whether it can take a backup's SSTables.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TableSchema {
    pub(crate) partition_key: Vec<String>,
    pub(crate) clustering: Vec<String>,
    pub(crate) descending: BTreeSet<String>,
    /// The columns by name, including dropped ones. A view lists none.
    pub(crate) columns: BTreeMap<String, Column>,
    /// The types of the fields of each user-defined type.
    pub(crate) user_types: BTreeMap<String, Vec<String>>,
    pub(crate) view: Option<View>,
    pub(crate) sai_indexes: Vec<SaiIndex>,
    pub(crate) has_cdc: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Column {
    pub(crate) cql_type: String,
    pub(crate) is_static: bool,
    pub(crate) is_dropped: bool,
    /// The time of the last drop, which hides all older cells even if the column was added again.
    pub(crate) dropped_at_micros: Option<i64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct View {
    pub(crate) base_table: String,
    /// The sorted words of the `SELECT`, since releases print its columns in different orders.
    pub(crate) query_words: Vec<String>,
}

/// A storage-attached index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SaiIndex {
    pub(crate) name: String,
    pub(crate) table: String,
    pub(crate) column: String,
    /// The column, or a part of it such as `keys(tags)`.
    pub(crate) target: String,
    /// The CQL that creates it.
    pub(crate) statement: String,
}

impl SaiIndex {
    /// Returns `None` unless the statement creates such an index.
    pub(crate) fn parse(statement: &str) -> Option<Self> {
        Self::from_tokens(&tokenize(statement))
    }

    fn from_tokens(tokens: &[&str]) -> Option<Self> {
        let tokens = tokens.strip_prefix(&["CREATE", "CUSTOM", "INDEX"])?;
        let class = after(tokens, &["USING"])?.first()?.trim_matches('\'').to_lowercase();
        if class != "sai" && !class.ends_with("storageattachedindex") {
            return None;
        }
        let target = *list(tokens)?.first()?;
        Some(Self {
            name: unquoted(before(tokens, "ON").last()?),
            table: unquoted(before(tokens, "(").last()?),
            column: unquoted(before(target, ")").last()?),
            target: target.concat(),
            statement: format!("CREATE CUSTOM INDEX{};", join(before(tokens, ";"))),
        })
    }
}

impl TableSchema {
    /// Returns `None` if the text defines no table or view in a known form.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut schema = Self::default();
        // A table that CQL cannot create is printed inside a comment, which is read like the rest.
        for statement in tokenize(text).split(|token| *token == ";") {
            if let Some(rest) = after(statement, &["CREATE", "TYPE"]) {
                let fields = list(rest)?.into_iter().map(|field| Some(column(field)?.1.cql_type));
                let name = unquoted(before(rest, "(").last()?);
                schema.user_types.insert(name, fields.collect::<Option<_>>()?);
            } else if let Some(rest) = after(statement, &["CREATE", "TABLE"]) {
                schema.read_table(rest)?;
            } else if let Some(rest) = after(statement, &["CREATE", "MATERIALIZED", "VIEW"]) {
                schema.read_view(rest)?;
            } else if let Some(rest) = after(statement, &["ALTER", "TABLE"]) {
                schema.read_alteration(rest.get(3..)?)?;
            } else {
                schema.sai_indexes.extend(SaiIndex::from_tokens(statement));
            }
        }
        (!schema.partition_key.is_empty() || schema.view.is_some()).then_some(schema)
    }

    fn read_table(&mut self, tokens: &[&str]) -> Option<()> {
        for item in list(tokens)? {
            if item.starts_with(&["PRIMARY", "KEY"]) {
                self.read_key(item)?;
                continue;
            }
            let (name, column) = column(item)?;
            if item.ends_with(&["PRIMARY", "KEY"]) {
                self.partition_key.push(name.clone());
            }
            self.columns.insert(name, column);
        }
        self.read_options(tokens);
        Some(())
    }

    fn read_view(&mut self, tokens: &[&str]) -> Option<()> {
        let query = before(before(after(tokens, &["SELECT"])?, "WITH"), "PRIMARY");
        let mut query_words = Vec::from_iter(query.iter().map(|word| unquoted(word)));
        query_words.sort();
        let base_table = unquoted(after(query, &["FROM"])?.get(2)?);
        self.view = Some(View { base_table, query_words });
        self.read_options(tokens);
        // 3.x prints no key of a single column.
        after(tokens, &["PRIMARY", "KEY"]).map_or(Some(()), |key| self.read_key(key))
    }

    fn read_key(&mut self, tokens: &[&str]) -> Option<()> {
        let parts = list(tokens)?;
        let (first, clustering) = parts.split_first()?;
        let names = |items: &[&[&str]]| items.iter().map(|item| unquoted(item[0])).collect();
        self.partition_key = names(&list(first).unwrap_or_else(|| vec![*first]));
        self.clustering = names(clustering);
        Some(())
    }

    fn read_options(&mut self, tokens: &[&str]) {
        let order = after(tokens, &["CLUSTERING", "ORDER", "BY"]).and_then(list);
        let descending = order.into_iter().flatten().filter(|item| item.ends_with(&["DESC"]));
        self.descending = descending.map(|item| unquoted(item[0])).collect();
        self.has_cdc = after(tokens, &["cdc", "=", "true"]).is_some();
    }

    fn read_alteration(&mut self, tokens: &[&str]) -> Option<()> {
        match tokens {
            ["DROP", name, "USING", "TIMESTAMP", time] => {
                let column = self.columns.entry(unquoted(name)).or_default();
                (column.is_dropped, column.dropped_at_micros) = (true, Some(time.parse().ok()?));
            }
            ["ADD", definition @ ..] => {
                let (name, added) = column(definition)?;
                let column = self.columns.entry(name).or_default();
                *column = Column { dropped_at_micros: column.dropped_at_micros, ..added };
            }
            _ => return None,
        }
        Some(())
    }
}

/// Parses `NAME TYPE [static] [MASKED WITH …] [PRIMARY KEY]`.
fn column(tokens: &[&str]) -> Option<(String, Column)> {
    let (name, rest) = tokens.split_first()?;
    let rest = before(before(rest, "MASKED"), "PRIMARY");
    let without_static = rest.strip_suffix(&["static"]);
    let (cql_type, is_static) = (without_static.unwrap_or(rest).concat(), without_static.is_some());
    Some((unquoted(name), Column { cql_type, is_static, ..Column::default() }))
}

/// Splits CQL into words, strings, quoted names and single other characters.
fn tokenize(text: &str) -> Vec<&str> {
    let is_in_word = |c: char| c.is_alphanumeric() || c == '_';
    let (mut tokens, mut rest) = (Vec::new(), text.trim_start());
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '\'' | '"' => quoted_length(rest, first),
            _ if is_in_word(first) => rest.find(|c| !is_in_word(c)).unwrap_or(rest.len()),
            _ => first.len_utf8(),
        };
        tokens.push(&rest[..length]);
        rest = rest[length..].trim_start();
    }
    tokens
}

/// Joins tokens to CQL that begins with a space.
fn join(tokens: &[&str]) -> String {
    let mut text = String::new();
    for token in tokens {
        if !text.ends_with(['.', '(']) && !matches!(*token, "." | ")" | "," | ":") {
            text.push(' ');
        }
        text.push_str(token);
    }
    text
}

/// Returns the bytes of the quoted text at the start. A doubled quote continues it.
fn quoted_length(text: &str, quote: char) -> usize {
    let mut end = 0;
    while text[end..].starts_with(quote) {
        end = text[end + 1..].find(quote).map_or(text.len(), |at| end + at + 2);
    }
    end
}

fn unquoted(name: &str) -> String {
    let inner = name.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    inner.unwrap_or(name).replace("\"\"", "\"")
}

fn after<'a>(tokens: &'a [&'a str], words: &[&str]) -> Option<&'a [&'a str]> {
    let at = tokens.windows(words.len()).position(|window| window == words)?;
    Some(&tokens[at + words.len()..])
}

/// Returns the tokens before `word`, or all of them if it is absent.
fn before<'a>(tokens: &'a [&'a str], word: &str) -> &'a [&'a str] {
    tokens.split(|token| *token == word).next().unwrap_or_default()
}

/// Returns the items of the first list in parentheses. None of them is empty.
fn list<'a>(tokens: &'a [&'a str]) -> Option<Vec<&'a [&'a str]>> {
    let tokens = after(tokens, &["("])?;
    let (mut items, mut start, mut depth) = (Vec::new(), 0, 0);
    for (at, token) in tokens.iter().enumerate() {
        match *token {
            "," | ")" if depth == 0 => {
                items.extend((start < at).then(|| &tokens[start..at]));
                start = at + 1;
                if *token == ")" {
                    return Some(items);
                }
            }
            "(" | "<" => depth += 1,
            ")" | ">" => depth -= 1,
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE: &str = r#"CREATE TYPE IF NOT EXISTS k.place (town text, zip int);
        CREATE TABLE IF NOT EXISTS k."T" (a int, "B;" text, c int, m map<int, frozen<place>> static,
            s text MASKED WITH system.mask_inner(1, null), PRIMARY KEY ((a, "B;"), c)
        ) WITH ID = 5bc52802-de25-35ed-aeab-188eecebb090
            AND CLUSTERING ORDER BY (c DESC) AND comment = 'it''s; cdc = true ü';
        ALTER TABLE k."T" DROP s USING TIMESTAMP 5;
        CREATE INDEX IF NOT EXISTS plain ON k."T" (c);
        CREATE CUSTOM INDEX IF NOT EXISTS i ON k."T" (keys(m)) USING 'sai';"#;

    #[test]
    fn reads_keys_columns_types_and_indexes() {
        let schema = TableSchema::parse(TABLE).unwrap();
        assert_eq!(schema.partition_key, ["a", "B;"]);
        assert!(schema.clustering == ["c"] && schema.descending.contains("c") && !schema.has_cdc);
        let (map, masked) = (&schema.columns["m"], &schema.columns["s"]);
        assert_eq!((map.cql_type.as_str(), map.is_static), ("map<int,frozen<place>>", true));
        assert_eq!((masked.cql_type.as_str(), masked.dropped_at_micros), ("text", Some(5)));
        assert_eq!(schema.user_types["place"], ["text", "int"]);
        let [name, table, column, target] = ["i", "T", "m", "keys(m)"].map(String::from);
        let statement =
            r#"CREATE CUSTOM INDEX IF NOT EXISTS i ON k."T" (keys (m)) USING 'sai';"#.to_owned();
        assert_eq!(schema.sai_indexes, [SaiIndex { name, table, column, target, statement }]);
    }

    #[test]
    fn text_that_ends_early_is_unknown() {
        let end_of_columns = TABLE.find(") WITH ID").unwrap();
        for (at, _) in TABLE.char_indices() {
            assert!(TableSchema::parse(&TABLE[..at]).is_none() || at > end_of_columns);
        }
    }
}
