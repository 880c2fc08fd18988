//! The variables of the environment in which a script finds the values of its arguments.
use crate::{Problem, argument::Given};
use alloc::{format, string::String, vec::Vec};

/// A variable, and who sets it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Variable {
    /// Its name in the environment.
    pub name: String,
    /// The arguments that set it, of which one at most is given: a script may have several options
    /// for one thing.
    pub arguments: Vec<String>,
    /// Its value where none of several is given. That of a single argument is in the manifest.
    default: Option<String>,
}

impl Variable {
    /// Its value, where `given` tells the value of each argument. Every variable is set: one
    /// without a value is empty, and not what the node's environment has by that name.
    ///
    /// # Errors
    /// Those of `given`.
    pub fn value<'a, E>(
        &'a self,
        mut given: impl FnMut(&str) -> Result<Option<&'a str>, E>,
    ) -> Result<&'a str, E> {
        for argument in &self.arguments {
            if let Some(value) = given(argument)? {
                return Ok(value);
            }
        }
        Ok(self.default.as_deref().unwrap_or_default())
    }
}

/// The variables of these arguments. Those that set the same one exclude each other from here on.
pub(crate) fn of(arguments: &mut [Given]) -> Result<Vec<Variable>, Problem> {
    let mut variables: Vec<Variable> = Vec::new();
    for at in 0..arguments.len() {
        let (before, rest) = arguments.split_at_mut(at);
        let argument = &mut rest[0];
        let name = argument.shown.name.clone();
        if let Some(other) = before.iter().find(|other| other.shown.name == name) {
            let what = format!("--{name} is already defined in line {}", other.line);
            return Err(Problem::at(argument.line, what));
        }
        let same = |variable: &&mut Variable| variable.name == argument.variable;
        let Some(variable) = variables.iter_mut().find(same) else {
            let arguments = [name].into();
            variables.push(Variable { name: argument.variable.clone(), arguments, default: None });
            continue;
        };
        for other in before.iter_mut().filter(|other| other.variable == argument.variable) {
            if other.shown.required || argument.shown.required {
                let what = format!(
                    "{} is also set by --{} in line {}, so neither option can be required",
                    argument.variable, other.shown.name, other.line
                );
                return Err(Problem::at(argument.line, what));
            }
            // That of the first counts, in cstar too.
            variable.default = other.shown.default.take().or(variable.default.take());
            other.shown.conflicts.push(name.clone());
            argument.shown.conflicts.push(other.shown.name.clone());
        }
        argument.shown.default = None;
        variable.arguments.push(name);
    }
    Ok(variables)
}
