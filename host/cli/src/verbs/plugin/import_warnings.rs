//! Finds where a command's manifest and its imports do not fit each other.
use quorate_contract::{Impact, Manifest};
use quorate_engine::Capability;
use quorate_ports::{Scope, Scopes};

/// Returns warnings for the author. A project without a world imports what its code calls.
pub(super) fn import_warnings(
    manifest: &Manifest,
    imports: &[Capability],
    has_world: bool,
) -> Vec<String> {
    let (scopes, mut warnings) = (Scopes::of(manifest), Vec::new());
    let line = |name: &str| format!("`import quorate:plugin/{name}@0.1.0;`");
    let is_imported = |name: &&str| imports.iter().any(|import| import.name() == *name);
    let is_listed = |scope| scopes.lists().any(|(own, list)| own == scope && !list.is_empty());
    let programs = (!manifest.programs.is_empty()).then(|| ("programs".into(), &["shell"][..]));
    let lists = || Scope::ALL.iter().copied().filter(|scope| scope.needs_import());
    let listed = lists().filter(|scope| is_listed(*scope));
    for (key, names) in listed.map(|scope| (scope.to_string(), scope.grants())).chain(programs) {
        if !names.iter().any(is_imported) {
            let cure = match has_world {
                true => format!("add {} to wit/world.wit", line(names[0])),
                false => "call it in `run`, or remove the list".into(),
            };
            warnings.push(format!(
                "the manifest has `{key}`, but the plugin does not import `{}`: {cure}",
                names[0]
            ));
        }
    }
    let or_remove = |name| match has_world {
        true => format!(", or remove {} from wit/world.wit", line(name)),
        false => String::new(),
    };
    for scope in lists().filter(|scope| !is_listed(*scope)) {
        let (name, is_needed) = (scope.grants()[0], !scope.is_optional() && scope != Scope::Beans);
        if is_imported(&name) && (is_needed || scope == Scope::NodetoolCommands) {
            let effect = if is_needed { "every call is denied" } else { "it may run any command" };
            warnings.push(format!(
                "the plugin imports `{name}` without a list, so {effect}: add `{scope}` to the \
                 manifest{}",
                or_remove(name)
            ));
        }
    }
    if imports.contains(&Capability::Service) && manifest.impact != Impact::Down {
        warnings.push(format!(
            "the plugin imports `service`, but cannot stop Cassandra with its impact: declare the \
             impact `down`{}",
            or_remove("service")
        ));
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::{Capability::*, *};
    use serde_json::{Value, from_value, json};

    fn warnings(mut manifest: Value, imports: &[Capability]) -> Vec<String> {
        for (key, value) in [("name", "a"), ("version", "1"), ("summary", "s"), ("impact", "none")]
        {
            manifest[key] = value.into();
        }
        import_warnings(&from_value(manifest).unwrap(), imports, true)
    }

    #[test]
    fn list_without_its_import_names_the_line() {
        for (key, import) in [("beans", Jmx), ("programs", Shell), ("saved-settings", SettingsSave)]
        {
            let line = format!("add `import quorate:plugin/{}@0.1.0;`", import.name());
            assert!(warnings(json!({key: ["a"]}), &[])[0].contains(&line), "{key}");
            assert_eq!(warnings(json!({key: ["a"]}), &[import]), [""; 0]);
        }
        assert_eq!(warnings(json!({"tables": ["a"]}), &[Cql, Jmx, Files]), [""; 0]);
    }

    #[test]
    fn imports_that_the_template_has_left_are_named() {
        let found = warnings(json!({}), &[Nodetool, JmxWrite, Service]);
        for (warning, name) in found.iter().zip(["nodetool", "jmx-write", "service"]) {
            assert!(
                warning.contains(&format!("remove `import quorate:plugin/{name}@")),
                "{warning}"
            );
        }
        assert_eq!(found.len(), 3);
    }
}
