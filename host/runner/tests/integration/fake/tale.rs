//! The log of everything that the fake ports do.
use std::sync::Mutex;

/// Everything that the ports do and see, in order.
#[derive(Default)]
pub struct Tale {
    pub lines: Mutex<Vec<String>>,
}

impl Tale {
    pub fn tell(&self, line: String) {
        self.lines.lock().unwrap().push(line);
    }

    pub fn all(&self) -> Vec<String> {
        self.lines.lock().unwrap().clone()
    }

    /// The lines that begin with this text.
    pub fn beginning(&self, text: &str) -> Vec<String> {
        self.all().into_iter().filter(|line| line.starts_with(text)).collect()
    }

    /// The lines with this text.
    pub fn holding(&self, text: &str) -> Vec<String> {
        self.all().into_iter().filter(|line| line.contains(text)).collect()
    }

    pub fn has(&self, text: &str) -> bool {
        !self.holding(text).is_empty()
    }

    /// Where the first line with this text is; there must be one.
    pub fn place(&self, text: &str) -> usize {
        let all = self.all();
        all.iter().position(|l| l.contains(text)).unwrap_or_else(|| panic!("no {text} in {all:#?}"))
    }
}
