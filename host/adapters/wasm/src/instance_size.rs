//! What the host keeps for each instance of a module, besides its memories and tables. The limiter
//! of wasmtime doesn't see it, and a small file can make much of it: a million globals in five
//! megabytes, instantiated five hundred times.
use wasmparser::{Element, ElementItems, Parser, Payload};

/// Bytes for one import, one global, or one function that can be called from outside; rounded up.
const EACH: u64 = 48;
/// Data is copied into each instance in one go, in which nobody else has the thread: so many bytes
/// of it count as one.
const DATA: u64 = 16;

/// Bytes for an instance of a component's heaviest module.
pub(crate) fn instance_bytes(component: &[u8]) -> u64 {
    let (mut heaviest, mut module) = (0, 0);
    // What can't be read any further the compiler has refused, or will.
    for payload in Parser::new(0).parse_all(component).map_while(Result::ok) {
        if let Payload::Version { .. } = payload {
            module = 0;
        }
        module += match payload {
            Payload::ImportSection(section) => u64::from(section.count()) * EACH,
            Payload::GlobalSection(section) => u64::from(section.count()) * EACH,
            Payload::ExportSection(section) => u64::from(section.count()) * EACH,
            Payload::ElementSection(section) => {
                section.into_iter().map_while(Result::ok).map(|part| functions(&part) * EACH).sum()
            }
            Payload::DataSection(section) => section.range().len() as u64 / DATA,
            _ => 0,
        };
        heaviest = heaviest.max(module);
    }
    heaviest
}

fn functions(part: &Element<'_>) -> u64 {
    match &part.items {
        ElementItems::Functions(functions) => functions.count().into(),
        ElementItems::Expressions(_, functions) => functions.count().into(),
    }
}
