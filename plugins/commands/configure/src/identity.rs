//! The advice for a change of a node's identity, which `configure` refuses.
//!
//! Not even a typing error is mended: a stopped node cannot prove which value it had before.
use quorate_sdk::Failure;

/// Returns the next steps for a key or JVM option that belongs to the identity.
pub(crate) fn advice(name: &str) -> String {
    let other_value = match name {
        "num_tokens" | "initial_token" | "dc" | "dc_suffix" | "rack" | "endpoint_snitch" => {
            " For another value, see `quorate move-dc --help`."
        }
        "data_file_directories" => " To merge the directories, see `quorate flatten --help`.",
        _ => "",
    };
    format!(
        "If a wrong line keeps a node from starting, log in there, and put back the line that it \
         last ran with. Then run `quorate node start NODE`.{other_value}"
    )
}

pub(crate) fn identity_error(name: &str) -> Failure {
    Failure::usage(format!(
        "{name} is part of a node's identity; configure cannot change it. {}",
        advice(name)
    ))
}
