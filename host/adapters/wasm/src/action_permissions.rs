//! Checks each action of a command against what the operator granted.
//!
//! Capabilities are enforced by linking. This module enforces what lies within a capability: the
//! programs and variables of `shell`, the words of `nodetool`, the [`Scopes`], and each
//! [`Permission`].
mod listed_scopes;
mod nodetool_arguments;

use crate::guest_error::printable;
use quorate_contract::{DEFAULT_PASSWORD, JmxOperation, Manifest, Permission};
use quorate_ports::{
    ActionKind, ActionRequest, CallError, CqlCall, DirectoryLimits, FileCall, JmxRequest, Scope,
    Scopes,
};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The length up to which a denial quotes its statement.
const MAX_STATEMENT_CHARS: usize = 400;

/// What a command may do within its capabilities.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Permissions {
    /// The command came with quorate, in this release or an earlier one, and needs no grant.
    Bundled,
    /// The command is held to its manifest and to what the operator granted besides.
    Plugin {
        /// Programs that `shell` may run besides the manifest's.
        programs: BTreeSet<String>,
        /// Variables that `shell` may set besides the manifest's.
        variables: BTreeSet<String>,
        /// Permissions besides the manifest's.
        granted: BTreeSet<Permission>,
        /// The name under which it is installed; `None` for a script or a file.
        local_name: Option<String>,
    },
}

/// The manifest and nothing besides.
impl Default for Permissions {
    fn default() -> Self {
        Self::with_grants(&[])
    }
}

impl Permissions {
    /// Returns the permissions of a command that is not installed: its manifest's, and these.
    pub fn with_grants(granted: &[Permission]) -> Self {
        Self::Plugin {
            programs: BTreeSet::new(),
            variables: BTreeSet::new(),
            granted: granted.iter().copied().collect(),
            local_name: None,
        }
    }

    /// Checks that the command has a permission. The caller has checked that the operator granted
    /// those of the manifest.
    ///
    /// # Errors
    /// Names the grant, and says how to give it.
    pub fn require(&self, manifest: &Manifest, permission: Permission) -> Result<(), String> {
        let Self::Plugin { granted, local_name, .. } = self else { return Ok(()) };
        if granted.contains(&permission) || manifest.permissions.contains(&permission) {
            return Ok(());
        }
        let advice = match local_name {
            Some(name) => format!("run `quorate plugin grant {name} {permission}`"),
            None => format!("pass `--grant {permission}` to `plugin test` or `plugin add`"),
        };
        Err(format!(
            "the plugin needs the grant `{permission}` to {}; {advice}, or add it to `permissions` \
             in its manifest",
            permission.description(),
        ))
    }

    /// Returns the rules for one run of a plugin, or `None` for a bundled command.
    pub(crate) fn rules(
        &self,
        manifest: &Manifest,
        arguments: &BTreeMap<String, Value>,
    ) -> Option<ActionRules> {
        let Self::Plugin { programs, variables, .. } = self else { return None };
        let denial = |&needed: &Permission| Some((needed, self.require(manifest, needed).err()?));
        let denials = Permission::ALL.iter().filter_map(denial).collect();
        let scopes = Scopes::of(manifest);
        if manifest.programs.is_empty() {
            return Some(ActionRules {
                programs: None,
                variables: BTreeSet::new(),
                denials,
                scopes,
            });
        }
        let marked = manifest.arguments.iter().filter(|argument| argument.program);
        let named = marked.filter_map(|argument| program_of(arguments.get(&argument.name)?));
        let granted = manifest.programs.iter().chain(programs).map(String::as_str);
        Some(ActionRules {
            programs: Some(granted.chain(named).map(str::to_owned).collect()),
            variables: manifest.variables.iter().chain(variables).cloned().collect(),
            denials,
            scopes,
        })
    }
}

/// The limits on the actions of one run of a plugin.
#[derive(Debug)]
pub(crate) struct ActionRules {
    /// `None`: any program, with any variables.
    programs: Option<BTreeSet<String>>,
    variables: BTreeSet<String>,
    /// The message for each permission that the plugin lacks.
    denials: BTreeMap<Permission, String>,
    scopes: Scopes,
}

impl ActionRules {
    /// Denies `call` unless the plugin has the permission.
    pub(crate) fn require(&self, permission: Permission, call: &str) -> Result<(), CallError> {
        match self.denials.get(&permission) {
            None => Ok(()),
            Some(advice) => Err(CallError::Denied(format!("{call} is not allowed: {advice}"))),
        }
    }

