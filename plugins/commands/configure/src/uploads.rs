//! Checks of sent files. A command can read a sent file only once it is on the node, so these run
//! in the node's turn, between the write and the drain.
use crate::{
    change::FileChangeSet,
    identity, jvm_faults,
    jvm_files::{JvmFiles, TextFile},
    reading::{read_yaml, refused},
    request::ConfigureRequest,
    settings,
};
use quorate_confedit::{Refusal, Yaml, properties};
use quorate_lifecycle::{Paths, Release, start_obstacles::RACKDC};
use quorate_sdk::{Failure, Files, Host, Node, Nodetool, Script, Shell};

const RACKDC_KEYS: [&str; 5] = ["dc", "rack", "dc_suffix", "prefer_local", "ec2_naming_scheme"];

/// Refuses sent files that change the node's identity or keep it from starting, and warns about
/// their doubtful lines.
pub(crate) fn check<H: Host + Files + Nodetool + Script + Shell>(
    node: &Node<H>,
    change: &FileChangeSet<'_, H>,
    request: &ConfigureRequest,
    paths: &Paths,
) -> Result<(), Failure> {
    if request.files.is_empty() {
        return Ok(());
    }
    let host = node.host();
    let warn = |warnings: Vec<String>| warnings.iter().for_each(|warning| node.warn(warning));
    let marker_of_sent = |path: &str| -> Result<_, Failure> {
        let file = host.stat(path)?.filter(|file| change.is_upload(&file.path));
        Ok(file.and_then(|file| change.marker(&file.path)))
    };
    if let Some(marker) = marker_of_sent(&paths.yaml)? {
        let (old, new) = (read_yaml(host, marker)?.0, read_yaml(host, &paths.yaml)?.0);
        require_same_identity(
            (marker, protected_in_yaml(&old)),
            (&paths.yaml, protected_in_yaml(&new)),
        )?;
        if let Ok(release) = Release::of(node.facts()) {
            warn(request.check_release(&paths.yaml, (&old, &new), &release)?);
        }
    }
    let rackdc = format!("{}/{RACKDC}", paths.conf_dir);
    if let Some(marker) = marker_of_sent(&rackdc)? {
        let (old, new) = (TextFile::read(host, marker)?.text, TextFile::read(host, &rackdc)?.text);
        let lines = properties::near_misses(&new, &RACKDC_KEYS).into_iter();
        warn(lines.map(|line| format!("{rackdc}: {line}")).collect());
        require_same_identity(
            (marker, protected_in_properties(&old)),
            (&rackdc, protected_in_properties(&new)),
        )?;
    }
    if request.sends_jvm_file()
        && let Ok(release) = Release::of(node.facts())
        && host.stat(&format!("{}/{}", paths.conf_dir, release.jvm_options_file()))?.is_some()
    {
        let new = JvmFiles::read(node, paths)?;
        let mut old = new.clone();
        for file in old.all_mut() {
            if let Some(marker) = change.marker(&file.facts.path) {
                file.text = TextFile::read(host, marker)?.text;
            }
        }
        warn(jvm_faults::check(host, (&old, &new), paths, request)?);
    }
    Ok(())
}

/// The settings that a sent file mustn't change, with their values.
type ProtectedSettings = Result<Vec<(&'static str, Option<String>)>, Refusal>;

fn require_same_identity(
    (marker, old): (&str, ProtectedSettings),
    (path, new): (&str, ProtectedSettings),
) -> Result<(), Failure> {
    let old = old.map_err(|refusal| refused(marker, &refusal))?;
    let new = new.map_err(|refusal| refused(path, &refusal))?;
    match new.iter().find(|setting| !old.contains(setting)) {
        Some((key, _)) => {
            let advice = match settings::IDENTITY_KEYS.contains(key) {
                true => identity::advice(key),
                false => "Change it with --set.".into(),
            };
            Err(Failure::new("refused", format!("{path}: --file must not change {key}. {advice}")))
        }
        None => Ok(()),
    }
}

fn protected_in_yaml(yaml: &Yaml) -> ProtectedSettings {
    let value = |key| match key {
        "data_file_directories" => Ok(yaml.list(key)?.map(|list| list.join("\n"))),
        "transparent_data_encryption_options" => {
            let enabled = yaml.scalar(&format!("{key}.enabled"))?;
            Ok(enabled.filter(|enabled| !quorate_confedit::is_false(enabled)).map(Into::into))
        }
        _ => {
            Ok(yaml.scalar(key)?.filter(|value| !quorate_confedit::is_false(value)).map(Into::into))
        }
    };
    let keys = settings::IDENTITY_KEYS.into_iter().chain(settings::IRREVERSIBLE_KEYS);
    keys.map(|key| Ok((key, value(key)?))).collect()
}

fn protected_in_properties(text: &str) -> ProtectedSettings {
    settings::IDENTITY_KEYS.into_iter().map(|key| Ok((key, properties::get(text, key)?))).collect()
}
