//! The flags of `restore --stream`.
use quorate_sdk::{Args, Failure};

/// The flags of `--stream`.
pub(crate) struct StreamOptions<'a> {
    pub(crate) has_roles: bool,
    pub(crate) source_dc: Option<&'a str>,
    pub(crate) loader: Option<&'a str>,
}

impl<'a> StreamOptions<'a> {
    /// Returns `None` without `--stream`.
    pub(crate) fn read(args: &'a Args) -> Result<Option<Self>, Failure> {
        let options = Self {
            has_roles: args.flag("roles")?,
            source_dc: args.text("source-dc")?,
            loader: args.text("loader")?,
        };
        if options.loader.is_some_and(|name| !["sstableloader", "jmx"].contains(&name)) {
            return Err(
                Failure::usage("--loader must be sstableloader or jmx").for_argument("loader")
            );
        }
        let has_any = options.has_roles || options.source_dc.is_some();
        match args.flag("stream")? {
            true => Ok(Some(options)),
            false if has_any => Err(Failure::usage("--roles and --source-dc need --stream")),
            false => Ok(None),
        }
    }
}
