use super::*;
use quorate_ports::TransportErrorKind;

fn resolve_with(
    config: &str,
    host: &str,
    change: impl FnOnce(&mut SshOptions),
) -> Result<HostConfig, TransportFault> {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("config");
    std::fs::write(&path, config).unwrap();
    let file = ConfigFile::read(&path, home.path(), true)?;
    let mut options = SshOptions::new("/home/ann", "ann");
    change(&mut options);
    let commands = MatchExecCache::default();
    ConfigResolver { files: &[file], options: &options, commands: &commands }.resolve(host)
}

/// Returns the names on the route to a host: the jump hosts, then the host.
fn route_to(config: &str, jump: Option<&str>, host: &str) -> Result<Vec<String>, TransportFault> {
    let file = ConfigFile::from_text(config)?;
    let mut options = SshOptions::new("/home/ann", "ann");
    options.jump = jump.map(str::to_owned);
    let commands = MatchExecCache::disabled();
    let route =
        ConfigResolver { files: &[file], options: &options, commands: &commands }.route(host)?;
    Ok(route.hops.iter().chain([&route.target]).map(crate::config::host_label).collect())
}

fn resolve(config: &str, host: &str) -> Result<HostConfig, TransportFault> {
    resolve_with(config, host, |_| {})
}

fn paths(config: &HostConfig) -> Vec<&str> {
    config.identities.iter().map(|identity| identity.path.to_str().unwrap()).collect()
}

#[test]
fn empty_config_uses_ssh_defaults() {
    let config = resolve("", "n1").unwrap();
    assert_eq!((config.host_name.as_str(), config.port, config.user.as_str()), ("n1", 22, "ann"));
    assert_eq!(
        paths(&config),
        ["/home/ann/.ssh/id_ed25519", "/home/ann/.ssh/id_ecdsa", "/home/ann/.ssh/id_rsa"]
    );
    assert_eq!(config.host_key_policy, HostKeyPolicy::AcceptNew);
    assert_eq!(config.user_known_hosts[0], Path::new("/home/ann/.ssh/known_hosts"));
    assert_eq!(config.connect_timeout, Duration::from_secs(10));
    assert_eq!(config.agent, AgentSetting::None);
    assert!(!config.identities_only);
}

#[test]
fn first_value_wins_and_identity_files_accumulate() {
    let text = "
        Host n1 n2
          HostName %h.example.com
          User cass
          Port 2200
          IdentityFile ~/one
        Host !n2 n*
          User other
          IdentityFile %d/%r-%h
        Host *
          User last
          IdentitiesOnly yes
          ConnectTimeout 3
          StrictHostKeyChecking yes
          UserKnownHostsFile ~/kh1 \"/x y/kh2\"
          GlobalKnownHostsFile none
          IdentityAgent ~/agent
    ";
    let n1 = resolve(text, "n1").unwrap();
    assert_eq!(
        (n1.host_name.as_str(), n1.port, n1.user.as_str()),
        ("n1.example.com", 2200, "cass")
    );
    assert_eq!(paths(&n1), ["/home/ann/one", "/home/ann/cass-n1.example.com"]);
    assert!(n1.identities_only && n1.host_key_policy == HostKeyPolicy::Strict);
    assert_eq!(n1.user_known_hosts, [Path::new("/home/ann/kh1"), Path::new("/x y/kh2")]);
    assert!(n1.global_known_hosts.is_empty());
    assert_eq!(n1.agent, AgentSetting::Socket("/home/ann/agent".into()));
    assert_eq!(n1.connect_timeout, Duration::from_secs(3));

    let n2 = resolve(text, "n2").unwrap();
    assert_eq!((n2.user.as_str(), paths(&n2)), ("cass", vec!["/home/ann/one"]));
    let n3 = resolve(text, "n3").unwrap();
    assert_eq!((n3.host_name.as_str(), n3.user.as_str(), n3.port), ("n3", "other", 22));
    let n3 = resolve(text, "me@n3").unwrap();
    assert_eq!((n3.host_name.as_str(), n3.user.as_str()), ("n3", "me"));
}

