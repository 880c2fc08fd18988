//! The room for a script in a component: bytes that a copy of the component has filled.
use crate::{Head, Problem};
use alloc::{format, vec::Vec};

/// Bytes that a script may have.
pub const TEXT_BYTES: usize = 256 << 10;
/// Bytes that a command's name may have.
const NAME_BYTES: usize = 64;

/// How the room is found in a component. It stands in it once.
const MARK: [u8; 32] = *b"\0quorate: room for one script:\0\0";
const BYTES: usize = MARK.len() + LENGTHS + NAME_BYTES + TEXT_BYTES;
/// Bytes of the two lengths, each a little-endian `u32`.
const LENGTHS: usize = 8;

/// A mark, the lengths of a name and a text, and these.
#[repr(C)]
pub struct Room([u8; BYTES]);

impl Room {
    /// Without a script.
    pub const EMPTY: Self = {
        let mut bytes = [0; BYTES];
        let mut at = 0;
        while at < MARK.len() {
            bytes[at] = MARK[at];
            at += 1;
        }
        Self(bytes)
    };

    /// As it stands in a component.
    pub fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// The name of the command, and the script; both are empty where nothing was filled in.
    pub fn script(&self) -> (&str, &[u8]) {
        read(&self.0[MARK.len()..]).unwrap_or_default()
    }
}

/// What stands behind the mark.
fn read(filled: &[u8]) -> Option<(&str, &[u8])> {
    let (lengths, parts) = filled.split_at_checked(LENGTHS)?;
    let (lengths, _) = lengths.as_chunks::<4>();
    let [name, text] = [0, 1].map(|at| u32::from_le_bytes(lengths[at]) as usize);
    let (name, parts) = parts.split_at_checked(name)?;
    Some((core::str::from_utf8(name).ok()?, parts.get(..text)?))
}

/// Where the one room of a component begins, behind its mark.
fn find(component: &[u8]) -> Option<usize> {
    let (mut found, mut at, last) = (None, 0, component.len().checked_sub(MARK.len())?);
    // Most places differ in the mark's first letter, which is much cheaper to compare.
    let letter = MARK[1];
    while at <= last {
        let is_mark = component[at + 1] == letter && component[at..].starts_with(&MARK);
        if is_mark && found.replace(at + MARK.len()).is_some() {
            return None;
        }
        at += 1;
    }
    found
}

/// The name and the script that a component was filled with; none where it isn't one of these.
pub fn script_of(component: &[u8]) -> Option<(&str, &[u8])> {
    read(component.get(find(component)?..)?).filter(|(name, _)| !name.is_empty())
}

/// A copy of a component with a script in its room: a component that is the script's command.
///
/// # Errors
/// The head is wrong, the script is too long, or the component has no room.
pub fn wrap(component: &[u8], name: &str, text: &[u8]) -> Result<Vec<u8>, Problem> {
    Head::parse(name, text)?;
    if name.len() > NAME_BYTES {
        return Err(Problem::of_file(format!("its name is longer than {NAME_BYTES} bytes")));
    }
    if text.len() > TEXT_BYTES {
        let what = format!(
            "the script has {} bytes, but the limit is {TEXT_BYTES}: let it download large data \
             instead",
            text.len()
        );
        return Err(Problem::of_file(what));
    }
    let Some(at) = find(component) else {
        return Err(Problem::of_file(
            "the script runner is damaged: cannot find the space for the script",
        ));
    };
    let mut filled = component.to_vec();
    let Some(room) = filled.get_mut(at..at + BYTES - MARK.len()) else {
        return Err(Problem::of_file(
            "the script runner is damaged: the space for the script is too small",
        ));
    };
    let lengths = [name.len(), text.len()].map(|length| (length as u32).to_le_bytes());
    let parts = [lengths.as_flattened(), name.as_bytes(), text];
    room.fill(0);
    let mut at = 0;
    for part in parts {
        room[at..at + part.len()].copy_from_slice(part);
        at += part.len();
    }
    Ok(filled)
}
