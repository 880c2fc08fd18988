//! A node that is a directory: its actions and queries really run, under `sh`.
use quorate_ports::{
    Action, ActionEnd, ActionId, ActionWatch, Answer, Boot, BoxFuture, Exit, JobId, NodeHost,
    Nonce, PastAction, Program, Query, ReadyNode, Stream, Transport, TransportError,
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
pub(crate) fn staged(root: &Path, script: &[u8], input: &[u8]) -> Command {
    let action = root.join("job/n1,main,1,1");
    fs::create_dir_all(&action).unwrap();
    fs::write(action.join("script"), script).unwrap();
    fs::write(action.join("stdin"), input).unwrap();
    let mut command = Command::new("sh");
    command.arg(action.join("script")).stdin(File::open(action.join("stdin")).unwrap());
    command
}

fn run(command: &mut Command) -> Answer {
    let output = command.output().unwrap();
    let exit = Exit::Code(output.status.code().unwrap());
    Answer { exit, stdout: output.stdout, stderr: output.stderr }
}

pub(crate) struct Node {
    pub(crate) root: PathBuf,
    pub(crate) boot: Boot,
    /// Answers everything but actions and queries.
    pub(crate) rest: Arc<dyn Transport>,
}

impl ReadyNode for &Node {
    fn boot(&self) -> &Boot {
        &self.boot
    }

    fn act<'a>(
        self: Box<Self>,
        action: &'a Action,
        watch: &'a dyn ActionWatch,
    ) -> Reply<'a, ActionEnd>
    where
        Self: 'a,
    {
        let Program::Script { text, args, .. } = &action.program else { panic!("no script") };
        let answer = run(staged(&self.root, text, &action.stdin).args(args));
        watch.output(Stream::Stdout, &answer.stdout).unwrap();
        watch.output(Stream::Stderr, &answer.stderr).unwrap();
        Box::pin(ready(Ok(ActionEnd::Exited(answer.exit))))
    }
}

impl Transport for Node {
    fn query<'a>(&'a self, _: &'a NodeHost, query: Query) -> Reply<'a, Answer> {
        Box::pin(ready(Ok(run(Command::new(&query.argv[0]).args(&query.argv[1..])))))
    }

    fn ready<'a>(&'a self, _: &'a NodeHost) -> Reply<'a, Box<dyn ReadyNode + 'a>> {
        Box::pin(ready(Ok(Box::new(self) as Box<dyn ReadyNode + 'a>)))
    }

    fn take_up<'a>(
        &'a self,
        _: &'a NodeHost,
        _: &'a PastAction,
        _: &'a dyn ActionWatch,
    ) -> Reply<'a, ActionEnd> {
        Box::pin(ready(Ok(ActionEnd::Lost("the supervisor was killed".into()))))
    }

    fn end<'a>(&'a self, target: &'a NodeHost, past: &'a PastAction) -> Reply<'a, ()> {
        self.rest.end(target, past)
    }

    fn forget<'a>(&'a self, target: &'a NodeHost, id: &'a ActionId) -> Reply<'a, ()> {
        self.rest.forget(target, id)
    }

    fn forget_job<'a>(
        &'a self,
        target: &'a NodeHost,
        job: &'a JobId,
        nonce: Option<Nonce>,
    ) -> Reply<'a, ()> {
        self.rest.forget_job(target, job, nonce)
    }
}
