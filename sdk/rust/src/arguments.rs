//! Arguments as a struct that the plugin defines.
use crate::{Args, Argument, ArgumentKind, Failure, Upload, argument};
use std::time::Duration;

/// The arguments of a command or a strategy. Derive it for a struct with a field for each argument.
///
/// A field's name becomes the flag's name, and its doc comment the flag's help. The field's type
/// decides which values the flag takes ([`ArgumentValue`]). A flag is required unless it has a
/// default, or its field is an `Option`, a `Vec` or a `bool`.
///
/// ```
/// use quorate_sdk::{Arguments, ServiceCommand};
/// use std::time::Duration;
///
/// #[derive(Arguments)]
/// struct Restart {
///     /// How to stop and start Cassandra.
///     service: ServiceCommand,
///     /// Skip nodes that run this version.
///     unless_version: Option<String>,
///     /// Fail if the node is not healthy after this time.
///     #[argument(default = "10m")]
///     wait_timeout: Duration,
///     /// Do not drain the node first.
///     #[argument(conflicts = "unless-version")]
///     quick: bool,
/// }
///
/// let flags: Vec<_> = Restart::describe().into_iter().map(|argument| argument.name).collect();
/// assert_eq!(flags, ["service", "unless-version", "wait-timeout", "quick"]);
/// ```
///
/// - `#[argument(file)]`: the host reads a file, whose text becomes the value.
/// - `#[argument(trailing)]`: all words after `--`.
/// - `#[argument(tunable)]`: `quorate set` may change the value, and
///   [`Node::tuned`](crate::Node::tuned) returns the newest.
/// - `#[argument(program)]`: a command line, whose first word `shell` may run.
/// - `#[argument(new_hosts)]`: hosts that are to join the cluster. They become targets.
/// - `#[argument(secret)]`: a password, of which the command gets only a handle, for example for
///   CQL calls.
/// - A field of the type [`Upload`]: a file to send to nodes.
///
/// `#[argument(role = Identifier)]` adds an [`ArgumentRole`](crate::ArgumentRole), and
/// `#[argument(choice = "a", choice = "b")]` lists the only values. `scheduled_default = "…"` is
/// the default in a server's schedules, and `needs_approval` asks for a second operator there.
/// `#[argument(heading = "Tuning", value_name = "DIR")]` lay the flag out in `--help`.
/// `shown_as = "dc"` gives it another spelling there, and `hidden` leaves it out.
pub trait Arguments: Sized {
    /// Describes the arguments for the manifest.
    fn describe() -> Vec<Argument>;
    /// Reads the values that the host has passed.
    ///
    /// # Errors
    /// A value is missing or has another type.
    fn read(args: &Args) -> Result<Self, Failure>;
}

/// Passes the arguments through, for a command that reads them by name.
impl Arguments for Args {
    fn describe() -> Vec<Argument> {
        Vec::new()
    }

    fn read(args: &Args) -> Result<Self, Failure> {
        Ok(args.clone())
    }
}

/// A type that an argument's value can have.
pub trait ArgumentValue: Sized {
    /// Describes a flag that takes this type.
    fn describe(name: &str, help: &str) -> Argument;
    /// Reads the value.
    ///
    /// # Errors
    /// A value is missing or has another type.
    fn read(args: &Args, name: &str) -> Result<Self, Failure>;
}

/// A switch, which is `true` if it is given.
impl ArgumentValue for bool {
    fn describe(name: &str, help: &str) -> Argument {
        argument(name, ArgumentKind::Flag, help)
    }

    fn read(args: &Args, name: &str) -> Result<Self, Failure> {
        args.flag(name)
    }
}

/// Implements [`ArgumentValue`] for lists, whose flags may be repeated.
macro_rules! repeated {
    ($($type:ty, $kind:ident, $read:expr;)*) => {$(
        impl ArgumentValue for Vec<$type> {
            fn describe(name: &str, help: &str) -> Argument {
                Argument { repeated: true, ..argument(name, ArgumentKind::$kind, help) }
            }

            fn read(args: &Args, name: &str) -> Result<Self, Failure> {
                let read: fn(&Args, &str) -> Result<Self, Failure> = $read;
                read(args, name)
            }
        }
    )*};
}

repeated! {
    Upload, Upload, |args, name| args.uploads(name);
    String, Text, |args, name| args.texts(name);
    i64, Integer, |args, name| args.integers(name);
    u64, Integer, |args, name| args.integers(name)?.into_iter().map(|n| whole(n, name)).collect();
    u32, Integer, |args, name| args.integers(name)?.into_iter().map(|n| whole(n, name)).collect();
    Duration, Duration, |args, name| {
        Ok(args.durations_ms(name)?.into_iter().map(Duration::from_millis).collect())
    };
}

/// Implements [`ArgumentValue`] for a required value, and for an `Option` of it.
macro_rules! single {
    ($($type:ty, $kind:ident, $read:expr;)*) => {$(
        impl ArgumentValue for Option<$type> {
            fn describe(name: &str, help: &str) -> Argument {
                argument(name, ArgumentKind::$kind, help)
            }

            fn read(args: &Args, name: &str) -> Result<Self, Failure> {
                let read: fn(&Args, &str) -> Result<Self, Failure> = $read;
                read(args, name)
            }
        }

        impl ArgumentValue for $type {
            fn describe(name: &str, help: &str) -> Argument {
                Argument { required: true, ..argument(name, ArgumentKind::$kind, help) }
            }

            fn read(args: &Args, name: &str) -> Result<Self, Failure> {
                let value = <Option<$type> as ArgumentValue>::read(args, name)?;
                let missing = || Failure::usage(format!("--{name} is missing")).for_argument(name);
                value.ok_or_else(missing)
            }
        }
    )*};
}

