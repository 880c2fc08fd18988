//! Finds the components that are bundled with quorate. A name alone does not prove that a component
//! is bundled: a user's script or plugin may have the same name.
use crate::EngineError;
use quorate_bundled::{Bundled, commands, scripts, strategies};
use quorate_catalog::plugins::ComponentDigest;
use quorate_catalog::scripts::Script;
use quorate_contract::Manifest;
use quorate_ports::ComponentKind;
use quorate_schedule::Strategy;

/// The bundled commands whose names no script or plugin could ever have. This list must not grow:
/// somebody has a script by every other name, and that name has to go on meaning that script.
const RESERVED: [&str; 3] = ["reboot", "restart", "run"];

/// Returns `true` if `name` always means the bundled command or strategy.
pub fn is_reserved(name: &str, kind: ComponentKind) -> bool {
    match kind {
        ComponentKind::Command => RESERVED.contains(&name),
        ComponentKind::Strategy => {
            find_by_name(strategies(), name).is_some() || Strategy::from_native_name(name).is_some()
        }
    }
}

/// Returns the manifests of all bundled commands, sorted by name. Compiles no component.
///
/// # Errors
/// A manifest cannot be read, which is a fault of the build.
pub fn bundled_manifests() -> Result<Vec<Manifest>, EngineError> {
    let mut all: Vec<Manifest> =
        serde_json::from_str(quorate_bundled::manifests()).map_err(EngineError::not_started)?;
    for script in scripts() {
        all.push(Script::bundled(script).manifest?);
    }
    all.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(all)
}

/// Returns the bundled component with this name.
///
/// # Errors
/// The header of a bundled script is invalid, which is a fault of the build.
pub(crate) fn component(name: &str, kind: ComponentKind) -> Result<Option<Vec<u8>>, EngineError> {
    let all = match (kind, find_by_name(scripts(), name)) {
        (ComponentKind::Command, Some(script)) => {
            return Ok(Some(Script::bundled(script).component()?));
        }
        (ComponentKind::Command, None) => commands(),
        (ComponentKind::Strategy, _) => strategies(),
    };
    Ok(find_by_name(all, name).map(|component| component.bytes().to_vec()))
}

/// Returns the bundled component with this name, if it has this digest.
pub(crate) fn by_digest(name: &str, kind: ComponentKind, digest: &str) -> Option<Vec<u8>> {
    component(name, kind)
        .ok()?
        .filter(|bytes| ComponentDigest::from_bytes(bytes).to_string() == *digest)
}

fn find_by_name(all: &'static [Bundled], name: &str) -> Option<&'static Bundled> {
    all.iter().find(|bundled| bundled.name == name)
}
