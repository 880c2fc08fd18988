//! A node that is a directory: its actions and queries really run, under `sh`.
use quorate_ports::{
    Action, ActionEnd, ActionId, ActionListener, BootId, BoxFuture, Exit, JobId, NodeHost, Nonce,
    OutputStream, PastAction, Program, Query, QueryOutput, ReadyNode, Transport, TransportError,
};
use std::{
    fs::{self, File},
    future::ready,
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
};

type Reply<'a, T> = BoxFuture<'a, Result<T, TransportError>>;

/// A script as its supervisor would start it.
pub(crate) fn script_command(root: &Path, script: &[u8], input: &[u8]) -> Command {
    let action = root.join("job/n1,main,1,1");
    fs::create_dir_all(&action).unwrap();
    fs::write(action.join("script"), script).unwrap();
    fs::write(action.join("stdin"), input).unwrap();
    let mut command = Command::new("sh");
    command.arg(action.join("script")).stdin(File::open(action.join("stdin")).unwrap());
    command
}

fn run(command: &mut Command) -> QueryOutput {
    let output = command.output().unwrap();
    let exit = Exit::Code(output.status.code().unwrap());
    QueryOutput { exit, stdout: output.stdout, stderr: output.stderr }
}

pub(crate) struct DirectoryNode {
    pub(crate) root: PathBuf,
    pub(crate) boot: BootId,
    /// Answers everything but actions and queries.
    pub(crate) rest: Arc<dyn Transport>,
}

impl ReadyNode for &DirectoryNode {
    fn boot(&self) -> &BootId {
        &self.boot
    }

    fn run_action<'a>(
        self: Box<Self>,
        action: &'a Action,
        watch: &'a dyn ActionListener,
    ) -> Reply<'a, ActionEnd>
    where
        Self: 'a,
    {
        let Program::Script { text, args, .. } = &action.program else { panic!("no script") };
        let answer = run(script_command(&self.root, text, &action.stdin).args(args));
        watch.on_output(OutputStream::Stdout, &answer.stdout).unwrap();
        watch.on_output(OutputStream::Stderr, &answer.stderr).unwrap();
        Box::pin(ready(Ok(ActionEnd::Exited(answer.exit))))
    }
}

impl Transport for DirectoryNode {
    fn query<'a>(&'a self, _: &'a NodeHost, query: Query) -> Reply<'a, QueryOutput> {
        Box::pin(ready(Ok(run(Command::new(&query.argv[0]).args(&query.argv[1..])))))
    }

    fn prepare_action<'a>(&'a self, _: &'a NodeHost) -> Reply<'a, Box<dyn ReadyNode + 'a>> {
        Box::pin(ready(Ok(Box::new(self) as Box<dyn ReadyNode + 'a>)))
    }

    fn reattach<'a>(
        &'a self,
        _: &'a NodeHost,
        _: &'a PastAction,
        _: &'a dyn ActionListener,
    ) -> Reply<'a, ActionEnd> {
        Box::pin(ready(Ok(ActionEnd::Lost("the supervisor was killed".into()))))
    }

    fn kill_action<'a>(&'a self, target: &'a NodeHost, past: &'a PastAction) -> Reply<'a, ()> {
        self.rest.kill_action(target, past)
    }

    fn remove_action<'a>(&'a self, target: &'a NodeHost, id: &'a ActionId) -> Reply<'a, ()> {
        self.rest.remove_action(target, id)
    }

    fn remove_job<'a>(
        &'a self,
        target: &'a NodeHost,
        job: &'a JobId,
        nonce: Option<Nonce>,
    ) -> Reply<'a, ()> {
        self.rest.remove_job(target, job, nonce)
    }
}
