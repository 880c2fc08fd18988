//! Estimates the host memory for each instance of a module, apart from its memories and tables.
//!
//! wasmtime's limiter does not see this memory, and a small file can need a lot of it: a million
//! globals in five megabytes, instantiated five hundred times.
use wasmparser::{Element, ElementItems, Parser, Payload};

/// Bytes for one import, one global, or one function that can be called from outside; rounded up.
const BYTES_PER_ITEM: u64 = 48;
/// This many bytes of data count as one. Data is copied into each instance in one step, which
/// blocks the thread.
const DATA_DIVISOR: u64 = 16;

/// Bytes for an instance of a component's heaviest module.
pub(crate) fn instance_bytes(component: &[u8]) -> u64 {
    let (mut heaviest, mut module) = (0, 0);
    // The compiler has rejected, or will reject, anything that cannot be parsed.
    for payload in Parser::new(0).parse_all(component).map_while(Result::ok) {
        if let Payload::Version { .. } = payload {
            module = 0;
        }
        module += match payload {
            Payload::ImportSection(section) => u64::from(section.count()) * BYTES_PER_ITEM,
            Payload::GlobalSection(section) => u64::from(section.count()) * BYTES_PER_ITEM,
            Payload::ExportSection(section) => u64::from(section.count()) * BYTES_PER_ITEM,
            Payload::ElementSection(section) => section
                .into_iter()
                .map_while(Result::ok)
                .map(|part| function_count(&part) * BYTES_PER_ITEM)
                .sum(),
            Payload::DataSection(section) => {
                (section.range().end - section.range().start) / DATA_DIVISOR
            }
            _ => 0,
        };
        heaviest = heaviest.max(module);
    }
    heaviest
}

fn function_count(part: &Element<'_>) -> u64 {
    match &part.items {
        ElementItems::Functions(functions) => functions.count().into(),
        ElementItems::Expressions(_, functions) => functions.count().into(),
    }
}
