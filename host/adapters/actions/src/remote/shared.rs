//! What jobs of all accounts see of each other on a node: how its entries are named, and the
//! scripts that look at them.
use super::{PRELUDE, Script, key, script, stripped};
use crate::quote;
use quorate_ports::{FaultKind, Fence, Holder, JobId, Lease, Nonce, SharedPlace, Tenant, Victim};
use quorate_ssh::Fault;
use sha2::{Digest, Sha256};
use std::{fmt::Write, sync::LazyLock};

/// For so many seconds an entry counts.
pub(super) const TERM: u32 = 600;
/// After so many seconds a lease is written anew.
const RENEWED: u32 = 60;

pub(super) static SHARED: LazyLock<String> = LazyLock::new(|| stripped(include_str!("shared.sh")));
static LEASE: LazyLock<String> = LazyLock::new(|| stripped(include_str!("lease.sh")));
/// What a supervisor puts a fence up with.
pub(super) static FENCE: LazyLock<String> =
    LazyLock::new(|| format!("{}{}", *SHARED, stripped(include_str!("fence.sh"))));

/// Takes the lease, or goes on having it.
pub(crate) fn hold(lease: &Lease) -> Result<Script, Fault> {
    holds(lease, TERM, RENEWED)
}

/// The same with other times, in seconds.
pub(super) fn holds(lease: &Lease, term: u32, renewed: u32) -> Result<Script, Fault> {
    let name = |victim: &Victim| format!("{}.{}", victim.nonce, victim.run);
    let victims: Vec<String> = lease.victims.iter().map(name).collect();
    let (victims, robbed) = (victims.join(" "), lease.robbed().map_or("-".into(), name));
    let (job, run, turn) = (of(&lease.tenant)?, lease.tenant.run, lease.turn);
    let given = format!(
        "{job} run={run} turn={turn} victims='{victims}' robbed={robbed} renewed={renewed}"
    );
    wants("hold", &lease.place, term, &given)
}

/// Gives the lease back.
pub(crate) fn release(lease: &Lease) -> Result<Script, Fault> {
    let (job, run, turn) = (of(&lease.tenant)?, lease.tenant.run, lease.turn);
    let given = format!("{job} run={run} turn={turn}");
    wants("release", &lease.place, TERM, &given)
}

/// Tells who has the lease.
pub(crate) fn holders(place: &SharedPlace) -> Result<Script, Fault> {
    wants("look", place, TERM, "")
}

/// Lists the fenced actions that run on the node with this id.
pub(crate) fn running(place: &SharedPlace, node: &str) -> Result<Script, Fault> {
    wants("running", place, TERM, &format!("fenced={}", kind(node)))
}

/// Takes a fence away.
pub(crate) fn leave(fence: &Fence) -> Result<Script, Fault> {
    let given = format!("{} fenced={}", of(&fence.tenant)?, kind(&fence.node));
    wants("leave", &fence.place, TERM, &given)
}

fn wants(want: &str, place: &SharedPlace, term: u32, given: &str) -> Result<Script, Fault> {
    let given = format!("root=/ key= want={want} {} term={term} {given}\n", self::place(place)?);
    Ok(script(&given, &[&PRELUDE, &SHARED, &LEASE]))
}

/// What a supervisor is given of its fence.
pub(super) fn fenced(fence: Option<&Fence>) -> Result<String, Fault> {
    let Some(fence) = fence else { return Ok("fenced=\n".into()) };
    let (place, job) = (place(&fence.place)?, of(&fence.tenant)?);
    let first = if fence.first { "1" } else { "" };
    let gone: Vec<String> = fence.gone.iter().map(ToString::to_string).collect();
    let (kind, gone) = (kind(&fence.node), gone.join(" "));
    Ok(format!("fenced={kind} {place} term={TERM} {job} gone='{gone}' first={first}\n"))
}

/// Whether `--lease-dir` can be a directory on nodes.
///
/// # Errors
/// In words: why it can't.
pub fn check_lease_dir(dir: &str) -> Result<(), String> {
    match dir.starts_with('/') && !dir.contains(['\n', '\0']) {
        true => Ok(()),
        false => Err("a directory that is the same for all accounts begins with /".into()),
    }
}

/// The shell words that say where the directory of a cluster is.
pub(super) fn place(place: &SharedPlace) -> Result<String, Fault> {
    let within = match &place.dir {
        None => "\"${QUORATE_LEASE_DIR:-/tmp}\"".to_owned(),
        Some(dir) => {
            check_lease_dir(dir).map_err(|why| {
                Fault::new(FaultKind::Configuration, format!("--lease-dir {dir:?}: {why}"))
            })?;
            quote::word("--lease-dir", dir)?
        }
    };
    Ok(format!("commons={within}/.quorate-{}", digest(&place.cluster)))
}

/// The kind of the entries that fence a node.
fn kind(node: &str) -> String {
    format!("fence-{}", digest(node))
}

fn digest(text: &str) -> String {
    let digest = Sha256::digest(text.as_bytes());
    digest.iter().take(8).fold(String::new(), |mut hex, byte| {
        // Writing to a string can't fail.
        let _ = write!(hex, "{byte:02x}");
        hex
    })
}

/// A job in the names of entries, of which all together must fit a file system's 255 bytes.
fn of(tenant: &Tenant) -> Result<String, Fault> {
    let Holder { job, owner, host, command, since } = &tenant.holder;
    let whose = format!("{},{}", short(&job.0, 64), tenant.nonce);
    let who = format!("{},{},{},{since}", short(owner, 20), short(host, 32), short(command, 20));
    let (whose, who) = (quote::word("the job", &whose)?, quote::word("the job", &who)?);
    Ok(format!("whose={whose} who={who}"))
}

/// As much of a text as fits so many bytes of a name.
fn short(text: &str, most: usize) -> String {
    let ends = text.char_indices().map(|(at, c)| at + c.len_utf8()).rev();
    let fits = ends.map(|end| key::safe(&text[..end])).find(|name| name.len() <= most);
    fits.unwrap_or_else(|| key::safe(""))
}

/// Whose an entry is, by its name or its path.
pub(crate) fn tenant(entry: &str) -> Option<Tenant> {
    let name = entry.rsplit('/').next()?;
    let fields: Vec<&str> = name.split(',').collect();
    let [_, job, nonce, _, _, _, run, from, owner, host, command, since] = fields.as_slice() else {
        return None;
    };
    let text = |field: &&str| quorate_ssh::one_line(&key::unsafe_name(field));
    let holder = Holder {
        job: JobId(text(job)),
        owner: text(owner),
        host: text(host),
        command: text(command),
        since: since.parse().unwrap_or(0),
    };
    let nonce = Nonce::try_from((*nonce).to_owned()).ok()?;
    let robbed = from.split_once('.').and_then(|(nonce, run)| {
        let nonce = Nonce::try_from(nonce.to_owned()).ok()?;
        Some(Victim { nonce, run: run.parse().ok()?, is_gone: false })
    });
    // A fence has the beginning of a process there, which says nothing of the job.
    Some(Tenant { holder, nonce, run: run.parse().unwrap_or(0), robbed })
}
