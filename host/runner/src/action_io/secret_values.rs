//! Gives the values of secret arguments to actions, and masks them in the actions' output.
use quorate_ports::{Action, ActionSecrets, Secret};
use std::{borrow::Cow, cmp::Reverse, collections::BTreeMap};

const MASK: &[u8] = b"***";

/// The values of a job's secret arguments, by handle. All are UTF-8.
#[derive(Clone, Debug, Default)]
pub struct SecretValues(pub BTreeMap<String, Secret>);

impl SecretValues {
    /// Returns `true` if every handle has a value. Other requests are refused.
    pub(crate) fn has_all(&self, wanted: &ActionSecrets) -> bool {
        wanted.handles().all(|handle| self.0.contains_key(handle))
    }

    /// Adds the values to an action whose digest is already computed.
    pub(crate) fn fill_in(&self, wanted: &ActionSecrets, action: &mut Action) {
        action.env.extend(wanted.env.iter().filter_map(|(name, handle)| {
            Some((name.clone(), String::from_utf8_lossy(self.0.get(handle)?.expose()).into_owned()))
        }));
        if let Some(value) = wanted.stdin.as_ref().and_then(|handle| self.0.get(handle)) {
            action.stdin = [value.expose(), b"\n", &action.stdin].concat();
        }
    }

    /// Returns the mask for one output stream of an action.
    pub(crate) fn mask(&self, wanted: &ActionSecrets) -> OutputMask {
        let values = wanted.handles().filter_map(|handle| self.0.get(handle));
        let mut values = Vec::from_iter(values.filter(|value| !value.is_empty()).cloned());
        values.sort_by_key(|value| Reverse(value.expose().len()));
        OutputMask { values, held: Vec::new() }
    }
}

/// Replaces secrets in a stream that arrives in arbitrary chunks.
#[derive(Clone)]
pub(crate) struct OutputMask {
    /// The longest comes first, because one may begin with another.
    values: Vec<Secret>,
    /// The last bytes, if they may be the beginning of a secret.
    held: Vec<u8>,
}

impl OutputMask {
    /// Returns the bytes that can be shown once this chunk has arrived.
    pub(crate) fn push<'a>(&mut self, chunk: &'a [u8]) -> Cow<'a, [u8]> {
        if self.values.is_empty() {
            return chunk.into();
        }
        self.held.extend_from_slice(chunk);
        self.release(false).into()
    }

    /// Returns the remaining bytes at the end of the stream.
    pub(crate) fn finish(&mut self) -> Vec<u8> {
        self.release(true)
    }

    fn release(&mut self, is_end: bool) -> Vec<u8> {
        let (mut shown, mut rest) = (Vec::new(), self.held.as_slice());
        while let Some(first) = rest.first() {
            let fits =
                |value: &&[u8]| rest.starts_with(value) || !is_end && value.starts_with(rest);
            match self.values.iter().map(Secret::expose).find(fits) {
                Some(value) if value.len() > rest.len() => break,
                Some(value) => {
                    shown.extend_from_slice(MASK);
                    rest = &rest[value.len()..];
                }
                None => {
                    shown.push(*first);
                    rest = &rest[1..];
                }
            }
        }
        self.held = rest.to_vec();
        shown
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_masked_across_any_chunks() {
        let values = [("a".into(), Secret::new("hunt")), ("b".into(), Secret::new("hunter2"))];
        let values = SecretValues(values.into());
        let wanted =
            ActionSecrets { env: [("A".into(), "a".into())].into(), stdin: Some("b".into()) };
        let output = b"huhunter2hunter2 hun hunter";
        for size in 1..=output.len() {
            let (mut mask, mut shown) = (values.mask(&wanted), Vec::new());
            output.chunks(size).for_each(|chunk| shown.extend_from_slice(&mask.push(chunk)));
            shown.extend(mask.finish());
            assert_eq!(shown, b"hu****** hun ***er", "chunks of {size}");
        }
    }
}
