//! Checks that the engine has no process-wide state, which two sessions would share unnoticed.
use crate::sources::CrateSources;
use syn::{ItemStatic, Macro, visit::Visit};

#[derive(Default)]
struct StaticFinder {
    found: Vec<String>,
}

impl<'a> Visit<'a> for StaticFinder {
    fn visit_item_static(&mut self, node: &'a ItemStatic) {
        self.found.push(node.ident.to_string());
    }

    fn visit_macro(&mut self, node: &'a Macro) {
        if node.path.segments.last().is_some_and(|last| last.ident == "thread_local") {
            self.found.push("thread_local!".into());
        }
    }
}

pub(crate) fn assert_none_in_engine(crates: &[CrateSources]) {
    let files = crates.iter().flat_map(|krate| krate.files.values());
    let engine: Vec<_> = files.filter(|file| file.path.starts_with("host/engine")).collect();
    assert!(engine.len() > 20, "these can't be all files of the engine");
    for file in engine {
        let mut statics = StaticFinder::default();
        statics.visit_file(&file.syntax);
        assert_eq!(statics.found, [""; 0], "{}: keep it in a session", file.path.display());
    }
}
