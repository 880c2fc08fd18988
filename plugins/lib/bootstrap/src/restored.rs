//! Starts a node from the files of a backup, without streaming.
use crate::{
    config_edits::{is_true, setting},
    directories,
    first_start::short_value,
    host_lookup::{find_installation, find_paths},
    installation::{Installation, MUST_STOP, edit_yaml, old_data_problems, refuse_problems},
    new_dc,
    preflight::installed_releases,
    scripts::BootstrapHost,
    start_at_boot,
    temporary_settings::BLOCK_KEY,
    token_settings,
    watch::{LogEvents, await_join},
};
use quorate_install::Installer;
use quorate_lifecycle::{Paths, Release};
use quorate_sdk::{Args, Condition, Failure, Node};
use quorate_service::Service;

const DATA_KEY: &str = "data_file_directories";

/// Checks that Cassandra is stopped, and returns the installed release.
pub fn check_stopped(
    node: &Node<impl BootstrapHost>,
    own: &Installation,
) -> Result<Release, Failure> {
    if let Some(problem) = own.running_problem(node, MUST_STOP)? {
        return Err(Failure::new("not-ready", problem));
    }
    let unknown =
        || Failure::new("not-ready", "cannot find the version of the installed Cassandra");
    installed_releases(node, &own.paths)?.pop().ok_or_else(unknown)
}

/// Checks that every link leads to its disk, and that restored files would belong to Cassandra.
pub fn check_directories(
    node: &Node<impl BootstrapHost>,
    own: &Installation,
) -> Result<(), Failure> {
    directories::check_restorable(node, own)
}

/// Gives Cassandra's account the directories that are missing or belong to root, as on a new disk.
/// Makes the checks of [`check_directories`] first.
pub fn create_directories(
    node: &Node<impl BootstrapHost>,
    own: &Installation,
) -> Result<(), Failure> {
    directories::prepare_restore(node, own)
}

/// Checks that Cassandra is stopped and has no data.
pub fn check_empty(node: &Node<impl BootstrapHost>, own: &Installation) -> Result<(), Failure> {
    check_stopped(node, own)?;
    refuse_problems(&old_data_problems(node, &own.directories()?)?)
}

/// Checks that cassandra.yaml is this cluster's, and that Cassandra can read SSTables that were
/// written with this partitioner and storage mode.
pub fn check_settings(
    node: &Node<impl BootstrapHost>,
    own: &Installation,
    partitioner: Option<&str>,
    storage_mode: Option<&str>,
) -> Result<(), Failure> {
    let (get, cluster) = (|key| setting(&own.yaml, key), node.context().cluster.as_str());
    let class = |name: Option<&str>| name.and_then(|it| it.rsplit('.').next()).map(str::to_owned);
    let is_old = |mode: Option<&str>| mode.is_none_or(|it| it.eq_ignore_ascii_case("CASSANDRA_4"));
    let mode_key = "storage_compatibility_mode";
    let checks = [
        ("cluster_name", Some(cluster), get("cluster_name").unwrap_or("Test Cluster") == cluster),
        ("partitioner", partitioner, class(get("partitioner")) == class(partitioner)),
        (mode_key, storage_mode, is_old(storage_mode) || !is_old(get(mode_key))),
    ];
    let problem = |(key, value, is_met): (&str, Option<&str>, bool)| {
        value.filter(|_| !is_met).map(|it| format!("{} must have {key}: {it}", own.paths.yaml))
    };
    refuse_problems(&Vec::from_iter(checks.into_iter().filter_map(problem)))
}

/// Keeps Cassandra from starting until [`start`], so that a reboot cannot start it with a part of
/// its files. Also names the data directory: its default depends on an option of the JVM, which a
/// stopped node does not show, and Cassandra would start empty in another one.
pub fn block_start(node: &Node<impl BootstrapHost>, own: &Installation) -> Result<(), Failure> {
    let (job, directories) = (format!("'{}'", node.context().job), own.data_directories()?);
    edit_yaml(node, &own.paths.yaml, &|yaml| {
        if yaml.list(DATA_KEY)?.is_none_or(|list| list.is_empty()) {
            yaml.set_list(DATA_KEY, &directories)?;
        }
        yaml.set(BLOCK_KEY, &job)
    })
}

