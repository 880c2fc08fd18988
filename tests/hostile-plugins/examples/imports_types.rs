//! Imports the types that componentize-py leaves in every component.
#![cfg(target_family = "wasm")]
#![allow(missing_docs)]

wit_bindgen::generate!({
    path: "../../wit/0.1",
    inline: r#"
        package componentize-py:init;
        interface types { record symbols { count: u32 } }
        world hostile {
            include quorate:plugin/strategy@0.1.0;
            use types.{symbols};
            export init: func(symbols: symbols);
        }
    "#,
    world: "componentize-py:init/hostile",
    generate_all,
});

struct Component;

impl Guest for Component {
    fn init(_: Symbols) {}
}

impl exports::quorate::plugin::strategy_plugin::Guest for Component {
    fn describe() -> String {
        r#"{"name": "imports-types", "version": "1.0.0", "summary": "Proposes nothing"}"#.into()
    }
    fn propose(view: String) -> Result<String, exports::quorate::plugin::strategy_plugin::Error> {
        Ok(view)
    }
}

export!(Component);
