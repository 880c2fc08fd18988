//! Decides whether a plugin may be used, from its request, its grant and the policy files.
use crate::plugins::{
    PluginPolicies, Signature,
    policy_file::{PolicyFile, PolicyRule},
};
use quorate_ports::{Scope, Scopes, UnixMs};
use quorate_ssh::glob;
use std::{collections::BTreeSet, fmt};

/// A plugin's identity, and the permissions that it needs.
#[derive(Clone, Copy, Debug)]
pub struct PermissionRequest<'a> {
    /// Its local name.
    pub name: &'a str,
    /// The name in its manifest. The local name is chosen at installation.
    pub own_name: &'a str,
    /// The capabilities that it imports, and its other permissions, by name.
    pub capabilities: &'a BTreeSet<String>,
    /// The programs that it runs through `shell`; empty means any.
    pub programs: &'a BTreeSet<String>,
    /// The variables that it sets for those programs.
    pub variables: &'a BTreeSet<String>,
    /// The arguments in which the operator may name a further program.
    pub program_arguments: &'a BTreeSet<String>,
    /// The lists that narrow the capabilities.
    pub scopes: &'a Scopes,
    /// A signature that was verified against its bytes.
    pub signature: Option<&'a Signature>,
    /// The time of its installation, at which the signer must have been allowed.
    pub installed_at: UnixMs,
}

/// The permissions that the operator granted a plugin.
#[derive(Clone, Copy, Debug)]
pub struct GrantedPermissions<'a> {
    /// Capabilities.
    pub capabilities: &'a BTreeSet<String>,
    /// Programs; empty means any.
    pub programs: &'a BTreeSet<String>,
    /// Variables for those programs.
    pub variables: &'a BTreeSet<String>,
    /// Arguments that name a further program.
    pub program_arguments: &'a BTreeSet<String>,
    /// The lists that narrow the capabilities.
    pub scopes: &'a Scopes,
}

/// The reason why a plugin is refused, and the rule that refuses it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PermissionDenial {
    /// The description of what is not allowed.
    pub message: String,
    /// The file of the rule.
    pub file: String,
    /// The key of the rule in that file.
    pub key: String,
}

impl fmt::Display for PermissionDenial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} in {}", self.message, self.key, self.file)
    }
}

/// The file and the section of a rule, for denials.
struct RuleLocation<'a> {
    file: &'a str,
    /// The prefix of the keys in that section.
    section: &'a str,
}

impl RuleLocation<'_> {
    fn deny(&self, key: &str, message: String) -> Result<(), PermissionDenial> {
        let key = format!("{}{key}", self.section);
        Err(PermissionDenial { message, file: self.file.to_owned(), key })
    }
}

impl GrantedPermissions<'_> {
    /// Checks that the grant covers the whole request. A plugin is used with all its permissions or
    /// not at all.
    ///
    /// # Errors
    /// Names the first missing permission.
    pub fn check_covers(&self, request: &PermissionRequest<'_>) -> Result<(), PermissionDenial> {
        let section = format!("plugin.{}.", request.name);
        let location = RuleLocation { file: "plugins.lock", section: &section };
        if let Some(missing) = request.capabilities.difference(self.capabilities).next() {
            return location.deny(
                "capabilities",
                format!("{} needs the capability {missing}, which is not granted", request.name),
            );
        }
        scopes(request, &self.scopes.to_limits(), &location)?;
        if self.programs.is_empty() || !request.capabilities.contains("shell") {
            return Ok(());
        }
        programs(request, Some(self.programs), &location)?;
        variables(request, self.variables, &location)?;
        match request.program_arguments.difference(self.program_arguments).next() {
            None => Ok(()),
            Some(missing) => location.deny(
                "program-arguments",
                format!(
                    "{} runs the program named in its argument {missing}, which is not granted",
                    request.name
                ),
            ),
        }
    }
}

impl PluginPolicies {
    /// Checks that the policies allow a plugin on `cluster`, or at all if that is `None`.
    ///
    /// # Errors
    /// Names what is forbidden, with the file and the key.
    pub fn authorize(
        &self,
        request: &PermissionRequest<'_>,
        cluster: Option<&str>,
    ) -> Result<(), PermissionDenial> {
        self.files.iter().try_for_each(|policy| policy.authorize(request, cluster))
    }

