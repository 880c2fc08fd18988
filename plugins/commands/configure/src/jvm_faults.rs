//! Judges a change of the JVM options by the obstacles that it adds.
use crate::{
    jvm_files::{ENV_SCRIPT, JvmFiles, TextFile},
    request::{ConfigureRequest, SKIP_JVM_CHECK},
};
use quorate_confedit::jvm;
use quorate_lifecycle::{
    Paths,
    start_obstacles::{ConfigFile, ObstacleKind, StartFacts},
};
use quorate_sdk::{Failure, Files, Remedy};

/// Refuses a change that keeps the node from starting under every Java. Returns warnings about
/// the change's other faults, and about lines that are almost options.
pub(crate) fn check(
    host: &impl Files,
    (old, new): (&JvmFiles, &JvmFiles),
    paths: &Paths,
    request: &ConfigureRequest,
) -> Result<Vec<String>, Failure> {
    let path = format!("{}/{ENV_SCRIPT}", paths.conf_dir);
    let env = host.stat(&path)?.map(|_| TextFile::read(host, &path)).transpose()?;
    let mut warnings = Vec::new();
    for file in new.all() {
        let lines = jvm::near_misses(&file.text).into_iter();
        warnings.extend(lines.map(|line| format!("{}: {line}", file.facts.path)));
    }
    let changed = |file: &TextFile| ConfigFile::changed(&file.facts.path, &file.text);
    let [before, mut added] = [old, new].map(|files| {
        let facts = StartFacts {
            env_script: env.as_ref().map(changed),
            main_options: Some(changed(&files.main)),
            java_options: files.by_java.iter().map(changed).collect(),
            ..StartFacts::default()
        };
        facts.obstacles()
    });
    added.retain(|fault| {
        fault.kind == ObstacleKind::JvmOptions
            && before.iter().all(|old| (&old.file, &old.problem) != (&fault.file, &fault.problem))
    });
    if let Some(fault) = added.iter().find(|fault| fault.is_certain && !request.skip_jvm_check) {
        let hint = "start a new job with the corrected options, or with";
        let why = format!("Cassandra would not start: {fault} ({hint} --{SKIP_JVM_CHECK})");
        return Err(Failure::new("refused", why).with_remedy(Remedy::CorrectArgument));
    }
    warnings
        .extend(added.iter().map(|it| format!("Cassandra may not start with {}: {it}", it.file)));
    Ok(warnings)
}
