//! Shortens the help of the commands that also take flags of `repair`, and maybe of `grow`.
use super::flag_table::name_list;
use clap::Arg;

/// The start of the description of a flag that comes from `repair`.
const REPAIR_PREFIX: &str = "Repair: ";

const INSTALL_FLAGS: [&str; 9] = [
    "install",
    "install-script",
    "tarball",
    "tarball-url",
    "sha256",
    "link",
    "fetch-script",
    "config-script",
    "keep-config",
];

/// Removes those flags from `own`, the flags of `verb`, and returns the lines that name them.
pub(super) fn take_borrowed_flags(verb: &str, own: &mut Vec<&Arg>, width: usize) -> String {
    // A page cannot refer to itself, and on members the same flags install another release.
    let prepares_hosts =
        verb != "grow" && own.iter().any(|arg| arg.get_long() == Some("new-hosts"));
    let mut take = |command: &str, is_borrowed: fn(&Arg) -> bool| {
        let names = own.extract_if(.., |arg| is_borrowed(arg)).filter_map(Arg::get_long);
        let names: Vec<String> = names.map(|name| format!("--{name}")).collect();
        let heading = format!("As in `quorate {command} --help`");
        (!names.is_empty()).then(|| name_list(&heading, &names, width))
    };
    let repairs =
        |arg: &Arg| arg.get_help().is_some_and(|it| it.to_string().starts_with(REPAIR_PREFIX));
    let Some(repair) = take("repair", repairs) else { return String::new() };
    let install = prepares_hosts
        .then(|| take("grow", |arg| arg.get_long().is_some_and(|it| INSTALL_FLAGS.contains(&it))))
        .flatten();
    format!("\n{}{repair}", install.unwrap_or_default())
}
