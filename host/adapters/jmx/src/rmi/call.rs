//! Encodes calls.
use super::{
    request::{Operation, Request},
    stub::ObjectId,
};
use crate::serial::{Argument, Writer, tag};
use zeroize::Zeroize;

pub(super) const CALL: u8 = 0x50;

// RMI names a method by the start of the SHA-1 of its name and descriptor.
pub(super) const NEW_CLIENT: i64 = -1_089_742_558_549_201_240;
pub(super) const GET_ATTRIBUTE: i64 = -1_089_783_104_982_388_203;
pub(super) const GET_ATTRIBUTES: i64 = 6_285_293_806_596_348_999;
pub(super) const QUERY_NAMES: i64 = 9_152_567_528_369_059_802;
pub(super) const INVOKE: i64 = 1_434_350_937_885_235_744;
const SET_ATTRIBUTE: i64 = 6_738_606_893_952_597_516;
pub(super) const CLOSE: i64 = -4_742_752_445_160_157_748;
// The registry is older: it takes the hash of its interface and the number of a method.
pub(super) const REGISTRY: i64 = 4_905_912_898_345_647_071;
const LOOKUP_NUMBER: i32 = 2;

const MAX_REPLY_BYTES: usize = 16 << 20;
/// The limit for the attributes that grow with the number of tokens or of streamed files.
const MAX_LARGE_REPLY_BYTES: usize = 64 << 20;
/// The limit for all replies of one exchange. The description of a large ring may need all of it.
pub(super) const MAX_EXCHANGE_BYTES: usize = 256 << 20;

/// An encoded call.
pub(super) struct Call {
    pub(super) message: Writer,
    pub(super) max_reply_bytes: usize,
    /// `false` for a method that returns `void`.
    pub(super) has_result: bool,
}

impl Call {
    /// Asks the registry for the JMX server.
    pub(super) fn lookup() -> Self {
        let mut call = Self::new(&[0; 22], REGISTRY);
        call.message.string("jmxrmi");
        call
    }

    /// Logs in, with a user and password or without.
    pub(super) fn new_client(server: &ObjectId, login: Option<[&str; 2]>) -> Self {
        let mut call = Self::new(server, NEW_CLIENT);
        if let Some([user, password]) = login {
            // A buffer that grows would leave a copy of the password behind.
            call.message.0.reserve(128 + 2 * (user.len() + password.len()));
            call.message.strings(&[user, password]);
        } else {
            call.message.null();
        }
        call
    }

    pub(super) fn close(connection: &ObjectId) -> Self {
        let mut call = Self::new(connection, CLOSE);
        call.has_result = false;
        call
    }

    pub(super) fn request(connection: &ObjectId, request: Request<'_>) -> Self {
        let mut call;
        match request {
            Request::Attribute { bean, name } => {
                call = Self::new(connection, GET_ATTRIBUTE);
                call.message.object_name(bean).string(name);
                call.max_reply_bytes = max_reply_bytes(&[name]);
            }
            Request::Attributes { bean, names } => {
                call = Self::new(connection, GET_ATTRIBUTES);
                call.message.object_name(bean).strings(names);
                call.max_reply_bytes = max_reply_bytes(names);
            }
            Request::Names { pattern } => {
                call = Self::new(connection, QUERY_NAMES);
                call.message.object_name(pattern).null();
            }
            Request::Invoke(operation) => {
                let (bean, name, argument) = operation.parts();
                call =
                    Self::invoke(connection, bean, name, argument.map(Argument::Text).as_slice());
                if let Operation::DescribeRing(_) = operation {
                    call.max_reply_bytes = MAX_EXCHANGE_BYTES;
                }
                return call;
            }
        }
        // The last argument is always the subject to act for.
        call.message.null();
        call
    }

    pub(super) fn invoke(
        connection: &ObjectId,
        bean: &str,
        name: &str,
        arguments: &[Argument<'_>],
    ) -> Self {
        let signature = Vec::from_iter(arguments.iter().map(Argument::java_type));
        let mut call = Self::new(connection, INVOKE);
        call.message
            .object_name(bean)
            .string(name)
            .marshalled(arguments)
            .strings(&signature)
            .null();
        call
    }

    pub(super) fn set_attribute(
        connection: &ObjectId,
        bean: &str,
        name: &str,
        value: Argument<'_>,
    ) -> Self {
        let mut call = Self::new(connection, SET_ATTRIBUTE);
        call.message.object_name(bean).marshalled_attribute(name, value).null();
        call.has_result = false;
        call
    }

    fn new(object: &ObjectId, hash: i64) -> Self {
        let number = if hash == REGISTRY { LOOKUP_NUMBER } else { -1 };
        let header = [&object[..], &number.to_be_bytes(), &hash.to_be_bytes()].concat();
        let mut message = Writer(Vec::with_capacity(512));
        message
            .raw(&[CALL])
            .raw(&tag::STREAM_HEADER)
            .raw(&[tag::BLOCK, header.len() as u8])
            .raw(&header);
        Self { message, max_reply_bytes: MAX_REPLY_BYTES, has_result: true }
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        // It may hold a password.
        self.message.0.as_mut_slice().zeroize();
    }
}

fn max_reply_bytes(attributes: &[&str]) -> usize {
    let is_large = |name: &&str| name.starts_with("TokenToEndpoint") || *name == "CurrentStreams";
    if attributes.iter().any(is_large) { MAX_LARGE_REPLY_BYTES } else { MAX_REPLY_BYTES }
}
