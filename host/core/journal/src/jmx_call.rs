//! A component's calls over JMX, as they are journalled, and the rules for their answers.
use crate::{
    AttributeWrite,
    bean_pattern::BeanPattern,
    bean_secrets::{mask_secrets, why_withheld},
};
use core::fmt;
use quorate_contract::{JmxOperation, JmxOptions, wishes};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeSet;

const MAX_TIMEOUT_MS: u64 = 600_000;
const MAX_ATTRIBUTES: usize = 5_000;
const MAX_NAME_BYTES: usize = 512;
const MAX_PATH_BYTES: usize = 4_096;
const MAX_REQUEST_BYTES: usize = 1 << 20;
/// The text of `gossipinfo` for 3,000 nodes fits into this.
const MAX_ANSWER_BYTES: usize = 4 << 20;

/// The number of attributes that the description of a read names.
const MAX_SHOWN_ATTRIBUTES: usize = 4;

/// The reason why quorate refuses a call of `jmx`, or its answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JmxRefusal {
    /// The request is malformed.
    #[error("{0}")]
    Invalid(String),
    /// The request exceeds a limit.
    #[error("a read takes at most {MAX_ATTRIBUTES} attributes, with 1 MiB of names; split it")]
    LargeRequest,
    /// The answer exceeds its limit.
    #[error("the answer has more than 4 MiB; ask for fewer beans at a time")]
    LargeAnswer,
}

/// A call of `jmx`, `jmx-change` or `jmx-write`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JmxCall {
    /// The function with its argument.
    pub request: JmxRequest,
    /// The node and the time limit.
    pub options: JmxOptions,
}

/// The functions of `jmx`, `jmx-change` and `jmx-write`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JmxRequest {
    /// `read`, with the names of each bean and attribute.
    Read(Vec<(String, String)>),
    /// `names`.
    Names {
        /// The component's pattern.
        pattern: String,
        /// The granted patterns that filter the answer; `None` if all matches are granted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        within: Option<Vec<String>>,
    },
    /// `invoke`.
    Invoke(JmxOperation),
    /// `set`.
    Set(AttributeWrite),
}

impl JmxCall {
    /// The longest time limit of a change, and its default.
    pub const MAX_CHANGE_MS: u64 = 30 * 86_400_000;

    /// Reads a component's request, and checks that it may be journalled and sent.
    ///
    /// # Errors
    /// Names the broken rule.
    pub fn new(request: JmxRequest, options: &str) -> Result<Self, JmxRefusal> {
        let options: JmxOptions =
            wishes::read(options).map_err(|why| JmxRefusal::Invalid(format!("options: {why}")))?;
        let max_ms = if request.is_change() { Self::MAX_CHANGE_MS } else { MAX_TIMEOUT_MS };
        if options.timeout_ms.is_some_and(|limit| !(1..=max_ms).contains(&limit)) {
            let why = format!("timeout-ms must be between 1 and {max_ms}");
            return Err(JmxRefusal::Invalid(why));
        }
        match &request {
            JmxRequest::Read(attributes) => {
                if attributes.len() > MAX_ATTRIBUTES || request.size_bytes() > MAX_REQUEST_BYTES {
                    return Err(JmxRefusal::LargeRequest);
                }
                attributes.iter().try_for_each(|(bean, name)| check_attribute(bean, name))?;
            }
            JmxRequest::Names { pattern, .. } => drop(parse_asked(pattern)?),
            JmxRequest::Invoke(operation) => check_operation(operation)?,
            JmxRequest::Set(write) => {
                check_attribute(&write.bean, &write.attribute)?;
                write.check().map_err(JmxRefusal::Invalid)?;
            }
        }
        Ok(Self { request, options })
    }
}

