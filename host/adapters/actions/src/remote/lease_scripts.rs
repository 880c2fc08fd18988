//! Scripts for leases and fences, which jobs of all accounts share on a node, and the format of
//! their entry names.
use super::{
    KeptText, PRELUDE, Script,
    dir_names::{self, short_digest},
    mark_entries::{entry_names, name_prefix},
    strip_script,
};
use crate::shell_quote;
use quorate_ports::{
    Fence, JobId, Lease, LeaseHolder, LeaseIdentity, MarkEntry, Nonce, PreemptedHolder,
    Reservation, SharedDir, TransportErrorKind,
};
use quorate_ssh::TransportFault;
use std::{net::IpAddr, sync::LazyLock};

/// Seconds for which an entry is valid.
pub(super) const ENTRY_TTL_SECS: u32 = 600;
/// Seconds after which a lease is rewritten.
const RENEW_AFTER_SECS: u32 = 60;
/// The mark of a reservation in the name of an entry.
const RESERVED: &str = "reserved";
/// The shell word for the default of `--lease-dir`.
const DEFAULT_PARENT: &str = "\"${QUORATE_LEASE_DIR:-/tmp}\"";

pub(super) static SHARED: LazyLock<String> =
    LazyLock::new(|| strip_script(include_str!("shared.sh")));
/// The code of every lease operation.
static LEASE: LazyLock<KeptText> = LazyLock::new(|| {
    let own = [include_str!("lease_dirs.sh"), include_str!("lease.sh")].map(strip_script).concat();
    let code = [PRELUDE.as_str(), &SHARED, &own].concat();
    KeptText::new(&code).expect("our scripts have no NUL byte")
});
/// The code with which a supervisor sets a fence.
pub(super) static FENCE: LazyLock<String> =
    LazyLock::new(|| format!("{}{}", *SHARED, strip_script(include_str!("fence.sh"))));

/// Acquires or renews the lease, or its reservation.
pub(crate) fn hold(lease: &Lease) -> Result<Script, TransportFault> {
    hold_with_times(lease, ENTRY_TTL_SECS, RENEW_AFTER_SECS)
}

/// As [`hold`], with other times in seconds.
pub(super) fn hold_with_times(
    lease: &Lease,
    term: u32,
    renewed: u32,
) -> Result<Script, TransportFault> {
    let name = |victim: &PreemptedHolder| format!("{}.{}", victim.nonce, victim.run);
    let lender = |holder: &PreemptedHolder| Some(format!("{}.{}", holder.nonce, holder.lent?));
    let lenders = Vec::from_iter(lease.preempted.iter().filter_map(lender)).join(" ");
    let marks = lease.identity.reservation.as_ref().map(reservation_marks).unwrap_or_default();
    let victims: Vec<String> =
        lease.preempted.iter().filter(|holder| holder.lent.is_none()).map(name).collect();
    let (victims, robbed) = (victims.join(" "), lease.stolen_from().map_or("-".into(), name));
    let (job, run, turn) =
        (identity_variables(&lease.identity)?, lease.identity.run, lease.release_count);
    let variables = format!(
        "{job} run={run} turn={turn} victims='{victims}' robbed={robbed} renewed={renewed} \
         lenders='{lenders}' marks='{marks}'"
    );
    lease_script("hold", &lease.shared_dir, term, &variables)
}

/// Lists the marks of a reservation's entries. The last one shows that all were written.
fn reservation_marks(reservation: &Reservation) -> String {
    let nodes = reservation.incomplete_nodes.iter().map(|address| format!("{RESERVED}-{address}"));
    Vec::from_iter(nodes.chain([format!("{RESERVED}.{}", reservation.checksum())])).join(" ")
}

/// Releases the lease.
pub(crate) fn release(lease: &Lease) -> Result<Script, TransportFault> {
    let (job, run, turn) =
        (identity_variables(&lease.identity)?, lease.identity.run, lease.release_count);
    let variables = format!("{job} run={run} turn={turn}");
    lease_script("release", &lease.shared_dir, ENTRY_TTL_SECS, &variables)
}

/// Lists the holders of the lease and the marks, for each directory.
pub(crate) fn holders(place: &SharedDir) -> Result<Script, TransportFault> {
    lease_script("look", place, ENTRY_TTL_SECS, "")
}

/// Lists the fenced actions that run on the node under any of these ids, and the marks.
pub(crate) fn running(place: &SharedDir, ids: &[String]) -> Result<Script, TransportFault> {
    let kinds = Vec::from_iter(ids.iter().map(|id| fence_kind(id))).join(" ");
    lease_script("running", place, ENTRY_TTL_SECS, &format!("kinds='{kinds}'"))
}

/// Lists the maintenance marks, after adding `new`.
pub(crate) fn marks(place: &SharedDir, new: Option<&MarkEntry>) -> Result<Script, TransportFault> {
    let variables = new.map_or("parts=".into(), |entry| {
        let parts = entry_names(entry).join(" ");
        format!("parts='{parts}' about='{}' serial={}", name_prefix(entry), entry.serial)
    });
    lease_script("maintenance", place, ENTRY_TTL_SECS, &variables)
}

/// Removes a fence.
pub(crate) fn leave(fence: &Fence) -> Result<Script, TransportFault> {
    let variables =
        format!("{} fenced={}", identity_variables(&fence.identity)?, fence_kind(&fence.node));
    lease_script("leave", &fence.shared_dir, ENTRY_TTL_SECS, &variables)
}

