//! Whether a plugin may be used: from what it wants, what it was granted, and what policies leave.
use crate::plugins::{
    Policies, Signature,
    policy::{Policy, Rule},
};
use quorate_ports::UnixMs;
use quorate_ssh::glob;
use std::{collections::BTreeSet, fmt};

/// What is to be used, and what it wants.
#[derive(Clone, Copy, Debug)]
pub struct Asked<'a> {
    /// How it is called here.
    pub name: &'a str,
    /// The name that it gives itself. Whoever installs it chooses the other one.
    pub own_name: &'a str,
    /// The capabilities that it imports, by the names of their interfaces.
    pub capabilities: &'a BTreeSet<String>,
    /// The programs that it has `shell` run; any where there is none.
    pub programs: &'a BTreeSet<String>,
    /// The variables that it sets for those programs.
    pub variables: &'a BTreeSet<String>,
    /// The arguments in which the operator may name a further program.
    pub program_arguments: &'a BTreeSet<String>,
    /// A signature that fits it.
    pub signature: Option<&'a Signature>,
    /// When it was installed: a signer has to have been allowed then.
    pub at: UnixMs,
}

/// What a person granted it.
#[derive(Clone, Copy, Debug)]
pub struct Grant<'a> {
    /// Capabilities.
    pub capabilities: &'a BTreeSet<String>,
    /// Programs; any where there is none.
    pub programs: &'a BTreeSet<String>,
    /// Variables for those programs.
    pub variables: &'a BTreeSet<String>,
    /// Arguments that name a further program.
    pub program_arguments: &'a BTreeSet<String>,
}

/// Why something isn't allowed, and what says so.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Denied {
    /// What isn't allowed, and why.
    pub what: String,
    /// The file that says so.
    pub file: String,
    /// The key in it.
    pub key: String,
}

impl fmt::Display for Denied {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} in {}", self.what, self.key, self.file)
    }
}

/// What a file and a part of it say, for refusals.
struct Place<'a> {
    file: &'a str,
    /// What stands before the keys there.
    section: &'a str,
}

impl Place<'_> {
    fn denies(&self, key: &str, what: String) -> Result<(), Denied> {
        let key = format!("{}{key}", self.section);
        Err(Denied { what, file: self.file.to_owned(), key })
    }
}

impl Grant<'_> {
    /// Whether a plugin was granted what it wants. It is used with all of it or not at all.
    ///
    /// # Errors
    /// What it lacks.
    pub fn covers(&self, asked: &Asked<'_>) -> Result<(), Denied> {
        let section = format!("plugin.{}.", asked.name);
        let place = Place { file: "plugins.lock", section: &section };
        if let Some(lacks) = asked.capabilities.difference(self.capabilities).next() {
            return place.denies(
                "capabilities",
                format!("{} wants {lacks}, which it wasn't granted", asked.name),
            );
        }
        if self.programs.is_empty() || !asked.capabilities.contains("shell") {
            return Ok(());
        }
        programs(asked, Some(self.programs), &place)?;
        variables(asked, self.variables, &place)?;
        match asked.program_arguments.difference(self.program_arguments).next() {
            None => Ok(()),
            Some(lacks) => place.denies(
                "program-arguments",
                format!(
                    "{} runs the program in its argument {lacks}, which it wasn't granted",
                    asked.name
                ),
            ),
        }
    }
}

impl Policies {
    /// Whether a plugin may be used: on this cluster, or at all where none is named yet.
    ///
    /// # Errors
    /// What isn't allowed, and which file says so in which key.
    pub fn decide(&self, asked: &Asked<'_>, cluster: Option<&str>) -> Result<(), Denied> {
        self.files.iter().try_for_each(|policy| policy.decide(asked, cluster))
    }

    /// Whether a component may be run at all, even to say what it is called and which programs it
    /// runs: both are unknown, and only errors use what is asked of them.
    ///
    /// # Errors
    /// As [`Policies::decide`].
    pub fn decide_outside(&self, asked: &Asked<'_>) -> Result<(), Denied> {
        self.files.iter().try_for_each(|policy| {
            let file = policy.path.display().to_string();
            policy.all.decide_outside(asked, &Place { file: &file, section: "" })
        })
    }
}