fn parse_asked(text: &str) -> Result<BeanPattern<'_>, JmxRefusal> {
    if text.len() > MAX_NAME_BYTES {
        let why = format!("a bean's name has more than {MAX_NAME_BYTES} bytes");
        return Err(JmxRefusal::Invalid(why));
    }
    BeanPattern::parse(text)
        .map_err(|why| JmxRefusal::Invalid(format!("{text:?} is not a bean's name: {why}")))
}

fn check_attribute(bean: &str, name: &str) -> Result<(), JmxRefusal> {
    let why = if parse_asked(bean)?.has_wildcards() {
        format!("{bean:?} is a pattern; list its beans with `names` first")
    } else if !(1..=MAX_NAME_BYTES).contains(&name.len()) || name.contains(char::is_control) {
        format!("an attribute of {bean:?} needs a printable name of 1 to {MAX_NAME_BYTES} bytes")
    } else {
        return Ok(());
    };
    Err(JmxRefusal::Invalid(why))
}

/// A table's names become a part of a bean's name, where other characters have a meaning.
fn check_operation(operation: &JmxOperation) -> Result<(), JmxRefusal> {
    let is_name = |name: &str| {
        (1..=MAX_NAME_BYTES).contains(&name.len())
            && name.chars().all(|sign| sign.is_ascii_alphanumeric() || sign == '_')
    };
    let is_path = |path: &str| {
        path.starts_with('/') && path.len() <= MAX_PATH_BYTES && !path.contains(char::is_control)
    };
    let needed = if !operation.table().into_iter().flatten().all(is_name) {
        "a keyspace and a table whose names have only letters, digits and underscores"
    } else if !operation.directory().is_none_or(is_path) {
        "a directory with an absolute, printable path"
    } else {
        return Ok(());
    };
    Err(JmxRefusal::Invalid(format!("{} needs {needed}", operation.name())))
}

/// Returns a test for names and patterns that lie within one of these patterns.
fn covered_by<'a>(patterns: impl IntoIterator<Item = &'a String>) -> impl Fn(&str) -> bool {
    let patterns = Vec::from_iter(patterns.into_iter().flat_map(|text| BeanPattern::parse(text)));
    move |text| {
        BeanPattern::parse(text).is_ok_and(|asked| patterns.iter().any(|own| own.covers(&asked)))
    }
}

impl JmxRequest {
    /// Returns `true` if it may change the node, and so must be sent at most once.
    pub fn is_change(&self) -> bool {
        self.write().is_some() || matches!(self, Self::Invoke(operation) if operation.is_change())
    }

    /// Returns the attribute and its new value, if it sets one.
    pub fn write(&self) -> Option<&AttributeWrite> {
        if let Self::Set(write) = self { Some(write) } else { None }
    }

    /// Returns the name of its interface.
    pub fn interface(&self) -> &'static str {
        match self {
            Self::Read(_) | Self::Names { .. } => "jmx",
            Self::Invoke(_) => "jmx-change",
            Self::Set(_) => "jmx-write",
        }
    }

    /// Returns the length of the component's texts.
    pub fn size_bytes(&self) -> usize {
        match self {
            Self::Read(all) => all.iter().map(|(bean, name)| bean.len() + name.len()).sum(),
            Self::Names { pattern, .. } => pattern.len(),
            Self::Invoke(operation) => operation.to_string().len(),
            Self::Set(write) => write.bean.len() + write.attribute.len() + write.json.len(),
        }
    }

    /// Holds a read to the granted patterns.
    ///
    /// # Errors
    /// Returns a bean that is not granted, or the pattern if no granted bean can match it.
    pub fn restrict(&mut self, granted: &BTreeSet<String>) -> Result<(), String> {
        let is_granted = covered_by(granted);
        let excluded = match self {
            Self::Read(all) => all.iter().map(|(bean, _)| bean).find(|bean| !is_granted(bean)),
            Self::Names { pattern, .. } if is_granted(pattern) => None,
            Self::Invoke(_) | Self::Set(_) => None,
            Self::Names { pattern, within } => {
                let asked = BeanPattern::parse(pattern).map_err(|_| pattern.clone())?;
                let shared = granted.iter().filter(|text| {
                    BeanPattern::parse(text).is_ok_and(|own| own.may_overlap(&asked))
                });
                within.insert(shared.cloned().collect()).is_empty().then_some(&*pattern)
            }
        };
        excluded.cloned().map_or(Ok(()), Err)
    }

    /// Returns the function's name and all of its arguments.
    pub fn words(&self) -> Vec<String> {
        let value = self.write().map(AttributeWrite::value_text).unwrap_or_default();
        let words = match self {
            Self::Read(all) => {
                let names = all.iter().flat_map(|(bean, name)| [bean.as_str(), name.as_str()]);
                ["read"].into_iter().chain(names).collect()
            }
            Self::Names { pattern, .. } => vec!["names", pattern],
            Self::Invoke(operation) => [vec!["invoke"], operation.words()].concat(),
            Self::Set(write) => vec!["set", &write.bean, &write.attribute, &value],
        };
        words.into_iter().map(String::from).collect()
    }
}

