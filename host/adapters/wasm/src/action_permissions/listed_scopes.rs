//! Holds a plugin's calls to the lists of its manifest.
use quorate_ports::{CallError, CqlCall, FileCall, FileOperation, Scope, Scopes};

/// Denies an item that its list excludes.
pub(super) fn check(scopes: &Scopes, scope: Scope, item: &str) -> Result<(), CallError> {
    if scopes.allows(scope, item) { Ok(()) } else { Err(denial(scopes, scope, item)) }
}

pub(super) fn denial(scopes: &Scopes, scope: Scope, item: &str) -> CallError {
    let listed = Vec::from_iter(scopes.list(scope).into_iter().flatten());
    CallError::Denied(format!(
        "{item:?} is not covered by `{scope}` in the plugin's manifest, which allows {listed:?}"
    ))
}

pub(super) fn check_statement(scopes: &Scopes, call: &CqlCall) -> Result<(), CallError> {
    let scope = if call.is_change { Scope::WritableTables } else { Scope::Tables };
    if scopes.list(scope).is_none() {
        return Ok(());
    }
    let tables = call.tables().ok_or_else(|| {
        CallError::Denied(format!(
            "the plugin is limited to its `{scope}`, so a statement must be about a keyspace, or \
             about tables that it names as KEYSPACE.TABLE"
        ))
    })?;
    tables.iter().try_for_each(|table| check(scopes, scope, table))
}

/// Checks the paths as they are written. The node checks where their links lead.
pub(super) fn check_file(scopes: &Scopes, call: &FileCall) -> Result<(), CallError> {
    let readable = |path| check(scopes, Scope::Directories, path);
    let writable = |path| check(scopes, Scope::WritableDirectories, path);
    let options = match &call.operation {
        FileOperation::Stat | FileOperation::Read(_) => return readable(&call.path),
        FileOperation::Remove(_) => return writable(&call.path),
        FileOperation::Write(_, options) | FileOperation::Put(_, options) => options,
        FileOperation::Copy(source, options) => readable(source).map(|()| options)?,
    };
    writable(&call.path)?;
    // Such a file would give its owner's rights outside the listed directories. The node checks a
    // mode that comes from another file.
    let sets_id =
        |mode: &&String| u32::from_str_radix(mode, 8).is_ok_and(|bits| bits & 0o6000 != 0);
    if let Some(mode) = options.mode.as_ref().filter(sets_id)
        && scopes.list(Scope::WritableDirectories).is_some()
    {
        return Err(CallError::Denied(format!(
            "the mode {mode} has the setuid or setgid bit, which `writable-directories` does not \
             allow"
        )));
    }
    options.backup.as_deref().map_or(Ok(()), writable)
}
