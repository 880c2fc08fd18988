//! The log of everything that the fake ports do.
use std::{sync::Mutex, time::Duration};
use tokio::time::sleep;

/// A log of everything that the ports do and see, in order.
#[derive(Default)]
pub struct Trace {
    pub lines: Mutex<Vec<String>>,
}

impl Trace {
    pub fn push(&self, line: String) {
        self.lines.lock().unwrap().push(line);
    }

    pub fn all(&self) -> Vec<String> {
        self.lines.lock().unwrap().clone()
    }

    /// Returns the lines that begin with this text.
    pub fn starting_with(&self, text: &str) -> Vec<String> {
        self.all().into_iter().filter(|line| line.starts_with(text)).collect()
    }

    /// Returns the lines that contain this text.
    pub fn containing(&self, text: &str) -> Vec<String> {
        self.all().into_iter().filter(|line| line.contains(text)).collect()
    }

    pub fn has(&self, text: &str) -> bool {
        !self.containing(text).is_empty()
    }

    /// Waits until a line contains this text.
    pub async fn wait_for(&self, text: &str) {
        while !self.has(text) {
            sleep(Duration::from_millis(100)).await;
        }
    }

    /// Returns the index of the first line with this text, and panics if there is none.
    pub fn position(&self, text: &str) -> usize {
        let all = self.all();
        all.iter().position(|l| l.contains(text)).unwrap_or_else(|| panic!("no {text} in {all:#?}"))
    }
}
