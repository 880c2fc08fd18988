//! Checks that matches over the core enums have no catch-all arm, so that a new variant is a
//! compile error.
use crate::sources::CrateSources;
use syn::{ExprMatch, Pat, Path, visit::Visit};

/// Enums for which the compiler must point out every match when a variant is added.
const EXHAUSTIVE_ENUMS: [&str; 5] = ["HoldReason", "Gate", "Strategy", "Transition", "Record"];

/// Finds matches over one of these enums that have a catch-all arm.
#[derive(Default)]
struct CatchAllFinder {
    found: Vec<String>,
}

impl<'a> Visit<'a> for CatchAllFinder {
    fn visit_expr_match(&mut self, node: &'a ExprMatch) {
        let mut names = EnumFinder::default();
        node.arms.iter().for_each(|arm| names.visit_outermost(&arm.pat));
        let takes_the_rest = |pattern: &Pat| match pattern {
            Pat::Wild(_) => true,
            Pat::Ident(name) => {
                name.subpat.is_none() && name.ident.to_string().starts_with(char::is_lowercase)
            }
            _ => false,
        };
        let rest = node.arms.iter().any(|arm| takes_the_rest(&arm.pat));
        if let Some(name) = names.found.filter(|_| rest) {
            self.found.push(name);
        }
        syn::visit::visit_expr_match(self, node);
    }
}

/// Finds which of these enums a pattern names a variant of.
#[derive(Default)]
struct EnumFinder {
    found: Option<String>,
}

impl EnumFinder {
    /// Looks at the value itself, not at what is inside of it.
    fn visit_outermost(&mut self, pattern: &Pat) {
        match pattern {
            Pat::Or(or) => or.cases.iter().for_each(|case| self.visit_outermost(case)),
            Pat::Guard(guarded) => self.visit_outermost(&guarded.pat),
            Pat::Path(path) => self.name(&path.path),
            Pat::Struct(pattern) => self.name(&pattern.path),
            Pat::TupleStruct(pattern) => self.name(&pattern.path),
            Pat::Reference(pattern) => self.visit_outermost(&pattern.pat),
            _ => {}
        }
    }

    fn name(&mut self, path: &Path) {
        let mut segments = path.segments.iter().rev().skip(1);
        let name = segments.next().map(|segment| segment.ident.to_string());
        if let Some(name) = name.filter(|name| EXHAUSTIVE_ENUMS.contains(&name.as_str())) {
            self.found = Some(name);
        }
    }
}

pub(crate) fn assert_no_catch_all(crates: &[CrateSources]) {
    let mut faults = Vec::new();
    for source in crates.iter().flat_map(|krate| krate.files.values()) {
        let mut open = CatchAllFinder::default();
        open.visit_file(&source.syntax);
        faults.extend(open.found.iter().map(|name| format!("{}: {name}", source.path.display())));
    }
    assert!(
        faults.is_empty(),
        "name every case, so that a new one isn't forgotten there: {faults:#?}"
    );
}

#[test]
fn detects_catch_all_arms() {
    let found = |text: &str| {
        let mut open = CatchAllFinder::default();
        open.visit_file(&syn::parse_str(text).unwrap());
        open.found
    };
    assert_eq!(found("fn f() { match x { HoldReason::A(_) => 1, _ => 2 } }"), ["HoldReason"]);
    assert_eq!(
        found("fn f() { match x { crate::Gate::A | Gate::B { .. } => 1, other => 2 } }"),
        ["Gate"]
    );
    assert_eq!(found("fn f() { match x { Gate::A(_) if y => 1, _ => 2 } }"), ["Gate"]);
    assert!(found("fn f() { match x { _ if y => 1, Gate::A(_) => 2 } }").is_empty());
    assert!(found("fn f() { match x { HoldReason::A => 1, HoldReason::B => 2 } }").is_empty());
    assert!(found("fn f() { match x { Some(HoldReason::A) => 1, _ => 2 } }").is_empty());
    assert!(found("fn f() { match x { Color::A => 1, _ => 2 } }").is_empty());
}
