//! Tests of [`JmxFirstCluster`](crate::JmxFirstCluster) against servers in memory.
mod answers;
mod fallback;
mod fixture;
mod identity;
mod outages;
mod rings;
