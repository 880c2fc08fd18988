//! Observes the cluster: rounds, the liveness monitor between them, gauge readings for claims, and
//! checks without a job.

pub(crate) mod claim_readings;
pub(crate) mod health_check;
pub(crate) mod liveness_monitor;
pub(crate) mod node_queries;
pub(crate) mod peer_view;
pub(crate) mod process_evidence;
pub(crate) mod process_watch;
pub(crate) mod rounds;
pub(crate) mod schema_reader;
pub(crate) mod second_view_query;
pub(crate) mod stream_monitor;