#[test]
fn options_win_over_the_file() {
    let text = "User cass\nPort 2200\nIdentityFile /file\nIdentityAgent none";
    let config = resolve_with(text, "n1", |options| {
        options.user = Some("root".into());
        options.port = Some(22022);
        options.identity_files = vec!["/option".into()];
        options.agent_socket = Some("/agent".into());
    })
    .unwrap();
    assert_eq!((config.user.as_str(), config.port), ("root", 22022));
    assert_eq!(paths(&config), ["/option", "/file"]);
    assert_eq!(config.agent, AgentSetting::None);
}

#[test]
fn unsupported_directive_fails_only_matching_hosts() {
    let text = "Host far\n  KnownHostsCommand /bin/x\nHost near\n  KnownHostsCommand none\nHost *\n  RemoteCommand x";
    let fault = resolve(text, "far").unwrap_err();
    assert_eq!(fault.kind, TransportErrorKind::Configuration);
    assert!(
        fault.message.ends_with("config:2: knownhostscommand is not supported, but applies to far"),
        "{}",
        fault.message
    );
    let fault = resolve(text, "near").unwrap_err();
    assert!(fault.message.contains(":6: remotecommand"), "{}", fault.message);
    assert!(resolve("Host far\n CanonicalizeHostname yes\n", "near").is_ok());
}

#[test]
fn first_proxy_directive_wins() {
    let proxy = |text| resolve(text, "n1").unwrap().proxy;
    let command = |text: &str| Proxy::Command(text.into());
    assert_eq!(
        proxy("ProxyCommand nc '%h' %p # %% %r %n\nProxyJump b"),
        command("nc 'n1' 22 # % ann n1")
    );
    assert!(
        matches!(proxy("ProxyJump b\nProxyCommand nc"), Proxy::JumpHost(jumps) if jumps.len() == 1)
    );
    assert_eq!(proxy("ProxyJump none\nProxyCommand nc"), Proxy::None);
    assert_eq!(proxy("ProxyCommand none\nProxyJump b"), Proxy::None);
    assert!(matches!(proxy("ProxyJump=ann@a:22, b"), Proxy::JumpHost(jumps) if jumps.len() == 2));
    for bad in ["ProxyJump a,,b", "ProxyJump -x", "ProxyCommand nc %Z"] {
        assert_eq!(
            resolve(bad, "n1").unwrap_err().kind,
            TransportErrorKind::Configuration,
            "{bad}"
        );
    }
    // A name from gossip isn't put into a shell's words.
    assert!(resolve("ProxyCommand nc %h %p", "n1;reboot").is_err());
}

#[test]
fn jump_hosts_have_their_own_routes() {
    let text = "Host n*\n ProxyJump in@inner:2200\n User cass\nHost inner\n HostName 10.0.0.1\n ProxyJump outer\nHost outer\n User out\n Port 23\n";
    assert_eq!(
        route_to(text, None, "n1").unwrap(),
        ["out@outer:23", "in@10.0.0.1:2200", "cass@n1:22"]
    );
    // In a list the one before is the way, whatever the files say; the first one has its own.
    assert_eq!(
        route_to(text, Some("x,inner"), "n1").unwrap(),
        ["ann@x:22", "ann@10.0.0.1:22", "cass@n1:22"]
    );
    assert_eq!(
        route_to(text, Some("inner,x"), "m1").unwrap(),
        ["out@outer:23", "ann@10.0.0.1:22", "ann@x:22", "ann@m1:22"]
    );
    assert_eq!(route_to(text, Some("none"), "n1").unwrap(), ["cass@n1:22"]);
    let token = route_to("Host n1\n ProxyJump jump-%h\n", None, "n1").unwrap();
    assert_eq!(token, ["ann@jump-n1:22", "ann@n1:22"]);
}

