//! The faults of a process's journal and outputs: a full disk, a takeover, and the crash itself.
use super::ports::{CrashPoint, Process};
use crate::fake::{Append, OutputFaults, OutputOperation, StoreFaults, disk_full};
use quorate_ports::{OutputsError, StoreError};
use std::{sync::Arc, time::Duration};
use tokio::time::sleep;

pub struct DiskFaults(pub Arc<Process>);

impl DiskFaults {
    /// Returns how the process crashes at this append, if it does.
    fn crash_at(&self, append: &Append<'_>) -> Option<CrashPoint> {
        let (at, crash) = self.0.crash?;
        (append.index..append.index + append.records.len()).contains(&at).then_some(crash)
    }

    async fn die(&self) {
        self.0.crashed.notify_one();
        std::future::pending().await
    }
}

impl StoreFaults for DiskFaults {
    const LATENCY: Duration = Duration::from_millis(2);

    async fn before(&self, append: &Append<'_>) -> Result<(), StoreError> {
        if self.0.world().epoch != self.0.epoch {
            return Err(StoreError::OwnershipLost(append.job.clone()));
        }
        if self.0.world().chance.one_in(100) {
            let message = "no space left on device".into();
            return Err(StoreError::Unavailable { path: "state.db".into(), message });
        }
        if self.crash_at(append).is_some() {
            self.0
                .world()
                .first_crash
                .get_or_insert(append.index..append.index + append.records.len());
        }
        if self.crash_at(append) == Some(CrashPoint::Before) {
            self.die().await;
        }
        Ok(())
    }

    async fn after(&self, append: &Append<'_>) {
        self.0.world().appended(self.0.epoch, append.records);
        match self.crash_at(append) {
            None => {}
            Some(CrashPoint::After) => {
                let moment = self.0.world().chance.below(400);
                let process = self.0.clone();
                tokio::spawn(async move {
                    sleep(Duration::from_millis(moment)).await;
                    process.crashed.notify_one();
                });
            }
            Some(CrashPoint::Sleeps) => self.0.crashed.notify_one(),
            Some(CrashPoint::Before | CrashPoint::Unacknowledged) => self.die().await,
        }
    }
}

impl OutputFaults for DiskFaults {
    fn before(&self, operation: OutputOperation, _: &str) -> Result<(), OutputsError> {
        match operation == OutputOperation::Append && self.0.world().chance.one_in(30) {
            true => Err(disk_full("out")),
            false => Ok(()),
        }
    }
}
