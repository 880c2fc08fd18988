//! A command's `secret` arguments. The spec holds a reference, the component gets a handle, and
//! only the job's process has the value.
use super::store_key;
use crate::{
    Caller, EngineError,
    access::{open_adapters::blocking, passwords},
};
use quorate_contract::{Argument, ArgumentRole, DEFAULT_PASSWORD, Manifest, RANDOM_PASSWORD};
use quorate_ports::{CallError, Secret, StoreError};
use quorate_runner::SecretValues;
use quorate_spec::{ArgumentValue, SecretReference, Spec, split_at_secret_handle};
use quorate_store::new_nonce;
use std::collections::BTreeMap;
use zeroize::Zeroizing;

/// Returns the value that the component gets.
pub(crate) fn handle(argument: &Argument) -> String {
    format!("{{quorate:secret:{}}}", argument.name)
}

/// Parses the text of a secret argument. The error does not quote it.
pub(crate) fn parse_reference(
    argument: &Argument,
    text: &str,
) -> Result<SecretReference, EngineError> {
    text.parse().map_err(|why| {
        EngineError::usage(format!("--{}: {why}", argument.name)).for_argument(&argument.name)
    })
}

/// Returns the secret arguments that the spec gives.
fn references<'a>(
    manifest: &'a Manifest,
    spec: &Spec,
) -> Result<Vec<(&'a Argument, SecretReference)>, EngineError> {
    let given = |argument: &'a Argument| {
        let ArgumentValue::Texts(texts) = spec.arguments.get(&argument.name)? else { return None };
        Some(parse_reference(argument, texts.first()?).map(|reference| (argument, reference)))
    };
    manifest.arguments.iter().filter(|argument| argument.secret).filter_map(given).collect()
}

/// Makes the paths absolute, so that `continue` finds the files from any directory.
pub(crate) fn make_absolute(manifest: &Manifest, spec: &mut Spec) -> Result<(), EngineError> {
    for (argument, mut reference) in references(manifest, spec)? {
        if let Some(path) = reference.path_mut() {
            *path = std::path::absolute(&path).map_err(EngineError::usage)?;
        }
        let value = ArgumentValue::Texts(vec![reference.to_string()]);
        spec.arguments.insert(argument.name.clone(), value);
    }
    Ok(())
}

/// The values of a job's secret arguments, by handle. All are UTF-8.
#[derive(Clone, Default)]
pub(crate) struct JobSecrets(BTreeMap<String, Secret>);

impl JobSecrets {
    /// Reads each secret, unless this request or the process before it has done so.
    pub(crate) fn read(
        caller: &Caller,
        manifest: &Manifest,
        spec: &Spec,
    ) -> Result<Self, EngineError> {
        let mut secrets = Self::default();
        for (argument, reference) in references(manifest, spec)? {
            let known = caller.handover.argument_secret(&argument.name);
            let mut value =
                known.map_or_else(|| blocking(|| read_value(&argument.name, &reference)), Ok)?;
            if argument.roles.contains(&ArgumentRole::StoreKey) {
                value = store_key::normalize(&value).map_err(|why| {
                    EngineError::not_started(format!("--{}: {why}", argument.name))
                        .for_argument(&argument.name)
                        .hint("for a new store, make a key with `openssl rand -hex 32`")
                })?;
            }
            caller.handover.set_argument_secret(&argument.name, &value);
            secrets.0.insert(handle(argument), value);
        }
        Ok(secrets)
    }

    /// Returns the values for the runner.
    pub(crate) fn values(&self) -> SecretValues {
        SecretValues(self.0.clone())
    }

    /// Returns the password behind a handle.
    pub(crate) fn password(&self, handle: &str) -> Result<Secret, CallError> {
        match handle {
            DEFAULT_PASSWORD => Ok(Secret::new("cassandra")),
            RANDOM_PASSWORD => random_password().map_err(|error| CallError::Other {
                code: "cql".into(),
                message: format!("cannot make a random password: {error}"),
            }),
            _ => self.0.get(handle).cloned().ok_or_else(|| {
                CallError::Invalid(format!("{handle:?} is not the handle of a given argument"))
            }),
        }
    }

    /// Returns a checked statement with its handle, if it has one, replaced by a string literal.
    pub(crate) fn fill_in(&self, statement: &str) -> Result<Zeroizing<String>, CallError> {
        let Some([before, handle, after]) = split_at_secret_handle(statement) else {
            return Ok(Zeroizing::new(statement.into()));
        };
        let password = self.password(handle)?;
        let escaped =
            Zeroizing::new(String::from_utf8_lossy(password.expose()).replace('\'', "''"));
        Ok(Zeroizing::new([before, "'", &escaped, "'", after].concat()))
    }
}

fn read_value(name: &str, reference: &SecretReference) -> Result<Secret, EngineError> {
    if let SecretReference::File(path) = reference
        && path.metadata().is_ok_and(|found| !found.is_file())
    {
        let what = format!("--{name}: {} is not a regular file", path.display());
        return Err(EngineError::not_started(what)
            .for_argument(name)
            .hint("`quorate continue` must read it again; instead of a pipe, use exec:COMMAND"));
    }
    let value = passwords::read_reference(&format!("--{name}"), reference)
        .map_err(|error| error.for_argument(name))?;
    match std::str::from_utf8(value.expose()).is_ok_and(|text| !text.contains('\0')) {
        true => Ok(value),
        false => Err(EngineError::not_started(format!("--{name}: the password is not UTF-8 text"))
            .for_argument(name)),
    }
}

/// Returns 128 random bits, with the kinds of characters that a password policy may demand.
fn random_password() -> Result<Secret, StoreError> {
    Ok(Secret::new(format!("Qr-{:016x}-{:016X}", new_nonce()?.0, new_nonce()?.0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn handle_becomes_one_string_literal() {
        let secrets = JobSecrets([("{quorate:secret:a}".into(), Secret::new("x' AND 'ä"))].into());
        assert_eq!(*secrets.fill_in("= {quorate:secret:a};").unwrap(), "= 'x'' AND ''ä';");
        assert!(secrets.fill_in("= {quorate:secret:b}").is_err());
        assert_ne!(secrets.password(RANDOM_PASSWORD), secrets.password(RANDOM_PASSWORD));
    }

    #[test]
    fn refuses_pipe_and_binary_password() {
        for (reference, why) in
            [("file:/dev/null", "not a regular file"), (r"exec:printf '\377'", "not UTF-8")]
        {
            let error = read_value("a", &reference.parse().unwrap()).unwrap_err();
            assert!(error.message.contains(why), "{error}");
        }
    }
}
