//! The port `Control`: instructions that a test gives.
use quorate_ports::{BoxFuture, Control, JobId, StoreError};
use quorate_schedule::{Instructed, Instruction};
use std::sync::Mutex;
use tokio::sync::Notify;

/// What people ask of the job.
#[derive(Default)]
pub struct People {
    given: Mutex<Vec<Instructed>>,
    more: Notify,
}

impl People {
    pub fn ask(&self, what: Instruction) {
        let mut given = self.given.lock().unwrap();
        let id = given.len() as u64 + 1;
        given.push(Instructed { id, at: 0, by: "anna@bastion".into(), what });
        self.more.notify_one();
    }
}

impl Control for People {
    fn instructions<'a>(
        &'a self,
        _: &'a JobId,
        above: u64,
    ) -> BoxFuture<'a, Result<Vec<Instructed>, StoreError>> {
        Box::pin(async move {
            loop {
                let given = self.given.lock().unwrap()[above as usize..].to_vec();
                if !given.is_empty() {
                    return Ok(given);
                }
                self.more.notified().await;
            }
        })
    }
}
