//! The notations of the protocol: `[int]`, `[short]`, `[string]`, `[bytes]`.

/// The unread rest of a body. Every method gives `None` where the body is malformed.
pub(super) struct BodyReader<'a>(pub(super) &'a [u8]);

impl<'a> BodyReader<'a> {
    fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(count)?;
        self.0 = rest;
        Some(taken)
    }

    pub(super) fn byte(&mut self) -> Option<u8> {
        self.take(1)?.first().copied()
    }

    pub(super) fn short(&mut self) -> Option<u16> {
        Some(u16::from_be_bytes(self.take(2)?.try_into().ok()?))
    }

    pub(super) fn int(&mut self) -> Option<i32> {
        Some(i32::from_be_bytes(self.take(4)?.try_into().ok()?))
    }

    /// An `[int]` that isn't negative.
    pub(super) fn size(&mut self) -> Option<usize> {
        usize::try_from(self.int()?).ok()
    }

    pub(super) fn bytes(&mut self) -> Option<&'a [u8]> {
        let count = self.size()?;
        self.take(count)
    }

    pub(super) fn string(&mut self) -> Option<&'a str> {
        let count = self.short()?;
        std::str::from_utf8(self.take(usize::from(count))?).ok()
    }

    pub(super) fn strings(&mut self) -> Option<Vec<&'a str>> {
        let count = self.short()?;
        (0..count).map(|_| self.string()).collect()
    }

    pub(super) fn pairs(&mut self) -> Option<Vec<(&'a str, &'a str)>> {
        let count = self.short()?;
        (0..count).map(|_| self.string().zip(self.string())).collect()
    }
}

/// A body that grows.
#[derive(Default)]
pub(super) struct BodyWriter(pub(super) Vec<u8>);

impl BodyWriter {
    pub(super) fn raw(&mut self, bytes: &[u8]) -> &mut Self {
        self.0.extend_from_slice(bytes);
        self
    }

    pub(super) fn short(&mut self, number: u16) -> &mut Self {
        self.raw(&number.to_be_bytes())
    }

    pub(super) fn int(&mut self, number: i32) -> &mut Self {
        self.raw(&number.to_be_bytes())
    }

    pub(super) fn size(&mut self, number: usize) -> &mut Self {
        self.int(number as i32)
    }

    pub(super) fn bytes(&mut self, bytes: &[u8]) -> &mut Self {
        self.size(bytes.len()).raw(bytes)
    }

    pub(super) fn null(&mut self) -> &mut Self {
        self.int(-1)
    }

    pub(super) fn string(&mut self, text: &str) -> &mut Self {
        self.short(text.len() as u16).raw(text.as_bytes())
    }

    pub(super) fn strings(&mut self, texts: &[&str]) -> &mut Self {
        self.short(texts.len() as u16);
        for text in texts {
            self.string(text);
        }
        self
    }

    pub(super) fn finish(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.0)
    }
}
