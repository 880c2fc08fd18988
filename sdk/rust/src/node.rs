//! The node that a command runs on.
use crate::{
    Args, CallError, Condition, Failure, Finished, Host, Level, NodeFacts, Nodetool, OnLost,
    PeerScript, Request, ResultNote, RunContext, Script, Shell, Tunables, WaitResult,
};
use core::{cell::RefCell, mem};
use std::rc::Rc;

/// The current node, and through it everything that the host does for it.
#[derive(Clone, Debug)]
pub struct Node<H> {
    host: H,
    facts: NodeFacts,
    context: RunContext,
    never_run: NeverRun,
    notes: Rc<RefCell<Vec<ResultNote>>>,
}

/// Titles of the actions that were made and dropped without being run.
type NeverRun = Rc<RefCell<Vec<String>>>;

impl<H: Host> Node<H> {
    /// A node as the host hands it over; commands get theirs ready-made.
    pub fn new(host: H, facts: NodeFacts, context: RunContext) -> Self {
        Self { host, facts, context, never_run: NeverRun::default(), notes: Rc::default() }
    }

    /// The end of a run asks for it, since a run mustn't tell that it did its work where it didn't:
    /// `let _ = node.nodetool(["drain"]);` does nothing, and the compiler doesn't warn of it.
    ///
    /// # Errors
    /// An action was made and never run.
    pub fn check_calls(&self) -> Result<(), Failure> {
        match self.never_run.borrow().first() {
            Some(title) => {
                Err(Failure::new("exception", format!("{title} was never run: add .check()")))
            }
            None => Ok(()),
        }
    }

    fn call<'a>(&'a self, text: String, act: Act<'a>) -> Call<'a> {
        let title = Title { text, is_run: false, never_run: Rc::clone(&self.never_run) };
        Call { title, request: Request::default(), act }
    }

    /// The node as it was when the run began.
    pub fn facts(&self) -> &NodeFacts {
        &self.facts
    }

    /// The job, the stage, the attempt and the node's time limit.
    pub fn context(&self) -> &RunContext {
        &self.context
    }

    /// What is granted to every command: topology, time, chance.
    pub fn host(&self) -> &H {
        &self.host
    }

    /// What the node does now, in a short phrase: the board shows the newest.
    pub fn progress(&self, text: &str) {
        self.host.progress(text, 0, 0);
    }

    /// The same with how far it is: `done` of `total`, in whatever unit.
    pub fn progress_of(&self, text: &str, done: u64, total: u64) {
        self.host.progress(text, done, total);
    }

    /// A line for the person who watches.
    pub fn info(&self, text: &str) {
        self.host.log(Level::Info, text);
    }

    /// A marked line for the person who watches.
    pub fn warn(&self, text: &str) {
        self.host.log(Level::Warn, text);
    }

    /// Adds a note to the job's last line. It has no effect if this run fails.
    pub fn note(&self, note: ResultNote) {
        self.notes.borrow_mut().push(note);
    }

    /// Returns the notes that this run has added.
    pub fn notes(&self) -> Vec<ResultNote> {
        self.notes.borrow().clone()
    }

    /// Sleeps; costs nothing and survives a crash of the host.
    pub fn sleep_ms(&self, duration_ms: u64) {
        self.host.sleep_ms(duration_ms);
    }

    /// This node's facts, read anew.
    ///
    /// # Errors
    /// The node couldn't be asked.
    pub fn refresh(&self) -> Result<NodeFacts, Failure> {
        let facts = self.host.refresh(&self.facts.key);
        facts.map_err(|error| Failure::from(error).because("refresh"))
    }

    /// Waits until a condition of this node holds: `node.wait(Healthy, None)`.
    ///
    /// # Errors
    /// The limit passed (code `timed-out`), or the node can't be watched.
    pub fn wait(
        &self,
        condition: impl Into<Condition>,
        timeout_ms: Option<u64>,
    ) -> Result<WaitResult, Failure> {
        let condition = condition.into();
        self.host.wait(&condition, timeout_ms).map_err(|error| {
            Failure::from(error).because(format_args!("waiting until {condition}"))
        })
    }

