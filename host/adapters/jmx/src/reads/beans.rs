//! Typed reads of a node's attributes. A value that is missing or has another type is an error,
//! never an empty list.
use crate::{
    rmi::{Operation, ReadError, Reply, Request, Session, SessionError},
    value::JavaValue,
};
use quorate_ring::{Address, ClusterName, is_release_before, parse};
use std::time::Duration;

pub(crate) const STORAGE_SERVICE: &str = "org.apache.cassandra.db:type=StorageService";
pub(crate) const FAILURE_DETECTOR: &str = "org.apache.cassandra.net:type=FailureDetector";

/// The reason why a read has no answer.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadFailure {
    #[error(transparent)]
    Session(#[from] SessionError),
    #[error("{name} cannot be read: {cause}")]
    Member { name: &'static str, cause: ReadError },
    #[error("{0} has an unexpected value")]
    Unexpected(&'static str),
    #[error("Cassandra is still starting")]
    Starting,
    #[error("the token map does not arrive in time")]
    SlowTokenMap,
}

pub(crate) type ReadResult<T> = Result<T, ReadFailure>;

/// The reply for one attribute or operation, with its name for errors.
pub(crate) struct NamedReply {
    pub(crate) name: &'static str,
    pub(crate) reply: Reply,
}

impl NamedReply {
    /// Converts the value. `convert` returns `None` for a value of an unexpected form.
    pub(crate) fn convert<T>(self, convert: impl FnOnce(&JavaValue) -> Option<T>) -> ReadResult<T> {
        let Self { name, reply } = self;
        let value = reply.map_err(|cause| ReadFailure::Member { name, cause })?;
        convert(&value).ok_or(ReadFailure::Unexpected(name))
    }
}

/// A session, and the facts of its Cassandra that are fixed for the life of the process.
pub(crate) struct NodeBeans {
    pub(crate) session: Session,
    /// The time limit of one call.
    pub(crate) timeout: Duration,
    pub(crate) release: String,
    pub(crate) cluster: ClusterName,
}

impl NodeBeans {
    /// Reads the fixed facts. A node that does not gossip yet is asked nothing else: its host id
    /// may not be final, and reading it queries a system table that may not be open.
    pub(crate) async fn new(session: Session, timeout: Duration) -> ReadResult<Self> {
        let names = ["OperationMode", "GossipRunning", "ReleaseVersion", "ClusterName"];
        let replies = session.attributes(STORAGE_SERVICE, names, timeout).await?;
        let [mode, gossip, release, cluster] = with_names(names, replies);
        if mode.convert(printable)? == "STARTING" && !gossip.convert(JavaValue::as_bool)? {
            return Err(ReadFailure::Starting);
        }
        let cluster = ClusterName::new(cluster.convert(printable)?);
        Ok(Self { session, timeout, release: release.convert(printable)?, cluster })
    }

    pub(crate) fn is_before(&self, line: (u32, u32)) -> bool {
        is_release_before(&self.release, line)
    }

    /// Reads attributes of `StorageService` in one call.
    pub(crate) async fn storage<const N: usize>(
        &self,
        names: [&'static str; N],
    ) -> ReadResult<[NamedReply; N]> {
        Ok(with_names(names, self.session.attributes(STORAGE_SERVICE, names, self.timeout).await?))
    }

    pub(crate) async fn attribute(&self, bean: &str, name: &'static str) -> ReadResult<NamedReply> {
        self.request(name, Request::Attribute { bean, name }).await
    }

    pub(crate) async fn request(
        &self,
        name: &'static str,
        request: Request<'_>,
    ) -> ReadResult<NamedReply> {
        Ok(NamedReply { name, reply: self.session.read(request, self.timeout).await? })
    }

    /// Sends all requests in one round trip.
    pub(crate) async fn batch(
        &self,
        name: &'static str,
        requests: &[Request<'_>],
    ) -> ReadResult<Vec<NamedReply>> {
        let replies = self.session.batch(requests, self.timeout).await?;
        Ok(replies.into_iter().map(|reply| NamedReply { name, reply }).collect())
    }

    pub(crate) async fn describe_cms(&self) -> ReadResult<NamedReply> {
        self.request("describeCMS", Request::Invoke(Operation::DescribeCms)).await
    }

    pub(crate) async fn mode(&self) -> ReadResult<String> {
        self.storage_text("OperationMode").await
    }

    pub(crate) async fn storage_text(&self, name: &'static str) -> ReadResult<String> {
        self.attribute(STORAGE_SERVICE, name).await?.convert(printable)
    }
}

fn with_names<const N: usize>(names: [&'static str; N], replies: [Reply; N]) -> [NamedReply; N] {
    let mut names = names.into_iter();
    replies.map(|reply| NamedReply { name: names.next().unwrap_or_default(), reply })
}

/// Returns a text if it is safe to show in a terminal.
pub(crate) fn printable(value: &JavaValue) -> Option<String> {
    value.as_text().filter(|text| !text.contains(parse::is_unprintable)).map(str::to_owned)
}

pub(crate) fn count(value: &JavaValue) -> Option<u64> {
    value.as_int()?.try_into().ok()
}

/// Reads an address. Drops a port, and the `name/` that Java may print before it.
pub(crate) fn address(value: &JavaValue) -> Option<Address> {
    parse::address(value.as_text()?.rsplit('/').next()?).ok()
}

pub(crate) fn list_of<'a, T, C: FromIterator<T>>(
    value: &'a JavaValue,
    item: impl Fn(&'a JavaValue) -> Option<T>,
) -> Option<C> {
    value.as_list()?.iter().map(item).collect()
}

pub(crate) fn map_of<K, V, C: FromIterator<(K, V)>>(
    map: &JavaValue,
    key: impl Fn(&JavaValue) -> Option<K>,
    value: impl Fn(&JavaValue) -> Option<V>,
) -> Option<C> {
    map.as_map()?.iter().map(|entry| key(&entry.0).zip(value(&entry.1))).collect()
}

/// Adds numbers; `None` if one is missing or the sum overflows.
pub(crate) fn total(mut numbers: impl Iterator<Item = Option<u64>>) -> Option<u64> {
    numbers.try_fold(0_u64, |sum, number| sum.checked_add(number?))
}
