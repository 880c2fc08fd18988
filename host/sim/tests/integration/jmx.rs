//! The JMX server, with calls that are written out as bytes.
use quorate_sim::{JmxFault, NodetoolFault, ProcessPhase, Sim, SimRelease, SimSpec};
use russh::{ChannelStream, client::Msg};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::ssh::{LIMIT, NodeClient, connect, fast};

const NULL: &[u8] = b"\x70";

/// A connection, and the remote object that its calls go to.
struct Remote {
    stream: ChannelStream<Msg>,
    port: u32,
    object: Vec<u8>,
}

fn text(tag: u8, text: &str) -> Vec<u8> {
    [&[tag, 0, text.len() as u8], text.as_bytes()].concat()
}

fn instance(tag: u8, class: &str) -> Vec<u8> {
    [&[tag][..], &text(0x72, class), &[0; 11], b"\x70\x78\x70"].concat()
}

/// Returns the port and the object of the stub that ends a reply.
fn stub(reply: &[u8]) -> (u32, Vec<u8>) {
    let (port, object) = reply[reply.len() - 28..].split_first_chunk().unwrap();
    (u32::from_be_bytes(*port), object[..22].to_vec())
}

impl Remote {
    async fn open(node: &NodeClient, (port, object): (u32, Vec<u8>)) -> Option<Self> {
        let tunnel = node.handle.channel_open_direct_tcpip("127.0.0.1", port, "", 0).await.ok()?;
        let mut remote = Self { stream: tunnel.into_stream(), port, object };
        assert_eq!(remote.exchange(b"JRMI\0\x02\x4b\0\0\0\0\0\0").await[0], 0x4e);
        Some(remote)
    }

    async fn log_in(node: &NodeClient) -> Option<Self> {
        Self::log_in_at(node, 7199).await
    }

    async fn log_in_at(node: &NodeClient, port: u32) -> Option<Self> {
        let mut registry = Self::open(node, (port, vec![0; 22])).await?;
        let found = registry.call(0x4415_4dc9_d4e6_3bdf, &text(0x74, "jmxrmi")).await;
        let mut server = Self::open(node, stub(&found)).await?;
        server.object = stub(&server.call(0xf0e0_74ea_ad0c_aea8, NULL).await).1;
        Some(server)
    }

    /// Returns the reply, which is one packet here.
    async fn exchange(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.stream.write_all(bytes).await.unwrap();
        let mut reply = Vec::with_capacity(8192);
        tokio::time::timeout(LIMIT, self.stream.read_buf(&mut reply)).await.unwrap().unwrap();
        reply
    }

    async fn call(&mut self, method: u64, arguments: &[u8]) -> Vec<u8> {
        let header = [&b"\x50\xac\xed\0\x05\x77\x22"[..], &self.object, &[0xff; 4]].concat();
        self.exchange(&[&header[..], &method.to_be_bytes(), arguments].concat()).await
    }

    /// Reads an attribute of `StorageService` with `getAttributes`, and returns the escaped reply.
    async fn read(&mut self, name: &str) -> String {
        self.read_of("org.apache.cassandra.db:type=StorageService", name).await
    }

    async fn read_of(&mut self, bean: &str, name: &str) -> String {
        let arguments = [
            &instance(0x73, "javax.management.ObjectName")[..],
            &text(0x74, bean),
            b"\x78",
            &instance(0x75, "[Ljava.lang.String;"),
            &[0, 0, 0, 1],
            &text(0x74, name),
            NULL,
        ];
        self.call(0x5739_d96a_8b23_5c47, &arguments.concat()).await.escape_ascii().to_string()
    }
}

