//! What an update wants that nobody agreed to yet.
use crate::plugins::{Described, Entry, Signature};
use std::collections::BTreeSet;

/// The capability by which programs run.
const SHELL: &str = "shell";

/// What a new component wants, or is, beyond the old one; all of it is empty where nobody has to be
/// asked again.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Growth {
    /// The capabilities that have to be granted, by name: those that it wasn't, and `shell` where
    /// it runs further programs, sets further variables, or takes a program in a further argument.
    pub capabilities: BTreeSet<String>,
    /// Why, a phrase for people each.
    pub wants: Vec<String>,
    /// What else isn't as it was, which no grant covers: a phrase for people each.
    pub changes: Vec<String>,
}

/// A component that is compared with another.
#[derive(Clone, Copy, Debug)]
pub struct Side<'a> {
    /// What `plugins.lock` says of it, or would.
    pub entry: &'a Entry,
    /// What it says of itself, where that is known.
    pub described: Option<&'a Described>,
    /// Its signature, whoever made it.
    pub signature: Option<&'a Signature>,
}

/// Compares a new component with the old one.
pub fn growth(old: Side<'_>, new: Side<'_>) -> Growth {
    let (old_entry, new_entry) = (old.entry, new.entry);
    let lacks = new_entry.capabilities.difference(&old_entry.capabilities).cloned();
    let mut capabilities: BTreeSet<String> = lacks.collect();
    let mut wants: Vec<String> = capabilities
        .iter()
        .map(|capability| format!("it wants {capability}, which it wasn't granted"))
        .collect();
    if new_entry.capabilities.contains(SHELL) && !old_entry.programs.is_empty() {
        let before = wants.len();
        match new_entry.programs.is_empty() {
            true => wants.push("it may run any program now, for it declares none".into()),
            false => wants.extend(
                new_entry
                    .programs
                    .difference(&old_entry.programs)
                    .map(|program| format!("it runs {program}, which it didn't")),
            ),
        }
        let variables = new_entry.variables.difference(&old_entry.variables);
        wants.extend(variables.map(|name| format!("it sets the variable {name}, which it didn't")));
        let arguments = new_entry.program_arguments.difference(&old_entry.program_arguments);
        wants.extend(arguments.map(|name| {
            format!("it runs the program that you name in its argument {name}, which it didn't")
        }));
        if wants.len() > before {
            capabilities.insert(SHELL.to_owned());
        }
    }
    Growth { capabilities, wants, changes: changes(old, new) }
}

/// What isn't as it was, beside what it wants.
fn changes(old: Side<'_>, new: Side<'_>) -> Vec<String> {
    let mut changes = Vec::new();
    let impact = |described: &Described| match described {
        Described::Command(manifest) => Some(manifest.impact),
        Described::Strategy(_) => None,
    };
    if let (Some(was), Some(is)) = (old.described.and_then(impact), new.described.and_then(impact))
        && is < was
    {
        changes.push(
            "it says that it does less to its node than before, so that it is guarded less".into(),
        );
    }
    if let (Some(Described::Command(old)), Some(Described::Command(new))) =
        (old.described, new.described)
    {
        let more = new.lighter_stages.iter().filter(|name| !old.lighter_stages.contains(name));
        changes.extend(more.map(|name| format!("its stage {name} may run without the guard now")));
    }
    match (old.described, new.described) {
        (Some(old), Some(new)) if old.name() != new.name() => {
            changes.push(format!("it calls itself {}, and was {}", new.name(), old.name()));
        }
        (None, _) => changes.push(
            "what the old one said of itself isn't known any more: nobody can tell whether this \
             one is guarded less"
                .into(),
        ),
        _ => {}
    }
    changes.extend(signer_changed(old, new));
    changes
}

