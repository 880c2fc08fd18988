//! Parses SSH destinations as operators and inventories write them.
use crate::hosts::ansible_inventory::{InventoryHost, connection_variables::HostRefusal};

/// Converts `[USER@]HOST[:PORT]` to a destination for SSH.
///
/// # Errors
/// The text does not have that form.
pub(crate) fn parse_destination(text: &str) -> Result<String, String> {
    let wrong = || format!("invalid host {text:?}: expected [USER@]HOST[:PORT]");
    if text.starts_with("ssh://") {
        return Ok(text.to_owned());
    }
    let (user, place) = match text.rsplit_once('@') {
        Some((user, place)) => (format!("{user}@"), place),
        None => (String::new(), text),
    };
    let (host, port) =
        match place.strip_prefix('[').map(|rest| rest.split_once(']').ok_or_else(wrong)) {
            Some(split) => match split? {
                (host, "") => (host, None),
                (host, rest) => (host, Some(rest.strip_prefix(':').ok_or_else(wrong)?)),
            },
            // An address of IPv6 has more than one colon.
            None => match place.split_once(':') {
                Some((host, port)) if !port.contains(':') => (host, Some(port)),
                _ => (place, None),
            },
        };
    let spaced = |text: &str| text.contains(char::is_whitespace);
    if host.is_empty() || host.starts_with('-') || spaced(host) || spaced(&user) {
        return Err(wrong());
    }
    match port.map(str::parse::<u16>) {
        None => Ok(format!("{user}{host}")),
        Some(Ok(port @ 1..)) if host.contains(':') => Ok(format!("ssh://{user}[{host}]:{port}")),
        Some(Ok(port @ 1..)) => Ok(format!("ssh://{user}{host}:{port}")),
        Some(_) => Err(wrong()),
    }
}

/// Returns the SSH destination of an inventory's host, with its user and port.
///
/// # Errors
/// The host's variables do not form a valid destination.
pub(crate) fn inventory_destination(host: &InventoryHost) -> Result<String, HostRefusal> {
    let user = host.user.as_ref().map(|user| format!("{user}@")).unwrap_or_default();
    let name = host.host.as_ref().unwrap_or(&host.name);
    let port = host.port.map(|port| format!(":{port}")).unwrap_or_default();
    let name =
        if name.contains(':') && host.port.is_some() { format!("[{name}]") } else { name.clone() };
    let hint = "check ansible_host, ansible_user and ansible_port";
    parse_destination(&format!("{user}{name}{port}"))
        .map_err(|message| HostRefusal { message, hint })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn destination_may_have_user_and_port() {
        for (text, expected) in [
            ("n1", "n1"),
            ("ann@n1", "ann@n1"),
            ("n1:2222", "ssh://n1:2222"),
            ("ann@n1:2222", "ssh://ann@n1:2222"),
            ("::1", "::1"),
            ("[::1]", "::1"),
            ("ann@[fe80::1]:22", "ssh://ann@[fe80::1]:22"),
            ("ssh://ann@n1:22", "ssh://ann@n1:22"),
        ] {
            assert_eq!(parse_destination(text).as_deref(), Ok(expected), "{text}");
        }
        for text in [
            "",
            "ann@",
            "n1:",
            "n1:0",
            "n1:x",
            "-oProxyCommand=x",
            "[::1",
            "[::1]22",
            "a b",
            "a b@n1",
        ] {
            assert!(parse_destination(text).is_err(), "{text}");
        }
    }
}
