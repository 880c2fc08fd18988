//! The inputs and outputs of actions: uploads and node variables go in, and output is captured and
//! stored.

pub(crate) mod local_command_env;
pub(crate) mod output_capture;
pub(crate) mod output_storage;
pub(crate) mod secret_values;
pub(crate) mod upload_content;
