//! The effects of `DROP TABLE` and `CREATE TABLE` on a node's files. Only the names that the
//! cluster began with have files.
use std::{fs, io};

use super::{DiskTable, NodeDisk};
use crate::schema::{GC_GRACE_SECONDS, UserTable};

impl DiskTable {
    /// Takes over the columns and the options of `new`.
    fn define(&self, new: &UserTable) {
        let mut schema = self.schema();
        schema.definition = self.is_stored.then(|| new.to_cql(Some(schema.id)));
        schema.gc_grace_seconds = new.gc_grace_seconds.unwrap_or(GC_GRACE_SECONDS);
    }
}

impl NodeDisk {
    /// Finds a table that the cluster began with, even if it is dropped now.
    fn initial_table(&self, keyspace: &str, name: &str) -> Option<&DiskTable> {
        self.all_tables.iter().find(|table| table.keyspace == keyspace && table.name == name)
    }

    /// Removes a table's SSTables. Its folders stay, with their snapshots.
    pub(crate) fn drop_table(&self, (keyspace, name): &(String, String)) -> io::Result<()> {
        let Some(table) = self.table(keyspace, name) else { return Ok(()) };
        // A spare or a wiped node has no such folder.
        if self.folders(table)[0].exists() {
            self.discard(table, "dropped")?;
        }
        table.schema().is_dropped = true;
        Ok(())
    }

    /// Takes over the changed options of a table.
    pub(crate) fn alter_table(&self, (keyspace, name): &(String, String), new: &UserTable) {
        if let Some(table) = self.initial_table(keyspace, name) {
            table.define(new);
        }
    }

    /// Gives a dropped table the folders of its new id, and marks `new` as stored if it was.
    pub(crate) fn create_table(
        &self,
        (keyspace, name): &(String, String),
        new: &mut UserTable,
    ) -> io::Result<()> {
        let Some(table) = self.initial_table(keyspace, name) else { return Ok(()) };
        new.is_stored = table.is_stored;
        let (id, mut schema) = (new.id(keyspace, name), table.schema());
        let old_id = std::mem::replace(&mut schema.id, id);
        schema.old_ids.push(old_id);
        schema.old_ids.retain(|old| *old != id);
        schema.is_dropped = false;
        drop(schema);
        table.define(new);
        let mut directories = self.data_directories();
        directories.retain(|data| data.join(keyspace).exists());
        directories.iter().try_for_each(|data| fs::create_dir_all(data.join(table.folder())))
    }
}
