//! Checks a request without connecting to its cluster, for a client that runs it later.
use crate::{EngineError, Session, prepare::build_jobs::LaunchRequest};
use quorate_spec::Spec;

/// What a valid request will need of its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckedRequest {
    /// Its job needs the lease, which only one job of a cluster can have.
    pub needs_lease: bool,
    /// Its job affects clients, so the cluster's saved windows apply to it.
    pub affects_clients: bool,
}

impl Session {
    /// Makes the checks of [`Session::launch`] that need no connection.
    ///
    /// # Errors
    /// The spec is invalid, or a file that it names cannot be read.
    pub async fn check_request(&self, spec: Spec) -> Result<CheckedRequest, EngineError> {
        let LaunchRequest { needs_lease, affects_clients, .. } =
            LaunchRequest::new(&self.for_next_request(), spec).await?;
        Ok(CheckedRequest { needs_lease, affects_clients })
    }
}
