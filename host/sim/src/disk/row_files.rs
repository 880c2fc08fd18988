//! Reads, writes and truncates the SSTables of a table whose rows CQL can see.
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::sstables::{components, data_files};
use super::{DiskTable, NodeDisk};
use crate::table_rows::{TableRows, now_micros};

fn read_files(files: &[PathBuf]) -> io::Result<TableRows> {
    let mut rows = TableRows::default();
    for file in files {
        let corrupt = || io::Error::other(format!("Corrupted: {}", file.display()));
        rows.merge(&TableRows::parse(&fs::read_to_string(file)?).ok_or_else(corrupt)?, |_| true);
    }
    Ok(rows)
}

impl NodeDisk {
    /// Reads the SSTables of any folder, as a loader does.
    pub(crate) fn read_folder(folder: &Path) -> io::Result<TableRows> {
        read_files(&data_files(folder))
    }

    pub(crate) fn read_rows(&self, (keyspace, table): &(String, String)) -> io::Result<TableRows> {
        read_files(&self.sstables(keyspace, table))
    }

    /// Writes an SSTable, unless the node already has all of the rows.
    pub(crate) fn write_rows(&self, name: &(String, String), rows: &TableRows) -> io::Result<()> {
        if rows.is_empty() {
            return Ok(());
        }
        let mut own = self.read_rows(name)?;
        let before = own.to_text();
        own.merge(rows, |_| true);
        match own.to_text() == before {
            true => Ok(()),
            false => self.flush(self.named_table(name)?, 0, &rows.to_text()),
        }
    }

    /// Removes all SSTables, after the snapshot of `ColumnFamilyStore.truncateBlocking`.
    pub(crate) fn truncate(&self, name: &(String, String)) -> io::Result<()> {
        let table = self.named_table(name)?;
        if self.setting("auto_snapshot").is_none_or(|value| value != "false") {
            self.snapshot(table, &format!("truncated-{}-{}", now_micros() / 1000, table.name))?;
        }
        let sstables = self.sstables(&name.0, &name.1);
        sstables.iter().flat_map(|data| components(data)).try_for_each(fs::remove_file)
    }

    fn named_table(&self, (keyspace, table): &(String, String)) -> io::Result<&DiskTable> {
        let unknown = || io::Error::other(format!("Unknown keyspace/cf pair ({keyspace}.{table})"));
        self.table(keyspace, table).ok_or_else(unknown)
    }
}
