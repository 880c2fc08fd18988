//! The result of a simulated tool.

/// A tool's exit status and output.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ToolReply {
    pub(crate) code: u8,
    pub(crate) out: Vec<u8>,
    pub(crate) err: Vec<u8>,
}

impl ToolReply {
    pub(crate) fn new(code: u8, out: impl Into<String>, err: impl Into<String>) -> Self {
        Self { code, out: out.into().into_bytes(), err: err.into().into_bytes() }
    }

    pub(crate) fn out(out: impl Into<String>) -> Self {
        Self::new(0, out, "")
    }

    /// What nodetool makes of an exception in the server.
    pub(crate) fn exception(why: &str) -> Self {
        Self::thrown("java.io.IOException", why)
    }

    /// Reports an exception of this class.
    pub(crate) fn thrown(class: &str, why: &str) -> Self {
        Self::new(2, "", format!("error: {why}\n-- StackTrace --\n{class}: {why}\n\n"))
    }
}

impl From<std::io::Error> for ToolReply {
    fn from(error: std::io::Error) -> Self {
        Self::exception(&error.to_string())
    }
}
