//! The interfaces that [`Scripted`] answers from its script, besides those of every host.
use super::{Reply, Scripted};
use crate::{
    BackupContext, BackupReport, Backups, CallError, Claim, Claimed, Content, Cql, CqlChange,
    CqlOptions, CqlRows, FileFacts, Files, Finished, JobState, Keyspace, Machine, Machines,
    Nodetool, PeerFiles, PeerScript, Range, RemainingRanges, RepairQuery, RepairedRanges, Repairs,
    Replicas, Request, RingRecord, RingState, Script, Shell, Tunables, WriteOptions,
};
use serde_json::Value;
use std::collections::BTreeMap;

impl Scripted {
    fn writes(
        &self,
        call: &str,
        bytes: &[u8],
        options: &WriteOptions,
    ) -> Result<FileFacts, CallError> {
        self.0.borrow_mut().written.push((bytes.into(), options.clone()));
        self.document(call)
    }
}

impl Nodetool for Scripted {
    fn run_nodetool(&self, args: &[String], request: &Request) -> Result<Finished, CallError> {
        self.0.borrow_mut().limits.push(request.options.timeout_ms);
        self.action(&format!("nodetool {}", args.join(" ")))
    }
}

impl Shell for Scripted {
    fn run_shell(&self, argv: &[String], request: &Request) -> Result<Finished, CallError> {
        self.0.borrow_mut().requests.push(request.clone());
        self.action(&format!("shell {}", argv.join(" ")))
    }
}

impl Script for Scripted {
    fn run_script(
        &self,
        _text: &[u8],
        args: &[String],
        request: &Request,
    ) -> Result<Finished, CallError> {
        self.0.borrow_mut().requests.push(request.clone());
        let interpreter = request.options.interpreter.as_deref().unwrap_or_default();
        self.action(&format!("script [{interpreter}] {}", args.join(" ")))
    }
}

impl Files for Scripted {
    fn stat(&self, path: &str) -> Result<Option<FileFacts>, CallError> {
        self.document(&format!("stat {path}"))
    }

    fn read(&self, path: &str, _max_bytes: u64) -> Result<Content, CallError> {
        match self.next(&format!("read {path}")) {
            Reply::Content(content) => Ok(content),
            Reply::Error(error) => Err(error),
            other => panic!("`read {path}` needs Reply::Content, got {other:?}"),
        }
    }

    fn write_atomic(
        &self,
        path: &str,
        bytes: &[u8],
        options: &WriteOptions,
    ) -> Result<FileFacts, CallError> {
        self.writes(&format!("write {path}"), bytes, options)
    }

    fn put(
        &self,
        _sha256: &str,
        path: &str,
        options: &WriteOptions,
    ) -> Result<FileFacts, CallError> {
        self.writes(&format!("put {path}"), &[], options)
    }

    fn copy(
        &self,
        source: &str,
        path: &str,
        options: &WriteOptions,
    ) -> Result<FileFacts, CallError> {
        self.writes(&format!("copy {source} {path}"), &[], options)
    }

    fn remove(&self, path: &str, _sha256: &str) -> Result<(), CallError> {
        self.document(&format!("remove {path}"))
    }
}

impl PeerFiles for Scripted {
    fn read_peer(&self, node: &str, path: &str, _max_bytes: u64) -> Result<Vec<u8>, CallError> {
        self.document(&format!("peer-read {node} {path}"))
    }
}

impl PeerScript for Scripted {
    fn query_peer(
        &self,
        node: &str,
        _text: &[u8],
        args: &[String],
        request: &Request,
    ) -> Result<Finished, CallError> {
        self.0.borrow_mut().requests.push(request.clone());
        let interpreter = request.options.interpreter.as_deref().unwrap_or_default();
        self.action(&format!("peer-script {node} [{interpreter}] {}", args.join(" ")))
    }
}

impl Cql for Scripted {
    fn query(&self, statement: &str, options: &CqlOptions) -> Result<CqlRows, CallError> {
        self.0.borrow_mut().cql_options.push(options.clone());
        self.document(&format!("cql {statement}"))
    }
}

impl CqlChange for Scripted {
    fn execute(&self, statement: &str, options: &CqlOptions) -> Result<CqlRows, CallError> {
        self.0.borrow_mut().cql_options.push(options.clone());
        self.document(&format!("cql-change {statement}"))
    }
}

impl Machines for Scripted {
    fn create_machine(&self) -> Result<Machine, CallError> {
        self.document("machines create")
    }

    fn find_machine(&self, key: &str) -> Result<Option<Machine>, CallError> {
        self.document(&format!("machines find {key}"))
    }

    fn stop_machine(&self, key: &str) -> Result<(), CallError> {
        self.document(&format!("machines stop {key}"))
    }

    fn delete_machine(&self, key: &str) -> Result<(), CallError> {
        self.document(&format!("machines delete {key}"))
    }
}

impl Replicas for Scripted {
    fn keyspaces(&self) -> Result<Vec<Keyspace>, CallError> {
        self.document("keyspaces")
    }

    fn ranges(&self, keyspace: &str) -> Result<Vec<Range>, CallError> {
        self.document(&format!("ranges {keyspace}"))
    }

    fn claim(&self, claim: &Claim) -> Result<Claimed, CallError> {
        self.document(&format!("claim {}", claim.nodes.join(" ")))
    }

    fn release(&self, rest_ms: u64) -> Result<(), CallError> {
        self.document(&format!("release {rest_ms}"))
    }
}

impl Repairs for Scripted {
    fn add_repaired(&self, repaired: &RepairedRanges) -> Result<(), CallError> {
        self.0.borrow_mut().repaired.push(repaired.clone());
        self.document(&format!("repairs add {}", repaired.keyspace))
    }

    fn remaining(&self, query: &RepairQuery) -> Result<RemainingRanges, CallError> {
        self.0.borrow_mut().repair_queries.push(query.clone());
        self.document(&format!("repairs remaining {}", query.keyspace))
    }

    fn ring(&self, refresh: bool) -> Result<RingState, CallError> {
        self.document(if refresh { "repairs ring refresh" } else { "repairs ring" })
    }
}

impl Backups for Scripted {
    fn backup_context(&self) -> Result<BackupContext, CallError> {
        self.document("backups context")
    }

    fn group_rings(&self, _: &[RingRecord]) -> Result<Vec<u32>, CallError> {
        self.document("backups group-rings")
    }

    fn job_state(&self, job: &str) -> Result<JobState, CallError> {
        self.document(&format!("backups job-state {job}"))
    }

    fn report_backups(&self, report: &BackupReport) -> Result<(), CallError> {
        self.0.borrow_mut().backup_reports.push(report.clone());
        self.document("backups report")
    }
}

impl Tunables for Scripted {
    fn changed(&self) -> Result<BTreeMap<String, Value>, CallError> {
        self.document("tunables")
    }
}
