//! The inputs and outputs of actions: uploads and node variables go in, and output is captured and
//! stored.

pub(crate) mod capture;
pub(crate) mod node_variables;
pub(crate) mod run_outputs;
pub(crate) mod uploads;
