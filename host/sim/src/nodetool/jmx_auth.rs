//! Simulates nodetool's login options and JMX's response to them (Java's own authenticator, which
//! reads `jmxremote.password`).
use super::NodetoolArgs;
use crate::tool_reply::ToolReply;

/// The password that a call has. As with the real one a file counts for its user only, and its
/// words end at white space.
pub(super) fn password(arguments: &NodetoolArgs<'_>) -> Result<Option<String>, ToolReply> {
    let (Some(user), Some(path)) = (arguments.user, arguments.password_file) else {
        return Ok(arguments.password.map(str::to_owned));
    };
    let text = std::fs::read_to_string(path).map_err(|_| {
        let error = format!("{path} (No such file or directory)");
        ToolReply::new(
            2,
            "",
            format!("error: {error}\n-- StackTrace --\njava.io.FileNotFoundException: {error}\n\n"),
        )
    })?;
    let own = text.lines().find_map(|line| {
        let mut words = line.split_whitespace();
        (words.next() == Some(user)).then(|| words.next()).flatten()
    });
    Ok(own.map(str::to_owned))
}

/// Returns the message of the `SecurityException`; `None` if JMX lets the caller in.
pub(crate) fn login_refusal(
    required: Option<&(String, String)>,
    user: Option<&str>,
    password: Option<&str>,
) -> Option<&'static str> {
    let (name, secret) = required?;
    match user {
        None => Some("Authentication failed! Credentials required"),
        Some(user) if user == name && password == Some(secret) => None,
        Some(_) => Some("Authentication failed! Invalid username or password"),
    }
}
