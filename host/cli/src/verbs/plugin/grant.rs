//! `plugin grant`: gives an installed command permissions that its manifest does not ask for.
use crate::ui::stdout_stderr::print_line;
use quorate_contract::Permission;
use quorate_engine::{EngineError, PluginManager};

/// Adds permissions to a plugin's grant. Returns the exit code.
pub(crate) fn grant(
    plugins: &PluginManager,
    name: &str,
    names: &[String],
) -> Result<u8, EngineError> {
    let permissions =
        names.iter().map(|name| parse_permission(name)).collect::<Result<Vec<_>, _>>()?;
    plugins.grant(name, &permissions)?;
    for permission in permissions {
        print_line(&format!("{name} may now {} ({permission})", permission.description()));
    }
    Ok(0)
}

/// Parses the name of a permission that no import stands for.
pub(super) fn parse_permission(name: &str) -> Result<Permission, EngineError> {
    Permission::from_name(name).ok_or_else(|| {
        let known = Vec::from_iter(Permission::ALL.iter().map(|known| known.name()));
        EngineError::usage(format!("cannot grant '{name}': no such permission"))
            .hint(format!("use one of: {}", known.join(", ")))
    })
}
