//! One login to a JMX server.
//!
//! A session takes no lease from RMI's garbage collector. The server keeps a connection object
//! while it is used, whereas a lease that is not renewed in time would end it.
use super::{
    call::Call,
    channel::Channel,
    endpoint::Endpoint,
    error::SessionError,
    reply::Outcome,
    request::{Reply, Request},
    stub::Stub,
};
use crate::{
    serial::{Argument, ReadError},
    value::JavaValue,
};
use parking_lot::{Mutex, MutexGuard};
use std::time::Duration;
use tokio::{runtime::Handle, sync::Semaphore, time::timeout};

/// Each channel takes a thread of the node's JVM.
const MAX_CHANNELS: usize = 8;
const MAX_IDLE_CHANNELS: usize = 2;
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// A login. It is never renewed, so all its answers come from one JVM.
///
/// Batches may be cancelled and may run concurrently. Each has a channel to itself, so a call that
/// blocks on the node delays only its own batch.
pub(crate) struct Session {
    endpoint: Endpoint,
    connection: Stub,
    idle_channels: Mutex<Vec<Channel>>,
    channel_permits: Semaphore,
}

/// An operation with a new channel of its own, so it can run for hours beside the reads.
pub(crate) struct SingleCall(Channel, Call);

impl SingleCall {
    /// Sends the operation, and waits for its end. After an error, its outcome is unknown.
    pub(crate) async fn send(self) -> Result<Reply, SessionError> {
        let mut outcomes = Vec::new();
        self.0.exchange(&[self.1], &mut outcomes).await?;
        outcomes.first().map(Outcome::value).ok_or(SessionError::Closed)
    }
}

impl Session {
    /// Logs in within `limit`, not counting SSH's login. The password is sent at most once.
    pub(crate) async fn open(endpoint: Endpoint, limit: Duration) -> Result<Self, SessionError> {
        endpoint.dialer.reach(&endpoint.host).await.map_err(SessionError::Registry)?;
        let login = timeout(limit, Box::pin(endpoint.log_in(limit))).await;
        let (connection, channel) = login.map_err(|_| SessionError::TimedOut)??;
        Ok(Self {
            endpoint,
            connection,
            idle_channels: Mutex::new(Vec::from_iter(channel)),
            channel_permits: Semaphore::new(MAX_CHANNELS),
        })
    }

    pub(crate) fn endpoint(&self) -> &Endpoint {
        &self.endpoint
    }

