//! The port `Transport` over the scripted nodes. Each action ends as the test has set.
use super::cluster::FakeCluster;
use quorate_ports::{
    Action, ActionEnd, ActionId, ActionListener, BootId as NodeBoot, BoxFuture, Exit, JobId,
    NodeHost, Nonce, PastAction, Query, QueryOutput, ReadyNode, Transport, TransportError,
    TransportErrorKind,
};
use std::time::Duration;
use tokio::time::Instant;

impl Transport for FakeCluster {
    fn query<'a>(
        &'a self,
        target: &'a NodeHost,
        query: Query,
    ) -> BoxFuture<'a, Result<QueryOutput, TransportError>> {
        Box::pin(async move {
            let n = Self::number(target);
            if self.refusing_login.contains(&n) {
                return Err(fault(TransportErrorKind::Authentication, "the password was refused"));
            }
            if query.argv.get(2).is_some_and(|script| script.contains("process end")) {
                let since = self.acted_at.lock().unwrap().map_or(Duration::ZERO, |at| at.elapsed());
                let stdout = self.process.as_ref().map(|probe| probe(since)).unwrap_or_default();
                return Ok(QueryOutput {
                    exit: Exit::Code(0),
                    stdout: stdout.into(),
                    stderr: Vec::new(),
                });
            }
            // Flags, each with a value, precede the command.
            let flags = query.argv[1..].iter().step_by(2).take_while(|word| word.starts_with('-'));
            let command = &query.argv[1 + 2 * flags.count()];
            let [before, after] = match &*self.latency.lock().unwrap() {
                Some(pace) => pace(n, command),
                None => [Duration::from_millis(100), Duration::ZERO],
            };
            if self.dead_hosts.lock().unwrap().contains(&target.host) {
                tokio::time::sleep(Duration::from_secs(20)).await;
                return Err(fault(TransportErrorKind::Unreachable, "timed out, twice"));
            }
            if before >= query.timeout {
                tokio::time::sleep(query.timeout).await;
                return Err(fault(TransportErrorKind::TimedOut, "no answer in time"));
            }
            tokio::time::sleep(before).await;
            self.trace.push(format!("query {n} {}", query.argv[1..].join(" ")));
            let failure = self.fails.lock().unwrap().as_ref().and_then(|fails| fails(n, command));
            if let Some(stderr) = failure {
                tokio::time::sleep(after).await;
                let stderr = stderr.into();
                return Ok(QueryOutput { exit: Exit::Code(1), stdout: Vec::new(), stderr });
            }
            if !self.answers(n) {
                tokio::time::sleep(after).await;
                // With startup times, the error shows that Cassandra is stopped. Without them, it
                // leaves the cause unknown.
                let stderr = match self.boot {
                    None => "nodetool: Failed to connect to '127.0.0.1:7199'\n",
                    Some(_) => {
                        "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: 'Connection refused'.\n"
                    }
                };
                let stderr = stderr.as_bytes().to_vec();
                return Ok(QueryOutput { exit: Exit::Code(1), stdout: Vec::new(), stderr });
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
                "enablebinary" => {
                    self.starting.lock().unwrap().remove(&n);
                    String::new()
                }
                "gossipinfo" => {
                    let (node, state) = match self.first_node_gossip.filter(|_| n != 1) {
                        Some(status) => (1, format!("STATUS:1:{status},true")),
                        None => (n, "RPC_READY:1:true".into()),
                    };
                    format!(
                        "/10.0.0.{node}\n  generation:1\n  heartbeat:1\n  {state}\n  \
                         TOKENS:1:<hidden>\n\n"
                    )
                }
                "disablebinary" => String::new(),
                other => panic!("nodetool {other}"),
            };
            let answer =
                QueryOutput { exit: Exit::Code(0), stdout: stdout.into(), stderr: Vec::new() };
            tokio::time::sleep(after).await;
            Ok(answer)
        })
    }

    fn prepare_action<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Box<dyn ReadyNode + 'a>, TransportError>> {
        Box::pin(async move {
            tokio::time::sleep(self.connect_delay).await;
            if self.is_unreachable {
                return Err(fault(TransportErrorKind::Unreachable, "timed out, twice"));
            }
            let since = self.acted_at.lock().unwrap().map_or(Duration::ZERO, |at| at.elapsed());
            let boot = self.boot_id.as_ref().map_or(Some("b1"), |machine| machine(since));
            let Some(boot) = boot else {
                return Err(fault(TransportErrorKind::Unreachable, "no route to host"));
            };
            if let Some(why) = boot.strip_prefix("refuses: ") {
                return Err(fault(TransportErrorKind::HostKey, why));
            }
            let node = FakeReadyNode(self, target, NodeBoot(boot.into()));
            Ok(Box::new(node) as Box<dyn ReadyNode + 'a>)
        })
    }

    fn reattach<'a>(
        &'a self,
        _: &'a NodeHost,
        past: &'a PastAction,
        _: &'a dyn ActionListener,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>> {
        Box::pin(async move {
            self.trace.push(format!("taken up {}", past.id));
            tokio::time::sleep(self.action_duration).await;
            Ok(ActionEnd::Exited(Exit::Code(0)))
        })
    }

    fn kill_action<'a>(
        &'a self,
        _: &'a NodeHost,
        past: &'a PastAction,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            self.trace.push(format!("end {}", past.id));
            match self.fails_to_terminate {
                true => Err(fault(TransportErrorKind::Node, "it can't be signalled")),
                false => Ok(()),
            }
        })
    }

    fn remove_action<'a>(
        &'a self,
        _: &'a NodeHost,
        id: &'a ActionId,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            self.trace.push(format!("forget {id}"));
            Ok(())
        })
    }

    fn remove_job<'a>(
        &'a self,
        _: &'a NodeHost,
        job: &'a JobId,
        _: Option<Nonce>,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            self.trace.push(format!("forget job {job}"));
            Ok(())
        })
    }

    fn max_concurrent_logins(&self) -> Option<usize> {
        Some(2)
    }

    fn release_connection(&self, target: &NodeHost) {
        self.trace.push(format!("disconnect {}", target.host));
    }
}

