//! Runs a command line, program or script on one node.
use quorate_sdk::{
    Args, Argument, ArgumentKind, CommandHelp, Failure, HelpGroup, Host, Impact, Manifest, Node,
    Outcome, PlanContext, PlanDocument, Script, Shell, argument,
};

/// Returns the manifest of `run`.
pub fn manifest() -> Manifest {
    Manifest {
        arguments: vec![
            Argument {
                conflicts: vec!["script".into()],
                value_name: Some("COMMAND".into()),
                ..argument("command", ArgumentKind::Text, "Shell command to run (with sh -c)")
            },
            argument(
                "script",
                ArgumentKind::File,
                "Local script to run; its arguments go after --",
            ),
            argument(
                "interpreter",
                ArgumentKind::Text,
                "Interpreter for --script (default: its #! line)",
            )
            .with_value_name("PROGRAM"),
            Argument {
                repeated: true,
                trailing: true,
                program: true,
                ..argument(
                    "argv",
                    ArgumentKind::Text,
                    "Program and arguments to run without a shell",
                )
            },
        ],
        programs: vec!["sh".into()],
        help: help(),
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest(
            "run",
            env!("CARGO_PKG_VERSION"),
            "Run a command or a script on every node",
            Impact::Down,
        )
    }
}

fn help() -> CommandHelp {
    let examples = [
        "-c prod --impact none -- uptime",
        "-c prod --impact none --all --max-failures 100% --script ./check.sh",
        "-c prod --script ./patch.sh --canary",
    ];
    CommandHelp { shows_impact: true, ..CommandHelp::new(HelpGroup::Nodes, 50, &examples) }
}

/// The program or script to run.
#[derive(Debug, PartialEq)]
enum Invocation<'a> {
    Argv(Vec<String>),
    Script { text: &'a str, interpreter: &'a str, args: Vec<String> },
}

fn parse_invocation(args: &Args) -> Result<Invocation<'_>, Failure> {
    let command = args.text("command")?;
    let script = args.text("script")?;
    let interpreter = args.text("interpreter")?;
    let argv = args.texts("argv")?;
    if interpreter.is_some() && script.is_none() {
        return Err(Failure::usage("--interpreter needs --script").for_argument("interpreter"));
    }
    match (command, script) {
        (Some(_), Some(_)) => Err(Failure::usage("give either --command or --script, not both")),
        (Some(_), None) if !argv.is_empty() => {
            Err(Failure::usage("give either --command or a program after --, not both"))
        }
        (Some(command), None) if command.trim().is_empty() => {
            Err(Failure::usage("--command is empty").for_argument("command"))
        }
        (Some(command), None) => {
            Ok(Invocation::Argv(vec!["sh".into(), "-c".into(), command.into()]))
        }
        (None, Some(text)) if text.trim().is_empty() => Err(Failure::usage("the script is empty")),
        (None, Some(text)) => Ok(Invocation::Script {
            text,
            interpreter: interpreter.unwrap_or_default(),
            args: argv,
        }),
        (None, None) if argv.is_empty() => Err(Failure::usage(
            "nothing to run: give --command 'COMMAND LINE', --script FILE, or -- PROGRAM ARGUMENTS",
        )),
        (None, None) => Ok(Invocation::Argv(argv)),
    }
}

/// Validates the arguments and returns the default plan of one stage.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    parse_invocation(&Args::new(context.arguments.clone()))?;
    Ok(PlanDocument::default())
}

/// Runs the program or script on one node.
///
/// # Errors
/// Code `exit` if it did not end with status 0, or the error that kept it from running.
pub fn run<H: Host + Shell + Script>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let call = match parse_invocation(args)? {
        Invocation::Argv(argv) => node.shell(argv),
        Invocation::Script { text, interpreter: "", args } => node.script(text, args),
        Invocation::Script { text, interpreter, args } => {
            node.script(text, args).interpreter(interpreter)
        }
    };
    // The node's limit is the program's: past it, its processes are ended and not left behind.
    let call = call.timeout_ms(node.context().timeout_ms);
    // The words of the command line are in the job already, and may hold what shouldn't be
    // repeated.
    let finished = call.titled("run").finish()?;
    match finished.succeeded() {
        true => Ok(Outcome::done(finished.exit.to_string())),
        false => Err(Failure::new("exit", finished.describe())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::{
        CallError,
        testing::{Reply, Scripted, args, exit, ok},
    };
    use serde_json::json;

    fn plan_of(args: serde_json::Value) -> Result<PlanDocument, Failure> {
        plan(&PlanContext {
            cluster: "test".into(),
            arguments: serde_json::from_value(args).unwrap(),
            ..Default::default()
        })
    }

    #[test]
    fn a_command_line_goes_to_sh() {
        let host = Scripted::new([("shell sh -c uptime; id", ok())]);
        let end = run(&host.node("UN"), &args([("command", json!("uptime; id"))]));
        assert_eq!(end, Ok(Outcome::done("exit status 0")));
        host.assert_finished();
    }

    #[test]
    fn a_program_runs_as_it_is() {
        let host = Scripted::new([("shell echo $HOME a b", ok())]);
        let end = run(&host.node("UN"), &args([("argv", json!(["echo", "$HOME", "a b"]))]));
        assert_eq!(end, Ok(Outcome::done("exit status 0")));
    }

    #[test]
    fn a_script_gets_its_interpreter_and_arguments() {
        let host = Scripted::new([("script [python3] a b", ok())]);
        let given = args([
            ("script", json!("print(1)")),
            ("interpreter", json!("python3")),
            ("argv", json!(["a", "b"])),
        ]);
        run(&host.node("DN"), &given).unwrap();
        host.assert_finished();
    }

    #[test]
    fn nonzero_exit_reports_last_stderr_line() {
        let host = Scripted::new([("shell false", exit(3, "one\nno such file\n"))]);
        let end = run(&host.node("UN"), &args([("argv", json!(["false"]))]));
        assert_eq!(end, Err(Failure::new("exit", "exit status 3: no such file")));
    }

    #[test]
    fn lost_action_keeps_its_code() {
        let lost = Reply::Error(CallError::lost("the node rebooted"));
        let host = Scripted::new([("shell true", lost)]);
        let failure = run(&host.node("UN"), &args([("argv", json!(["true"]))])).unwrap_err();
        assert_eq!(failure.code, "lost");
        assert!(failure.message.ends_with("the node rebooted"), "{failure}");
    }

    #[test]
    fn node_timeout_limits_the_program() {
        let host = Scripted::new([("shell true", ok())]);
        let node = host.node("UN");
        let mut context = node.context().clone();
        context.timeout_ms = Some(5_000);
        let node = Node::new(host.clone(), node.facts().clone(), context);
        run(&node, &args([("argv", json!(["true"]))])).unwrap();
        assert_eq!(host.requests()[0].options.timeout_ms, Some(5_000));
    }

    #[test]
    fn plan_requires_exactly_one_thing_to_run() {
        for wrong in [
            json!({}),
            json!({"command": " "}),
            json!({"script": ""}),
            json!({"command": "a", "argv": ["b"]}),
            json!({"command": "a", "script": "b"}),
            json!({"command": "a", "interpreter": "sh"}),
        ] {
            let failure = plan_of(wrong.clone()).unwrap_err();
            assert_eq!(failure.code, "usage", "{wrong}");
        }
        assert_eq!(plan_of(json!({"command": "a"})), Ok(PlanDocument::default()));
    }
}
