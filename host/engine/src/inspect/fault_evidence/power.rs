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
    let runs = |address| ProvidedMachine::all_at(listed, address).map(|it| it.is_running).max();
    let state = |is_running| if is_running { PowerState::Running } else { PowerState::Stopped };
    if let Some(is_running) = runs(node) {
        return state(is_running);
    }
    if let Some(other) = members.iter().find(|it| **it != node && runs(**it).is_none()) {
        return PowerState::Unknown(format!("the provider does not list {other}"));
    }
    match files.map(|files| files.machines_at(node.0)).transpose() {
        // A machine loses a public address when it stops, and may start again with another.
        Ok(Some(created)) if !created.is_empty() => {
            let present = listed.iter().filter(|machine| created.contains(&machine.id));
            present.map(|machine| machine.is_running).max().map_or(PowerState::Gone, state)
        }
        Ok(_) => PowerState::Unknown("it is not listed, and quorate did not create it".into()),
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
            other_addresses: Vec::new(),
            zone: String::new(),
            is_running,
            host_keys: Vec::new(),
        };
        let state = |listed: &[_]| power_state(members[0], &members, listed, Some(&files));
        assert_eq!(state(&[machine(0, false)]), PowerState::Stopped);
        assert_eq!(state(&[machine(0, false), machine(0, true)]), PowerState::Running);
        assert!(matches!(state(&[machine(1, true)]), PowerState::Unknown(_)));
        let elsewhere = |is_running| ProvidedMachine {
            address: Some(Address([10, 0, 0, 1].into())),
            ..machine(0, is_running)
        };
        let public = ProvidedMachine { other_addresses: vec![members[0]], ..elsewhere(false) };
        assert_eq!(state(&[public]), PowerState::Stopped);
        files.pin("0", members[0].0, &[], &["ssh-ed25519 AAAA".into()]).unwrap();
        assert_eq!(state(&[machine(1, true)]), PowerState::Gone);
        assert_eq!(state(&[elsewhere(true), machine(1, true)]), PowerState::Running);
        assert_eq!(state(&[elsewhere(false), machine(1, true)]), PowerState::Stopped);
        assert!(matches!(state(&[]), PowerState::Unknown(why) if why.contains("192.0.2.2")));
    }
}