impl Policy {
    fn decide(&self, asked: &Asked<'_>, cluster: Option<&str>) -> Result<(), Denied> {
        let file = self.path.display().to_string();
        self.all.decide(asked, &Place { file: &file, section: "" })?;
        // Under another name it is the same plugin.
        let names = BTreeSet::from([asked.name, asked.own_name]);
        for (named, only_on) in names.iter().filter_map(|name| self.only_on.get_key_value(*name)) {
            let section = format!("plugin.{named}.");
            let place = Place { file: &file, section: &section };
            match cluster {
                Some(cluster) if !only_on.iter().any(|pattern| glob(pattern, cluster)) => {
                    let what = format!("{} may not be used on the cluster {cluster}", asked.name);
                    place.denies("clusters", what)?;
                }
                None if only_on.is_empty() => {
                    place.denies(
                        "clusters",
                        format!("{} may not be used on any cluster", asked.name),
                    )?;
                }
                _ => {}
            }
        }
        let Some(cluster) = cluster else { return Ok(()) };
        for (pattern, rule) in self.clusters.iter().filter(|(pattern, _)| glob(pattern, cluster)) {
            let section = format!("cluster.\"{pattern}\".");
            rule.decide(asked, &Place { file: &file, section: &section })?;
        }
        Ok(())
    }
}

impl Rule {
    fn decide(&self, asked: &Asked<'_>, place: &Place<'_>) -> Result<(), Denied> {
        let name = asked.name;
        // A name that anybody may give it allows nothing.
        if self.plugins.as_ref().is_some_and(|plugins| !plugins.contains(asked.own_name)) {
            let what = match name == asked.own_name {
                true => format!("{name} isn't among the plugins that may be used"),
                false => format!(
                    "{name} calls itself {}, which isn't among the plugins that may be used",
                    asked.own_name
                ),
            };
            place.denies("plugins", what)?;
        }
        self.decide_outside(asked, place)?;
        if !asked.capabilities.contains("shell") {
            return Ok(());
        }
        programs(asked, self.programs.as_ref(), place)?;
        match (&self.variables, &self.programs) {
            (None, None) => Ok(()),
            (Some(_), None) if asked.programs.is_empty() => {
                let what = format!("{name} may set any variable, since it declares no programs");
                place.denies("variables", what)
            }
            (Some(allowed), _) => variables(asked, allowed, place),
            // A variable can make an allowed program run another.
            (None, Some(_)) => variables(asked, &BTreeSet::new(), place),
        }
    }

    /// What shows before any code of a component runs.
    fn decide_outside(&self, asked: &Asked<'_>, place: &Place<'_>) -> Result<(), Denied> {
        let name = asked.name;
        if let Some(allowed) = &self.capabilities
            && let Some(cut) = asked.capabilities.difference(allowed).next()
        {
            place.denies("capabilities", format!("{name} wants {cut}, which isn't allowed"))?;
        }
        let runs_scripts = asked.capabilities.contains("script");
        if runs_scripts && self.programs.is_some() && self.capabilities.is_none() {
            let what = format!(
                "{name} wants script, which runs any program, and only some are allowed; \
                 where scripts may run all the same, `capabilities` has to name script"
            );
            place.denies("programs", what)?;
        }
        let writes_files = asked.capabilities.contains("files");
        if writes_files && self.programs.is_some() && self.capabilities.is_none() {
            let what = format!(
                "{name} wants files, which can replace any program, and only some are allowed; \
                 where files may be written all the same, `capabilities` has to name files"
            );
            place.denies("programs", what)?;
        }
        if !self.require_signature {
            return Ok(());
        }
        let who = match (asked.signature, &self.signers) {
            (None, _) => Err("it isn't signed".to_owned()),
            (Some(_), None) => Err("no signers are named".to_owned()),
            (Some(signature), Some(signers)) => signers.who(signature, asked.at),
        };
        match who {
            Ok(_) => Ok(()),
            Err(why) => {
                let what = format!("{name} has to be signed by somebody who is allowed to: {why}");
                place.denies("require-signature", what)
            }
        }
    }
}

/// Whether all programs are among those that are allowed; all are where none are named.
fn programs(
    asked: &Asked<'_>,
    allowed: Option<&BTreeSet<String>>,
    place: &Place<'_>,
) -> Result<(), Denied> {
    let Some(allowed) = allowed else { return Ok(()) };
    let name = asked.name;
    if asked.programs.is_empty() {
        let what = format!(
            "{name} may run any program, since it declares none, and only some are allowed"
        );
        return place.denies("programs", what);
    }
    match asked.programs.difference(allowed).next() {
        None => Ok(()),
        Some(cut) => place.denies("programs", format!("{name} runs {cut}, which isn't allowed")),
    }
}

/// Checks that all variables are among the allowed ones.
fn variables(
    asked: &Asked<'_>,
    allowed: &BTreeSet<String>,
    place: &Place<'_>,
) -> Result<(), Denied> {
    match asked.variables.difference(allowed).next() {
        None => Ok(()),
        Some(cut) => {
            let what = format!("{} sets the variable {cut}, which isn't allowed", asked.name);
            place.denies("variables", what)
        }
    }
}