#[test]
fn reports_cycle_of_jump_hosts() {
    for (text, circle) in [
        ("ProxyJump b", "ann@n1:22 via ann@b:22 via ann@b:22"),
        (
            "Host n1\nProxyJump a\nHost a\nProxyJump b\nHost b\nProxyJump a",
            "ann@n1:22 via ann@a:22 via ann@b:22 via ann@a:22",
        ),
        ("ProxyJump x%h", "ann@xxn1:22"),
    ] {
        let fault = route_to(text, None, "n1").unwrap_err();
        assert_eq!(fault.kind, TransportErrorKind::Configuration);
        assert!(fault.message.contains(circle), "{}", fault.message);
        assert!(fault.hint.contains("ProxyJump none"), "{}", fault.hint);
    }
    let fault = route_to("Host b\n RemoteCommand x\n", Some("b"), "n1").unwrap_err();
    assert!(fault.message.starts_with("jump host b: "), "{}", fault.message);
    assert!(route_to("", Some("a,,b"), "n1").unwrap_err().message.contains("--ssh-jump"));
}

#[test]
fn rejects_too_many_jump_hosts() {
    let hosts: Vec<_> = (1..=16).map(|n| format!("j{n}")).collect();
    let fault = route_to("", Some(&hosts.join(",")), "n1").unwrap_err();
    assert!(
        fault.message.starts_with("the route has more than 15 jump hosts: ann@n1:22 via ann@j1:22"),
        "{}",
        fault.message
    );
    assert!(!fault.message.contains("loop"), "{}", fault.message);
    assert_eq!(route_to("", Some(&hosts[..15].join(",")), "n1").unwrap().len(), 16);
}

#[test]
fn overlong_jump_host_error_names_its_source() {
    let long = "x".repeat(300);
    let fault = route_to(&format!("Port 1\nProxyJump {long}\n"), None, "n1").unwrap_err();
    let begin = "x".repeat(40);
    assert_eq!(
        fault.message,
        format!("text:2: the jump host or user name {begin:?}… is too long (300 bytes, limit 255)")
    );
    let fault = route_to("", Some(&format!("{long}@b")), "n1").unwrap_err();
    assert!(fault.message.starts_with("--ssh-jump: the jump host or user"), "{}", fault.message);
}

#[test]
fn enabled_auth_methods_follow_preferred_order() {
    use AuthMethod::{KeyboardInteractive as Question, Password, PublicKey};
    for (text, methods) in [
        ("", &[PublicKey, Question, Password][..]),
        ("PubkeyAuthentication no", &[Question, Password]),
        ("PubkeyAuthentication host-bound", &[PublicKey, Question, Password]),
        ("PasswordAuthentication no\nKbdInteractiveAuthentication no", &[PublicKey]),
        ("ChallengeResponseAuthentication no", &[PublicKey, Password]),
        ("PreferredAuthentications gssapi-with-mic,password,publickey", &[Password, PublicKey]),
        ("PreferredAuthentications password\nPasswordAuthentication no", &[]),
    ] {
        assert_eq!(resolve(text, "n1").unwrap().methods, methods, "{text}");
    }
}