    /// Checks that a component may run at all, even to report its manifest. Its name and its
    /// programs are not known yet, so the request's are used only in errors.
    ///
    /// # Errors
    /// As [`PluginPolicies::authorize`].
    pub fn authorize_before_running(
        &self,
        request: &PermissionRequest<'_>,
    ) -> Result<(), PermissionDenial> {
        self.files.iter().try_for_each(|policy| {
            let file = policy.path.display().to_string();
            policy
                .global
                .authorize_before_running(request, &RuleLocation { file: &file, section: "" })
        })
    }
}

impl PolicyFile {
    fn authorize(
        &self,
        request: &PermissionRequest<'_>,
        cluster: Option<&str>,
    ) -> Result<(), PermissionDenial> {
        let file = self.path.display().to_string();
        self.global.authorize(request, &RuleLocation { file: &file, section: "" })?;
        // An alias does not escape the rules for the plugin's own name.
        let names = BTreeSet::from([request.name, request.own_name]);
        for (named, only_on) in
            names.iter().filter_map(|name| self.plugin_clusters.get_key_value(*name))
        {
            let section = format!("plugin.{named}.");
            let location = RuleLocation { file: &file, section: &section };
            match cluster {
                Some(cluster) if !only_on.iter().any(|pattern| glob(pattern, cluster)) => {
                    let what = format!("{} may not be used on the cluster {cluster}", request.name);
                    location.deny("clusters", what)?;
                }
                None if only_on.is_empty() => {
                    location.deny(
                        "clusters",
                        format!("{} may not be used on any cluster", request.name),
                    )?;
                }
                _ => {}
            }
        }
        let Some(cluster) = cluster else { return Ok(()) };
        for (pattern, rule) in self.clusters.iter().filter(|(pattern, _)| glob(pattern, cluster)) {
            let section = format!("cluster.\"{pattern}\".");
            rule.authorize(request, &RuleLocation { file: &file, section: &section })?;
        }
        Ok(())
    }
}

impl PolicyRule {
    fn authorize(
        &self,
        request: &PermissionRequest<'_>,
        location: &RuleLocation<'_>,
    ) -> Result<(), PermissionDenial> {
        let name = request.name;
        // Anybody can choose the local name, so only the manifest's name can allow a plugin.
        if self.plugins.as_ref().is_some_and(|plugins| !plugins.contains(request.own_name)) {
            let what = match name == request.own_name {
                true => format!("{name} is not in the list of allowed plugins"),
                false => format!(
                    "{name} (original name: {}) is not in the list of allowed plugins",
                    request.own_name
                ),
            };
            location.deny("plugins", what)?;
        }
        self.authorize_before_running(request, location)?;
        scopes(request, &self.scopes, location)?;
        self.check_ways_around_scopes(request, location)?;
        if !request.capabilities.contains("shell") {
            return Ok(());
        }
        programs(request, self.programs.as_ref(), location)?;
        match (&self.variables, &self.programs) {
            (None, None) => Ok(()),
            (Some(_), None) if request.programs.is_empty() => {
                let what = format!(
                    "{name} could set any variable because it declares no programs, but the \
                     policy allows only listed variables"
                );
                location.deny("variables", what)
            }
            (Some(allowed), _) => variables(request, allowed, location),
            // A variable can make an allowed program run another.
            (None, Some(_)) => variables(request, &BTreeSet::new(), location),
        }
    }

    /// Refuses a capability that could void one of the rule's lists, unless the rule names it.
    fn check_ways_around_scopes(
        &self,
        request: &PermissionRequest<'_>,
        location: &RuleLocation<'_>,
    ) -> Result<(), PermissionDenial> {
        if self.capabilities.is_some() {
            return Ok(());
        }
        for (scope, _) in self.scopes.lists() {
            let mut around = request.scopes.grants_around(scope, request.capabilities);
            // A directory of the plugin's own choice may hold the SSTables of any table.
            if scope == Scope::Tables && self.scopes.list(Scope::Directories).is_none() {
                around.extend(Scope::Directories.grants());
            }
            // quorate runs these for `service.stop`, whatever the plugin's own list has.
            let allows = |command: &&str| self.scopes.allows(scope, command);
            if scope == Scope::NodetoolCommands
                && !["disablebinary", "drain", "enablebinary"].iter().all(allows)
            {
                around.push("service");
            }
            if let Some(wide) = around.iter().find(|name| request.capabilities.contains(**name)) {
                let what = format!(
                    "{} needs the capability {wide}, which the policy's `{scope}` cannot limit; to \
                     allow it anyway, add \"{wide}\" to `capabilities`",
                    request.name
                );
                return location.deny(&format!("scopes.{scope}"), what);
            }
        }
        Ok(())
    }

