//! Compares the logins and permissions of the backup's cluster with those that the new one gets.
use quorate_node_data::BackupManifest;
use quorate_sdk::{Args, Failure};

/// Returns what the old cluster had, and the flag that it needs, if the flags do not match it.
pub(crate) fn login_problem(
    manifest: &BackupManifest,
    args: &Args,
) -> Result<Option<String>, Failure> {
    let classes = [&manifest.authenticator, &manifest.authorizer].map(Option::as_deref);
    let sets_authorizer = args.texts("set")?.iter().any(|it| it.starts_with("authorizer"));
    Ok(if args.flag("no-auth")? { None } else { describe(classes, sets_authorizer) })
}

fn describe([authenticator, authorizer]: [Option<&str>; 2], is_set: bool) -> Option<String> {
    match authenticator.unwrap_or_default() {
        // Without grants, no role but a superuser could read anything.
        "PasswordAuthenticator" => authorizer
            .filter(|class| !is_set && *class != "CassandraAuthorizer")
            .map(|class| format!("used {class}: add --set authorizer={class}")),
        // With logins switched on, the default password would give a superuser.
        "AllowAllAuthenticator" => Some("had no logins: add --no-auth".into()),
        class => Some(format!("used {class}: add --no-auth, and set it with --config-script")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_difference_names_its_flag() {
        let of = |authorizer| [Some("PasswordAuthenticator"), Some(authorizer)];
        assert_eq!(describe(of("CassandraAuthorizer"), false), None);
        assert_eq!(describe(of("AllowAllAuthorizer"), true), None);
        let problem = describe(of("AllowAllAuthorizer"), false).unwrap();
        assert!(problem.ends_with("--set authorizer=AllowAllAuthorizer"));
        let problem = describe([Some("AllowAllAuthenticator"), None], false).unwrap();
        assert!(problem.ends_with("--no-auth"));
    }
}