fn lease_script(
    operation: &str,
    place: &SharedDir,
    term: u32,
    variables: &str,
) -> Result<Script, TransportFault> {
    // In a subshell, so that it leaves nothing to the next script of a shell that stays.
    Ok(LEASE.script(&format!(
        "(root=/ key= want={operation} {} {} term={term} {variables}; eval {}); \
         \"${{quorate_end:-exit}}\" \"$?\"\n",
        lease_dir_variable(place)?,
        pointer_variables(place)?,
        LEASE.reference()
    )))
}

/// Returns the variable assignments that describe a fence to a supervisor.
pub(super) fn fence_variables(fence: Option<&Fence>) -> Result<String, TransportFault> {
    let Some(fence) = fence else { return Ok("fenced=\n".into()) };
    let (place, job) =
        (lease_dir_variable(&fence.shared_dir)?, identity_variables(&fence.identity)?);
    let first = if fence.is_first_action { "1" } else { "" };
    let gone: Vec<String> = fence.abandoned_jobs.iter().map(ToString::to_string).collect();
    let (kind, gone) = (fence_kind(&fence.node), gone.join(" "));
    Ok(format!("fenced={kind} {place} term={ENTRY_TTL_SECS} {job} gone='{gone}' first={first}\n"))
}

/// Checks that `--lease-dir` can be used as a directory on nodes.
///
/// # Errors
/// A message with the reason.
pub fn check_lease_dir(dir: &str) -> Result<(), String> {
    match dir.starts_with('/') && !dir.contains(['\n', '\0']) {
        true => Ok(()),
        false => Err("expected an absolute path, so that all users share the directory".into()),
    }
}

/// Returns the assignment of `commons`, the shared directory of a cluster.
pub(super) fn lease_dir_variable(place: &SharedDir) -> Result<String, TransportFault> {
    let within = match &place.dir {
        None => DEFAULT_PARENT.to_owned(),
        Some(dir) => {
            check_lease_dir(dir).map_err(|why| {
                TransportFault::new(
                    TransportErrorKind::Configuration,
                    format!("--lease-dir {dir:?}: {why}"),
                )
            })?;
            shell_quote::word("--lease-dir", dir)?
        }
    };
    Ok(format!("commons={within}/{}", directory_name(place)))
}

/// Returns the assignments of the default directory, and of the name of the job's pointer there.
fn pointer_variables(place: &SharedDir) -> Result<String, TransportFault> {
    let name = |dir: &String| format!("dir,{}", dir.replace('%', "%25").replace('/', "%2F"));
    let pointer = place.dir.as_ref().map(name).unwrap_or_default();
    let pointer = shell_quote::word("--lease-dir", &pointer)?;
    Ok(format!("usual={DEFAULT_PARENT}/{} pointer={pointer}", directory_name(place)))
}

fn directory_name(place: &SharedDir) -> String {
    format!(".quorate-{}", short_digest(&place.cluster))
}

/// The kind of the entries that fence a node.
fn fence_kind(node: &str) -> String {
    format!("fence-{}", short_digest(node))
}

/// Returns the assignments that identify a job in entry names. A whole name must fit the 255 bytes
/// of a file system.
fn identity_variables(tenant: &LeaseIdentity) -> Result<String, TransportFault> {
    let LeaseHolder { job, owner, host, command, since } = &tenant.holder;
    let whose = format!("{},{}", encode_truncated(&job.0, 64), tenant.nonce);
    let who = format!(
        "{},{},{},{since}",
        encode_truncated(owner, 20),
        encode_truncated(host, 32),
        encode_truncated(command, 20)
    );
    let (whose, who) = (shell_quote::word("the job", &whose)?, shell_quote::word("the job", &who)?);
    Ok(format!("whose={whose} who={who}"))
}

/// Encodes the longest prefix of `text` that fits into `max_bytes`.
fn encode_truncated(text: &str, max_bytes: usize) -> String {
    let ends = text.char_indices().map(|(at, c)| at + c.len_utf8()).rev();
    let fits = ends
        .map(|end| dir_names::percent_encode(&text[..end]))
        .find(|name| name.len() <= max_bytes);
    fits.unwrap_or_else(|| dir_names::percent_encode(""))
}

/// Parses the job's identity from the name or path of an entry.
pub(crate) fn parse_entry(entry: &str) -> Option<LeaseIdentity> {
    let name = entry.rsplit('/').next()?;
    let fields: Vec<&str> = name.split(',').collect();
    let [_, job, nonce, _, _, _, run, from, owner, host, command, since] = fields.as_slice() else {
        return None;
    };
    let text = |field: &&str| quorate_ssh::one_line(&dir_names::decode_name(field));
    let holder = LeaseHolder {
        job: JobId(text(job)),
        owner: text(owner),
        host: text(host),
        command: text(command),
        since: since.parse().unwrap_or(0),
    };
    let nonce = Nonce::try_from((*nonce).to_owned()).ok()?;
    let preempted = from.split_once('.').and_then(|(nonce, run)| {
        let nonce = Nonce::try_from(nonce.to_owned()).ok()?;
        Some(PreemptedHolder { nonce, run: run.parse().ok()?, is_gone: false, lent: None })
    });
    let reservation = from.strip_prefix(RESERVED).map(|address| Reservation {
        incomplete_nodes: address.trim_start_matches('-').parse::<IpAddr>().into_iter().collect(),
    });
    // In a fence this field holds the start time of a process, which says nothing about the job.
    Some(LeaseIdentity { holder, nonce, run: run.parse().unwrap_or(0), preempted, reservation })
}