    /// Checks what is known before any code of a component runs: capabilities and signature.
    fn authorize_before_running(
        &self,
        request: &PermissionRequest<'_>,
        location: &RuleLocation<'_>,
    ) -> Result<(), PermissionDenial> {
        let name = request.name;
        if let Some(allowed) = &self.capabilities
            && let Some(forbidden) = request.capabilities.difference(allowed).next()
        {
            location.deny(
                "capabilities",
                format!("{name} needs the capability {forbidden}, which is not allowed"),
            )?;
        }
        let script =
            ["script", "peer-script"].into_iter().find(|it| request.capabilities.contains(*it));
        if let Some(script) = script
            && self.programs.is_some()
            && self.capabilities.is_none()
        {
            let what = format!(
                "{name} needs the capability {script}, which can run any program, but the policy \
                 allows only listed programs; to allow scripts anyway, add \"{script}\" to \
                 `capabilities`"
            );
            location.deny("programs", what)?;
        }
        let writes_files = request.capabilities.contains("files");
        if writes_files && self.programs.is_some() && self.capabilities.is_none() {
            let what = format!(
                "{name} needs the capability files, which can replace any program, but the policy \
                 allows only listed programs; to allow writing files anyway, add \"files\" to \
                 `capabilities`"
            );
            location.deny("programs", what)?;
        }
        let reads_files = request.capabilities.contains("peer-files");
        if reads_files && self.programs.is_some() && self.capabilities.is_none() {
            let what = format!(
                "{name} needs the capability peer-files, which can read any file, but the policy \
                 allows only listed programs; to allow reading files anyway, add \"peer-files\" \
                 to `capabilities`"
            );
            location.deny("programs", what)?;
        }
        let unlisted =
            ["cql", "cql-change", "jmx-change", "jmx-write", "machines", "nodetool-files"]
                .into_iter()
                .find(|it| request.capabilities.contains(*it));
        if let Some(unlisted) = unlisted
            && self.programs.is_some()
            && self.capabilities.is_none()
        {
            let what = format!(
                "{name} needs the capability {unlisted}, but the policy allows only listed \
                 programs; to allow it anyway, add \"{unlisted}\" to `capabilities`"
            );
            location.deny("programs", what)?;
        }
        if !self.require_signature {
            return Ok(());
        }
        let signer = match (request.signature, &self.signers) {
            (None, _) => Err("it is not signed".to_owned()),
            (Some(_), None) => Err("the policy sets no allowed-signers".to_owned()),
            (Some(signature), Some(signers)) => {
                signers.find_signer(signature, request.installed_at)
            }
        };
        match signer {
            Ok(_) => Ok(()),
            Err(why) => {
                let what = format!("{name} must be signed by an allowed signer: {why}");
                location.deny("require-signature", what)
            }
        }
    }
}

/// Checks that the plugin's lists lie within the allowed ones.
fn scopes(
    request: &PermissionRequest<'_>,
    allowed: &Scopes,
    location: &RuleLocation<'_>,
) -> Result<(), PermissionDenial> {
    let (name, excess) = (request.name, request.scopes.beyond(allowed, request.capabilities));
    let Some((scope, entry)) = excess.first() else { return Ok(()) };
    let what = match entry {
        Some(entry) => format!("{name} has {entry} in its `{scope}`, which is not allowed"),
        None => format!("{name} does not list its `{scope}`, but only listed ones are allowed"),
    };
    location.deny(&format!("scopes.{scope}"), what)
}

/// Checks that all programs are among the allowed ones; `None` allows any.
fn programs(
    request: &PermissionRequest<'_>,
    allowed: Option<&BTreeSet<String>>,
    location: &RuleLocation<'_>,
) -> Result<(), PermissionDenial> {
    let Some(allowed) = allowed else { return Ok(()) };
    let name = request.name;
    if request.programs.is_empty() {
        let what = format!(
            "{name} could run any program because it declares none, but only listed programs are \
             allowed"
        );
        return location.deny("programs", what);
    }
    match request.programs.difference(allowed).next() {
        None => Ok(()),
        Some(forbidden) => {
            location.deny("programs", format!("{name} runs {forbidden}, which isn't allowed"))
        }
    }
}

/// Checks that all variables are among the allowed ones.
fn variables(
    request: &PermissionRequest<'_>,
    allowed: &BTreeSet<String>,
    location: &RuleLocation<'_>,
) -> Result<(), PermissionDenial> {
    match request.variables.difference(allowed).next() {
        None => Ok(()),
        Some(forbidden) => {
            let what =
                format!("{} sets the variable {forbidden}, which isn't allowed", request.name);
            location.deny("variables", what)
        }
    }
}
