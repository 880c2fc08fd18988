//! The table of all ssh_config(5) directives and how each is handled: used, unsupported, irrelevant
//! or obsolete. The tests compare it with OpenSSH's own list.

/// A directive.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Keyword {
    /// The name in lower case, which is also the key of its value.
    pub(crate) name: &'static str,
    /// Older spellings of it that OpenSSH still takes.
    aliases: &'static [&'static str],
    /// How quorate handles it.
    pub(crate) handling: KeywordHandling,
}

/// How quorate handles a directive.
#[derive(Clone, Copy, Debug)]
pub(crate) enum KeywordHandling {
    /// Its one value is used.
    SingleValue,
    /// Its values are used, however many.
    MultipleValues,
    /// It changes how a host is reached or verified, and cannot be honoured. Only these values,
    /// which all mean its default, are accepted.
    Unsupported(&'static [&'static str]),
    /// It affects neither, for this reason.
    Irrelevant(#[allow(dead_code, reason = "for those who read the table")] &'static str),
    /// OpenSSH itself no longer acts on it.
    Obsolete,
}

const fn used(name: &'static str) -> Keyword {
    Keyword { name, aliases: &[], handling: KeywordHandling::SingleValue }
}

const fn used_with_aliases(name: &'static str, aliases: &'static [&'static str]) -> Keyword {
    Keyword { name, aliases, handling: KeywordHandling::SingleValue }
}

const fn list(name: &'static str) -> Keyword {
    Keyword { name, aliases: &[], handling: KeywordHandling::MultipleValues }
}

const fn unsupported(name: &'static str, allowed: &'static [&'static str]) -> Keyword {
    Keyword { name, aliases: &[], handling: KeywordHandling::Unsupported(allowed) }
}

const fn irrelevant(name: &'static str, why: &'static str) -> Keyword {
    Keyword { name, aliases: &[], handling: KeywordHandling::Irrelevant(why) }
}

const fn obsolete(name: &'static str) -> Keyword {
    Keyword { name, aliases: &[], handling: KeywordHandling::Obsolete }
}

const NO: &[&str] = &["no", "false"];
const NONE: &[&str] = &["none"];
const FORWARDS: &str = "nothing is forwarded for the operator";
const SCREEN: &str = "what a terminal shows or takes";
const SHARED: &str = "ssh's sharing of connections; here all connections are made, proved and shared by this process";
const CANONICAL: &str = "only says how CanonicalizeHostname, which is refused, goes on";
const GSSAPI: &str = "only says how GSSAPI goes on, which isn't spoken here";
const ALIVE: &str = "how long silence is borne, which is the same for all hosts here";

/// All known directives.
pub(super) const KEYWORDS: &[Keyword] = &[
    // Selecting lines.
    list("host"),
    list("match"),
    list("include"),
    used("ignoreunknown"),
    used("tag"),
    // Reaching the host.
    used("hostname"),
    used("port"),
    used("addressfamily"),
    used("bindaddress"),
    used("connectionattempts"),
    used("connecttimeout"),
    list("proxycommand"),
    list("proxyjump"),
    unsupported("bindinterface", &[]),
    unsupported("canonicalizehostname", &["no", "none", "false"]),
    // With a ProxyCommand only: see `host_config`.
    used("proxyusefdpass"),
    unsupported("refuseconnection", &[]),
    // Verifying the host.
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
    used_with_aliases("requiredrsasize", &["rsaminsize"]),
    unsupported("checkhostip", NO),
    unsupported("knownhostscommand", NONE),
    unsupported("verifyhostkeydns", NO),
    unsupported("gssapikeyexchange", NO),
    // How the connection is protected.
    used("ciphers"),
    used("macs"),
    used("kexalgorithms"),
    // Who logs in, and with what.
    used("user"),
    used_with_aliases("identityfile", &["identityfile2"]),
    used("identitiesonly"),
    used("identityagent"),
    used("certificatefile"),
    used("preferredauthentications"),
    used_with_aliases("pubkeyauthentication", &["dsaauthentication"]),
    used_with_aliases("pubkeyacceptedalgorithms", &["pubkeyacceptedkeytypes"]),
    used("passwordauthentication"),
    used_with_aliases(
        "kbdinteractiveauthentication",
        &["challengeresponseauthentication", "skeyauthentication", "tisauthentication"],
    ),
    used("kbdinteractivedevices"),
    // Other authentication methods. The supported ones are tried; if all fail, the error names
    // these.
    used("gssapiauthentication"),
    used("hostbasedauthentication"),
    Keyword {
        name: "pkcs11provider",
        aliases: &["smartcarddevice"],
        handling: KeywordHandling::Unsupported(NONE),
    },
    unsupported("securitykeyprovider", &["internal"]),
    // The remote command.
    unsupported("remotecommand", NONE),
    // The rest.
    irrelevant("addkeystoagent", "the agent's keys are used, and not added to"),
    irrelevant("batchmode", "nobody is asked behind the board in any case"),
    irrelevant("canonicaldomains", CANONICAL),
    irrelevant("canonicalizefallbacklocal", CANONICAL),
    irrelevant("canonicalizemaxdots", CANONICAL),
    irrelevant("canonicalizepermittedcnames", CANONICAL),
    irrelevant("channeltimeout", ALIVE),
    irrelevant("clearallforwardings", FORWARDS),
    irrelevant("compression", "nothing is compressed; every server takes that"),
    irrelevant("controlmaster", SHARED),
    irrelevant("controlpath", SHARED),
    irrelevant("controlpersist", SHARED),
    irrelevant("dynamicforward", FORWARDS),
    irrelevant("enableescapecommandline", SCREEN),
    irrelevant("enablesshkeysign", "only serves HostbasedAuthentication, which isn't spoken here"),
    irrelevant("escapechar", SCREEN),
    irrelevant("exitonforwardfailure", FORWARDS),
    irrelevant("fingerprinthash", SCREEN),
    irrelevant("forkafterauthentication", SCREEN),
    irrelevant("forwardagent", FORWARDS),
    irrelevant("forwardx11", FORWARDS),
    irrelevant("forwardx11timeout", FORWARDS),
    irrelevant("forwardx11trusted", FORWARDS),
    irrelevant("gatewayports", FORWARDS),
    irrelevant("gssapiclientidentity", GSSAPI),
    irrelevant("gssapidelegatecredentials", GSSAPI),
    irrelevant("gssapikexalgorithms", GSSAPI),
    irrelevant("gssapirenewalforcesrekey", GSSAPI),
    irrelevant("gssapiserveridentity", GSSAPI),
    irrelevant("gssapitrustdns", GSSAPI),
    Keyword {
        name: "hostbasedacceptedalgorithms",
        aliases: &["hostbasedkeytypes"],
        handling: KeywordHandling::Irrelevant(
            "only serves HostbasedAuthentication, which isn't spoken here",
        ),
    },
    irrelevant("ipqos", "how packets are marked"),
    irrelevant("localcommand", "runs here for a person's session, behind its login"),
    irrelevant("localforward", FORWARDS),
    irrelevant("loglevel", SCREEN),
    irrelevant("logverbose", SCREEN),
    irrelevant("numberofpasswordprompts", "a password is tried once: accounts get locked"),
    irrelevant("obscurekeystroketiming", SCREEN),
    irrelevant("permitlocalcommand", "runs here for a person's session, behind its login"),
    irrelevant("permitremoteopen", FORWARDS),
    irrelevant("rekeylimit", "keys are renewed as the protocol's authors advise"),
    irrelevant("remoteforward", FORWARDS),
    irrelevant("requesttty", "no session has a terminal"),
    irrelevant("sendenv", "the environment there is the action's own"),
    irrelevant("serveralivecountmax", ALIVE),
    // With Debian's older names.
    Keyword {
        name: "serveraliveinterval",
        aliases: &["protocolkeepalives", "setuptimeout"],
        handling: KeywordHandling::Irrelevant(ALIVE),
    },
    irrelevant("sessiontype", "sessions run commands"),
    irrelevant("setenv", "the environment there is the action's own"),
    irrelevant("stdinnull", SCREEN),
    irrelevant("streamlocalbindmask", FORWARDS),
    irrelevant("streamlocalbindunlink", FORWARDS),
    irrelevant("syslogfacility", SCREEN),
    Keyword {
        name: "tcpkeepalive",
        aliases: &["keepalive"],
        handling: KeywordHandling::Irrelevant(ALIVE),
    },
    irrelevant("tunnel", FORWARDS),
    irrelevant("tunneldevice", FORWARDS),
    irrelevant("updatehostkeys", "learns further keys of a host that is proved already"),
    irrelevant("usekeychain", "Apple's ssh: where an agent takes passphrases from"),
    irrelevant("versionaddendum", "a remark in the greeting"),
    irrelevant("visualhostkey", SCREEN),
    irrelevant("warnweakcrypto", SCREEN),
    irrelevant("xauthlocation", FORWARDS),
    // Without effect in OpenSSH as well.
    obsolete("afstokenpassing"),
    obsolete("cipher"),
    obsolete("compressionlevel"),
    obsolete("fallbacktorsh"),
    obsolete("globalknownhostsfile2"),
    obsolete("kerberosauthentication"),
    obsolete("kerberostgtpassing"),
    obsolete("protocol"),
    obsolete("rhostsauthentication"),
    obsolete("rhostsrsaauthentication"),
    obsolete("rsaauthentication"),
    obsolete("useblacklistedkeys"),
    obsolete("useprivilegedport"),
    obsolete("useroaming"),
    obsolete("userknownhostsfile2"),
    obsolete("usersh"),
];

/// Looks up a directive by any of its spellings, in lower case.
pub(crate) fn find_keyword(text: &str) -> Option<&'static Keyword> {
    KEYWORDS.iter().find(|known| known.name == text || known.aliases.contains(&text))
}

/// Whether a directive of an `ssh_config`, in any case, affects how a host is reached or verified.
/// `true` for unknown ones.
pub fn matters(text: &str) -> bool {
    let known = find_keyword(&text.to_lowercase());
    !known.is_some_and(|known| {
        matches!(known.handling, KeywordHandling::Irrelevant(_) | KeywordHandling::Obsolete)
    })
}

#[cfg(test)]
#[path = "supported_keywords_tests.rs"]
mod tests;
