//! Has a manifest and almost no code, for the tests that compile a command again and again.
#![cfg(target_family = "wasm")]
use quorate_sdk::guest::bindings::{
    self,
    exports::quorate::plugin::command_plugin::{Error, Guest},
};

struct Component;

impl Guest for Component {
    fn describe() -> String {
        r#"{"name": "minimal", "version": "0.1.0", "summary": "Does nothing", "impact": "none"}"#
            .into()
    }
    fn plan(_: String) -> Result<String, Error> {
        Ok("{}".into())
    }
    fn run(_: String, _: String) -> Result<String, Error> {
        Ok("{}".into())
    }
}

bindings::export!(Component with_types_in bindings);
