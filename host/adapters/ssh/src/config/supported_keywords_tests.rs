use super::*;
use std::{collections::BTreeSet, process::Command};

/// What the table of `readconf.c` in OpenSSH 10.5 takes, aliases and dead ones included.
const OPENSSH: &str = "\
    addkeystoagent addressfamily afstokenpassing batchmode bindaddress bindinterface \
    canonicaldomains canonicalizefallbacklocal canonicalizehostname canonicalizemaxdots \
    canonicalizepermittedcnames casignaturealgorithms certificatefile \
    challengeresponseauthentication channeltimeout checkhostip cipher ciphers \
    clearallforwardings compression compressionlevel connectionattempts connecttimeout \
    controlmaster controlpath controlpersist dsaauthentication dynamicforward \
    enableescapecommandline enablesshkeysign escapechar exitonforwardfailure fallbacktorsh \
    fingerprinthash forkafterauthentication forwardagent forwardx11 forwardx11timeout \
    forwardx11trusted gatewayports globalknownhostsfile globalknownhostsfile2 \
    gssapiauthentication gssapidelegatecredentials hashknownhosts host \
    hostbasedacceptedalgorithms hostbasedauthentication hostbasedkeytypes hostkeyalgorithms \
    hostkeyalias hostname identitiesonly identityagent identityfile identityfile2 \
    ignoreunknown include ipqos kbdinteractiveauthentication kbdinteractivedevices keepalive \
    kerberosauthentication kerberostgtpassing kexalgorithms knownhostscommand localcommand \
    localforward loglevel logverbose macs match nohostauthenticationforlocalhost \
    numberofpasswordprompts obscurekeystroketiming passwordauthentication permitlocalcommand \
    permitremoteopen pkcs11provider port preferredauthentications protocol proxycommand \
    proxyjump proxyusefdpass pubkeyacceptedalgorithms pubkeyacceptedkeytypes \
    pubkeyauthentication refuseconnection rekeylimit remotecommand remoteforward requesttty \
    requiredrsasize revokedhostkeys rhostsauthentication rhostsrsaauthentication \
    rsaauthentication securitykeyprovider sendenv serveralivecountmax serveraliveinterval \
    sessiontype setenv skeyauthentication smartcarddevice stdinnull streamlocalbindmask \
    streamlocalbindunlink stricthostkeychecking syslogfacility tag tcpkeepalive \
    tisauthentication tunnel tunneldevice updatehostkeys useprivilegedport user \
    userknownhostsfile userknownhostsfile2 useroaming usersh verifyhostkeydns \
    versionaddendum visualhostkey warnweakcrypto xauthlocation";

/// What Debian, Red Hat and Apple add.
const VENDORS: &str = "\
    gssapiclientidentity gssapikeyexchange gssapikexalgorithms gssapirenewalforcesrekey \
    gssapiserveridentity gssapitrustdns protocolkeepalives rsaminsize setuptimeout \
    useblacklistedkeys usekeychain";

#[test]
fn table_lists_each_openssh_directive_once() {
    let mut ours: Vec<&str> = Vec::new();
    for known in KEYWORDS {
        ours.push(known.name);
        ours.extend(known.aliases);
        if let KeywordHandling::Irrelevant(why) = known.handling {
            assert!(why.contains(' '), "{}: no reason", known.name);
        }
    }
    let all: BTreeSet<&str> = ours.iter().copied().collect();
    assert_eq!(all.len(), ours.len(), "a directive is there twice");
    let known: BTreeSet<&str> = OPENSSH.split(' ').chain(VENDORS.split(' ')).collect();
    let missing: Vec<_> = known.difference(&all).collect();
    let made_up: Vec<_> = all.difference(&known).collect();
    assert!(missing.is_empty() && made_up.is_empty(), "{missing:?} {made_up:?}");
}

/// Every directive that `ssh -G` prints is in the table, whichever release is installed.
#[test]
fn knows_all_directives_of_installed_ssh() {
    let printed = Command::new("ssh").args(["-G", "-F", "none", "n1"]).output().unwrap();
    assert!(printed.status.success(), "{printed:?}");
    let printed = String::from_utf8(printed.stdout).unwrap();
    let names: BTreeSet<&str> = printed.lines().filter_map(|line| line.split(' ').next()).collect();
    assert!(names.len() > 50, "{names:?}");
    for name in names {
        // `ssh -G` also tells the host that it was given.
        let name = name.to_lowercase();
        assert!(name == "host" || find_keyword(&name).is_some(), "{name}");
    }
}

#[test]
fn routing_and_verification_directives_matter() {
    for name in
        ["ProxyJump", "identityfile2", "UserKnownHostsFile", "HostKeyAlgorithms", "Port", "X"]
    {
        assert!(matters(name), "{name}");
    }
    for name in ["ControlMaster", "controlpersist", "Compression", "LogLevel", "RSAAuthentication"]
    {
        assert!(!matters(name), "{name}");
    }
}
