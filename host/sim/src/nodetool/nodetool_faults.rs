//! A nodetool that is broken.

/// How a node's nodetool can be broken. `Refuses` and `Hangs` are faults of Cassandra, which a
/// read over JMX meets too. The others are faults of the program alone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodetoolFault {
    /// Every call ends with this exit status and prints this on stderr.
    Fails {
        /// The exit status.
        code: u8,
        /// What is printed.
        stderr: String,
    },
    /// One command ends with this exit status and prints this on stderr, without having done
    /// anything; the others work.
    Refuses {
        /// The command: `drain`.
        command: String,
        /// The exit status.
        code: u8,
        /// What is printed.
        stderr: String,
    },
    /// Exit status 0 and lines that mean nothing, some of them not even UTF-8.
    Garbage,
    /// Exit status 0 and no output.
    Silent,
    /// Without `-p`, it connects to port 7399, the Cassandra of this other node. Calls are still
    /// recorded on the node that makes them.
    Reaches(usize),
    /// It never ends.
    Hangs,
    /// There is no such program on the node's PATH.
    MissingFromPath,
    /// Exit status 0 and this many bytes of output.
    Huge {
        /// How many.
        bytes: usize,
    },
}