/// One line, which only counts the later attributes of a long read.
impl fmt::Display for JmxCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words = self.request.words();
        let (shown, rest) = words.split_at(words.len().min(1 + 2 * MAX_SHOWN_ATTRIBUTES));
        write!(f, "jmx {}", shown.join(" "))?;
        if !rest.is_empty() {
            write!(f, " and {} more", rest.len() / 2)?;
        }
        self.options.node.iter().try_for_each(|key| write!(f, " on {}", key.escape_debug()))
    }
}

/// The result for one attribute.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AttributeResult {
    /// The value as JSON text. A parsed float could come back from the journal with another last
    /// digit, and a replay would then diverge.
    Json(String),
    /// The attribute has no value.
    Error {
        /// The contract's error code.
        code: String,
        /// The message for the operator.
        message: String,
    },
}

impl AttributeResult {
    /// Returns the value of an attribute, without its secrets.
    pub fn masked(attribute: &str, mut value: Value) -> Self {
        mask_secrets(attribute, &mut value);
        Self::Json(value.to_string())
    }

    /// Returns an error that names the attribute.
    pub fn error(code: &str, bean: &str, attribute: &str, why: impl fmt::Display) -> Self {
        let message = format!("cannot read {attribute} of {bean}: {why}");
        Self::Error { code: code.into(), message }
    }

    /// Returns the result for an attribute that must not be asked of a node; `None` for any other.
    pub fn withheld(bean: &str, attribute: &str) -> Option<Self> {
        let why = why_withheld(bean, attribute)?;
        Some(Self::error("withheld", bean, attribute, why))
    }
}

/// The answer to a [`JmxCall`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JmxAnswer {
    /// To `read`: one result for each attribute.
    Values(Vec<AttributeResult>),
    /// To `names`.
    Names(Vec<String>),
    /// To `invoke`: the result as JSON text.
    Returned(String),
    /// To `set`.
    Written {
        /// The old value, as JSON text.
        before: String,
        /// The value that was read back, as JSON text.
        after: String,
    },
}

impl JmxAnswer {
    /// Returns those of a node's names that the plugin may see, sorted.
    pub fn granted_names(mut names: Vec<String>, within: Option<&[String]>) -> Self {
        if let Some(is_granted) = within.map(covered_by) {
            names.retain(|name| is_granted(name));
        }
        names.sort_unstable();
        Self::Names(names)
    }

    /// Returns the length of the texts that the component gets.
    pub fn size_bytes(&self) -> usize {
        let size = |result: &AttributeResult| match result {
            AttributeResult::Json(text) | AttributeResult::Error { message: text, .. } => {
                text.len()
            }
        };
        match self {
            Self::Values(results) => results.iter().map(size).sum(),
            Self::Names(names) => names.iter().map(String::len).sum(),
            Self::Returned(text) => text.len(),
            Self::Written { before, after } => before.len() + after.len(),
        }
    }

