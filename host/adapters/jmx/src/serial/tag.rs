//! The constants of `java.io.ObjectStreamConstants`.
pub(crate) const STREAM_HEADER: [u8; 4] = [0xac, 0xed, 0, 5];
pub(crate) const FIRST_HANDLE: u32 = 0x7e_0000;

pub(crate) const NULL: u8 = 0x70;
pub(crate) const REFERENCE: u8 = 0x71;
pub(crate) const CLASS_DESC: u8 = 0x72;
pub(crate) const OBJECT: u8 = 0x73;
pub(crate) const STRING: u8 = 0x74;
pub(crate) const ARRAY: u8 = 0x75;
pub(crate) const CLASS: u8 = 0x76;
pub(crate) const BLOCK: u8 = 0x77;
pub(crate) const END_BLOCK: u8 = 0x78;
pub(crate) const LONG_BLOCK: u8 = 0x7a;
pub(crate) const EXCEPTION: u8 = 0x7b;
pub(crate) const LONG_STRING: u8 = 0x7c;
pub(crate) const PROXY_CLASS_DESC: u8 = 0x7d;
pub(crate) const ENUM: u8 = 0x7e;

// The flags of a class description.
pub(crate) const HAS_WRITE_METHOD: u8 = 1;
pub(crate) const SERIALIZABLE: u8 = 2;
pub(crate) const EXTERNALIZABLE: u8 = 4;
pub(crate) const HAS_BLOCK_DATA: u8 = 8;
