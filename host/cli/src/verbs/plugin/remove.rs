//! `plugin remove`: uninstalls a plugin.
use crate::ui::stdout_stderr::print_line;
use quorate_engine::{EngineError, PluginManager};

/// Removes a plugin. Returns the exit code.
pub(crate) fn remove(plugins: &PluginManager, name: &str) -> Result<u8, EngineError> {
    let entry = plugins.remove(name)?;
    print_line(&format!(
        "{name} {} is removed; existing jobs keep their own copy and can continue",
        entry.version
    ));
    Ok(0)
}