    /// The command's arguments as they are now, with what `quorate set` has changed.
    ///
    /// # Errors
    /// The host couldn't say.
    pub fn tuned(&self) -> Result<Args, Failure>
    where
        H: Tunables,
    {
        let mut arguments = self.context.arguments.clone();
        arguments.extend(self.host.changed()?);
        Ok(Args::new(arguments))
    }

    /// nodetool with these arguments; the host adds path, host, port and credentials.
    pub fn nodetool<S: Into<String>>(&self, args: impl IntoIterator<Item = S>) -> Call<'_>
    where
        H: Nodetool,
    {
        let args: Vec<String> = args.into_iter().map(Into::into).collect();
        let title = format!("nodetool {}", args.join(" "));
        let act = move |request: &Request| match request.stdin.is_empty() {
            true => self.host.run_nodetool(&args, request),
            false => Err(CallError::new("invalid", "nodetool does not accept standard input")),
        };
        self.call(title, Box::new(act))
    }

    /// A program with its arguments; no shell splits or expands them.
    pub fn shell<S: Into<String>>(&self, argv: impl IntoIterator<Item = S>) -> Call<'_>
    where
        H: Shell,
    {
        let argv: Vec<String> = argv.into_iter().map(Into::into).collect();
        self.call(argv.join(" "), Box::new(move |request| self.host.run_shell(&argv, request)))
    }

    /// A script of the command's own text, in whatever encoding it is. Its own first line says what
    /// runs it, else `sh` does; or [`Call::interpreter`] does.
    pub fn script<S: Into<String>>(
        &self,
        text: impl Into<Vec<u8>>,
        args: impl IntoIterator<Item = S>,
    ) -> Call<'_>
    where
        H: Script,
    {
        let text = text.into();
        let args: Vec<String> = args.into_iter().map(Into::into).collect();
        let act = move |request: &Request| self.host.run_script(&text, &args, request);
        self.call("script".into(), Box::new(act))
    }

    /// Prepares a script for the target with the key `node`, like [`Node::script`].
    ///
    /// The script must only read: it does not wait for that node's turn, and may run again after a
    /// crash. Its output is journalled, so it must not print secrets.
    pub fn peer_script<S: Into<String>>(
        &self,
        node: &str,
        text: impl Into<Vec<u8>>,
        args: impl IntoIterator<Item = S>,
    ) -> Call<'_>
    where
        H: PeerScript,
    {
        let title = format!("script on {node}");
        let (node, text) = (node.to_owned(), text.into());
        let args: Vec<String> = args.into_iter().map(Into::into).collect();
        let act = move |request: &Request| match request.stdin.is_empty() {
            true => self.host.query_peer(&node, &text, &args, request),
            false => Err(CallError::new("invalid", "peer-script does not accept standard input")),
        };
        self.call(title, Box::new(act))
    }
}

/// Runs an action. A closure, so that only a component that makes one of it imports its interface.
type Act<'a> = Box<dyn FnOnce(&Request) -> Result<Finished, CallError> + 'a>;

/// What an action is called, which is kept where it is dropped without being run.
struct Title {
    text: String,
    is_run: bool,
    never_run: NeverRun,
}

impl Drop for Title {
    fn drop(&mut self) {
        if !self.is_run {
            self.never_run.borrow_mut().push(mem::take(&mut self.text));
        }
    }
}

/// An action that runs when it is asked for its end. A run that drops one before fails at its end.
#[must_use = "nothing runs before `check` or `finish`"]
pub struct Call<'a> {
    title: Title,
    request: Request,
    act: Act<'a>,
}

