//! `plugin wrap`: makes a component of a script, without any toolchain.
use crate::{
    args::WrapArgs,
    printing::{complain, say},
};
use quorate_engine::{Error, wrap as wrapped};
use std::{
    fs,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

/// Writes the component. Gives the exit code.
pub(crate) fn wrap(args: &WrapArgs) -> Result<u8, Error> {
    let (name, component, warnings) = wrapped(&args.script)?;
    warnings.iter().for_each(|warning| complain(&format!("warning: {warning}")));
    let to = args.output.clone().unwrap_or_else(|| PathBuf::from(format!("{name}.wasm")));
    let place = |path: &Path| fs::metadata(path).ok().map(|file| (file.dev(), file.ino()));
    if place(&to).is_some_and(|to| place(&args.script) == Some(to)) {
        return Err(Error::usage("the component would take the place of its script")
            .at(to.display())
            .hint("name another file with -o"));
    }
    fs::write(&to, component).map_err(|error| Error::not_started(error).at(to.display()))?;
    say(&format!("{} is the command {name}: quorate plugin add {0}", to.display()));
    Ok(0)
}