/// Checks that a new host's settings fit a node of the backup. Before the stage `download`, it
/// passes if an install or a script may still change them.
pub fn check_new_host(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    token_count: usize,
    partitioner: Option<&str>,
    storage_mode: Option<&str>,
) -> Result<(), Failure> {
    let (installer, is_kept) = (Installer::read(args)?, args.flag("keep-config")?);
    let is_given = args.texts("set")?.iter().any(|text| text.starts_with("partitioner="));
    let class = partitioner.and_then(|name| name.rsplit('.').next()).filter(|_| !is_given);
    let may_change = installer.has_method() || installer.config_script.is_some();
    if may_change && node.context().stage != "download" {
        return Ok(());
    }
    let own = match find_installation(node, args) {
        // The stage `check` says how to install Cassandra.
        Err(failure) if failure.code == "exit" => return Ok(()),
        found => found?,
    };
    let (path, mut problems) = (&own.paths.yaml, Vec::new());
    if let Some(class) = class.filter(|_| short_value(&own.yaml, "partitioner") != class) {
        problems
            .push(format!("{path} needs the backup's partitioner: add --set partitioner={class}"));
    }
    // The job could set these, but a configuration manager would undo that.
    if is_kept {
        problems.extend(token_settings::count_problem(&own, &token_count.to_string()));
        let mode = setting(&own.yaml, "storage_compatibility_mode").unwrap_or("CASSANDRA_4");
        let wanted = storage_mode.filter(|wanted| !wanted.eq_ignore_ascii_case(mode));
        problems.extend(
            wanted.map(|mode| format!("{path} must have storage_compatibility_mode: {mode}")),
        );
    }
    refuse_problems(&problems)
}

/// Makes a new host take these tokens without a bootstrap. Returns the changed installation.
pub fn configure(
    node: &Node<impl BootstrapHost>,
    own: Installation,
    tokens: &[String],
    storage_mode: Option<&str>,
) -> Result<Installation, Failure> {
    let is_word = |text: &&str| text.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    if !tokens.iter().map(String::as_str).chain(storage_mode).all(|text| is_word(&text)) {
        return Err(Failure::new("manifest", "the backup has an invalid token or storage mode"));
    }
    edit_yaml(node, &own.paths.yaml, &|yaml| {
        yaml.set("num_tokens", &tokens.len().to_string())?;
        token_settings::set_for_job(yaml, tokens)?;
        yaml.set("auto_bootstrap", "false")?;
        storage_mode.map_or(Ok(()), |mode| yaml.set("storage_compatibility_mode", mode))
    })?;
    Installation::read(node, own.paths)
}

/// Checks that the settings of [`configure`] still stand, and that the node serves no client. A
/// configuration manager may have changed the file.
pub fn check_closed(own: &Installation, tokens: &[String]) -> Result<(), Failure> {
    let mut problems = Vec::from_iter(own.open_port_problem(false));
    if setting(&own.yaml, "initial_token") != Some(&tokens.join(","))
        || setting(&own.yaml, "auto_bootstrap").is_none_or(is_true)
    {
        let path = &own.paths.yaml;
        problems.push(format!("initial_token or auto_bootstrap has been changed in {path}"));
    }
    refuse_problems(&problems)
}

/// Starts the node, unless an earlier attempt has, and waits until `goal` holds.
pub fn start(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    own: &Installation,
    goal: &Condition,
) -> Result<(), Failure> {
    edit_yaml(node, &own.paths.yaml, &|yaml| yaml.unset(BLOCK_KEY))?;
    let log = LogEvents::read(node, &own.paths, None)?;
    if !own.is_running(node)? {
        let service = Service::read(args)?;
        // systemd shows an init script as active after its process has died, and would ignore the
        // start. Other services fail to stop what is dead, so the status means nothing.
        node.shell(service.argv("stop")).internal().finish()?;
        service.bring_up(node)?;
    }
    await_join(node, own, log.position(), goal, &[])?;
    warn_of_other_default(node, own)
}

/// Warns if the files are in the usual default directory, and this Cassandra has another one.
fn warn_of_other_default(
    node: &Node<impl BootstrapHost>,
    own: &Installation,
) -> Result<(), Failure> {
    let default = |paths: &Paths| paths.storage_dir.as_ref().map(|base| format!("{base}/data"));
    let directories = own.data_directories()?;
    let Some(used) = default(&own.paths).filter(|it| directories.contains(it)) else {
        return Ok(());
    };
    let running = Paths::find_stopped(node, Some(&own.paths.conf_dir))?;
    if let Some(other) = default(&running).filter(|it| *it != used) {
        let yaml = &own.paths.yaml;
        node.warn(&format!("the data is in {used}, not in {other}: keep {DATA_KEY} in {yaml}"));
    }
    Ok(())
}

/// Lets a node of a restored cluster serve clients. Left in the file, `auto_bootstrap: false` would
/// make the node join empty after a loss of its disk.
pub fn open(node: &Node<impl BootstrapHost>, args: &Args) -> Result<(), Failure> {
    edit_yaml(node, &find_paths(node, args)?.yaml, &|yaml| yaml.unset("auto_bootstrap"))?;
    start_at_boot::enable_like(node, &Service::read(args)?, None);
    new_dc::open(node, args)
}