/// Whoever signed it before has to sign it again: by name where a policy knows them, else by key.
fn signer_changed(old: Side<'_>, new: Side<'_>) -> Option<String> {
    if let Some(signer) = &old.entry.signer {
        return match &new.entry.signer {
            Some(same) if same == signer => None,
            Some(other) => Some(format!("{other} signed it, and {signer} did before")),
            None => Some(format!("{signer} signed the old one, and nobody who is known this one")),
        };
    }
    let before = old.signature?.to_string();
    match new.signature.map(Signature::to_string) {
        Some(same) if same == before => None,
        Some(other) => Some(format!("the key {other} signed it, and {before} did before")),
        None => Some(format!("the key {before} signed the old one, and nobody this one")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plugins::Digest;
    use quorate_ports::ComponentKind;
    use serde_json::json;

    type Plugin = (Entry, Described);

    /// Of capabilities, programs, impact, signer, name.
    fn plugin([capabilities, programs, impact, signer, name]: [&str; 5]) -> Plugin {
        let words = |text: &str| text.split_whitespace().map(str::to_owned).collect();
        let entry = Entry {
            kind: ComponentKind::Command,
            version: "1.0.0".parse().unwrap(),
            own_name: None,
            source: String::new(),
            sha256: Digest::of(b""),
            capabilities: words(capabilities),
            programs: words(programs),
            variables: BTreeSet::new(),
            program_arguments: BTreeSet::new(),
            signer: Some(signer.to_owned()).filter(|signer| !signer.is_empty()),
            by: String::new(),
            at: 0,
        };
        let manifest = json!({"name": name, "version": "1.0.0", "summary": "s", "impact": impact});
        (entry, Described::read(ComponentKind::Command, &manifest).unwrap())
    }

    fn side((entry, described): &Plugin) -> Side<'_> {
        Side { entry, described: Some(described), signature: None }
    }

    #[test]
    fn a_person_is_asked_again_only_where_something_grew() {
        let usual = ["shell", "rm ls", "load", "anna", "clear"];
        // What has to be granted, and what is told.
        for (old, new, grants, grown) in [
            (usual, usual, "", ""),
            (usual, ["", "", "load", "anna", "clear"], "", ""),
            (usual, ["shell", "rm", "down", "anna", "clear"], "", ""),
            (usual, ["shell script", "rm ls", "load", "anna", "clear"], "script", "wants script"),
            (usual, ["shell", "rm dd", "load", "anna", "clear"], "shell", "runs dd"),
            (usual, ["shell", "", "load", "anna", "clear"], "shell", "any program"),
            (["shell", "", "load", "anna", "clear"], usual, "", ""),
            (usual, ["shell", "rm ls", "none", "anna", "clear"], "", "guarded less"),
            (usual, ["shell", "rm ls", "load", "bob", "clear"], "", "bob signed it"),
            (usual, ["shell", "rm ls", "load", "", "clear"], "", "nobody who is known"),
            (["shell", "rm ls", "load", "", "clear"], usual, "", ""),
            (usual, ["shell", "rm ls", "load", "anna", "other"], "", "calls itself other"),
        ] {
            let (old, new) = (plugin(old), plugin(new));
            let Growth { capabilities, wants, changes } = growth(side(&old), side(&new));
            let granted = capabilities.into_iter().collect::<Vec<_>>().join(" ");
            assert_eq!((granted.as_str(), wants.is_empty()), (grants, grants.is_empty()));
            let told = [wants, changes].concat().join("; ");
            assert!(told.contains(grown) && told.is_empty() == grown.is_empty(), "{new:?}: {told}");
        }
    }

    #[test]
    fn new_variables_and_program_arguments_need_shell_again() {
        let old = plugin(["shell", "rm", "none", "", "clear"]);
        let (mut sets, mut takes) = (old.clone(), old.clone());
        sets.0.variables.insert("PATH".into());
        takes.0.program_arguments.insert("tool".into());
        for (new, told) in [(sets, "the variable PATH"), (takes, "its argument tool")] {
            let grown = growth(side(&old), side(&new));
            assert!(grown.capabilities.contains(SHELL) && grown.wants[0].contains(told));
            assert_eq!(growth(side(&new), side(&new)), Growth::default());
            assert_eq!(growth(side(&new), side(&old)), Growth::default());
        }
    }

    #[test]
    fn what_isnt_known_of_the_old_one_is_asked_about_and_so_is_its_key() {
        let both = plugin(["shell", "rm", "none", "", "clear"]);
        let (one, other) = crate::plugins::signature_tests::two_signatures();
        let (one, other) = (Some(&one), Some(&other));
        for (before, now, grown) in [
            (None, None, ""),
            (None, one, ""),
            (one, one, ""),
            (one, other, "did before"),
            (one, None, "nobody this one"),
        ] {
            let old = Side { signature: before, ..side(&both) };
            let told = growth(old, Side { signature: now, ..side(&both) }).changes.join("; ");
            assert!(told.contains(grown) && told.is_empty() == grown.is_empty(), "{told}");
        }
        let unknown = Side { described: None, ..side(&both) };
        assert!(growth(unknown, side(&both)).changes[0].contains("isn't known any more"));
    }
}
