//! Copies files that never change, components and uploads, to and from the database.
use super::store::PostgresStore;
use crate::{Home, PinnedComponents, home::storage_error};
use quorate_ports::StoreError;
use quorate_sql::{Connection, sql};
use std::{
    fs::{DirBuilder, File},
    io::{self, Read, Write},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
    time::Duration,
};
use tempfile::NamedTempFile;

const PIECE_BYTES: u64 = 1 << 20;

/// The age at which an incomplete file counts as abandoned.
const UPLOAD_LIFETIME: Duration = Duration::from_secs(86_400);

/// A file whose name says what it contains.
#[derive(Clone, Debug)]
pub struct SharedFile {
    /// Its name in the database: `KIND/DIGEST`.
    pub name: String,
    /// Its place on this machine.
    pub path: PathBuf,
}

impl SharedFile {
    pub(super) fn component(home: &Home, digest: &str) -> Self {
        Self { name: format!("component/{digest}"), path: PinnedComponents::new(home).path(digest) }
    }

    /// Marks the file as used now. Returns its size; `None` if the database lacks it.
    fn touch(&self, database: &mut dyn Connection) -> Result<Option<u64>, StoreError> {
        let touch = "UPDATE file SET used_at = now() WHERE name = $1 RETURNING size";
        Ok(database.query(sql!(touch, &self.name))?.first()?.and_then(|(size,)| size))
    }

    /// Stores the file, unless the database has it or this machine does not. Blocks.
    ///
    /// # Errors
    /// The file cannot be read, or the database cannot be written.
    pub fn upload(&self, database: &mut dyn Connection) -> Result<(), StoreError> {
        if self.touch(database)?.is_some() || !self.path.exists() {
            return Ok(());
        }
        let (name, fault) = (&self.name, |error: io::Error| storage_error(&self.path, &error));
        let (file, mut size) = (File::open(&self.path).map_err(fault)?, 0);
        database.query(sql!("INSERT INTO file (name) VALUES ($1) ON CONFLICT DO NOTHING", name))?;
        loop {
            let mut piece = Vec::new();
            let length = (&file).take(PIECE_BYTES).read_to_end(&mut piece).map_err(fault)?;
            if length == 0 {
                database.query(sql!("UPDATE file SET size = $2 WHERE name = $1", name, size))?;
                return Ok(());
            }
            let insert = "INSERT INTO file_piece VALUES ($1, $2, $3) ON CONFLICT DO NOTHING";
            database.query(sql!(insert, name, size, piece))?;
            size += length as u64;
        }
    }

    /// Passes the stored bytes to `to`. Returns `false` if the database lacks the file. Blocks.
    ///
    /// # Errors
    /// The database cannot be read, or `to` cannot be written.
    pub fn read(
        &self,
        database: &mut dyn Connection,
        to: &mut dyn Write,
    ) -> Result<bool, StoreError> {
        let Some(size) = self.touch(database)? else { return Ok(false) };
        for start in (0..size).step_by(PIECE_BYTES as usize) {
            let query = "SELECT bytes FROM file_piece WHERE name = $1 AND start = $2";
            let piece: Vec<u8> = database.query(sql!(query, &self.name, start))?.value()?;
            to.write_all(&piece).map_err(|error| storage_error(&self.path, &error))?;
        }
        Ok(true)
    }
}

/// Returns a private temporary file that can be renamed to `path`, and creates its directory.
pub(super) fn temporary_beside(path: &Path) -> io::Result<NamedTempFile> {
    let directory = path.parent().unwrap_or(path);
    DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
    NamedTempFile::new_in(directory)
}

pub(super) fn persist(file: NamedTempFile, path: &Path) -> io::Result<()> {
    file.as_file().sync_all()?;
    Ok(file.persist(path).map(drop)?)
}

impl PostgresStore {
    /// Stores a file of this machine, unless the database has it.
    ///
    /// # Errors
    /// The file cannot be read, or the database cannot be written.
    pub async fn upload(&self, file: SharedFile) -> Result<(), StoreError> {
        self.transfer(move |_, database| file.upload(database)).await
    }

    /// Copies a file to this machine if it is missing there and the database has it. Marks it as
    /// used.
    ///
    /// # Errors
    /// The database cannot be read, or the file cannot be written.
    pub async fn download(&self, file: SharedFile) -> Result<(), StoreError> {
        self.transfer(move |_, database| {
            if file.touch(database)?.is_none() || file.path.exists() {
                return Ok(());
            }
            let fault = |error: io::Error| storage_error(&file.path, &error);
            let mut copy = temporary_beside(&file.path).map_err(fault)?;
            match file.read(database, &mut copy)? {
                true => persist(copy, &file.path).map_err(fault),
                false => Ok(()),
            }
        })
        .await
    }

    /// Removes the files that were not used for this long, except those with these names and the
    /// components of jobs.
    ///
    /// # Errors
    /// The database cannot be written.
    pub async fn remove_unused_files(
        &self,
        wanted: Vec<String>,
        lifetime: Duration,
    ) -> Result<(), StoreError> {
        let touch = "UPDATE file SET used_at = now() WHERE name = ANY($1)
                     OR name IN (SELECT DISTINCT 'component/' || digest FROM job_component)";
        let delete = "DELETE FROM file WHERE used_at < now() - make_interval(
                          secs => CASE WHEN size IS NULL THEN $2 ELSE $1 END)";
        let delete = sql!(delete, lifetime.as_secs(), UPLOAD_LIFETIME.as_secs());
        self.shared.transfers.write(vec![sql!(touch, wanted), delete]).await?;
        Ok(())
    }
}
