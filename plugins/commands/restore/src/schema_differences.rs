//! Compares a table's schema in a backup with its live schema.
use crate::table_schema::{Column, TableSchema};

/// The consequence of a difference for the restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    /// Cassandra would refuse the SSTables, or read them wrongly.
    Unloadable,
    /// The load may fail.
    Unknown,
    /// The load succeeds, but a live column or view does not get its data.
    Incomplete,
    /// The backup has values of a column that no longer exists.
    DroppedColumn,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Difference {
    pub(crate) effect: Effect,
    pub(crate) text: String,
}

impl Effect {
    pub(crate) fn because(self, text: impl Into<String>) -> Difference {
        Difference { effect: self, text: text.into() }
    }
}

/// Returns the differences that matter. Options, new columns and renamed key columns do not.
pub(crate) fn compare(saved: &TableSchema, live: &TableSchema) -> Vec<Difference> {
    match (&saved.view, &live.view) {
        (None, None) => compare_tables(saved, live),
        (Some(old), Some(new)) => {
            let is_same_key = (&saved.clustering, &saved.descending)
                == (&live.clustering, &live.descending)
                && (saved.partition_key.is_empty() || saved.partition_key == live.partition_key);
            if !is_same_key {
                return vec![
                    Effect::Unloadable.because("the view has another key than in the backup"),
                ];
            }
            let why = "the view has another query than in the backup";
            Vec::from_iter((old != new).then(|| Effect::Unknown.because(why)))
        }
        // Early 3.x releases print a view as a table.
        _ => vec![Effect::Unknown.because("a view cannot be compared with a table")],
    }
}

fn compare_tables(saved: &TableSchema, live: &TableSchema) -> Vec<Difference> {
    if !has_same_key(saved, live) {
        let why = "the primary key or the clustering order differs from the backup's";
        return vec![Effect::Unloadable.because(why)];
    }
    let types = saved.user_types.iter().filter_map(|(name, old)| {
        let new = live.user_types.get(name)?;
        let fits = old.len() <= new.len() && old.iter().zip(new).all(|(a, b)| is_readable_as(a, b));
        let why = format!("the type {name} has other fields than in the backup");
        (!fits).then(|| Effect::Unloadable.because(why))
    });
    let columns = saved.columns.iter().filter(|(name, _)| !is_in_key(saved, name));
    let columns = columns.filter_map(|(name, old)| {
        compare_column(name, old, live.columns.get(name).filter(|_| !is_in_key(live, name)))
    });
    types.chain(columns).collect()
}

fn is_in_key(table: &TableSchema, column: &String) -> bool {
    table.partition_key.contains(column) || table.clustering.contains(column)
}

/// SSTables hold the key's columns by position, so a new name is harmless, but a new place is not.
fn has_same_key(saved: &TableSchema, live: &TableSchema) -> bool {
    let is_same = |(old, new): (&String, &String)| {
        let columns = saved.columns.get(old).zip(live.columns.get(new));
        columns.is_some_and(|(old, new)| sorts_as(&old.cql_type, &new.cql_type))
            && saved.descending.contains(old) == live.descending.contains(new)
            && (old == new || !is_in_key(live, old))
    };
    [(&saved.partition_key, &live.partition_key), (&saved.clustering, &live.clustering)]
        .into_iter()
        .all(|(old, new)| old.len() == new.len() && old.iter().zip(new).all(is_same))
}

