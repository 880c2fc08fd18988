//! Decodes the message that answers a call, without I/O.
use super::request::Reply;
use crate::serial::{Converter, Graph, Item, JavaException, Parser, ProtocolError, ReadError, tag};
use std::collections::HashMap;

/// The message type, the stream's header, and the start of a block of 15 bytes.
pub(super) const RETURN_PREFIX: [u8; 7] = [0x51, 0xac, 0xed, 0, 5, tag::BLOCK, 15];
pub(super) const PING_ACK: u8 = 0x53;
pub(super) const NORMAL_RETURN: u8 = 1;
pub(super) const EXCEPTIONAL_RETURN: u8 = 2;

/// Names a reply in an acknowledgement.
pub(super) type ReplyId = [u8; 14];

/// The end of one call.
#[derive(Debug)]
pub(crate) enum Outcome {
    Returned {
        graph: Graph,
        root: Item,
        id: ReplyId,
    },
    Thrown(JavaException),
    /// The server met a value that Java cannot serialize.
    Aborted,
}

impl Outcome {
    pub(crate) fn value(&self) -> Reply {
        match self {
            Self::Returned { graph, root, .. } => Converter::new(graph).convert(*root),
            Self::Thrown(exception) => Err(ReadError::Thrown(exception.clone())),
            Self::Aborted => Err(ReadError::Unreadable("the node cannot serialize the value")),
        }
    }

    /// Returns the Java class of the value.
    pub(super) fn class(&self) -> Result<String, ReadError> {
        self.value()?;
        let class = match self {
            Self::Returned { root: Item::Text(_), .. } => Some("java.lang.String"),
            Self::Returned { graph, root, .. } => {
                graph.object(*root).map(|object| graph.class_name(object))
            }
            Self::Thrown(_) | Self::Aborted => None,
        };
        class.map(String::from).ok_or(ReadError::Unreadable("it has no value"))
    }

    /// Reads the result of `getAttributes`. `None` stands for an attribute that is not in it: the
    /// server omits those that fail, without a word.
    pub(crate) fn attributes(&self, names: &[&str]) -> Vec<Option<Reply>> {
        let (graph, root) = match self {
            Self::Returned { graph, root, .. } => (graph, *root),
            Self::Thrown(_) | Self::Aborted => {
                // One getter can fail the whole call. Only a missing bean holds for all attributes.
                let common = self.value().err().filter(ReadError::is_missing_bean);
                return vec![common.map(Err); names.len()];
            }
        };
        let entry = |item: &Item| {
            let attribute = graph.object(*item)?;
            Some((graph.text(graph.field(attribute, "name")?)?, graph.field(attribute, "value")?))
        };
        let items = graph.object(root).into_iter().flat_map(|list| &list.items);
        let found: HashMap<&str, Item> = items.filter_map(entry).collect();
        let mut converter = Converter::new(graph);
        names.iter().map(|name| Some(converter.convert(*found.get(name)?))).collect()
    }

    /// Returns `true` if the server does not know the object that was called.
    pub(super) fn is_unknown_object(&self) -> bool {
        matches!(self, Self::Thrown(exception) if exception.has_class("java.rmi.NoSuchObjectException"))
    }

    /// Returns `true` if the server did not read the whole call or write the whole reply.
    pub(super) fn ends_channel(&self) -> bool {
        match self {
            Self::Returned { .. } => false,
            Self::Thrown(exception) => {
                self.is_unknown_object() || exception.has_class("java.rmi.UnmarshalException")
            }
            Self::Aborted => true,
        }
    }
}

/// The incremental decoder of one reply.
pub(crate) struct ReplyDecoder {
    has_result: bool,
    max_bytes: usize,
    /// The kind of return, its id and the parser of its value, once the header has been read.
    body: Option<(u8, ReplyId, Parser)>,
}

impl ReplyDecoder {
    pub(crate) fn new(has_result: bool, max_bytes: usize) -> Self {
        Self { has_result, max_bytes, body: None }
    }

    /// Decodes what it can, and moves `bytes` past it. Returns `None` if it needs more.
    pub(crate) fn advance(&mut self, bytes: &mut &[u8]) -> Result<Option<Outcome>, ProtocolError> {
        if self.body.is_none() {
            self.read_header(bytes)?;
        }
        let Some((kind, id, mut parser)) = self.body.take() else { return Ok(None) };
        if !parser.advance(bytes)? {
            self.body = Some((kind, id, parser));
            return Ok(None);
        }
        let Some(graph) = parser.finish() else { return Ok(Some(Outcome::Aborted)) };
        let root = graph.roots.first().copied().unwrap_or(Item::Null);
        if kind == NORMAL_RETURN {
            return Ok(Some(Outcome::Returned { graph, root, id }));
        }
        let exception = JavaException::read(&graph, root);
        Ok(Some(Outcome::Thrown(
            exception.ok_or(ProtocolError::Malformed("expected an exception"))?,
        )))
    }

    fn read_header(&mut self, bytes: &mut &[u8]) -> Result<(), ProtocolError> {
        // Answers to the pings of the previous exchange may come first.
        while let [PING_ACK, rest @ ..] = *bytes {
            *bytes = rest;
        }
        let invalid = ProtocolError::Malformed("expected the header of a reply");
        if bytes.iter().zip(&RETURN_PREFIX).any(|(found, expected)| found != expected) {
            return Err(invalid);
        }
        let block = bytes.strip_prefix(&RETURN_PREFIX).and_then(<[u8]>::split_first_chunk::<15>);
        if let Some((&[kind, id @ ..], rest)) = block {
            let count = match kind {
                NORMAL_RETURN => self.has_result.into(),
                EXCEPTIONAL_RETURN => 1,
                _ => return Err(invalid),
            };
            self.body = Some((kind, id, Parser::new(count, self.max_bytes)));
            *bytes = rest;
        }
        Ok(())
    }
}
