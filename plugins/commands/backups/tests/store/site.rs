//! A node with a store, and the jobs that run on it.
use quorate_node_data::testing::Machine;
use quorate_sdk::{
    Args, Failure, Node, Outcome, PlanContext, PlanDocument, RunContext, testing::BEGIN_OF_2026,
};
use serde_json::{Value, json};
use std::{collections::BTreeMap, fs};

pub(crate) const DATA: &str = "store/test/data/token_-5";

pub(crate) struct Site {
    pub(crate) machine: Machine,
}

type Plan = fn(&PlanContext) -> Result<PlanDocument, Failure>;

impl Site {
    pub(crate) fn new() -> Self {
        let machine = Machine::default();
        machine.sh("command -v rclone; mkdir store");
        Self { machine }
    }

    pub(crate) fn sh(&self, line: &str) -> String {
        self.machine.sh(line)
    }

    pub(crate) fn read(&self, path: &str) -> Option<String> {
        fs::read_to_string(format!("{}/{path}", self.machine.root)).ok()
    }

    fn arguments(&self, mut given: Value) -> BTreeMap<String, Value> {
        if given.get("store").is_none() {
            given["store"] = json!(format!("file://{}/store", self.machine.root));
        }
        if let Some(key) = self.read("key") {
            given["encrypt-key-from"] = json!(key);
        }
        serde_json::from_value(given).unwrap()
    }

    /// Returns the node in a stage of `job`.
    pub(crate) fn node(&self, job: &str, stage: &str, given: &Value) -> (Node<&Machine>, Args) {
        let (usual, arguments) = (self.machine.node(stage), self.arguments(given.clone()));
        let context = RunContext {
            job: job.into(),
            created_ms: BEGIN_OF_2026 + job.parse().unwrap_or(0),
            arguments: arguments.clone(),
            ..usual.context().clone()
        };
        (Node::new(&self.machine, usual.facts().clone(), context), Args::new(arguments))
    }

    /// Runs the stages of a command up to the first that fails. Returns the last summary.
    pub(crate) fn job<'a>(
        &'a self,
        job: &str,
        given: Value,
        plan: Plan,
        run: impl Fn(&Node<&'a Machine>, &Args) -> Result<Outcome, Failure>,
    ) -> Result<String, Failure> {
        let context =
            PlanContext { arguments: self.arguments(given.clone()), ..Default::default() };
        let mut summary = String::new();
        for stage in plan(&context)?.stages {
            let (node, args) = self.node(job, &stage.name, &given);
            let (Outcome::Done(text) | Outcome::Skipped(text)) = run(&node, &args)?;
            summary = text;
        }
        Ok(summary)
    }

    /// Makes the backup `backup-JOB`.
    pub(crate) fn backup(&self, job: &str, given: Value) -> Result<String, Failure> {
        self.job(job, given, command_backup::plan, command_backup::run)
    }

    pub(crate) fn backups(&self, action: &str, mut given: Value) -> Result<String, Failure> {
        given["action"] = json!(action);
        self.job("job", given, command_backups::plan, command_backups::run)
    }

    pub(crate) fn restore(&self, given: Value) -> Result<String, Failure> {
        self.job("job", given, command_restore::plan, command_restore::run)
    }

    /// Restores `shop`, and returns the sorted content of the SSTables that Cassandra was given.
    pub(crate) fn restored_rows(&self, tag: &str) -> Result<String, Failure> {
        self.sh("rm -rf loaded; mkdir loaded");
        self.restore(json!({"tag": tag, "keyspace-name": ["shop"]}))?;
        Ok(self.sh("find loaded -name '*-Data.db' -exec cat {} + | sort"))
    }

    /// Returns the tags that `backups list` shows as complete.
    pub(crate) fn complete_tags(&self) -> Vec<String> {
        let (node, args) = self.node("job", "list", &json!({}));
        let store = quorate_backup_store::StoreOptions::require(&args).unwrap().open(&node, "test");
        let backups = store.backups().unwrap().into_iter();
        backups.filter(|it| it.state_word() == "complete").map(|it| it.start.tag).collect()
    }

    /// Returns the path of the object with this content.
    pub(crate) fn object(&self, content: &str) -> String {
        self.sh(&format!("grep -lx '{content}' {DATA}/*"))
    }
}
