//! Reading what a program printed: an answer, or what kept it from one.
use crate::{Asked, NodetoolError, Unread};
use quorate_ports::{Answer, Exit};
use quorate_ring::parse::{self, Failure, ParseError, Start};

impl Asked {
    /// Reads an answer.
    pub(crate) fn read<T>(
        self: Box<Self>,
        answer: &Answer,
        parse: impl FnOnce(&str) -> Result<T, ParseError>,
    ) -> Result<T, NodetoolError> {
        if answer.exit != Exit::Code(0) {
            return Err(self.failed(answer));
        }
        let Ok(text) = std::str::from_utf8(&answer.stdout) else {
            return Err(self.not_text(&answer.stdout));
        };
        let start = parse::start(self.word(), text);
        if let Start::Before(line) = start {
            return Err(NodetoolError::Noise { line: fit(line), asked: self });
        }
        parse(text).map_err(|error| {
            let said = self.said(answer);
            let unread = unread(start, text, &error);
            if start != Start::Answer && unread != Unread::Page && said.is_message {
                // A wrapper that loses how its program ended.
                let Failure { message, cause, .. } = said;
                return NodetoolError::Failed { asked: self, exit: answer.exit, message, cause };
            }
            NodetoolError::Unreadable { asked: self, error, unread }
        })
    }

    fn said(&self, answer: &Answer) -> Failure {
        let [err, out] =
            [&answer.stderr, &answer.stdout].map(|bytes| String::from_utf8_lossy(bytes));
        parse::failure(self.word(), &err, &out)
    }

    fn failed(self: Box<Self>, answer: &Answer) -> NodetoolError {
        let Failure { message, cause, .. } = self.said(answer);
        let unrunnable = matches!(answer.exit, Exit::Code(126 | 127));
        if cause.is_none() {
            let [err, out] =
                [&answer.stderr, &answer.stdout].map(|bytes| String::from_utf8_lossy(bytes));
            let alone = || match self.program.as_slice() {
                [program] if unrunnable => Some(program.clone()),
                _ => None,
            };
            // sudo has a status of its own for it.
            let word = parse::not_found(&err, &out)
                .filter(|word| unrunnable || self.program.contains(word))
                .or_else(alone);
            if let Some(word) = word {
                let denied = answer.exit == Exit::Code(126);
                return NodetoolError::NotFound { asked: self, word, denied };
            }
        }
        NodetoolError::Failed { asked: self, exit: answer.exit, message, cause }
    }

    fn not_text(self: Box<Self>, bytes: &[u8]) -> NodetoolError {
        let is_other = |line: &&[u8]| std::str::from_utf8(line).is_err();
        let line = bytes.split(|byte| *byte == b'\n').find(is_other).unwrap_or_default();
        let line = fit(&String::from_utf8_lossy(line));
        NodetoolError::NotText { asked: self, line }
    }
}

/// Fit for a terminal, and short.
fn fit(line: &str) -> String {
    line.trim().chars().filter(|c| !parse::is_unprintable(*c)).take(120).collect()
}

fn unread(start: Start<'_>, text: &str, error: &ParseError) -> Unread {
    let is_page = |line: &str| {
        let line = line.trim_start().to_ascii_lowercase();
        ["<!doctype", "<html", "<head", "<?xml", "http/1", "http/2"]
            .iter()
            .any(|text| line.starts_with(text))
    };
    match start {
        Start::Nothing => Unread::Empty,
        Start::Other(line) if is_page(line) => Unread::Page,
        Start::Other(_) => Unread::Foreign,
        _ if error.line.is_none() || !text.ends_with(['\n', ' ']) => Unread::Cut,
        _ => Unread::Other,
    }
}

#[cfg(test)]
#[path = "answer_tests.rs"]
mod tests;
