//! The options of the server's own backups.
use super::location::BackupLocation;
use quorate_engine::EngineError;
use quorate_fleet::Timing;
use quorate_ports::Secret;

/// The key that encrypts a backup.
#[derive(Clone)]
pub struct BackupKey(pub(super) Secret);

impl BackupKey {
    /// Accepts the same keys as the backups of Cassandra.
    ///
    /// # Errors
    /// The key is too short, or is no text.
    pub fn new(secret: &Secret) -> Result<Self, EngineError> {
        let key = secret.expose().trim_ascii();
        if (32..=1_024).contains(&key.len()) && key.iter().all(u8::is_ascii_graphic) {
            return Ok(Self(Secret::new(key)));
        }
        Err(EngineError::usage("the key must have 32 to 1,024 ASCII characters without spaces")
            .hint("make one with `openssl rand -hex 32`"))
    }
}

/// The destination and the contents of a backup.
#[derive(Clone)]
pub struct BackupRequest {
    /// A file or a store.
    pub to: BackupLocation,
    /// With a key, the backup is encrypted and has the secrets.
    pub key: Option<BackupKey>,
    /// The backup has the secrets even without a key.
    pub with_secrets: bool,
}

impl BackupRequest {
    pub(super) fn has_secrets(&self) -> bool {
        self.with_secrets || self.key.is_some()
    }
}

/// The backups that a server makes by itself.
#[derive(Clone)]
pub struct BackupSchedule {
    /// The request, whose destination is a store.
    pub request: BackupRequest,
    /// The times.
    pub timing: Timing,
    /// The number of backups that stay in the store; at least 1.
    pub keep: usize,
}