struct FakeReadyNode<'a>(&'a FakeCluster, &'a NodeHost, NodeBoot);

impl ReadyNode for FakeReadyNode<'_> {
    fn boot(&self) -> &NodeBoot {
        &self.2
    }

    fn run_action<'a>(
        self: Box<Self>,
        action: &'a Action,
        watch: &'a dyn ActionListener,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>>
    where
        Self: 'a,
    {
        Box::pin(async move { self.0.act(self.1, action, watch).await })
    }
}

impl FakeCluster {
    async fn act(
        &self,
        target: &NodeHost,
        action: &Action,
        watch: &dyn ActionListener,
    ) -> Result<ActionEnd, TransportError> {
        self.trace.push(format!("act {} {:?}", action.id, action.program));
        self.received_actions.lock().unwrap().push(action.clone());
        for (stream, bytes) in &self.prints {
            while watch.on_output(*stream, bytes).is_err() {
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
        if self.breaks_connection {
            watch.on_disconnected("early eof");
        }
        tokio::time::sleep(self.action_duration).await;
        if does("start") {
            let mut stopped = self.stopped.lock().unwrap();
            let starts = stopped.get(&n).map_or(0, |(_, starts)| *starts);
            stopped.insert(n, (Some(Instant::now()), starts + 1));
        }
        self.trace.push(format!("acted {n}"));
        *self.acted_at.lock().unwrap() = Some(Instant::now());
        let queued = self.queued.lock().unwrap().pop_front();
        let end = queued.or_else(|| self.ends.lock().unwrap().clone());
        end.unwrap_or(Ok(ActionEnd::Exited(Exit::Code(0))))
    }
}

pub fn fault(kind: TransportErrorKind, message: &str) -> TransportError {
    TransportError {
        host: "10.0.0.1".into(),
        kind,
        message: message.into(),
        hint: "look at it".into(),
    }
}