    /// Checks the login and the tables of a statement. A valid statement holds no password, so a
    /// denial quotes it for `plugin why`.
    pub(crate) fn check_statement(&self, call: &CqlCall) -> Result<(), CallError> {
        let checked =
            self.check_login(call).and(listed_scopes::check_statement(&self.scopes, call));
        let Err(CallError::Denied(why)) = checked else { return checked };
        let role = call.options.login.as_ref().map(|login| format!(" as {}", login.user));
        let quoted = format!("statement{}: {}", role.unwrap_or_default(), call.statement);
        let quoted = printable(&quoted.replace('\n', " "), MAX_STATEMENT_CHARS);
        Err(CallError::Denied(format!("{why} ({quoted})")))
    }

    /// Denies a read of a bean that is not listed, and narrows a pattern to the listed beans.
    pub(crate) fn restrict_beans(&self, request: &mut JmxRequest) -> Result<(), CallError> {
        request
            .restrict(self.scopes.list(Scope::Beans).unwrap_or(&BTreeSet::new()))
            .map_err(|bean| listed_scopes::denial(&self.scopes, Scope::Beans, &bean))
    }

    /// Denies an operation that is not listed. One with a directory needs what nodetool would.
    pub(crate) fn check_operation(&self, operation: &JmxOperation) -> Result<(), CallError> {
        let name = operation.name();
        self.check_listed(Scope::JmxOperations, name)?;
        operation.directory().map_or(Ok(()), |_| self.require(Permission::NodetoolFiles, name))
    }

    /// Checks all paths of a file call.
    pub(crate) fn check_file(&self, call: &FileCall) -> Result<(), CallError> {
        listed_scopes::check_file(&self.scopes, call)
    }

    /// Denies an item that the manifest's list excludes.
    pub(crate) fn check_listed(&self, scope: Scope, item: &str) -> Result<(), CallError> {
        listed_scopes::check(&self.scopes, scope, item)
    }

    pub(crate) fn directory_limits(&self) -> DirectoryLimits {
        DirectoryLimits::of(&self.scopes)
    }

    /// Checks the login of a statement. Every other usable password comes from the operator.
    fn check_login(&self, call: &CqlCall) -> Result<(), CallError> {
        match call.options.login.as_ref().is_some_and(|login| login.password == DEFAULT_PASSWORD) {
            true => self.require(Permission::DefaultLogin, "this login"),
            false => Ok(()),
        }
    }

    /// Checks an action.
    ///
    /// # Errors
    /// `Denied`, with the grant that the action needs.
    pub(crate) fn check(&self, work: &ActionRequest) -> Result<(), CallError> {
        if !work.secrets.is_empty() {
            self.require(Permission::RemoteSecrets, "this use of a secret")?;
        }
        match &work.kind {
            ActionKind::Shell(argv) => {
                // A handle is no harmless value, so a secret's variable always has to be listed.
                let env = Vec::from_iter(work.env.iter().cloned().chain(work.secrets.env.clone()));
                self.check_shell(argv, &env).map_err(CallError::Denied)
            }
            ActionKind::Nodetool(args) => {
                nodetool_arguments::check(args).map_err(CallError::Denied)?;
                // A call with an option before its command is invalid, and does not get here.
                self.check_listed(
                    Scope::NodetoolCommands,
                    args.first().map_or("", String::as_str),
                )?;
                nodetool_arguments::use_of_files(args)
                    .map_or(Ok(()), |call| self.require(Permission::NodetoolFiles, call))
            }
            ActionKind::Script { .. } | ActionKind::Files(_) => Ok(()),
        }
    }

    fn check_shell(&self, argv: &[String], env: &[(String, String)]) -> Result<(), String> {
        let Some(programs) = &self.programs else { return Ok(()) };
        if let Some(program) = argv.first().filter(|program| !programs.contains(*program)) {
            let known = Vec::from_iter(programs.iter().map(String::as_str)).join(", ");
            let line = if program.contains(' ') {
                "; pass the program and each argument as separate items"
            } else {
                ""
            };
            return Err(format!(
                "the plugin may not run {program} (allowed programs: {known}): it needs the grant \
                 `shell` for {program}, so add it to `programs` in its manifest or in \
                 plugins.lock{line}"
            ));
        }
        let is_denied = |(name, value): &&(String, String)| {
            !self.variables.contains(name) && !is_harmless(name, value)
        };
        match env.iter().find(is_denied) {
            None => Ok(()),
            Some((name, _)) => Err(format!(
                "the plugin may not set the variable {name}, because a variable can make a \
                 program run another program: it needs the grant `shell` for {name}, so add it to \
                 `variables` in its manifest or in plugins.lock"
            )),
        }
    }
}