fn compare_column(name: &str, old: &Column, new: Option<&Column>) -> Option<Difference> {
    let type_of = |column: &Column| {
        format!("{}{}", column.cql_type, if column.is_static { " static" } else { "" })
    };
    let (effect, what) = match new {
        None if old.is_dropped => {
            let why = "was dropped before the backup, whose SSTables may still have it";
            (Effect::Unknown, format!("{why} (add it as {}, then drop it)", type_of(old)))
        }
        None => (Effect::Unloadable, format!("is missing (add it as {})", type_of(old))),
        Some(new) if old.is_dropped && new.dropped_at_micros.is_none() => {
            (Effect::Unknown, "may get values that were dropped before the backup".into())
        }
        Some(_) if old.is_dropped => return None,
        Some(new) if new.is_dropped => {
            (Effect::DroppedColumn, "was dropped, so its values are not restored".into())
        }
        Some(new) if new.dropped_at_micros > old.dropped_at_micros => {
            let why = "was dropped and added again, which hides its old values (to get them, \
                       restore into a table that is created anew)";
            (Effect::Incomplete, why.into())
        }
        Some(new)
            if old.is_static == new.is_static && is_readable_as(&old.cql_type, &new.cql_type) =>
        {
            return None;
        }
        Some(new) => {
            (Effect::Unloadable, format!("is {}, but {} in the backup", type_of(new), type_of(old)))
        }
    };
    Some(effect.because(format!("the column {name} {what}")))
}

/// Returns `true` if values of the type `old` are valid as `new`, and keep their order.
fn sorts_as(old: &str, new: &str) -> bool {
    // Tuples and nested types are always frozen, whether or not a release prints that.
    let normal = |text: &str| {
        let is_frozen = text.starts_with("frozen<") || text.starts_with("tuple<");
        (is_frozen, text.replace("frozen<", "").replace(['>', '"'], ""))
    };
    normal(old) == normal(new)
        || matches!((old, new), ("ascii", "text" | "blob") | ("text", "blob"))
}

/// Follows Cassandra's `isValueCompatibleWith`.
fn is_readable_as(old: &str, new: &str) -> bool {
    sorts_as(old, new)
        || match new {
            "blob" => old != "counter" && (old.starts_with("frozen<") || !old.contains('<')),
            "varint" => matches!(old, "int" | "bigint" | "timestamp"),
            "bigint" | "timestamp" => matches!(old, "bigint" | "timestamp"),
            "uuid" => old == "timeuuid",
            _ => false,
        }
}

#[cfg(test)]
mod tests {
    use super::{Effect::*, *};

    const SAVED: &str = "CREATE TYPE k.u (x date); CREATE TABLE k.t (p int, c int, v ascii, \
                         w frozen<u>, PRIMARY KEY (p, c)) WITH CLUSTERING ORDER BY (c ASC);";
    const DROP: &str = "ALTER TABLE k.t DROP v USING TIMESTAMP 5;";

    fn effects(saved: &str, live: &str) -> Vec<Effect> {
        let [saved, live] = [saved, live].map(|text| TableSchema::parse(text).unwrap());
        compare(&saved, &live).into_iter().map(|difference| difference.effect).collect()
    }

    #[test]
    fn harmless_changes_pass() {
        for (old, new) in [("p", "id"), ("v ascii", "v text, more int"), ("date", "date, y int")] {
            assert_eq!(effects(SAVED, &SAVED.replace(old, new)), [], "{new}");
        }
    }

    #[test]
    fn other_keys_order_and_types_are_unloadable() {
        for (old, new) in [
            ("(p, c)", "(c, p)"),
            ("(p, c)", "((p, c))"),
            ("ASC", "DESC"),
            ("c int", "c bigint"),
            ("v ascii,", ""),
            ("ascii", "int"),
            ("ascii", "ascii static"),
            ("frozen<u>", "u"),
            ("date", "text"),
        ] {
            assert_eq!(effects(SAVED, &SAVED.replace(old, new)), [Unloadable], "{old}: {new}");
        }
    }

    #[test]
    fn drops_count_by_their_time() {
        let dropped = format!("{SAVED}{DROP}");
        let added = format!("{dropped} ALTER TABLE k.t ADD v ascii;");
        assert_eq!(effects(SAVED, &dropped), [DroppedColumn]);
        assert_eq!(effects(SAVED, &added), [Incomplete]);
        assert_eq!(effects(&added, &added), []);
        assert_eq!(effects(&dropped, &added), []);
        assert_eq!(effects(&dropped, &SAVED.replace("v ascii,", "")), [Unknown]);
    }
}
