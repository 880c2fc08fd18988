//! Builds components that no toolchain would produce, by appending sections to a well-behaved one.
//! The byte values are defined in the specification of the binary format.
#![allow(dead_code, missing_docs, unreachable_pub)]

const HEADER: usize = 8;
const COMPONENT: &[u8; HEADER] = b"\0asm\x0d\0\x01\0";

/// Encodes a number as unsigned LEB128.
pub fn leb128(mut n: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    while n >= 0x80 {
        bytes.push((n & 0x7f) as u8 | 0x80);
        n >>= 7;
    }
    bytes.push(n as u8);
    bytes
}

/// A section with so many equal items.
pub fn section(id: u8, item: &[u8], count: usize) -> Vec<u8> {
    let content = [leb128(count), item.repeat(count)].concat();
    [vec![id], leb128(content.len()), content].concat()
}

fn raw_section(id: u8, content: &[u8]) -> Vec<u8> {
    [&[id], &leb128(content.len())[..], content].concat()
}

fn module(sections: &[Vec<u8>]) -> Vec<u8> {
    [b"\0asm\x01\0\0\0", &sections.concat()[..]].concat()
}

/// A module with a function of this type, begun where it says so.
fn program(parameters: usize, body: &[u8], count: usize, starts: bool) -> Vec<u8> {
    let ty = [&[0x60][..], &leb128(parameters), &vec![0x7f; parameters], &[0]].concat();
    let body = [leb128(body.len()), body.to_vec()].concat();
    let table = section(4, &[0x70, 0, 0], 1);
    let start = if starts { raw_section(8, &[0]) } else { Vec::new() };
    module(&[section(1, &ty, 1), section(3, &[0], count), table, start, section(10, &body, count)])
}

/// `(func loop br 0 end)`, begun with its instance.
pub fn loops_at_its_start() -> Vec<u8> {
    program(0, &[0, 0x03, 0x40, 0x0c, 0, 0x0b, 0x0b], 1, true)
}

/// `(func loop ref.null func i32.const 65536 table.grow 0 drop br 0 end)`, begun likewise.
pub fn grows_its_table() -> Vec<u8> {
    let grow = [0xd0, 0x70, 0x41, 0x80, 0x80, 0x04, 0xfc, 0x0f, 0, 0x1a];
    program(0, &[&[0, 0x03, 0x40][..], &grow, &[0x0c, 0, 0x0b, 0x0b]].concat(), 1, true)
}

/// So many functions, each of some thousand additions that hang on each other.
pub fn many_functions(count: usize) -> Vec<u8> {
    let mut body = vec![0, 0x02, 0x40];
    for n in 0..2_000_usize {
        let [a, b, c] = [n * 7 % 20, n * 11 % 19, n * 13 % 20].map(|n| n as u8);
        // local.get a, local.get b, i32.add, local.tee c, br_if 0
        body.extend([0x20, a, 0x20, b, 0x6a, 0x22, c, 0x0d, 0]);
    }
    body.extend([0x0b, 0x0b]);
    program(20, &body, count, false)
}

/// So many globals, `(global i32 (i32.const 0))`.
pub fn globals(count: usize) -> Vec<u8> {
    module(&[section(6, &[0x7f, 0, 0x41, 0, 0x0b], count)])
}

/// So many memories without a page.
pub fn memories(count: usize) -> Vec<u8> {
    module(&[section(5, &[0, 0], count)])
}

/// So many tables, each with so many places.
pub fn tables(count: usize, places: usize) -> Vec<u8> {
    module(&[section(4, &[&[0x70, 0][..], &leb128(places)].concat(), count)])
}

/// Top-level sections of this kind.
fn count_sections(component: &[u8], kind: u8) -> usize {
    let (mut at, mut found) = (HEADER, 0);
    while at < component.len() {
        found += usize::from(component[at] == kind);
        at += 1;
        let (mut size, mut shift) = (0, 0);
        loop {
            let byte = component[at];
            at += 1;
            size |= usize::from(byte & 0x7f) << shift;
            shift += 7;
            if byte < 0x80 {
                break;
            }
        }
        at += size;
    }
    found
}

/// A component that has this module as well, and so many instances of it.
pub fn with_module(component: &[u8], module: &[u8], instances: usize) -> Vec<u8> {
    let place = leb128(count_sections(component, 1));
    let instance = [&[0][..], &place, &[0]].concat();
    [component, &raw_section(1, module), &section(2, &instance, instances)].concat()
}

/// A component that has a memory 2^`depth` times, in 20 bytes for each time that it doubles: each
/// part has the one before it twice.
pub fn doubling(component: &[u8], depth: usize) -> Vec<u8> {
    let mut part =
        [&COMPONENT[..], &raw_section(1, &memories(1)), &section(2, &[0, 0, 0], 1)].concat();
    for _ in 0..depth {
        part = [&COMPONENT[..], &raw_section(4, &part), &section(5, &[0, 0, 0], 2)].concat();
    }
    let instance = [&[0][..], &leb128(count_sections(component, 4)), &[0]].concat();
    [component, &raw_section(4, &part), &section(5, &instance, 1)].concat()
}

/// A component that imports an instance of this name as well, so many times.
pub fn importing(component: &[u8], name: &str, count: usize) -> Vec<u8> {
    let import = [&[0][..], &leb128(name.len()), name.as_bytes(), &[5, 0]].concat();
    [component, &section(10, &import, count)].concat()
}

/// A component that exports its first instance under this name as well.
pub fn exporting(component: &[u8], name: &str) -> Vec<u8> {
    let export = [&[0][..], &leb128(name.len()), name.as_bytes(), &[5, 0, 0]].concat();
    [component, &section(11, &export, 1)].concat()
}
