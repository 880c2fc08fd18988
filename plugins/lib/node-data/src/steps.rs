//! Scripts that work in data directories.
use quorate_sdk::{Call, Failure, Host, Node, OnLost, Script};

const PRELUDE: &str = concat!(
    include_str!("prelude.sh"),
    include_str!("progress.sh"),
    include_str!("../../lifecycle/src/volumes.sh"),
    include_str!("../../lifecycle/src/near_names.sh")
);

/// The shell functions that compare SSTables with Cassandra's checksums. They write to `$work`.
pub const CHECK_SSTABLES_SCRIPT: &str = concat!(
    include_str!("check_sstables.sh"),
    "checker='",
    include_str!("check_sstables.py"),
    "'\n"
);

/// Calls the shell function `name` of a script, with the functions of `prelude.sh` at hand. The
/// function must be safe to run twice, since a step that is lost runs again. It must not stop
/// Cassandra, since the prelude declares the impact `load`.
pub fn step<'a, H: Host + Script>(
    node: &'a Node<H>,
    script: &str,
    name: &str,
    arguments: &[String],
) -> Call<'a> {
    let text = [PRELUDE, script, "\"$@\"\n"].concat();
    let words = [name].into_iter().chain(arguments.iter().map(String::as_str));
    node.script(text, words).titled(name.replace('_', " ")).on_lost(OnLost::Again)
}

/// What a call prints for the command alone. A call that is lost runs again.
///
/// # Errors
/// The call failed, or printed more than the host hands over.
pub fn answer(call: Call<'_>) -> Result<String, Failure> {
    call.internal().on_lost(OnLost::Again).check()?.stdout.text()
}