#[test]
fn evaluates_supported_match_criteria() {
    assert_eq!(resolve("Match host *.a,!b.a\nPort 1\nMatch all\nPort 2", "x.a").unwrap().port, 1);
    assert_eq!(resolve("Match host *.a,!b.a\nPort 1\nMatch all\nPort 2", "b.a").unwrap().port, 2);
    assert_eq!(resolve("Match !host n1\nPort 1", "n1").unwrap().port, 22);
    assert_eq!(resolve("HostName real\nMatch host real\nPort 1", "n1").unwrap().port, 1);
    assert_eq!(resolve("HostName real\nMatch originalhost n1\nPort 1", "n1").unwrap().port, 1);
    assert_eq!(resolve("User bob\nMatch user b*\nPort 1", "n1").unwrap().port, 1);
    assert_eq!(resolve("Match user b*\nPort 1", "bob@n1").unwrap().port, 1);
    assert_eq!(resolve("Match user b*\nPort 1", "n1").unwrap().port, 22);
    assert_eq!(resolve("Match localuser ann user ann\nPort 1", "n1").unwrap().port, 1);
    assert_eq!(resolve("Tag prod\nMatch tagged prod,test\nPort 1", "n1").unwrap().port, 1);
    assert_eq!(resolve("Match tagged prod\nPort 1", "n1").unwrap().port, 22);
    // Another criterion fails anyway: nothing to judge.
    assert_eq!(resolve("Match localnetwork 10.0.0.0/8 host other\nPort 1", "n1").unwrap().port, 22);
    for text in ["Match localnetwork 10.0.0.0/8\nPort 1", "Match host n1 version x\nPort 1"] {
        let fault = resolve(text, "n1").unwrap_err();
        assert!(fault.message.contains("config:1: Match "), "{}", fault.message);
    }
    assert!(resolve("Match host", "n1").unwrap_err().message.contains("no value"));
}

#[test]
fn final_pass_sees_resolved_host_name() {
    let text = "Match final host real\n Port 2\nHost n1\n HostName real\nHost real\n User found\n";
    let config = resolve(text, "n1").unwrap();
    assert_eq!(
        (config.host_name.as_str(), config.port, config.user.as_str()),
        ("real", 2, "found")
    );
    // Without a Match final there is one pass, and `Host` means the name that was given.
    assert_eq!(
        resolve("Host n1\n HostName real\nHost real\n User found\n", "n1").unwrap().user,
        "ann"
    );
    assert_eq!(resolve("Match canonical\n Port 2\n", "n1").unwrap().port, 22);
    assert_eq!(resolve("Match !final\n Port 2\nMatch all\n Port 3\n", "n1").unwrap().port, 2);
}

#[test]
fn duplicate_certificates_count_once() {
    let text = "Host n1\n CertificateFile ~/a\nCertificateFile /b\nCertificateFile %d/a\n";
    for more in ["", "Match final all\n Port 2\n", "Match final host other\n Port 2\n"] {
        let config = resolve(&format!("{text}{more}"), "n1").unwrap();
        assert_eq!(config.certificates, [Path::new("/home/ann/a"), Path::new("/b")], "{more}");
    }
}

/// `ssh -G` is asked about the other criteria; older releases don't have this one.
#[test]
fn case_counts_in_tags() {
    assert_eq!(resolve("Tag prod\nMatch tagged Prod\nPort 1", "n1").unwrap().port, 22);
    assert_eq!(resolve("Tag Prod\nMatch tagged Prod\nPort 1", "n1").unwrap().port, 1);
}

#[test]
fn match_exec_is_cached_and_short_circuits() {
    let directory = tempfile::tempdir().unwrap();
    let ran = directory.path().join("ran");
    let text = format!(
        "Match host nobody exec \"touch {dir}/never\"\n Port 1\nMatch exec \"echo x >>{dir}/ran\"\n Port 2\nMatch exec \"test %n-%p = n2-2\"\n User second\n",
        dir = directory.path().display()
    );
    let file = ConfigFile::from_text(&text).unwrap();
    let options = SshOptions::new("/home/ann", "ann");
    let commands = MatchExecCache::default();
    let resolver = ConfigResolver { files: &[file], options: &options, commands: &commands };
    for (host, user) in [("n1", "ann"), ("n2", "second"), ("n1", "ann")] {
        let config = resolver.resolve(host).unwrap();
        assert_eq!((config.port, config.user.as_str()), (2, user));
    }
    assert_eq!(std::fs::read_to_string(&ran).unwrap(), "x\n");
    assert!(!directory.path().join("never").exists());
}

