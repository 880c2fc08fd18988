//! The parser of the `--*-password-from` flags.
use clap::{Arg, Command, builder::TypedValueParser, error::ErrorKind};
use quorate_spec::SecretReference;
use std::ffi::OsStr;

/// Parses a reference. Unlike clap's own parsers it does not quote an invalid value, which is
/// likely to be the password.
#[derive(Clone, Copy, Debug)]
pub(super) struct SecretReferenceParser;

impl TypedValueParser for SecretReferenceParser {
    type Value = SecretReference;

    fn parse_ref(
        &self,
        _command: &Command,
        arg: Option<&Arg>,
        value: &OsStr,
    ) -> Result<SecretReference, clap::Error> {
        value.to_str().unwrap_or_default().parse().map_err(|why| {
            let flag = arg.and_then(Arg::get_long).unwrap_or_default();
            clap::Error::raw(ErrorKind::ValueValidation, format!("--{flag}: {why}\n"))
        })
    }
}
