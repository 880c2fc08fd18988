//! Reads a client's RMI messages. The decoder keeps only the strings of each argument, and its
//! booleans and integers as strings. Back references are not supported.

const MAGIC: &[u8] = b"\xac\xed\x00\x05";
const MAX_DEPTH: usize = 16;

/// The reason why the received bytes hold no message.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum DecodeError {
    Incomplete,
    Unsupported,
}

type Decoded<T> = Result<T, DecodeError>;

pub(super) enum Message {
    /// The client's own address, or the acknowledgement of a stub. Neither has a reply.
    Notice,
    Greeting,
    Ping,
    Call {
        object: u64,
        method: Method,
    },
}

pub(super) enum Method {
    Lookup,
    /// The user and the password, or nothing.
    NewClient(Vec<String>),
    Close,
    Read(BeanRead),
    Write {
        bean: String,
        name: String,
        value: String,
    },
}

pub(super) enum BeanRead {
    Attribute { bean: String, name: String },
    Attributes { bean: String, names: Vec<String> },
    Names { pattern: String },
    Operation { bean: String, name: String, arguments: Vec<String> },
}

/// Returns a connection's message with this number, counted from 0, and its length.
pub(super) fn decode(bytes: &[u8], number: usize) -> Decoded<(Message, usize)> {
    let mut decoder = Decoder { rest: bytes, strings: Vec::new() };
    let message = match number {
        0 => decoder.expect(b"JRMI\x00\x02\x4b").map(|()| Message::Greeting)?,
        1 => decoder.counted().and_then(|_| decoder.take(4)).map(|_| Message::Notice)?,
        _ => match decoder.number(1)? {
            0x50 => decoder.call()?,
            0x52 => Message::Ping,
            0x54 => decoder.take(14).map(|_| Message::Notice)?,
            _ => return Err(DecodeError::Unsupported),
        },
    };
    Ok((message, bytes.len() - decoder.rest.len()))
}

struct Decoder<'a> {
    rest: &'a [u8],
    /// The strings of the current argument.
    strings: Vec<String>,
}

