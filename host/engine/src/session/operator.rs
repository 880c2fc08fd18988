//! The operator's identity, as it appears in journals and leases.
use dns_lookup::get_hostname;
use quorate_ssh::local_user;

/// Returns the operator as `USER@HOST`. Under sudo, this is the invoking user.
pub fn current_operator() -> String {
    let by_sudo = std::env::var("SUDO_USER").ok().filter(|user| !user.is_empty());
    let user = by_sudo.or_else(local_user).unwrap_or_else(|| "somebody".into());
    let host = get_hostname().unwrap_or_default();
    let host = host.split('.').next().unwrap_or_default();
    let clean = |text: &str| -> String { text.chars().filter(|c| !c.is_control()).collect() };
    format!("{}@{}", clean(&user), clean(host))
}