single! {
    Upload, Upload, |args, name| args.upload(name);
    String, Text, |args, name| Ok(args.text(name)?.map(ToOwned::to_owned));
    i64, Integer, |args, name| args.integer(name);
    u64, Integer, |args, name| args.integer(name)?.map(|n| whole(n, name)).transpose();
    u32, Integer, |args, name| args.integer(name)?.map(|n| whole(n, name)).transpose();
    Duration, Duration, |args, name| Ok(args.duration_ms(name)?.map(Duration::from_millis));
}

fn whole<T: TryFrom<i64>>(number: i64, name: &str) -> Result<T, Failure> {
    let wrong = |_| Failure::usage(format!("--{name} {number} is out of range")).for_argument(name);
    number.try_into().map_err(wrong)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::args;
    use serde_json::json;

    #[derive(Debug, PartialEq, quorate_sdk_derive::Arguments)]
    struct All {
        /// A text.
        text: String,
        /// Nodes that may be out
        /// together.
        #[argument(default = "3", tunable)]
        at_most: u32,
        /// A time.
        limit: Option<Duration>,
        /// A list.
        #[argument(file, new_hosts)]
        list: Option<String>,
        /// Words.
        #[argument(trailing, program)]
        words: Vec<String>,
        /// A jar.
        jar: Option<Upload>,
        /// Numbers.
        ids: Vec<u32>,
        /// Times.
        pauses: Vec<Duration>,
        /// A flag.
        #[argument(conflicts = "limit")]
        quick: bool,
    }

    #[test]
    fn each_field_becomes_an_argument() {
        let plain = |name: &str, kind, help: &str| argument(name, kind, help);
        let expected = [
            Argument { required: true, ..plain("text", ArgumentKind::Text, "A text") },
            Argument {
                default: Some("3".into()),
                tunable: true,
                ..plain("at-most", ArgumentKind::Integer, "Nodes that may be out together")
            },
            plain("limit", ArgumentKind::Duration, "A time"),
            Argument { new_hosts: true, ..plain("list", ArgumentKind::File, "A list") },
            Argument {
                repeated: true,
                trailing: true,
                program: true,
                ..plain("words", ArgumentKind::Text, "Words")
            },
            plain("jar", ArgumentKind::Upload, "A jar"),
            Argument { repeated: true, ..plain("ids", ArgumentKind::Integer, "Numbers") },
            Argument { repeated: true, ..plain("pauses", ArgumentKind::Duration, "Times") },
            Argument {
                conflicts: vec!["limit".into()],
                ..plain("quick", ArgumentKind::Flag, "A flag")
            },
        ];
        assert_eq!(All::describe(), expected);
    }

    #[test]
    fn attributes_declare_roles_and_choices() {
        #[derive(quorate_sdk_derive::Arguments)]
        struct Declared {
            /// A mode.
            #[argument(choice = "fast", choice = "full", scheduled_default = "fast")]
            mode: String,
            /// A keyspace.
            #[argument(role = Identifier, role = Keyspaces, needs_approval)]
            only: Option<String>,
            /// A service.
            unit: crate::ServiceCommand,
        }
        use crate::ArgumentRole::{Identifier, Keyspaces, Service};
        let [mode, only, unit] = &Declared::describe()[..] else { panic!("three arguments") };
        assert_eq!(mode.choices, ["fast", "full"]);
        assert_eq!(mode.scheduled_default.as_deref(), Some("fast"));
        assert!(only.roles == [Identifier, Keyspaces] && only.needs_approval);
        assert_eq!(unit.roles, [Service]);
        let read =
            Declared::read(&args([("mode", json!("full")), ("unit", json!("sv {verb}"))])).unwrap();
        assert_eq!((read.mode.as_str(), read.only), ("full", None));
        assert_eq!(read.unit.argv("stop"), ["sv", "stop"]);
    }

    #[test]
    fn values_are_read_into_fields() {
        let given = args([
            ("text", json!("x")),
            ("at-most", json!(2)),
            ("limit", json!(1500)),
            ("jar", json!({"name": "a.jar", "sha256": "1f", "size": 7})),
            ("ids", json!([4, 5])),
            ("pauses", json!([0])),
        ]);
        let all = All::read(&given).unwrap();
        assert_eq!((all.ids, all.pauses), (vec![4, 5], vec![Duration::ZERO]));
        assert_eq!((all.text.as_str(), all.at_most, all.quick), ("x", 2, false));
        assert_eq!(all.jar.unwrap().size, 7);
        assert_eq!(all.limit, Some(Duration::from_millis(1500)));
        assert!(all.list.is_none() && all.words.is_empty());
        let missing = All::read(&args([("at-most", json!(2))])).unwrap_err();
        assert_eq!(missing, Failure::usage("--text is missing").for_argument("text"));
        let wrong = All::read(&args([("text", json!("x")), ("at-most", json!(-1))])).unwrap_err();
        assert_eq!(wrong.message, "--at-most -1 is out of range");
    }
}
