//! Streams directories of SSTables into the ring: over JMX, or else with one JVM for each.
use crate::load::invoke_load;
use quorate_lifecycle::{
    Line, Release,
    beans::{BeanReader, STORAGE_SERVICE},
};
use quorate_sdk::{Failure, Host, JmxOperation, Node};
use std::cell::Cell;

/// Cassandra's built-in loader. As a program, it is reached through `nodetool sjk`.
const JMX: &str = "jmx";
const SSTABLELOADER: &str = "sstableloader";

/// The loader of one run.
pub(crate) struct BulkLoader<'a, H> {
    node: &'a Node<H>,
    /// The loader for the case that quorate cannot invoke the operation itself.
    program: &'static str,
    name: Cell<&'static str>,
    tries_jmx: Cell<bool>,
}

impl<'a, H: Host> BulkLoader<'a, H> {
    /// `asked` is the value of `--loader`. sstableloader takes a password only on its command line,
    /// where other users could read it, so it is a fallback only if the node `is_open` to clients.
    pub(crate) fn choose(
        node: &'a Node<H>,
        asked: Option<&str>,
        is_open: bool,
    ) -> Result<Self, Failure> {
        let tries_jmx = asked != Some(SSTABLELOADER);
        let program = if !tries_jmx || (asked.is_none() && is_open) { SSTABLELOADER } else { JMX };
        let loader = Self { node, program, name: JMX.into(), tries_jmx: tries_jmx.into() };
        if !tries_jmx || BeanReader::own(node).text(STORAGE_SERVICE, "ReleaseVersion").is_none() {
            loader.use_program()?;
        }
        Ok(loader)
    }

    /// Returns the loader in use, as `--loader` names it.
    pub(crate) fn name(&self) -> &'static str {
        self.name.get()
    }

    /// Streams directories whose paths end in `KEYSPACE/TABLE`. `by_program` gets a loader's name,
    /// and the directories that could not be streamed over JMX.
    pub(crate) fn load(
        &self,
        mut directories: &[String],
        by_program: impl FnOnce(&str, &[String]) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        while let [directory, rest @ ..] = directories {
            let operation = JmxOperation::BulkLoad { directory: directory.clone() };
            let explain = |failure: Failure| {
                failure.because(format!(
                    "cannot stream {directory} (are all replicas up? see system.log)"
                ))
            };
            if !self.tries_jmx.get()
                || invoke_load(self.node, &operation).map_err(explain)?.is_none()
            {
                self.tries_jmx.set(false);
                self.use_program()?;
                return by_program(self.program, directories);
            }
            self.name.set(JMX);
            directories = rest;
        }
        Ok(())
    }

    fn use_program(&self) -> Result<(), Failure> {
        let lacks_sjk = Release::of(self.node.facts()).is_ok_and(|it| it.line() < Line(4, 0));
        if self.program == JMX && lacks_sjk {
            let why = "before Cassandra 4.0, quorate itself must reach JMX (see `quorate doctor`); \
                       or put a wrapper named sstableloader that adds the login on the nodes' \
                       PATH, and use --loader sstableloader";
            return Err(Failure::new("refused", why));
        }
        self.name.set(self.program);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::{
        BeanValue,
        testing::{Reply, Scripted, attribute_values},
    };

    #[test]
    fn program_gets_only_what_jmx_has_not_streamed() {
        let read = "jmx read org.apache.cassandra.db:type=StorageService ReleaseVersion";
        let host = Scripted::new([
            (read, attribute_values(&[Ok("5.0.4".into())])),
            ("jmx invoke bulk-load /k/a", Reply::Json(BeanValue::Null)),
        ]);
        let node = host.node("UN").with_jmx().with_jmx_change();
        for (asked, name, expected) in [
            (Some(SSTABLELOADER), SSTABLELOADER, "sstableloader /k/a /k/b"),
            (None, JMX, "sstableloader /k/b"),
            (Some(JMX), JMX, "jmx /k/a /k/b"),
        ] {
            let (loader, mut run) =
                (BulkLoader::choose(&node, asked, true).unwrap(), String::new());
            assert_eq!(loader.name(), name);
            let by_program = |program: &str, rest: &[String]| {
                run = format!("{program} {}", rest.join(" "));
                Ok(())
            };
            loader.load(&["/k/a".into(), "/k/b".into()], by_program).unwrap();
            assert_eq!(run, expected);
        }
        host.assert_finished();
    }
}