    /// Checks that the answer may be journalled.
    ///
    /// # Errors
    /// It is too large.
    pub fn limited(self) -> Result<Self, JmxRefusal> {
        if self.size_bytes() > MAX_ANSWER_BYTES { Err(JmxRefusal::LargeAnswer) } else { Ok(self) }
    }

    /// Returns the message of the first attribute without a value.
    pub fn first_error(&self) -> Option<&str> {
        let Self::Values(results) = self else { return None };
        results.iter().find_map(|result| match result {
            AttributeResult::Json(_) => None,
            AttributeResult::Error { message, .. } => Some(message.as_str()),
        })
    }
}

/// The number of results, and the first error among them.
impl fmt::Display for JmxAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Values(results) => write!(f, "attributes: {}", results.len())?,
            Self::Names(names) => write!(f, "beans: {}", names.len())?,
            Self::Returned(text) => write!(f, "returned {text}")?,
            Self::Written { before, after } => write!(f, "was {before}, is {after}")?,
        }
        self.first_error().map_or(Ok(()), |message| write!(f, "; {message}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(count: usize, name: &str, options: &str) -> Result<JmxCall, JmxRefusal> {
        JmxCall::new(JmxRequest::Read(vec![("d:k=a".into(), name.into()); count]), options)
    }

    #[test]
    fn requests_and_answers_have_limits() {
        let longest = read(MAX_ATTRIBUTES, "V", r#"{"node": "n2"}"#).unwrap().to_string();
        assert!(longest.ends_with("d:k=a V and 4996 more on n2"), "{longest}");
        assert_eq!(read(MAX_ATTRIBUTES + 1, "V", "{}"), Err(JmxRefusal::LargeRequest));
        assert_eq!(read(3_000, &"V".repeat(400), "{}"), Err(JmxRefusal::LargeRequest));
        for (name, options) in [("", "{}"), ("V", r#"{"timeout-ms": 0}"#), ("V", r#"{"port": 1}"#)]
        {
            assert!(matches!(read(1, name, options), Err(JmxRefusal::Invalid(_))), "{options}");
        }
        let answer = |bytes| JmxAnswer::Names(vec!["a".repeat(bytes)]).limited().map(drop);
        assert_eq!(answer(MAX_ANSWER_BYTES), Ok(()));
        assert_eq!(answer(MAX_ANSWER_BYTES + 1), Err(JmxRefusal::LargeAnswer));
    }

    #[test]
    fn operations_take_plain_names_and_may_last_hours() {
        for (table, directory, is_valid) in
            [("T_1", "/a b", true), ("t,*", "/a", false), ("", "/a", false), ("t", "a", false)]
        {
            let (keyspace, table, directory) = ("k".into(), table.into(), directory.into());
            let import =
                JmxOperation::ImportSstables { keyspace, table, directory, verify_tokens: true };
            let call = JmxCall::new(JmxRequest::Invoke(import), r#"{"timeout-ms": 36000000}"#);
            assert_eq!(call.is_ok(), is_valid, "{call:?}");
        }
    }

    #[test]
    fn resetting_and_secret_attributes_are_withheld() {
        for (bean, attribute, is_withheld) in [
            ("d:type=GCInspector", "AndResetStats", true),
            ("d:name=Latency", "RecentValues", true),
            ("d:type=Table,name=RecentBloomFilterFalseRatio", "Value", true),
            ("d:type=Commitlog", "ArchiveCommand", true),
            ("d:scope=RecentBloomFilter,name=BloomFilterFalseRatio", "Value", false),
            ("d:type=StorageService", "Tokens", false),
        ] {
            assert_eq!(AttributeResult::withheld(bean, attribute).is_some(), is_withheld, "{bean}");
        }
    }
}
