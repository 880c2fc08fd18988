//! Remembers that a decommission skips ranges. Finding that out deletes the evidence, so a retry or
//! another job would follow that decommission to its end, and then delete the node's data.
use crate::leave::{FirstCall, SKIPS_RANGES};
use quorate_sdk::{Failure, Host, Node, OnLost, Script};

/// Takes a verb and the node's address, and prints the marker's path if the marker exists.
const SCRIPT: &str = r#"#!/bin/sh
set -eu
file=$HOME/.quorate-skips-ranges,$2
case $1 in
set) : >"$file" && sync "$file" ;;
clear) rm -f "$file" ;;
esac
[ ! -e "$file" ] || printf '%s\n' "$file"
"#;

/// Records the result of the check, and refuses to follow a decommission that has a marker.
pub(crate) fn apply(
    node: &Node<impl Host + Script>,
    checked: Result<FirstCall, Failure>,
) -> Result<FirstCall, Failure> {
    let run = |verb: &str| {
        let call = node.script(SCRIPT, [verb, node.facts().address.as_str()]);
        let call = call.titled("checking the marker of an earlier decommission");
        call.on_lost(OnLost::Again).internal().check().map(|end| end.stdout.last_line())
    };
    match checked {
        Ok(FirstCall::Begin) => run("clear").map(|_| FirstCall::Begin),
        Ok(FirstCall::Follow) => run("read")?.map_or(Ok(FirstCall::Follow), |path| {
            let message = format!(
                "this decommission skips the ranges of an earlier, aborted one. If the node is \
                 still in the ring, restart its Cassandra and retry. If it has left, it may have \
                 the only copy of some rows: load its tables with sstableloader, remove {path}, \
                 and retry"
            );
            Err(Failure::new(SKIPS_RANGES, message))
        }),
        Err(failure) if failure.code == SKIPS_RANGES => {
            run("set").map_err(|unmarked| unmarked.because(&failure))?;
            Err(failure)
        }
        Err(failure) => Err(failure),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Scripted, ok, printed};

    #[test]
    fn refusal_holds_until_a_new_decommission() {
        let host = Scripted::new([
            ("script [] set 192.0.2.1", printed("/m")),
            ("script [] read 192.0.2.1", printed("/m")),
            ("script [] clear 192.0.2.1", ok()),
            ("script [] read 192.0.2.1", ok()),
        ]);
        let node = host.node("UL");
        assert!(apply(&node, Err(Failure::new(SKIPS_RANGES, "no"))).is_err());
        assert!(apply(&node, Ok(FirstCall::Follow)).unwrap_err().message.contains("remove /m"));
        assert_eq!(apply(&node, Ok(FirstCall::Begin)), Ok(FirstCall::Begin));
        assert_eq!(apply(&node, Ok(FirstCall::Follow)), Ok(FirstCall::Follow));
        host.assert_finished();
    }
}