    /// Returns the replies to the requests, in order. This takes one round trip, and a second one
    /// to learn the errors of attributes that the server omitted.
    pub(crate) async fn batch(
        &self,
        requests: &[Request<'_>],
        limit: Duration,
    ) -> Result<Vec<Reply>, SessionError> {
        timeout(limit, self.collect_replies(requests, limit))
            .await
            .map_err(|_| SessionError::TimedOut)?
    }

    /// Makes a request that has one reply.
    pub(crate) async fn read(
        &self,
        request: Request<'_>,
        limit: Duration,
    ) -> Result<Reply, SessionError> {
        self.batch(&[request], limit).await?.pop().ok_or(SessionError::Closed)
    }

    /// Reads attributes of one bean.
    pub(crate) async fn attributes<const N: usize>(
        &self,
        bean: &str,
        names: [&str; N],
        limit: Duration,
    ) -> Result<[Reply; N], SessionError> {
        let replies = self.batch(&[Request::Attributes { bean, names: &names }], limit).await?;
        Ok(replies.try_into().expect("each name has one reply"))
    }

    /// Connects for an operation that must not be sent twice.
    pub(crate) async fn prepare(
        &self,
        bean: &str,
        name: &str,
        arguments: &[Argument<'_>],
        limit: Duration,
    ) -> Result<SingleCall, SessionError> {
        self.connect_for(Call::invoke(&self.connection.id, bean, name, arguments), limit).await
    }

    /// Like [`Self::prepare`], for the write of an attribute.
    pub(crate) async fn prepare_write(
        &self,
        bean: &str,
        name: &str,
        value: Argument<'_>,
        limit: Duration,
    ) -> Result<SingleCall, SessionError> {
        self.connect_for(Call::set_attribute(&self.connection.id, bean, name, value), limit).await
    }

    async fn connect_for(&self, call: Call, limit: Duration) -> Result<SingleCall, SessionError> {
        let channel = timeout(limit, self.endpoint.open_channel(self.connection.port, limit)).await;
        Ok(SingleCall(channel.map_err(|_| SessionError::TimedOut)??, call))
    }

    /// Reads an attribute, and returns the Java class of its value.
    pub(crate) async fn class_of(
        &self,
        bean: &str,
        name: &str,
        limit: Duration,
    ) -> Result<Result<String, ReadError>, SessionError> {
        let outcomes = timeout(limit, self.call(&[Request::Attribute { bean, name }], limit)).await;
        let outcomes = outcomes.map_err(|_| SessionError::TimedOut)??;
        outcomes.first().map(Outcome::class).ok_or(SessionError::Closed)
    }

    /// Logs out, which frees a thread on the node. Without an open channel this does nothing, and
    /// the server ends the session after two idle minutes.
    pub(crate) fn close(&self) -> impl Future<Output = ()> + Send + use<> {
        let channel = std::mem::take(&mut *self.idle_channels()).pop();
        let calls = [Call::close(&self.connection.id)];
        let log_out = async move {
            if let Some(channel) = channel
                && let Ok(Some(channel)) = channel.exchange(&calls, &mut Vec::new()).await
            {
                channel.close().await;
            }
        };
        async move { timeout(CLOSE_TIMEOUT, log_out).await.unwrap_or_default() }
    }

    async fn collect_replies(
        &self,
        requests: &[Request<'_>],
        limit: Duration,
    ) -> Result<Vec<Reply>, SessionError> {
        let (mut replies, mut omitted) = (Vec::new(), Vec::new());
        for (request, outcome) in requests.iter().zip(self.call(requests, limit).await?) {
            match *request {
                Request::Attributes { bean, names } => {
                    for (name, reply) in names.iter().zip(outcome.attributes(names)) {
                        if reply.is_none() {
                            omitted.push(Request::Attribute { bean, name });
                        }
                        replies.push(reply);
                    }
                }
                Request::Names { .. } => replies.push(Some(outcome.value().map(sorted))),
                Request::Attribute { .. } | Request::Invoke(_) => {
                    replies.push(Some(outcome.value()))
                }
            }
        }
        let outcomes = self.call(&omitted, limit).await?;
        for (gap, outcome) in replies.iter_mut().filter(|reply| reply.is_none()).zip(outcomes) {
            *gap = Some(outcome.value());
        }
        Ok(replies.into_iter().flatten().collect())
    }

    /// Returns one outcome for each request. If a channel ends, the unanswered calls move to
    /// another, until a new channel answers none.
    async fn call(
        &self,
        requests: &[Request<'_>],
        limit: Duration,
    ) -> Result<Vec<Outcome>, SessionError> {
        let calls: Vec<Call> =
            requests.iter().map(|request| Call::request(&self.connection.id, *request)).collect();
        let mut outcomes = Vec::with_capacity(calls.len());
        while outcomes.len() < calls.len() {
            let _permit = self.channel_permits.acquire().await;
            let idle = self.idle_channels().pop();
            let (is_new, answered) = (idle.is_none(), outcomes.len());
            let channel = match idle {
                Some(channel) => channel,
                None => self.endpoint.open_channel(self.connection.port, limit).await?,
            };
            if let Some(channel) = channel.exchange(&calls[answered..], &mut outcomes).await? {
                let mut idle = self.idle_channels();
                idle.push(channel);
                idle.truncate(MAX_IDLE_CHANNELS);
            } else if outcomes.last().is_some_and(Outcome::is_unknown_object) {
                return Err(SessionError::Expired);
            } else if is_new && outcomes.len() == answered {
                return Err(SessionError::Closed);
            }
        }
        Ok(outcomes)
    }

    fn idle_channels(&self) -> MutexGuard<'_, Vec<Channel>> {
        self.idle_channels.lock()
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        if let Ok(runtime) = Handle::try_current() {
            runtime.spawn(self.close());
        }
    }
}

fn sorted(mut names: JavaValue) -> JavaValue {
    if let JavaValue::List(names) = &mut names {
        names.sort_unstable_by(|left, right| left.as_text().cmp(&right.as_text()));
    }
    names
}
