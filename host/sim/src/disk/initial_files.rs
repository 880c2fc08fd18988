//! The files that a node begins with.
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::{Duration, SystemTime};
use std::{fs, io};

use super::{DiskTable, NodeDisk};
use crate::node_properties::SimMember;
use crate::seeded_rng::SeededRng;
use crate::sim_spec::{SimRelease, SimSpec};

impl NodeDisk {
    /// The password of the key store in every node's `cassandra.yaml`.
    pub const KEYSTORE_PASSWORD: &'static str = "key-store-7c1e9b";

    /// Installs a node. Every table gets one SSTable of one row in each data directory.
    pub(crate) fn install(
        home: PathBuf,
        spec: &SimSpec,
        members: &[SimMember],
        node: usize,
    ) -> io::Result<Self> {
        let (version, member) = (spec.version_of(node), &members[node]);
        for folder in ["conf", "lib", "logs", "data/commitlog", "data/hints", "data/saved_caches"] {
            fs::create_dir_all(home.join(folder))?;
        }
        let jvm = if version < SimRelease::V4_0_17 { "jvm.options" } else { "jvm-server.options" };
        let place = format!("dc={}\nrack={}\n", member.dc, member.rack);
        for (name, text) in [
            ("cassandra.yaml", yaml(&home, spec, &members[0], member).as_str()),
            (jvm, "# The heap\n-Xms4G\n-Xmx4G\n-ea\n"),
            ("cassandra-env.sh", "JMX_PORT=\"7199\"\n"),
            ("cassandra-rackdc.properties", place.as_str()),
        ] {
            let path = home.join("conf").join(name);
            fs::write(&path, text)?;
            // The first process has been up for a day, and has read the file.
            fs::File::open(path)?.set_modified(SystemTime::now() - Duration::from_hours(48))?;
        }
        fs::write(home.join(format!("lib/apache-cassandra-{version}.jar")), "classes\n")?;
        let disk = Self {
            home,
            tables: tables(spec),
            created_keyspaces: Mutex::default(),
            process: Mutex::default(),
        };
        disk.launch().ok_or_else(|| io::Error::other("the new installation doesn't start"))?;
        for table in &disk.tables {
            for directory in 0..spec.data_directories {
                let row = format!("{} {directory} of {}\n", table.name, member.host_id);
                disk.flush(table, directory, &row)?;
            }
        }
        Ok(disk)
    }
}

fn tables(spec: &SimSpec) -> Vec<DiskTable> {
    let mut random = SeededRng::new(spec.seed);
    let mut tables = Vec::new();
    for keyspace in &spec.keyspaces {
        let names: &[&str] = match keyspace.name.as_str() {
            "system" => &["local"],
            "system_schema" => &["keyspaces"],
            "system_auth" => &["roles"],
            "system_distributed" => &["repair_history"],
            "system_traces" => &["sessions"],
            _ => &["orders", "customers"],
        };
        for name in names {
            let id = random.uuid(1).replace('-', "");
            let folder = Path::new(&keyspace.name).join(format!("{name}-{id}"));
            tables.push(DiskTable { keyspace: keyspace.name.clone(), name, folder });
        }
    }
    tables
}

fn yaml(home: &Path, spec: &SimSpec, seed: &SimMember, member: &SimMember) -> String {
    let home = home.display();
    let mut data = format!("    - {home}/data/data");
    for number in 2..=spec.data_directories {
        let _ = write!(data, "\n    - {home}/disk{number}/data");
    }
    let (cluster, tokens, password) =
        (&spec.cluster_name, spec.vnodes, NodeDisk::KEYSTORE_PASSWORD);
    let (seed, address) = (seed.address, member.address);
    format!(
        r#"# Cassandra storage config YAML
cluster_name: '{cluster}'
num_tokens: {tokens}
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
data_file_directories:
{data}
commitlog_directory: {home}/data/commitlog
seed_provider:
    - class_name: org.apache.cassandra.locator.SimpleSeedProvider
      parameters:
          - seeds: "{seed}"

concurrent_reads: 32 # 16 for each drive
concurrent_writes: 32
# concurrent_compactors: 1
listen_address: {address}
endpoint_snitch: GossipingPropertyFileSnitch
client_encryption_options:
    enabled: false
    keystore_password: {password}
"#
    )
}
