//! Decides about join tokens, and about each check-in.
use super::{
    machine::{JoinToken, KeyUse, Machine, MachineReport, MachineRole, check_plain_name},
    record::CheckInRecord,
};
use crate::{
    cluster::Cluster,
    fleet::Fleet,
    record::Record,
    refusal::Refusal,
    token::{Token, check_name},
};
use std::net::IpAddr;

/// The maximum number of machines of one join token.
const MAX_USES: u32 = 10_000;

/// The number of hexadecimal digits of a machine's id.
const ID_DIGITS: usize = 12;

/// The digests of the secrets that come with a check-in.
#[derive(Clone, Debug)]
pub struct MachineCredentials {
    /// The digest of the key that the machine has made.
    pub key_digest: String,
    /// The digest of the join token, which only the first check-in needs.
    pub token_digest: Option<String>,
}

fn bits(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(it) => it.to_ipv6_mapped().to_bits(),
        IpAddr::V6(it) => it.to_bits(),
    }
}

/// Returns `true` if the addresses have one family, and are both private or both public.
fn is_same_kind(one: IpAddr, other: IpAddr) -> bool {
    let is_private = |address: IpAddr| match address {
        IpAddr::V4(ip) => ip.is_private() || matches!(ip.octets(), [100, 64..=127, ..]),
        IpAddr::V6(ip) => ip.is_unique_local(),
    };
    one.is_ipv4() == other.is_ipv4() && is_private(one) == is_private(other)
}

/// Returns the reported address that is closest to those of the members. A machine also has the
/// addresses of bridges and of other networks.
fn choose_address(cluster: &Cluster, report: &MachineReport) -> Result<String, Refusal> {
    let members: Vec<IpAddr> = cluster.nodes.iter().flat_map(|it| it.address.parse()).collect();
    // The server logs in there, so a machine must not name the server itself or a metadata service.
    let is_usable = |address: &IpAddr| {
        let is_link_local = match address {
            IpAddr::V4(it) => it.is_link_local() || it.is_broadcast(),
            IpAddr::V6(it) => it.is_unicast_link_local(),
        };
        !(is_link_local || address.is_unspecified() || address.is_multicast())
            && (!address.is_loopback() || members.iter().any(IpAddr::is_loopback))
    };
    let distance = |own: &IpAddr| {
        let common_bits = |member| (bits(member) ^ bits(*own)).leading_zeros();
        // The public addresses of one cloud have no common prefix.
        let likeness = |member: &IpAddr| (is_same_kind(*member, *own), common_bits(*member));
        std::cmp::Reverse(members.iter().map(likeness).max())
    };
    let best = report.addresses.iter().copied().filter(is_usable).min_by_key(distance);
    best.map(|address| address.to_string()).ok_or_else(|| {
        Refusal::invalid("addresses", "none of them can be a node's address")
            .with_hint("set QUORATE_ADDRESS to the address that Cassandra will use")
    })
}

impl Fleet {
    /// Returns the record that creates a join token.
    ///
    /// # Errors
    /// A value is invalid, the name is taken, or there is no such cluster.
    pub fn create_join_token(&self, caller: &Token, token: JoinToken) -> Result<Record, Refusal> {
        check_name(&token.name)?;
        self.cluster_for(caller, &token.cluster)?;
        check_plain_name("data_center", &token.data_center)?;
        if token.data_center.is_empty() {
            return Err(Refusal::invalid("data_center", "the value is empty"));
        }
        if !(1..=MAX_USES).contains(&token.max_uses) {
            return Err(Refusal::invalid("uses", "expected 1 to 10000"));
        }
        if self.check_ins.tokens.contains_key(&token.name) {
            return Err(join_token_exists(&token.name));
        }
        Ok(Record::CheckIn(CheckInRecord::TokenCreated(Box::new(token))))
    }

    /// Returns the machine with this key; `None` before its first check-in.
    pub fn machine_with_key(&self, digest: &str) -> Option<&Machine> {
        let id = digest.get(..ID_DIGITS)?;
        let mut found = self.check_ins.clusters.values().filter_map(|it| it.machines.get(id));
        found.find(|machine| machine.digest == digest)
    }

    /// Returns the join token that admits a machine which the server does not know.
    ///
    /// # Errors
    /// There is none, or it has expired or is used up.
    pub fn join_token_for(&self, it: &MachineCredentials, now: u64) -> Result<&JoinToken, Refusal> {
        let hint = "ask an admin to run `quorate check-in token create`";
        let refuse = |code, message: &str| Err(Refusal::forbidden(code, message, hint));
        let Some(digest) = &it.token_digest else {
            return refuse("unknown-machine", "the server does not know this machine's key");
        };
        match self.check_ins.tokens.values().find(|token| token.digest == *digest) {
            None => refuse("wrong-token", "the server does not know this join token"),
            Some(token) if now >= token.expires_at => {
                refuse("expired-token", &format!("join token {} has expired", token.name))
            }
            Some(token) if token.uses >= token.max_uses => {
                refuse("used-token", &format!("join token {} is used up", token.name))
            }
            Some(token) => Ok(token),
        }
    }

