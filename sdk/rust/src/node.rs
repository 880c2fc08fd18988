//! The node that a command runs on.
use crate::{
    Args, CallError, Condition, Failure, Finished, Host, Jmx, JmxChange, Level, NodeFacts,
    Nodetool, OnLost, PeerScript, Request, ResultNote, RunContext, Script, Shell, Tunables,
    WaitResult, latest,
};
use core::{cell::RefCell, mem};
use std::rc::Rc;

/// The current node, with access to the host's operations on it.
#[derive(Clone, Debug)]
pub struct Node<H> {
    host: H,
    facts: NodeFacts,
    context: RunContext,
    never_run: NeverRun,
    notes: Rc<RefCell<Vec<ResultNote>>>,
    jmx: Option<fn(&H) -> &dyn Jmx>,
    jmx_change: Option<fn(&H) -> &dyn JmxChange>,
}

/// The titles of the actions that were dropped without being run.
type NeverRun = Rc<RefCell<Vec<String>>>;

impl<H: Host> Node<H> {
    /// Creates a node from the host's data. The SDK does this before it calls a command.
    pub fn new(host: H, facts: NodeFacts, context: RunContext) -> Self {
        Self {
            host,
            facts,
            context,
            never_run: NeverRun::default(),
            notes: Rc::default(),
            jmx: None,
            jmx_change: None,
        }
    }

    /// Lets libraries read over JMX through [`Self::optional_jmx`]. Only a component that calls
    /// this imports `jmx` for them.
    #[must_use]
    pub fn with_jmx(self) -> Self
    where
        H: Jmx,
    {
        Self { jmx: Some(|host| host), ..self }
    }

    /// Returns `None` unless the command has called [`Self::with_jmx`]. A library that can also use
    /// nodetool thus asks its users for no further permission.
    pub fn optional_jmx(&self) -> Option<&dyn Jmx> {
        self.jmx.map(|jmx| jmx(&self.host))
    }

    /// Like [`Self::with_jmx`], for `jmx-change`.
    #[must_use]
    pub fn with_jmx_change(self) -> Self
    where
        H: JmxChange,
    {
        Self { jmx_change: Some(|host| host), ..self }
    }

    /// Returns `None` unless the command has called [`Self::with_jmx_change`].
    pub fn optional_jmx_change(&self) -> Option<&dyn JmxChange> {
        self.jmx_change.map(|jmx| jmx(&self.host))
    }

    /// Checks that every prepared action was run. The SDK calls this at the end of a run, so that
    /// the run cannot report work that it has not done: `let _ = node.nodetool(["drain"]);` does
    /// nothing, and the compiler does not warn about it.
    ///
    /// # Errors
    /// An action was prepared but never run.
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

    /// Returns the node's facts from the start of the run.
    pub fn facts(&self) -> &NodeFacts {
        &self.facts
    }

    /// Returns the run's context: the job, the stage, the attempt and the node's time limit.
    pub fn context(&self) -> &RunContext {
        &self.context
    }

    /// Returns the host, which gives every command the topology, the time and random numbers.
    pub fn host(&self) -> &H {
        &self.host
    }

    /// Reports the node's current activity in a short phrase. The board shows the newest.
    pub fn progress(&self, text: &str) {
        self.host.progress(text, 0, 0);
    }

    /// Reports the current activity with its progress: `done` of `total`, in any unit.
    pub fn progress_of(&self, text: &str, done: u64, total: u64) {
        self.host.progress(text, done, total);
    }

    /// Logs a line for the operator.
    pub fn info(&self, text: &str) {
        self.host.log(Level::Info, text);
    }

    /// Logs a warning for the operator.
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

    /// Sleeps without using resources. The sleep survives a crash of the host.
    pub fn sleep_ms(&self, duration_ms: u64) {
        self.host.sleep_ms(duration_ms);
    }

    /// Reads this node's current facts.
    ///
    /// # Errors
    /// The node cannot be queried.
    pub fn refresh(&self) -> Result<NodeFacts, Failure> {
        let facts = self.host.refresh(&self.facts.key);
        facts.map_err(|error| Failure::from(error).because("refresh"))
    }

    /// Waits until a condition of this node holds: `node.wait(Healthy, None)`.
    ///
    /// # Errors
    /// The wait timed out (code `timed-out`), or the node cannot be observed.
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

