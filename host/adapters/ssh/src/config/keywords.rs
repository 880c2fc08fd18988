//! Every directive of ssh_config(5), and what becomes of it: used, refused, or without a bearing on
//! how a host is reached and proved. One table, held against OpenSSH's own list in the tests.

/// A directive.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Keyword {
    /// In lower case, as values are kept.
    pub(crate) name: &'static str,
    /// Older spellings of it that OpenSSH still takes.
    aliases: &'static [&'static str],
    /// What becomes of it.
    pub(crate) fate: Fate,
}

/// What becomes of a directive.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Fate {
    /// Its one value is used.
    Value,
    /// Its values are used, however many.
    Values,
    /// It changes how a host is reached or proved, and can't be honoured: only these values, all of
    /// which mean its default, pass.
    Refused(&'static [&'static str]),
    /// It bears on neither, and why.
    Apart(#[allow(dead_code, reason = "for those who read the table")] &'static str),
    /// OpenSSH itself doesn't act on it any more.
    Gone,
}

const fn used(name: &'static str) -> Keyword {
    Keyword { name, aliases: &[], fate: Fate::Value }
}

const fn used_as(name: &'static str, aliases: &'static [&'static str]) -> Keyword {
    Keyword { name, aliases, fate: Fate::Value }
}

const fn list(name: &'static str) -> Keyword {
    Keyword { name, aliases: &[], fate: Fate::Values }
}

const fn refused(name: &'static str, passing: &'static [&'static str]) -> Keyword {
    Keyword { name, aliases: &[], fate: Fate::Refused(passing) }
}

const fn apart(name: &'static str, why: &'static str) -> Keyword {
    Keyword { name, aliases: &[], fate: Fate::Apart(why) }
}

const fn gone(name: &'static str) -> Keyword {
    Keyword { name, aliases: &[], fate: Fate::Gone }
}

const NO: &[&str] = &["no", "false"];
const NONE: &[&str] = &["none"];
const FORWARDS: &str = "nothing is forwarded for the operator";
const SCREEN: &str = "what a terminal shows or takes";
const SHARED: &str = "ssh's sharing of connections; here all connections are made, proved and shared by this process";
const CANONICAL: &str = "only says how CanonicalizeHostname, which is refused, goes on";
const GSSAPI: &str = "only says how GSSAPI goes on, which isn't spoken here";
const ALIVE: &str = "how long silence is borne, which is the same for all hosts here";

/// All of them.
pub(super) const KEYWORDS: &[Keyword] = &[
    // What lines apply.
    list("host"),
    list("match"),
    list("include"),
    used("ignoreunknown"),
    used("tag"),
    // Where a host is.
    used("hostname"),
    used("port"),
    used("addressfamily"),
    used("bindaddress"),
    used("connectionattempts"),
    used("connecttimeout"),
    list("proxycommand"),
    list("proxyjump"),
    refused("bindinterface", &[]),
    refused("canonicalizehostname", &["no", "none", "false"]),
    // With a ProxyCommand only: see `resolve`.
    used("proxyusefdpass"),
    refused("refuseconnection", &[]),
    // Who it is.
    used("stricthostkeychecking"),
    list("userknownhostsfile"),
    list("globalknownhostsfile"),
    used("hashknownhosts"),
    used("hostkeyalias"),
    used("nohostauthenticationforlocalhost"),
    list("revokedhostkeys"),
    used("hostkeyalgorithms"),
    used("casignaturealgorithms"),
    // Red Hat's name of it came first.
    used_as("requiredrsasize", &["rsaminsize"]),
    refused("checkhostip", NO),
    refused("knownhostscommand", NONE),
    refused("verifyhostkeydns", NO),
    refused("gssapikeyexchange", NO),
    // How the connection is protected.
    used("ciphers"),
    used("macs"),
    used("kexalgorithms"),
    // Who logs in, and with what.
    used("user"),
    used_as("identityfile", &["identityfile2"]),
    used("identitiesonly"),
    used("identityagent"),
    used("certificatefile"),
    used("preferredauthentications"),
    used_as("pubkeyauthentication", &["dsaauthentication"]),
    used_as("pubkeyacceptedalgorithms", &["pubkeyacceptedkeytypes"]),
    used("passwordauthentication"),
    used_as(
        "kbdinteractiveauthentication",
        &["challengeresponseauthentication", "skeyauthentication", "tisauthentication"],
    ),
    used("kbdinteractivedevices"),
    // Further ways to log in: those that are had are tried, and where none leads in the error names
    // these.
    used("gssapiauthentication"),
    used("hostbasedauthentication"),
    Keyword { name: "pkcs11provider", aliases: &["smartcarddevice"], fate: Fate::Refused(NONE) },
    refused("securitykeyprovider", &["internal"]),
    // What runs there.
    refused("remotecommand", NONE),
    // The rest.
    apart("addkeystoagent", "the agent's keys are used, and not added to"),
    apart("batchmode", "nobody is asked behind the board in any case"),
    apart("canonicaldomains", CANONICAL),
    apart("canonicalizefallbacklocal", CANONICAL),
    apart("canonicalizemaxdots", CANONICAL),
    apart("canonicalizepermittedcnames", CANONICAL),
    apart("channeltimeout", ALIVE),
    apart("clearallforwardings", FORWARDS),
    apart("compression", "nothing is compressed; every server takes that"),
    apart("controlmaster", SHARED),
    apart("controlpath", SHARED),
    apart("controlpersist", SHARED),
    apart("dynamicforward", FORWARDS),
    apart("enableescapecommandline", SCREEN),
    apart("enablesshkeysign", "only serves HostbasedAuthentication, which isn't spoken here"),
    apart("escapechar", SCREEN),
    apart("exitonforwardfailure", FORWARDS),
    apart("fingerprinthash", SCREEN),
    apart("forkafterauthentication", SCREEN),
    apart("forwardagent", FORWARDS),
    apart("forwardx11", FORWARDS),
    apart("forwardx11timeout", FORWARDS),
    apart("forwardx11trusted", FORWARDS),
    apart("gatewayports", FORWARDS),
    apart("gssapiclientidentity", GSSAPI),
    apart("gssapidelegatecredentials", GSSAPI),
    apart("gssapikexalgorithms", GSSAPI),
    apart("gssapirenewalforcesrekey", GSSAPI),
    apart("gssapiserveridentity", GSSAPI),
    apart("gssapitrustdns", GSSAPI),
    Keyword {
        name: "hostbasedacceptedalgorithms",
        aliases: &["hostbasedkeytypes"],
        fate: Fate::Apart("only serves HostbasedAuthentication, which isn't spoken here"),
    },
    apart("ipqos", "how packets are marked"),
    apart("localcommand", "runs here for a person's session, behind its login"),
    apart("localforward", FORWARDS),
    apart("loglevel", SCREEN),
    apart("logverbose", SCREEN),
    apart("numberofpasswordprompts", "a password is tried once: accounts get locked"),
    apart("obscurekeystroketiming", SCREEN),
    apart("permitlocalcommand", "runs here for a person's session, behind its login"),
    apart("permitremoteopen", FORWARDS),
    apart("rekeylimit", "keys are renewed as the protocol's authors advise"),
    apart("remoteforward", FORWARDS),
    apart("requesttty", "no session has a terminal"),
    apart("sendenv", "the environment there is the action's own"),
    apart("serveralivecountmax", ALIVE),
    // With Debian's older names.
    Keyword {
        name: "serveraliveinterval",
        aliases: &["protocolkeepalives", "setuptimeout"],
        fate: Fate::Apart(ALIVE),
    },
    apart("sessiontype", "sessions run commands"),
    apart("setenv", "the environment there is the action's own"),
    apart("stdinnull", SCREEN),
    apart("streamlocalbindmask", FORWARDS),
    apart("streamlocalbindunlink", FORWARDS),
    apart("syslogfacility", SCREEN),
    Keyword { name: "tcpkeepalive", aliases: &["keepalive"], fate: Fate::Apart(ALIVE) },
    apart("tunnel", FORWARDS),
    apart("tunneldevice", FORWARDS),
    apart("updatehostkeys", "learns further keys of a host that is proved already"),
    apart("usekeychain", "Apple's ssh: where an agent takes passphrases from"),
    apart("versionaddendum", "a remark in the greeting"),
    apart("visualhostkey", SCREEN),
    apart("warnweakcrypto", SCREEN),
    apart("xauthlocation", FORWARDS),
    // Without effect in OpenSSH as well.
    gone("afstokenpassing"),
    gone("cipher"),
    gone("compressionlevel"),
    gone("fallbacktorsh"),
    gone("globalknownhostsfile2"),
    gone("kerberosauthentication"),
    gone("kerberostgtpassing"),
    gone("protocol"),
    gone("rhostsauthentication"),
    gone("rhostsrsaauthentication"),
    gone("rsaauthentication"),
    gone("useblacklistedkeys"),
    gone("useprivilegedport"),
    gone("useroaming"),
    gone("userknownhostsfile2"),
    gone("usersh"),
];

/// A directive by any of its spellings, which are in lower case.
pub(crate) fn keyword(text: &str) -> Option<&'static Keyword> {
    KEYWORDS.iter().find(|known| known.name == text || known.aliases.contains(&text))
}

/// Whether a directive of an `ssh_config`, in whatever case, says how a host is reached or proved.
/// Unknown ones may.
pub fn matters(text: &str) -> bool {
    let known = keyword(&text.to_lowercase());
    !known.is_some_and(|known| matches!(known.fate, Fate::Apart(_) | Fate::Gone))
}

#[cfg(test)]
#[path = "keywords_tests.rs"]
mod tests;
