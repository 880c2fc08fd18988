//! What comes with quorate. A name doesn't tell whether a component does: a user's script or plugin
//! may have the name of a bundled command.
use crate::Error;
use quorate_bundled::{Bundled, commands, scripts, strategies};
use quorate_catalog::plugins::Digest;
use quorate_catalog::scripts::Script;
use quorate_contract::Manifest;
use quorate_ports::ComponentKind;
use quorate_schedule::Strategy;

/// The bundled commands whose names no script or plugin could ever have. This list must not grow:
/// somebody has a script by every other name, and that name has to go on meaning that script.
const RESERVED: [&str; 3] = ["reboot", "restart", "run"];

/// Whether a name always means the command or strategy that comes with quorate.
pub fn is_reserved(name: &str, kind: ComponentKind) -> bool {
    match kind {
        ComponentKind::Command => RESERVED.contains(&name),
        ComponentKind::Strategy => {
            named(strategies(), name).is_some() || Strategy::native(name).is_some()
        }
    }
}

/// What every bundled command says of itself, sorted by name. No component is compiled for that.
///
/// # Errors
/// A manifest can't be read, which is a fault of the build.
pub fn bundled_manifests() -> Result<Vec<Manifest>, Error> {
    let mut all: Vec<Manifest> =
        serde_json::from_str(quorate_bundled::manifests()).map_err(Error::not_started)?;
    for script in scripts() {
        all.push(Script::bundled(script).manifest?);
    }
    all.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(all)
}

/// The bundled component of this name.
///
/// # Errors
/// The head of a bundled script is wrong, which is a fault of the build.
pub(crate) fn component(name: &str, kind: ComponentKind) -> Result<Option<Vec<u8>>, Error> {
    let all = match (kind, named(scripts(), name)) {
        (ComponentKind::Command, Some(script)) => {
            return Ok(Some(Script::bundled(script).component()?));
        }
        (ComponentKind::Command, None) => commands(),
        (ComponentKind::Strategy, _) => strategies(),
    };
    Ok(named(all, name).map(|component| component.bytes.to_vec()))
}

/// The bundled component of this name, if it has this digest.
pub(crate) fn by_digest(name: &str, kind: ComponentKind, digest: &str) -> Option<Vec<u8>> {
    component(name, kind).ok()?.filter(|bytes| Digest::of(bytes).to_string() == *digest)
}

fn named(all: &'static [Bundled], name: &str) -> Option<&'static Bundled> {
    all.iter().find(|bundled| bundled.name == name)
}