    /// Returns the command's current arguments, including the changes made by `quorate set`.
    ///
    /// # Errors
    /// The host cannot provide the values.
    pub fn tuned(&self) -> Result<Args, Failure>
    where
        H: Tunables,
    {
        let mut arguments = self.context.arguments.clone();
        arguments.extend(self.host.changed()?);
        Ok(Args::new(arguments))
    }

    /// Prepares a nodetool call. The host adds path, host, port and credentials.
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

    /// Prepares a call of a program. No shell splits or expands the arguments.
    pub fn shell<S: Into<String>>(&self, argv: impl IntoIterator<Item = S>) -> Call<'_>
    where
        H: Shell,
    {
        let argv: Vec<String> = argv.into_iter().map(Into::into).collect();
        self.call(argv.join(" "), Box::new(move |request| self.host.run_shell(&argv, request)))
    }

    /// Prepares one of the command's own scripts, which may have any encoding. The interpreter is
    /// the one set by [`Call::interpreter`], then the one in the script's first line, then `sh`.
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

/// A closure that runs an action. Only a component that creates the closure imports the action's
/// interface.
type Act<'a> = Box<dyn FnOnce(&Request) -> Result<Finished, CallError> + 'a>;

/// An action's title, which is recorded if the action is dropped without being run.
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

/// A prepared action, which [`Call::finish`] or [`Call::check`] runs. If it is dropped instead, the
/// run fails at its end.
#[must_use = "nothing runs before `check` or `finish`"]
pub struct Call<'a> {
    title: Title,
    request: Request,
    act: Act<'a>,
}

impl Call<'_> {
    /// Sets the action's name in failure messages. The default is the whole command line.
    pub fn titled(mut self, title: impl Into<String>) -> Self {
        self.title.text = title.into();
        self
    }

    /// Sets the action's standard input.
    pub fn stdin(mut self, bytes: impl Into<Vec<u8>>) -> Self {
        self.request.stdin = bytes.into();
        self
    }

    /// Adds a variable to the action's environment.
    pub fn env(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.request.options.env.insert(name.into(), value.into());
        self
    }

    /// Sets a variable to a secret. `handle` is the value of a `secret` argument. Needs
    /// [`Permission::RemoteSecrets`](crate::Permission::RemoteSecrets).
    pub fn secret_env(mut self, name: impl Into<String>, handle: impl Into<String>) -> Self {
        let mut options = latest::ActionOptions::from(self.request.options);
        options.secret_env.insert(name.into(), handle.into());
        self.request.options = options.into();
        self
    }

    /// Sends a secret as the first line of standard input. See [`Call::secret_env`].
    pub fn secret_stdin(mut self, handle: impl Into<String>) -> Self {
        let mut options = latest::ActionOptions::from(self.request.options);
        options.secret_stdin = Some(handle.into());
        self.request.options = options.into();
        self
    }

    /// Sets the action's time limit in milliseconds.
    pub fn timeout_ms(mut self, timeout_ms: Option<u64>) -> Self {
        self.request.options.timeout_ms = timeout_ms;
        self
    }

    /// Sets the policy that applies if the action's result is lost.
    pub fn on_lost(mut self, on_lost: OnLost) -> Self {
        self.request.options.on_lost = on_lost;
        self
    }

    /// Sets the program that runs a script, overriding the script's first line.
    pub fn interpreter(mut self, program: impl Into<String>) -> Self {
        self.request.options.interpreter = Some(program.into());
        self
    }

    /// Hides the output from the operator. Only the command receives it.
    pub fn internal(mut self) -> Self {
        self.request.options.internal = true;
        self
    }

    /// Runs the action to completion, and accepts any exit status.
    ///
    /// # Errors
    /// The action did not run, or its result is unknown.
    pub fn finish(mut self) -> Result<Finished, Failure> {
        self.title.is_run = true;
        let title = mem::take(&mut self.title.text);
        let finished = (self.act)(&self.request);
        finished.map_err(|error| Failure::from(error).because(title))
    }

    /// Runs the action to completion, and requires exit status 0.
    ///
    /// # Errors
    /// Code `exit`, with the last line of stderr, for any other exit. Also the errors of
    /// [`Call::finish`].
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
    fn detects_dropped_action() {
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