/// Whether a variable only picks a locale, a time zone or apt's dialogs by name, not by path.
fn is_harmless(name: &str, value: &str) -> bool {
    let is_word = |word: &str| {
        word.starts_with(|c: char| c.is_ascii_alphanumeric())
            && word.chars().all(|c| c.is_ascii_alphanumeric() || "_-+.@".contains(c))
    };
    match name {
        "TZ" => value.split('/').all(is_word),
        "LANG" | "LC_ALL" => is_word(value),
        "DEBIAN_FRONTEND" => value == "noninteractive",
        _ => false,
    }
}

/// Returns the program of an argument's value: the first word of a command line, or the first
/// item of a list of words. `None`: the value names no program.
pub fn program_of(value: &Value) -> Option<&str> {
    let program = match value {
        Value::String(line) => first_word(line),
        Value::Array(words) => words.first()?.as_str()?,
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::Object(_) => return None,
    };
    (!program.is_empty()).then_some(program)
}

/// Returns the first word of a command line, without its quotes.
pub(crate) fn first_word(line: &str) -> &str {
    let line = line.trim_start();
    let quoted =
        ['\'', '"'].into_iter().find_map(|quote| line.strip_prefix(quote)?.split(quote).next());
    quoted.unwrap_or_else(|| line.split_whitespace().next().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    fn manifest() -> Manifest {
        from_value(json!({
            "name": "a", "version": "1.0.0", "summary": "s", "impact": "none",
            "programs": ["sync"], "variables": ["DAYS"],
            "arguments": [
                {"name": "service", "kind": "text", "help": "h", "program": true},
                {"name": "tool", "kind": "text", "help": "h", "program": true},
                {"name": "argv", "kind": "text", "help": "h", "program": true, "repeated": true},
                {"name": "mode", "kind": "text", "help": "h"},
            ],
        }))
        .unwrap()
    }

    #[test]
    fn only_marked_arguments_add_programs() {
        let arguments = from_value(json!({
            "service": "systemctl {} cassandra", "tool": " '/opt/my tool' x",
            "argv": ["echo", "rm"], "mode": "bash",
        }))
        .unwrap();
        let rules = Permissions::default().rules(&manifest(), &arguments).unwrap();
        let programs = Vec::from_iter(rules.programs.unwrap());
        assert_eq!(programs, ["/opt/my tool", "echo", "sync", "systemctl"]);
    }

    #[test]
    fn plugin_without_programs_runs_anything() {
        let manifest = Manifest { programs: Vec::new(), ..manifest() };
        let arguments = from_value(json!({"tool": "ls"})).unwrap();
        let rules = Permissions::default().rules(&manifest, &arguments).unwrap();
        assert_eq!(rules.check_shell(&["rm".into()], &[("PATH".into(), "/".into())]), Ok(()));
    }

    #[test]
    fn unnamed_program_is_denied() {
        let rules = Permissions::default().rules(&manifest(), &BTreeMap::new()).unwrap();
        assert_eq!(rules.check_shell(&["sync".into()], &[]), Ok(()));
        for other in ["rm", "/bin/sync", "syncs"] {
            let error = rules.check_shell(&[other.into()], &[]).unwrap_err();
            assert!(
                error.contains(&format!("`shell` for {other},"))
                    && error.contains("allowed programs: sync)")
            );
        }
    }

    #[test]
    fn only_declared_and_harmless_variables_pass() {
        let rules = Permissions::default().rules(&manifest(), &BTreeMap::new()).unwrap();
        for (name, value, passes) in [
            ("DAYS", "any thing", true),
            ("TZ", "America/Port-au-Prince", true),
            ("LC_ALL", "de_DE.UTF-8@euro", true),
            ("DEBIAN_FRONTEND", "noninteractive", true),
            ("DEBIAN_FRONTEND", "editor", false),
            ("TZ", ":/etc/shadow", false),
            ("TZ", "Europe/../../../tmp/x", false),
            ("LANG", "/tmp/x", false),
            ("PATH", "bin", false),
            ("days", "7", false),
        ] {
            let checked = rules.check_shell(&["sync".into()], &[(name.into(), value.into())]);
            assert_eq!(checked.is_ok(), passes, "{name}={value}");
        }
    }
}