    /// Returns the answer to a check-in, and its record unless nothing has changed.
    ///
    /// # Errors
    /// The machine is unknown and has no valid join token, or its report is invalid.
    pub fn check_in(
        &self,
        credentials: &MachineCredentials,
        mut report: MachineReport,
        now: u64,
    ) -> Result<(MachineRole, Option<Record>), Refusal> {
        let old = self.machine_with_key(&credentials.key_digest);
        let mut machine = match old {
            Some(old) => old.clone(),
            None => self.new_machine(credentials, now)?,
        };
        report.validate()?;
        report.addresses.iter_mut().for_each(|address| *address = address.to_canonical());
        let cluster = self.clusters.get(&machine.cluster);
        let cluster = cluster.ok_or_else(|| Refusal::invalid("join_token", "it has no cluster"))?;
        if let Some(member) = cluster.member_of(&machine) {
            report.host_keys.clone_from(&machine.report.host_keys);
            machine.report = report;
            let address = match machine.has_address(&member.address) {
                true => member.address.clone(),
                false => choose_address(cluster, &machine.report)?,
            };
            if address == member.address || self.is_free(cluster, &machine, &address) {
                // An admin has approved its keys only for the member's address.
                if address != member.address && machine.key_use == KeyUse::Approved {
                    machine.key_use = KeyUse::IfUnknown;
                }
                machine.address = address;
            }
        } else {
            machine.report = report;
            self.place(cluster, &mut machine)?;
        }
        machine.answer = self.role_of(cluster, &machine);
        let (answer, is_news) = (machine.answer, old != Some(&machine));
        machine.changed_at = now;
        Ok((answer, is_news.then(|| Record::CheckIn(CheckInRecord::Reported(Box::new(machine))))))
    }

    fn new_machine(&self, credentials: &MachineCredentials, now: u64) -> Result<Machine, Refusal> {
        let token = self.join_token_for(credentials, now)?;
        let id: String = credentials.key_digest.chars().take(ID_DIGITS).collect();
        if self.check_ins.clusters.values().any(|it| it.machines.contains_key(&id)) {
            let hint = "remove the machine's key file, so that the script makes another key";
            return Err(Refusal::conflict("id-taken", format!("machine {id} exists"), hint));
        }
        Ok(Machine {
            id,
            digest: credentials.key_digest.clone(),
            cluster: token.cluster.clone(),
            data_center: token.data_center.clone(),
            join_token: token.name.clone(),
            address: String::new(),
            host_id: None,
            report: MachineReport::default(),
            key_use: KeyUse::Unused,
            answer: MachineRole::Stranger,
            since: now,
            changed_at: now,
        })
    }

    /// Returns `true` if the address has the keys of another machine that has not left the ring.
    fn is_held(&self, cluster: &Cluster, machine: &Machine, address: &str) -> bool {
        self.machine_at(&cluster.name, address).is_some_and(|holder| {
            let has_left = holder.host_id.is_some() && cluster.member_of(holder).is_none();
            holder.id != machine.id && !has_left
        })
    }

    /// Returns `true` if the address is no node's in any cluster, and no other machine's.
    fn is_free(&self, cluster: &Cluster, machine: &Machine, address: &str) -> bool {
        self.clusters.values().all(|it| it.member_at(address).is_none())
            && !self.is_held(cluster, machine, address)
    }

    /// Decides the address of a machine that is no member so far, and the use of its host keys.
    fn place(&self, cluster: &Cluster, machine: &mut Machine) -> Result<(), Refusal> {
        let address = choose_address(cluster, &machine.report)?;
        let has_data = machine.report.has_data;
        let has_held = machine.address == address && machine.key_use != KeyUse::Unused;
        // A node that was replaced is a new machine again once its data is gone.
        machine.host_id.take_if(|_| !has_data);
        let may_use_keys = match cluster.member_at(&address) {
            Some(member) => {
                let is_member = has_data
                    && machine.host_id.is_none()
                    && !self.is_held(cluster, machine, &address);
                if is_member {
                    machine.host_id = Some(member.host_id.clone());
                }
                is_member
            }
            // A machine gets data while it joins, before the ring shows it.
            None => (!has_data || has_held) && self.is_free(cluster, machine, &address),
        };
        machine.key_use = if may_use_keys { KeyUse::IfUnknown } else { KeyUse::Unused };
        machine.address = address;
        Ok(())
    }
}

/// Returns the refusal of a second join token with a name.
pub fn join_token_exists(name: &str) -> Refusal {
    let hint = format!(
        "its secret is shown only once; to replace it, run `quorate check-in token revoke {name}`"
    );
    Refusal::conflict("name-taken", format!("join token {name} already exists"), &hint)
}
