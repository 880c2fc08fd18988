//! The port `Transport` over the scripted nodes. Each action ends as the test has set.
use super::cluster::Cluster;
use quorate_ports::{
    Action, ActionEnd, ActionId, ActionWatch, Answer, Boot as NodeBoot, BoxFuture, Exit, FaultKind,
    JobId, NodeHost, Nonce, PastAction, Query, ReadyNode, Transport, TransportError,
};
use std::time::Duration;
use tokio::time::Instant;

impl Transport for Cluster {
    fn query<'a>(
        &'a self,
        target: &'a NodeHost,
        query: Query,
    ) -> BoxFuture<'a, Result<Answer, TransportError>> {
        Box::pin(async move {
            let n = Self::number(target);
            if self.locked.contains(&n) {
                return Err(fault(FaultKind::Authentication, "the password was refused"));
            }
            // Before it come flags, each with a value.
            let flags = query.argv[1..].iter().step_by(2).take_while(|word| word.starts_with('-'));
            let command = &query.argv[1 + 2 * flags.count()];
            let [before, after] = match &*self.pace.lock().unwrap() {
                Some(pace) => pace(n, command),
                None => [Duration::from_millis(100), Duration::ZERO],
            };
            if self.deserted.lock().unwrap().contains(&target.host) {
                tokio::time::sleep(Duration::from_secs(20)).await;
                return Err(fault(FaultKind::Unreachable, "timed out, twice"));
            }
            if before >= query.timeout {
                tokio::time::sleep(query.timeout).await;
                return Err(fault(FaultKind::TimedOut, "no answer in time"));
            }
            tokio::time::sleep(before).await;
            self.tale.tell(format!("query {n} {}", query.argv[1..].join(" ")));
            let failure = self.fails.lock().unwrap().as_ref().and_then(|fails| fails(n, command));
            if let Some(stderr) = failure {
                tokio::time::sleep(after).await;
                let stderr = stderr.into();
                return Ok(Answer { exit: Exit::Code(1), stdout: Vec::new(), stderr });
            }
            if !self.answers(n) {
                tokio::time::sleep(after).await;
                // Of a node that boots it is known what it says; of others it isn't.
                let stderr = match self.boot {
                    None => "nodetool: Failed to connect to '127.0.0.1:7199'\n",
                    Some(_) => {
                        "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: 'Connection refused'.\n"
                    }
                };
                let stderr = stderr.as_bytes().to_vec();
                return Ok(Answer { exit: Exit::Code(1), stdout: Vec::new(), stderr });
            }
            let stdout = match command.as_str() {
                "status" => self.status(),
                "info" => self.info(n),
                "describecluster" => self.describecluster(),
                "netstats" => {
                    include_str!("../../../../../tests/cassandra/samples/5.0.4/normal/netstats.txt")
                        .into()
                }
                "version" => "ReleaseVersion: 5.0.4\n".into(),
                "compactionstats" => "pending tasks: 2\n".into(),
                other => panic!("nodetool {other}"),
            };
            let answer = Answer { exit: Exit::Code(0), stdout: stdout.into(), stderr: Vec::new() };
            tokio::time::sleep(after).await;
            Ok(answer)
        })
    }

    fn ready<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Box<dyn ReadyNode + 'a>, TransportError>> {
        Box::pin(async move {
            tokio::time::sleep(self.way).await;
            if self.shut {
                return Err(fault(FaultKind::Unreachable, "timed out, twice"));
            }
            let since = self.acted_at.lock().unwrap().map_or(Duration::ZERO, |at| at.elapsed());
            let boot = self.machine.as_ref().map_or(Some("b1"), |machine| machine(since));
            let Some(boot) = boot else {
                return Err(fault(FaultKind::Unreachable, "no route to host"));
            };
            if let Some(why) = boot.strip_prefix("refuses: ") {
                return Err(fault(FaultKind::HostKey, why));
            }
            let node = Waiting(self, target, NodeBoot(boot.into()));
            Ok(Box::new(node) as Box<dyn ReadyNode + 'a>)
        })
    }

    fn take_up<'a>(
        &'a self,
        _: &'a NodeHost,
        past: &'a PastAction,
        _: &'a dyn ActionWatch,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>> {
        Box::pin(async move {
            self.tale.tell(format!("taken up {}", past.id));
            tokio::time::sleep(self.takes).await;
            Ok(ActionEnd::Exited(Exit::Code(0)))
        })
    }

    fn end<'a>(
        &'a self,
        _: &'a NodeHost,
        past: &'a PastAction,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            self.tale.tell(format!("end {}", past.id));
            match self.unendable {
                true => Err(fault(FaultKind::Node, "it can't be signalled")),
                false => Ok(()),
            }
        })
    }

    fn forget<'a>(
        &'a self,
        _: &'a NodeHost,
        id: &'a ActionId,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            self.tale.tell(format!("forget {id}"));
            Ok(())
        })
    }

    fn forget_job<'a>(
        &'a self,
        _: &'a NodeHost,
        job: &'a JobId,
        _: Option<Nonce>,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            self.tale.tell(format!("forget job {job}"));
            Ok(())
        })
    }
}

struct Waiting<'a>(&'a Cluster, &'a NodeHost, NodeBoot);

impl ReadyNode for Waiting<'_> {
    fn boot(&self) -> &NodeBoot {
        &self.2
    }

    fn act<'a>(
        self: Box<Self>,
        action: &'a Action,
        watch: &'a dyn ActionWatch,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>>
    where
        Self: 'a,
    {
        Box::pin(async move { self.0.act(self.1, action, watch).await })
    }
}

impl Cluster {
    async fn act(
        &self,
        target: &NodeHost,
        action: &Action,
        watch: &dyn ActionWatch,
    ) -> Result<ActionEnd, TransportError> {
        self.tale.tell(format!("act {} {:?}", action.id, action.program));
        self.acted.lock().unwrap().push(action.clone());
        for (stream, bytes) in &self.prints {
            while watch.output(*stream, bytes).is_err() {
                tokio::time::sleep(Duration::from_secs(20)).await;
            }
        }
        let n = Self::number(target);
        let does = |word: &str| {
            self.boot.is_some() && format!("{:?}", action.program).contains(&format!("\"{word}\""))
        };
        if does("stop") {
            let mut stopped = self.stopped.lock().unwrap();
            let starts = stopped.get(&n).map_or(0, |(_, starts)| *starts);
            stopped.insert(n, (None, starts));
        }
        if self.breaks {
            watch.connection("early eof");
        }
        tokio::time::sleep(self.takes).await;
        if does("start") {
            let mut stopped = self.stopped.lock().unwrap();
            let starts = stopped.get(&n).map_or(0, |(_, starts)| *starts);
            stopped.insert(n, (Some(Instant::now()), starts + 1));
        }
        self.tale.tell(format!("acted {n}"));
        *self.acted_at.lock().unwrap() = Some(Instant::now());
        let queued = self.queued.lock().unwrap().pop_front();
        let end = queued.or_else(|| self.ends.lock().unwrap().clone());
        end.unwrap_or(Ok(ActionEnd::Exited(Exit::Code(0))))
    }
}

pub fn fault(kind: FaultKind, message: &str) -> TransportError {
    TransportError {
        host: "10.0.0.1".into(),
        kind,
        message: message.into(),
        hint: "look at it".into(),
    }
}
