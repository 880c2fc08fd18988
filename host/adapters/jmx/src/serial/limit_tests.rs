//! Streams that are huge, malformed or built to exhaust the reader.
use super::{Converter, Graph, Parser, ProtocolError, ReadError, Writer, tag};
use crate::value::JavaValue;
use ProtocolError::{Malformed, OverLimit};

const OBJECTS: &str = "[Ljava.lang.Object;";

fn parse(writer: &Writer) -> Result<Graph, ProtocolError> {
    let mut parser = Parser::new(1, 16 << 20);
    assert!(parser.advance(&mut writer.0.as_slice())?, "the parser waits for more");
    Ok(parser.finish().unwrap())
}

fn convert(graph: &Graph) -> Result<JavaValue, ReadError> {
    Converter::new(graph).convert(graph.roots[0])
}

fn reference(handle: u32) -> Vec<u8> {
    [&[tag::REFERENCE][..], &(tag::FIRST_HANDLE + handle).to_be_bytes()].concat()
}

/// Returns a class description that still lacks its superclass.
fn subclass() -> Vec<u8> {
    let mut writer = Writer::default();
    writer.class("A", 0, 0, &[]).0.pop();
    writer.0
}

/// A parser that started again for each piece, or for each piece of a string, would take hours.
#[test]
fn large_reply_in_small_pieces_takes_linear_time() {
    let mut writer = Writer::default();
    let item = Writer::default().string(&"t".repeat(1000)).0.repeat(30_000);
    writer.array_header(OBJECTS, 30_001).raw(&item).raw(&[tag::LONG_STRING]);
    writer.raw(&30_000_000_u64.to_be_bytes()).raw(&vec![b'x'; 30_000_000]);
    let (mut parser, mut start, mut end) = (Parser::new(1, 64 << 20), 0, 0);
    for piece in writer.0.chunks(500) {
        end += piece.len();
        let mut rest = &writer.0[start..end];
        assert_eq!(parser.advance(&mut rest), Ok(end == writer.0.len()));
        start = end - rest.len();
    }
    assert_eq!(convert(&parser.finish().unwrap()).unwrap().as_list().unwrap().len(), 30_001);
}

#[test]
fn strings_of_a_list_are_read_wherever_it_is_cut() {
    let long = "x".repeat(128);
    let texts = ["a", "", "é", &long[1..], long.as_str(), "b", "\0\u{1f600}", "c"];
    let mut writer = Writer(vec![tag::OBJECT]);
    writer.class("java.util.ArrayList", 0, tag::HAS_WRITE_METHOD, &[]);
    for text in texts {
        writer.string(text);
    }
    writer.raw(&reference(4)).raw(&[tag::END_BLOCK]);
    let expected = JavaValue::List(texts.into_iter().chain(["é"]).map(JavaValue::from).collect());
    for cut in 0..writer.0.len() {
        let (mut parser, mut rest) = (Parser::new(1, 16 << 20), &writer.0[..cut]);
        assert_eq!(parser.advance(&mut rest), Ok(false));
        assert_eq!(parser.advance(&mut &writer.0[cut - rest.len()..]), Ok(true));
        assert_eq!(convert(&parser.finish().unwrap()).unwrap(), expected, "{cut}");
    }
}

#[test]
fn declared_lengths_are_refused_before_their_bytes() {
    let new = Writer::default;
    assert_eq!(
        parse(new().raw(&[tag::LONG_STRING]).raw(&[0xff; 8])).unwrap_err(),
        OverLimit(16, "MiB")
    );
    assert_eq!(parse(new().array_header("[J", 3 << 20)).unwrap_err(), OverLimit(16, "MiB"));
    assert_eq!(
        parse(new().array_header(OBJECTS, 1 << 31)).unwrap_err(),
        OverLimit(8_000_000, "values")
    );
}

#[test]
fn size_limit_is_exact() {
    let advance = |limit| Parser::new(2, limit).advance(&mut &[tag::NULL; 3][..]);
    assert_eq!(advance(2), Ok(true));
    assert!(matches!(advance(1), Err(OverLimit(..))));
}

#[test]
fn excessive_structure_is_refused() {
    let (new, object) = (Writer::default, || Writer(vec![tag::OBJECT]));
    let nested = Writer(new().array_header(OBJECTS, 1).0.repeat(100));
    assert_eq!(parse(&nested).unwrap_err(), OverLimit(64, "levels of nesting"));
    assert!(parse(object().raw(&subclass().repeat(17)).null()).is_ok());
    assert_eq!(
        parse(object().raw(&subclass().repeat(18)).null()).unwrap_err(),
        OverLimit(16, "superclasses")
    );
    assert_eq!(
        parse(object().class("A", 0, 0, &[("I", "a"); 257])).unwrap_err(),
        OverLimit(256, "fields in a class")
    );
    let classes = object().class("A", 0, 0, &[]).0.repeat(5_000);
    assert_eq!(
        parse(new().array_header(OBJECTS, 5_000).raw(&classes)).unwrap_err(),
        OverLimit(4_096, "classes")
    );
    let strings = new().string("").0.repeat(2_000_000);
    assert_eq!(
        parse(new().array_header(OBJECTS, 2_000_000).raw(&strings)).unwrap_err(),
        OverLimit(2_000_000, "objects")
    );
}

#[test]
fn malformed_streams_are_refused() {
    let object = || Writer(vec![tag::OBJECT]);
    for stream in [
        &mut Writer(reference(0)),
        object().null(),
        // A class that extends itself.
        object().raw(&subclass()).raw(&reference(0)),
        object().class("A", 0, 0, &[("?", "a")]),
        object().class("A", 0, tag::EXTERNALIZABLE, &[]),
        object().class(OBJECTS, 0, 0, &[]),
    ] {
        assert!(matches!(parse(stream), Err(Malformed(_))), "{:?}", stream.0);
    }
}

#[test]
fn back_references_cannot_multiply_a_value() {
    let too_large = Err(ReadError::Unreadable("the value is too large"));
    // Each array holds the next one twice, and has a class of its own.
    let mut doubling = Writer(Writer::default().array_header(OBJECTS, 2).0.repeat(40));
    doubling.null().null().0.extend((1..40).rev().flat_map(|level| reference(2 * level + 1)));
    assert_eq!(convert(&parse(&doubling).unwrap()), too_large);
    let mut repeated = Writer::default();
    repeated
        .array_header(OBJECTS, 1001)
        .string(&"x".repeat(70_000))
        .raw(&reference(2).repeat(1000));
    assert_eq!(convert(&parse(&repeated).unwrap()), too_large);
}
