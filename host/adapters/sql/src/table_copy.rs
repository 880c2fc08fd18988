//! Copies a table from one database to another, and compares the two.
use crate::{
    connection::Connection,
    error::SqlError,
    statement::{Statement, Value},
};

/// The most rows in one statement.
const PAGE_SIZE: usize = 500;

/// A table to copy into an empty one. Names are lists of columns, as in SQL.
pub struct TableCopy<'a> {
    /// The table to read, or a query in parentheses.
    pub source: &'a str,
    /// The table to write.
    pub table: &'a str,
    /// The columns that identify a row. Both databases must sort them alike.
    pub key: &'a str,
    /// The other columns.
    pub rest: &'a str,
}

impl TableCopy<'_> {
    fn columns(&self) -> String {
        [self.key, self.rest].join(", ").trim_end_matches([',', ' ']).into()
    }

    /// Returns the query for the rows that follow a row.
    fn page(&self, table: &str, after: Option<&Vec<Value>>) -> Statement {
        let Self { key, .. } = self;
        let mut query = Statement::new(format!("SELECT {} FROM {table} ", self.columns()), vec![]);
        if let Some(row) = after {
            let values = row.iter().take(key.split(',').count()).cloned();
            query.push(&format!("WHERE ({key}) > (")).bind(values).push(") ");
        }
        query.push(&format!("ORDER BY {key} LIMIT {PAGE_SIZE}"));
        query
    }

    /// Copies all rows, and reads each back. Returns their number.
    ///
    /// # Errors
    /// A statement fails, or the copy differs from the original.
    pub fn run(&self, from: &mut dyn Connection, to: &mut dyn Connection) -> Result<u64, SqlError> {
        let (mut last, mut count) = (None, 0);
        let head = format!("INSERT INTO {} ({})", self.table, self.columns());
        loop {
            let mut rows = from.query(self.page(self.source, last.as_ref()))?;
            if !rows.0.is_empty() {
                to.query(Statement::insert(&head, rows.0.iter().cloned(), ""))?;
            }
            if to.query(self.page(self.table, last.as_ref()))? != rows {
                let message = format!("table {} differs from its original", self.table);
                return Err(SqlError::permanent(to.name(), message));
            }
            count += rows.0.len() as u64;
            last = rows.0.pop();
            if last.is_none() {
                return Ok(count);
            }
        }
    }
}