#[tokio::test]
async fn session_and_second_port_end_with_the_process() {
    let sim = Sim::start(fast(SimSpec::default())).await.unwrap();
    let node = connect(&sim, 0).await.unwrap();
    let mut old = Remote::log_in(&node).await.unwrap();
    let generation = old.read("CurrentGenerationNumber").await;
    let info = node.run("nodetool drain && nodetool info").await.text();
    assert!(info.contains("Generation No          : 0\n"), "{info}");
    assert_eq!(old.read("CurrentGenerationNumber").await, generation);
    assert!(old.read("LiveNodes").await.contains(&sim.address(0)));

    sim.kill(0);
    assert!(tokio::time::timeout(LIMIT, old.stream.read_u8()).await.unwrap().is_err());
    assert!(Remote::log_in(&node).await.is_none());
    sim.start_node(0);
    sim.wait_until(LIMIT, |sim| sim.phase(0) == ProcessPhase::Up).await.unwrap();
    let mut new = Remote::log_in(&node).await.unwrap();
    assert_ne!(new.port, old.port);
    assert_ne!(new.read("CurrentGenerationNumber").await, generation);
    new.object = old.object;
    assert!(new.read("LiveNodes").await.contains("NoSuchObjectException"));
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn faults_and_holds_apply_to_reads() {
    let spec = SimSpec { version: SimRelease::V3_11_17, ..SimSpec::default() };
    let sim = Sim::start(fast(spec)).await.unwrap();
    let node = connect(&sim, 0).await.unwrap();
    let mut session = Remote::log_in(&node).await.unwrap();
    sim.hold("status");
    let (reply, ()) = tokio::join!(session.read("UnreachableNodes"), async {
        sim.wait_until(LIMIT, |sim| sim.held_calls() == 1).await.unwrap();
        sim.misreport(0, 2, Some(false));
        sim.release_all();
    });
    assert!(reply.contains(&sim.address(2)), "{reply}");
    assert_eq!((sim.reads_of(0, "status"), sim.jmx_calls(0), sim.nodetool_calls(0)), (1, 1, 0));

    // An attribute that fails is left out, like one that this release lacks.
    let empty = session.read("LiveNodesWithPort").await;
    assert!(empty.contains("AttributeList") && !empty.contains("LiveNodes"), "{empty}");
    let fault = NodetoolFault::Refuses { command: "status".into(), code: 2, stderr: "no".into() };
    sim.break_nodetool(0, Some(fault)).unwrap();
    assert_eq!(session.read("LiveNodes").await, empty);

    for fault in [JmxFault::Closed, JmxFault::SecondPortProhibited, JmxFault::TunnelsFail] {
        sim.jmx_fault(0, Some(fault));
        assert!(Remote::log_in(&node).await.is_none(), "{fault:?}");
    }
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn port_chooses_the_cassandra_both_ways() {
    let sim = Sim::start(fast(SimSpec::default())).await.unwrap();
    let node = connect(&sim, 0).await.unwrap();
    let refused = node.run("nodetool -p 7299 info").await.error_text();
    assert!(refused.contains(":7299' - ConnectException"), "{refused}");

    sim.jmx_fault(0, Some(JmxFault::OtherCassandra(1)));
    assert!(node.run("nodetool info").await.text().contains(&sim.host_id(0)));
    sim.break_nodetool(0, Some(NodetoolFault::Reaches(2))).unwrap();
    assert!(node.run("nodetool info").await.text().contains(&sim.host_id(2)));
    let launcher = node.run("_JAVA_LAUNCHER_DEBUG=1 nodetool help").await.text();
    assert!(launcher.ends_with("argv[3] = 7399\nargv[4] = help\n"), "{launcher}");
    for (port, host_id) in [(7199, sim.host_id(1)), (7299, sim.host_id(0))] {
        let mut session = Remote::log_in_at(&node, port).await.unwrap();
        assert!(session.read("LocalHostId").await.contains(&host_id), "{port}");
        assert!(node.run(&format!("nodetool -p {port} info")).await.text().contains(&host_id));
    }
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn table_counts_its_sstables() {
    let sim =
        Sim::start(fast(SimSpec { data_directories: 1, ..SimSpec::default() })).await.unwrap();
    let node = connect(&sim, 0).await.unwrap();
    let bean =
        "org.apache.cassandra.metrics:type=Table,keyspace=shop,scope=orders,name=LiveSSTableCount";
    let reply = Remote::log_in(&node).await.unwrap().read_of(bean, "Value").await;
    let count = sim.disk(0).sstables("shop", "orders").len() as u32;
    let (_, value) = reply.split_once("java.lang.Number").unwrap();
    assert!(
        count > 0 && value.contains(&format!("xp{}", count.to_be_bytes().escape_ascii())),
        "{reply}"
    );
    sim.stop().await.unwrap();
}
