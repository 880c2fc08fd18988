//! A node that is a directory: its actions and queries really run, under `sh`.
use quorate_ports::{
    Action, ActionEnd, ActionId, ActionListener, BootId, BoxFuture, Exit, JobId, NodeHost, Nonce,
    OutputStream, PastAction, PrivateFile, Program, Query, QueryOutput, ReadyNode, Transport,
    TransportError, TransportErrorKind,
};
use std::{
    fs::{self, File},
    future::ready,
    path::{Path, PathBuf},
    process::Command,
    sync::{Arc, Mutex},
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
    /// The queries that were sent, each with its node's key.
    pub(crate) queries: Mutex<Vec<(String, Query)>>,
    /// Each of the next queries fails with one of these.
    pub(crate) faults: Mutex<Vec<TransportErrorKind>>,
}

impl DirectoryNode {
    pub(crate) fn new(root: &Path, rest: Arc<dyn Transport>) -> Arc<Self> {
        let (queries, faults) = Default::default();
        Arc::new(Self { root: root.into(), boot: BootId("b1".into()), rest, queries, faults })
    }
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
        let answer = run(script_command(&self.root, text, &action.stdin)
            .args(args)
            .envs(action.env.clone()));
        watch.on_output(OutputStream::Stdout, &answer.stdout).unwrap();
        watch.on_output(OutputStream::Stderr, &answer.stderr).unwrap();
        Box::pin(ready(Ok(ActionEnd::Exited(answer.exit))))
    }
}

impl Transport for DirectoryNode {
    fn query<'a>(&'a self, target: &'a NodeHost, query: Query) -> Reply<'a, QueryOutput> {
        self.queries.lock().unwrap().push((target.key.0.clone(), query.clone()));
        if let Some(kind) = self.faults.lock().unwrap().pop() {
            let (host, message, hint) = (target.host.clone(), "fault".into(), String::new());
            return Box::pin(ready(Err(TransportError { host, kind, message, hint })));
        }
        for file in &query.private_files {
            fs::write(self.root.join(file.name), file.bytes.expose()).unwrap();
        }
        let args = query.argv[1..].iter().map(|word| {
            let file = PrivateFile::find_by_placeholder(&query.private_files, word);
            file.map_or(word.into(), |file| self.root.join(file.name))
        });
        Box::pin(ready(Ok(run(Command::new(&query.argv[0]).args(args)))))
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
