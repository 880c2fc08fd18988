//! Determines from a provider's list whether a member's machine is off.
use quorate_catalog::clusters::ProviderFiles;
use quorate_ports::ProvidedMachine;
use quorate_ring::Address;
use quorate_schedule::PowerState;

/// Returns the state of the machine at `node`. A provider lists only machines with the cluster's
/// tag, so one that it does not list may still run.
pub(super) fn power_state(
    node: Address,
    members: &[Address],
    listed: &[ProvidedMachine],
    files: Option<&ProviderFiles>,
) -> PowerState {
    let runs = |address| {
        listed.iter().filter(|it| it.address == Some(address)).map(|it| it.is_running).max()
    };
    if let Some(is_running) = runs(node) {
        return if is_running { PowerState::Running } else { PowerState::Stopped };
    }
    if let Some(other) = members.iter().find(|it| **it != node && runs(**it).is_none()) {
        return PowerState::Unknown(format!("the provider does not list {other}"));
    }
    match files.map_or(Ok(false), |files| files.has_machine_at(node.0)) {
        Ok(true) => PowerState::Gone,
        Ok(false) => PowerState::Unknown("it is not listed, and quorate did not create it".into()),
        Err(error) => PowerState::Unknown(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unlisted_machine_is_gone_only_if_quorate_created_it_and_all_others_are_listed() {
        let home = tempfile::tempdir().unwrap();
        let files = ProviderFiles::new(home.path(), "tag");
        let members = [1, 2].map(|host| Address([192, 0, 2, host].into()));
        let machine = |index: usize, is_running| ProvidedMachine {
            name: index.to_string(),
            id: index.to_string(),
            address: Some(members[index]),
            zone: String::new(),
            is_running,
            host_keys: Vec::new(),
        };
        let state = |listed: &[_]| power_state(members[0], &members, listed, Some(&files));
        assert_eq!(state(&[machine(0, false)]), PowerState::Stopped);
        assert_eq!(state(&[machine(0, false), machine(0, true)]), PowerState::Running);
        assert!(matches!(state(&[machine(1, true)]), PowerState::Unknown(_)));
        files.pin("0", members[0].0, &["ssh-ed25519 AAAA".into()]).unwrap();
        assert_eq!(state(&[machine(1, true)]), PowerState::Gone);
        assert!(matches!(state(&[]), PowerState::Unknown(why) if why.contains("192.0.2.2")));
    }
}
