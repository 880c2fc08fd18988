//! Prints an error that ends a request.
use crate::{
    clock::now,
    error_output,
    invoked_name::{with_invoked_name, with_server_flag},
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_engine::EngineError;

/// Prints an error on standard error, and if asked also as JSON. Returns its exit code.
pub(crate) fn report_error(error: &EngineError, is_json: bool) -> u8 {
    eprint_line(&with_invoked_name(&error_output::text(error)));
    if is_json {
        print_line(&with_server_flag(&error_output::json(error, now())));
    }
    error_output::exit_status(error) as u8
}