impl<'a> Decoder<'a> {
    fn take(&mut self, count: usize) -> Decoded<&'a [u8]> {
        let (taken, rest) = self.rest.split_at_checked(count).ok_or(DecodeError::Incomplete)?;
        self.rest = rest;
        Ok(taken)
    }

    fn expect(&mut self, bytes: &[u8]) -> Decoded<()> {
        if self.take(bytes.len())? == bytes { Ok(()) } else { Err(DecodeError::Unsupported) }
    }

    fn number(&mut self, width: usize) -> Decoded<u64> {
        Ok(self.take(width)?.iter().fold(0, |number, byte| (number << 8) | u64::from(*byte)))
    }

    fn counted(&mut self) -> Decoded<&'a [u8]> {
        let length = self.number(2)?;
        self.take(length as usize)
    }

    fn call(&mut self) -> Decoded<Message> {
        self.expect(MAGIC)?;
        self.expect(b"\x77\x22")?;
        let object = self.number(8)?;
        self.take(18)?;
        // A method is named by a hash of its signature.
        let method = match self.number(8)? {
            0x4415_4dc9_d4e6_3bdf if self.arguments()? == [["jmxrmi"]] => Method::Lookup,
            0xf0e0_74ea_ad0c_aea8 => Method::NewClient(self.arguments::<1>()?.concat()),
            0xbe2e_5bc7_809d_0dcc => Method::Close,
            0xf0e0_500a_394d_7215 => {
                let [bean, name, _subject] = self.arguments()?;
                Method::Read(BeanRead::Attribute { bean: bean.concat(), name: name.concat() })
            }
            0x5739_d96a_8b23_5c47 => {
                let [bean, names, _subject] = self.arguments()?;
                Method::Read(BeanRead::Attributes { bean: bean.concat(), names })
            }
            0x7f04_73ac_b736_77da => {
                let [pattern, _query, _subject] = self.arguments()?;
                Method::Read(BeanRead::Names { pattern: pattern.concat() })
            }
            0x13e7_d694_17e5_da20 => {
                let [bean, name, arguments, _signature, _subject] = self.arguments()?;
                let (bean, name) = (bean.concat(), name.concat());
                Method::Read(BeanRead::Operation { bean, name, arguments })
            }
            0x5d84_5744_730a_fe0c => {
                let [bean, attribute, _subject] = self.arguments()?;
                let [name, value] = attribute.try_into().map_err(|_| DecodeError::Unsupported)?;
                Method::Write { bean: bean.concat(), name, value }
            }
            _ => return Err(DecodeError::Unsupported),
        };
        Ok(Message::Call { object, method })
    }

    fn arguments<const COUNT: usize>(&mut self) -> Decoded<[Vec<String>; COUNT]> {
        let mut arguments = [const { Vec::new() }; COUNT];
        for argument in &mut arguments {
            self.value(0)?;
            *argument = std::mem::take(&mut self.strings);
        }
        Ok(arguments)
    }

    /// Skips the description of a class without a superclass, and returns the class's name.
    fn class(&mut self) -> Decoded<&'a [u8]> {
        self.expect(b"\x72")?;
        let name = self.counted()?;
        self.take(9)?;
        for _ in 0..self.number(2)? {
            let kind = self.take(1)?;
            self.counted()?;
            if matches!(kind, b"L" | b"[") {
                self.expect(b"\x74")?;
                self.counted()?;
            }
        }
        // Inside a `MarshalledObject`, a class need not have a code base.
        self.rest = self.rest.strip_prefix(b"\x70").unwrap_or(self.rest);
        self.expect(b"\x78\x70").map(|()| name)
    }

    fn value(&mut self, depth: usize) -> Decoded<()> {
        match self.number(1)? {
            0x70 => Ok(()),
            0x74 => self.counted().map(|bytes| self.strings.push(from_modified_utf8(bytes))),
            0x73 | 0x75 if depth < MAX_DEPTH => self.instance(depth + 1),
            _ => Err(DecodeError::Unsupported),
        }
    }

    fn instance(&mut self, depth: usize) -> Decoded<()> {
        match self.class()? {
            b"javax.management.ObjectName" => {
                self.value(depth)?;
                self.expect(b"\x78")
            }
            b"java.lang.Boolean" => {
                self.number(1).map(|flag| self.strings.push((flag != 0).to_string()))
            }
            b"java.lang.Integer" => {
                self.number(4).map(|number| self.strings.push((number as i32).to_string()))
            }
            b"java.lang.Long" => {
                self.number(8).map(|number| self.strings.push((number as i64).to_string()))
            }
            b"java.lang.Double" => {
                self.number(8).map(|bits| self.strings.push(f64::from_bits(bits).to_string()))
            }
            b"javax.management.Attribute" => self.value(depth).and_then(|()| self.value(depth)),
            b"java.util.HashSet" => {
                self.expect(b"\x77\x0c")?;
                self.take(8)?;
                (0..self.number(4)?).try_for_each(|_| self.value(depth))?;
                self.expect(b"\x78")
            }
            b"java.rmi.MarshalledObject" => {
                self.take(4)?;
                self.expect(b"\x70")?;
                self.value(depth)
            }
            // The bytes of a `MarshalledObject` are a stream of their own.
            b"[B" => {
                let length = self.number(4)?;
                let mut inner = Decoder { rest: self.take(length as usize)?, strings: Vec::new() };
                let read = inner.expect(MAGIC).and_then(|()| inner.value(depth));
                self.strings.extend(inner.strings);
                read.map_err(|_| DecodeError::Unsupported)
            }
            [b'[', b'L', ..] => (0..self.number(4)?).try_for_each(|_| self.value(depth)),
            _ => Err(DecodeError::Unsupported),
        }
    }
}

fn from_modified_utf8(bytes: &[u8]) -> String {
    if let Ok(text) = str::from_utf8(bytes) {
        return text.to_owned();
    }
    let unit = |group: &[u8]| {
        let first = group[0] & if group.len() == 1 { 0x7f } else { 0x1f };
        group[1..].iter().fold(u16::from(first), |unit, byte| (unit << 6) | u16::from(byte & 0x3f))
    };
    let groups = bytes.chunk_by(|_, next| next & 0xc0 == 0x80);
    String::from_utf16_lossy(&Vec::from_iter(groups.map(unit)))
}
