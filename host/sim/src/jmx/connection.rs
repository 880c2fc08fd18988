//! One RMI connection: the lookup, the login, and the calls, with the faults that they meet.
use std::collections::HashMap;
use std::io;
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::oneshot;

use super::bean_server::{BeanServer, equivalent_commands};
use super::call_decoder::{BeanRead, DecodeError, Message, Method, decode};
use super::java_classes::{NO_SUCH_OBJECT, RUNTIME_EXCEPTION, SECURITY, SERVER_STUB, SESSION_STUB};
use super::java_value::{Answer, Exception, Java};
use super::port_state::JmxPort;
use super::reply_encoder::write_reply;
use super::{operations, setters};
use crate::nodetool::{CallContext, NodetoolFault, login_refusal, wait_for_schema_answers};
use crate::shared_state::World;
use crate::sim_spec::SimRelease;

/// The part of a start after which the registry has a JMX server.
const SERVER_BOUND_AT: f64 = 0.4;

pub(crate) struct JmxConnection {
    pub(super) world: Arc<World>,
    pub(super) nodes_by_address: Arc<HashMap<String, usize>>,
    pub(super) node: usize,
    pub(super) is_registry: bool,
    pub(super) second_port: u16,
    /// The number of the remote object that takes logins.
    pub(super) server_object: u64,
}

impl JmxConnection {
    /// Answers calls until the client leaves or `ended` completes.
    pub(crate) async fn serve(
        self,
        mut stream: impl AsyncRead + AsyncWrite + Unpin,
        ended: oneshot::Receiver<()>,
    ) {
        tokio::select! {
            biased;
            _ = ended => {}
            _ = self.answer_messages(&mut stream) => {}
        }
        // The client may be gone.
        let _ = stream.shutdown().await;
    }

    async fn answer_messages(
        &self,
        stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    ) -> io::Result<()> {
        let (mut input, mut output) = (Vec::with_capacity(8192), Vec::new());
        let (mut consumed, mut messages) = (0, 0);
        loop {
            let (message, length) = match decode(&input[consumed..], messages) {
                Ok(decoded) => decoded,
                Err(error) => {
                    // The replies to pipelined calls share their SSH packets.
                    stream.write_all(&std::mem::take(&mut output)).await?;
                    input.drain(..std::mem::take(&mut consumed));
                    if error == DecodeError::Unsupported || stream.read_buf(&mut input).await? == 0
                    {
                        return Ok(());
                    }
                    continue;
                }
            };
            (consumed, messages) = (consumed + length, messages + 1);
            let fault = self.world.with_access(self.node, |access| access.fault.clone());
            match message {
                _ if fault == Some(NodetoolFault::Hangs) => std::future::pending().await,
                Message::Notice => {}
                Message::Greeting => output.extend(b"\x4e\x00\x09127.0.0.1\x00\x00\x9c\x40"),
                Message::Ping => output.push(0x53),
                Message::Call { object, method } => {
                    let Some(answer) = self.call(object, method, fault.as_ref()).await else {
                        let unknown = Exception::new(&NO_SUCH_OBJECT, "no such object in table");
                        write_reply(&mut output, &Err(unknown));
                        return stream.write_all(&output).await;
                    };
                    write_reply(&mut output, &answer);
                }
            }
        }
    }

    fn with_port<T>(&self, act: impl FnOnce(&mut JmxPort) -> T) -> T {
        self.world.with_access(self.node, |access| act(&mut access.jmx))
    }

    /// Returns `None` if this port has no such object.
    async fn call(
        &self,
        object: u64,
        method: Method,
        fault: Option<&NodetoolFault>,
    ) -> Option<Answer> {
        Some(match method {
            Method::Lookup if self.is_registry && object == 0 => Ok(self.look_up()),
            _ if self.is_registry => return None,
            Method::NewClient(login) if object == self.server_object => self.log_in(&login),
            Method::Close if self.with_port(|port| port.close_session(object)) => Ok(Java::Void),
            Method::Read(read) if self.with_port(|port| port.use_session(object)) => {
                self.read(&read, fault).await
            }
            Method::Write { bean, name, value }
                if self.with_port(|port| port.use_session(object)) =>
            {
                let read = BeanRead::Attribute { bean: bean.clone(), name: name.clone() };
                match self.read(&read, fault).await {
                    Ok(_) => setters::set(&self.world, self.node, &bean, &name, &value).await,
                    missing => missing,
                }
            }
            _ => return None,
        })
    }

    fn look_up(&self) -> Java {
        let progress =
            self.world.read_cluster(|cluster, now| cluster.node(self.node).start_progress(now));
        if progress < SERVER_BOUND_AT {
            return Java::Null;
        }
        Java::Stub { class: &SERVER_STUB, port: self.second_port, object: self.server_object }
    }

    fn log_in(&self, login: &[String]) -> Answer {
        let [user, password] = [0, 1].map(|index| login.get(index).map(String::as_str));
        let refusal = login_refusal(self.world.spec.jmx_login.as_ref(), user, password);
        let is_wrapped = self.world.version_of(self.node) == SimRelease::V4_1_9;
        self.with_port(|port| {
            port.logins += 1;
            match refusal.map(|message| Exception::new(&SECURITY, message)) {
                Some(refused) if is_wrapped => Err(refused.wrapped_in(&RUNTIME_EXCEPTION)),
                Some(refused) => Err(refused),
                None => {
                    let object = port.open_session();
                    Ok(Java::Stub { class: &SESSION_STUB, port: self.second_port, object })
                }
            }
        })
    }

    async fn read(&self, read: &BeanRead, fault: Option<&NodetoolFault>) -> Answer {
        let world = &*self.world;
        if let BeanRead::Operation { bean, name, arguments } = read
            && let Some(answer) = operations::invoke(world, self.node, bean, name, arguments).await
        {
            return answer;
        }
        for command in equivalent_commands(read) {
            self.with_port(|port| *port.reads.entry(command).or_default() += 1);
            world.holds.wait_if_held(command).await;
            if command == "describecluster" {
                wait_for_schema_answers(world).await;
            }
        }
        world.read_cluster(|cluster, now| {
            let call = CallContext::new(world, cluster, self.node, now);
            BeanServer { call, nodes_by_address: &self.nodes_by_address, fault }.answer(read)
        })
    }
}