impl Call<'_> {
    /// Replaces what its failures call it; the whole command line otherwise.
    pub fn titled(mut self, title: impl Into<String>) -> Self {
        self.title.text = title.into();
        self
    }

    /// Gives it standard input.
    pub fn stdin(mut self, bytes: impl Into<Vec<u8>>) -> Self {
        self.request.stdin = bytes.into();
        self
    }

    /// Adds a variable to its environment.
    pub fn env(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.request.options.env.insert(name.into(), value.into());
        self
    }

    /// Sets a variable to a secret. `handle` is the value of a `secret` argument. Needs
    /// [`Permission::RemoteSecrets`](crate::Permission::RemoteSecrets).
    pub fn secret_env(mut self, name: impl Into<String>, handle: impl Into<String>) -> Self {
        self.request.options.secret_env.insert(name.into(), handle.into());
        self
    }

    /// Sends a secret as the first line of standard input. See [`Call::secret_env`].
    pub fn secret_stdin(mut self, handle: impl Into<String>) -> Self {
        self.request.options.secret_stdin = Some(handle.into());
        self
    }

    /// Limits its time in milliseconds.
    pub fn timeout_ms(mut self, timeout_ms: Option<u64>) -> Self {
        self.request.options.timeout_ms = timeout_ms;
        self
    }

    /// Says what to do when it is lost.
    pub fn on_lost(mut self, on_lost: OnLost) -> Self {
        self.request.options.on_lost = on_lost;
        self
    }

    /// Says what runs a script, where its own first line shouldn't decide.
    pub fn interpreter(mut self, program: impl Into<String>) -> Self {
        self.request.options.interpreter = Some(program.into());
        self
    }

    /// Keeps what it prints from people: it is for the command alone.
    pub fn internal(mut self) -> Self {
        self.request.options.internal = true;
        self
    }

    /// Runs it to its end, whatever its exit.
    ///
    /// # Errors
    /// It didn't come about, or its end isn't known.
    pub fn finish(mut self) -> Result<Finished, Failure> {
        self.title.is_run = true;
        let title = mem::take(&mut self.title.text);
        let finished = (self.act)(&self.request);
        finished.map_err(|error| Failure::from(error).because(title))
    }

    /// Runs it to its end, which must be exit status 0.
    ///
    /// # Errors
    /// Another exit (code `exit`, with the last line of stderr), and those of [`Call::finish`].
    pub fn check(self) -> Result<Finished, Failure> {
        let title = self.title.text.clone();
        succeeded(title, self.finish()?)
    }
}

fn succeeded(title: String, finished: Finished) -> Result<Finished, Failure> {
    if finished.succeeded() {
        Ok(finished)
    } else {
        Err(Failure::new("exit", finished.describe()).because(title))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Scripted, exit, ok};

    #[test]
    fn peer_script_names_peer_and_rejects_stdin() {
        let host = Scripted::new([("peer-script n2 [] a", exit(3, "no"))]);
        let node = host.node("UN");
        let failed = node.peer_script("n2", "true", ["a"]).check().unwrap_err();
        assert!(failed.message.starts_with("script on n2: "), "{failed:?}");
        let refused = node.peer_script("n2", "cat", ["a"]).stdin("x").check().unwrap_err();
        assert_eq!(refused.code, "invalid");
    }

    #[test]
    fn an_action_that_is_dropped_was_never_run() {
        let host = Scripted::new([("nodetool drain", ok()), ("shell a", exit(1, ""))]);
        let node = host.node("UN");
        node.nodetool(["drain"]).timeout_ms(Some(5)).check().unwrap();
        node.shell(["a"]).check().unwrap_err();
        assert_eq!(node.check_calls(), Ok(()));
        let _ = node.nodetool(["clearsnapshot", "--all"]).timeout_ms(Some(5));
        let message = "nodetool clearsnapshot --all was never run: add .check()";
        assert_eq!(node.clone().check_calls(), Err(Failure::new("exception", message)));
    }
}