#[test]
fn match_exec_is_isolated_and_fails_on_signal() {
    let resolved = |text: &str| {
        let (file, commands) = (ConfigFile::from_text(text).unwrap(), MatchExecCache::default());
        let options = SshOptions::new("/home/ann", "ann");
        ConfigResolver { files: &[file], options: &options, commands: &commands }.resolve("n1")
    };
    // The fifth word there is the process group. Ctrl-C on a terminal reaches that of this process
    // only.
    let own = "read pid name state parent group rest </proc/$$/stat; test $group = $$";
    assert_eq!(resolved(&format!("Match exec \"{own}\"\n Port 2\n")).unwrap().port, 2);
    let fault = resolved("Match exec \"kill -TERM $$\"\n Port 2\n").unwrap_err();
    assert!(fault.message.contains("signal: 15"), "{}", fault.message);
}

#[test]
fn system_file_is_read_second_and_silently() {
    let directory = tempfile::tempdir().unwrap();
    let (home, system) = (directory.path().join("home"), directory.path().join("etc"));
    for path in [home.join(".ssh"), system.join("conf.d")] {
        std::fs::create_dir_all(path).unwrap();
    }
    std::fs::write(home.join(".ssh/config"), "User mine\nCipher x\n").unwrap();
    std::fs::write(system.join("ssh_config"), "Include conf.d/*\nUser theirs\n").unwrap();
    // What RHEL's looks like.
    std::fs::write(
        system.join("conf.d/50-redhat.conf"),
        "Match final all\n KexAlgorithms curve25519-sha256\n RSAAuthentication no\n Port 7\n",
    )
    .unwrap();
    let files = [
        ConfigFile::read(&home.join(".ssh/config"), &home, false).unwrap(),
        ConfigFile::read_system(&system.join("ssh_config"), &home).unwrap(),
    ];
    let options = SshOptions::new(&home, "ann");
    let commands = MatchExecCache::default();
    let config = ConfigResolver { files: &files, options: &options, commands: &commands }
        .resolve("n1")
        .unwrap();
    assert_eq!((config.user.as_str(), config.port), ("mine", 7));
    assert_eq!(config.ignored.len(), 1, "{:?}", config.ignored);
    assert!(config.ignored[0].ends_with("config:2: ignoring the obsolete option cipher"));
}

#[test]
fn include_applies_only_within_its_block() {
    let home = tempfile::tempdir().unwrap();
    std::fs::write(home.path().join("more"), "Host n2\n Port 2\nHost *\n Port 3\n").unwrap();
    let main = home.path().join("config");
    std::fs::write(&main, "Host n*\n Include ~/more\n User inside\nHost *\n Port 9\n").unwrap();
    let file = ConfigFile::read(&main, home.path(), true).unwrap();
    let options = SshOptions::new(home.path(), "ann");
    let commands = MatchExecCache::default();
    let resolver = ConfigResolver { files: &[file], options: &options, commands: &commands };
    assert_eq!(resolver.resolve("n1").unwrap().port, 3);
    assert_eq!(resolver.resolve("n1").unwrap().user, "inside");
    assert_eq!(resolver.resolve("n2").unwrap().port, 2);
    assert_eq!(resolver.resolve("x").unwrap().port, 9);
}

#[test]
fn reports_obsolete_but_not_irrelevant_directives() {
    let config = resolve("Cipher 3des\nSendEnv LANG\nControlMaster auto", "n1").unwrap();
    assert_eq!(config.ignored.len(), 1, "{:?}", config.ignored);
    assert!(config.ignored[0].ends_with(":1: ignoring the obsolete option cipher"));
}

