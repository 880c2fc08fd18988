//! Java's serialization format, as in chapter 6 of the Java Object Serialization Specification.
//!
//! `parser` turns bytes into a `graph` of inert data, in which a class is only a name. `convert`
//! and `exception` read values from that graph. `writer` encodes the arguments of calls.
mod convert;
mod error;
mod exception;
mod forms;
mod graph;
mod input;
#[cfg(test)]
mod limit_tests;
mod modified_utf8;
mod parser;
pub(crate) mod tag;
mod writer;

pub(crate) use convert::Converter;
pub(crate) use error::{ProtocolError, ReadError};
pub(crate) use exception::JavaException;
pub(crate) use graph::{Graph, Item};
pub(crate) use parser::Parser;
pub(crate) use writer::{Argument, Writer};