#[test]
fn unknown_directive_fails_without_ignore_unknown() {
    for text in ["NoSuchThing 1", "Host other\n NoSuchThing 1", "NoSuchThing 1\nIgnoreUnknown N*"] {
        let fault = resolve(text, "n1").unwrap_err();
        assert!(
            fault.message.contains("unknown ssh_config option nosuchthing"),
            "{}",
            fault.message
        );
        assert!(fault.hint.contains("IgnoreUnknown nosuchthing"), "{}", fault.hint);
    }
    for text in ["IgnoreUnknown NoSuch*,x\nNoSuchThing 1", "IgnoreUnknown *\nHost x\nNoSuchThing 1"]
    {
        assert!(resolve(text, "n1").is_ok(), "{text}");
    }
    // It must apply itself.
    assert!(resolve("Host x\n IgnoreUnknown *\nHost *\n NoSuchThing 1", "n1").is_err());
}

/// Regression: each of these, or its older name, was silently ignored.
#[test]
fn relevant_directives_are_honoured_or_rejected() {
    for (text, name) in [
        ("CheckHostIP yes", "checkhostip"),
        ("VerifyHostKeyDNS yes", "verifyhostkeydns"),
        ("VerifyHostKeyDNS ask", "verifyhostkeydns"),
        ("GSSAPIKeyExchange yes", "gssapikeyexchange"),
        ("SecurityKeyProvider /usr/lib/sk.so", "securitykeyprovider"),
        ("PKCS11Provider /usr/lib/p11.so", "pkcs11provider"),
        ("SmartcardDevice /usr/lib/p11.so", "smartcarddevice"),
        ("BindInterface eth1", "bindinterface"),
        ("RefuseConnection gone", "refuseconnection"),
        ("ProxyCommand nc %h %p\nProxyUseFdpass yes", "ProxyUseFdpass"),
        ("PreferredAuthentications gssapi-with-mic,hostbased", "preferredauthentications"),
        ("User %u", "User"),
        ("Port 22 23", "port takes one value"),
        ("HostName a b", "hostname takes one value"),
        ("Host other\n User a b", "user takes one value"),
    ] {
        let fault = resolve(text, "n1").unwrap_err();
        assert_eq!(fault.kind, TransportErrorKind::Configuration, "{text}");
        assert!(fault.message.contains(name), "{text}: {}", fault.message);
    }
    for text in [
        "CheckHostIP no",
        "VerifyHostKeyDNS no",
        "SecurityKeyProvider internal",
        "ProxyUseFdpass yes",
        "GSSAPIAuthentication yes",
        "HostbasedAuthentication yes",
        "Match sessiontype exec",
    ] {
        assert!(resolve(text, "n1").is_ok(), "{text}");
    }
    assert_eq!(
        resolve("IdentityFile2 /old\n", "n1").unwrap().identities[0].path,
        Path::new("/old")
    );
    for alias in ["SKeyAuthentication", "TISAuthentication", "ChallengeResponseAuthentication"] {
        let methods = resolve(&format!("{alias} no\nKbdInteractiveAuthentication yes"), "n1");
        assert!(!methods.unwrap().methods.contains(&AuthMethod::KeyboardInteractive), "{alias}");
    }
    assert!(
        !resolve("DSAAuthentication no", "n1").unwrap().methods.contains(&AuthMethod::PublicKey)
    );
    assert_eq!(resolve("RSAMinSize 3072", "n1").unwrap().algorithms.min_rsa_bits, 3072);
    let revoked = resolve("RevokedHostKeys /one ~/two\n", "n1").unwrap().revoked_key_files;
    assert_eq!(revoked, [Path::new("/one"), Path::new("/home/ann/two")]);
    let other = resolve("GSSAPIAuthentication yes\nHostbasedAuthentication no", "n1").unwrap();
    assert_eq!(other.unsupported_methods, ["gssapi-with-mic"]);
    assert_eq!(
        resolve("ConnectTimeout 1m5s", "n1").unwrap().connect_timeout,
        Duration::from_secs(65)
    );
    assert!(resolve("NoHostAuthenticationForLocalhost yes", "n1").unwrap().trusts_loopback);
    assert!(
        !resolve("HostKeyAlias x\nNoHostAuthenticationForLocalhost yes", "n1")
            .unwrap()
            .trusts_loopback
    );
    let jumps = resolve("ProxyJump a,b # via both", "n1").unwrap().proxy;
    assert!(matches!(jumps, Proxy::JumpHost(jumps) if jumps.len() == 2));
    // As in OpenSSH: without a tag only the empty list is met.
    assert_eq!(resolve("Match tagged *\nPort 1", "n1").unwrap().port, 22);
    assert_eq!(resolve("Match tagged \"\"\nPort 1", "n1").unwrap().port, 1);
}

/// As `resolve`, of bytes.
fn resolve_bytes(config: &[u8], host: &str) -> Result<HostConfig, TransportFault> {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("config");
    std::fs::write(&path, config).unwrap();
    let file = ConfigFile::read(&path, home.path(), true)?;
    let options = SshOptions::new("/home/ann", "ann");
    let commands = MatchExecCache::default();
    ConfigResolver { files: &[file], options: &options, commands: &commands }.resolve(host)
}

#[test]
fn non_utf8_value_fails_only_if_used() {
    for (text, port) in [
        (&b"# K\xf6ln\nPort 5\n"[..], 5),
        (b"Host K\xf6ln-*\n Port 4\nHost *\n Port 5\n", 5),
        (b"Host !K\xf6ln *\n Port 5\n", 5),
        (b"SetEnv CITY=K\xf6ln\nPort 5 # K\xf6ln\n", 5),
        (b"Host other\n User J\xf6rg\nHost *\n Port 5\n", 5),
    ] {
        assert_eq!(resolve_bytes(text, "n1").unwrap().port, port);
    }
    for text in [
        &b"User J\xf6rg\n"[..],
        b"IdentityFile ~/K\xf6ln\n",
        b"ProxyCommand k\xf6ln %h %p\n",
        b"HostName k\xf6ln\n",
        b"Match exec \"test k\xf6ln\"\n",
    ] {
        let fault = resolve_bytes(text, "n1").unwrap_err();
        assert!(
            fault.message.contains("config:1: ") && fault.message.contains("not valid UTF-8"),
            "{}",
            fault.message
        );
    }
}

#[test]
fn rejects_invalid_values() {
    for text in [
        "Port 99999",
        "Port x",
        "ConnectTimeout -1",
        "StrictHostKeyChecking maybe",
        "IdentitiesOnly 2",
        "IdentityFile %z",
        "AddressFamily 4",
        "BindAddress eth0",
        "ConnectionAttempts many",
    ] {
        assert_eq!(
            resolve(text, "n1").unwrap_err().kind,
            TransportErrorKind::Configuration,
            "{text}"
        );
    }
}

#[test]
fn isolated_options_use_only_their_directory() {
    let config = resolve_with("IdentityAgent /run/agent", "n1", |options| {
        (options.home, options.is_isolated) = ("/srv/ssh".into(), true);
    })
    .unwrap();
    assert_eq!(paths(&config), ["/srv/ssh/id_ed25519", "/srv/ssh/id_ecdsa", "/srv/ssh/id_rsa"]);
    assert_eq!(config.user_known_hosts[0], Path::new("/srv/ssh/known_hosts"));
    assert!(config.global_known_hosts.is_empty());
    assert!(matches!(config.agent, AgentSetting::None));
    assert!(config.ignored[0].contains("ignoring IdentityAgent"), "{:?}", config.ignored);
}

#[test]
fn paths_are_those_that_openssh_uses() {
    let files = |text: &str| resolve(text, "N1").unwrap().user_known_hosts;
    let expected = ["/real", "/N1", "/home/ann/x"].map(PathBuf::from);
    assert_eq!(files("HostName Real\nUserKnownHostsFile /%h /%k ~//x"), expected);
    assert_eq!(files("HostKeyAlias Abc\nUserKnownHostsFile /%k"), [PathBuf::from("/abc")]);
    assert!(files("UserKnownHostsFile NONE").is_empty());
}
