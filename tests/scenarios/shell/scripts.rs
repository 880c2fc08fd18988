//! The shell with `-e`, `-f` and standard input.
use super::{add_local_production, admin_token, assert_has, write_servers};
use crate::{
    scripts::{install_script, write},
    server::ServerEnv,
    test_env::{CliOutput, TestEnv, wait_for_exit},
};
use std::{fs, os::unix::fs::PermissionsExt};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
};

async fn run_stdin(env: &TestEnv, script: &[u8]) -> CliOutput {
    let path = env.home.path().join("script");
    fs::write(&path, script).unwrap();
    let mut command = env.command(&["shell"]);
    command.current_dir(env.home.path()).stdin(fs::File::open(path).unwrap());
    wait_for_exit(command.spawn().unwrap()).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn script_stops_at_first_failure() {
    let env = TestEnv::new(1, 1, 1).await;
    let script = "\u{feff}# ours\r\ncluster list | json > list\r\nhelp | grep -i CTRL-R\r\n\
                  show nothing\r\njobs\r\n";
    let output = run_stdin(&env, script.as_bytes()).await.code(3);
    let output = output.assert_stderr("stopped at standard input:4").assert_stdout("Ctrl-R");
    assert_eq!(output.out.lines().count(), 1, "{}", output.out);
    let list = env.home.path().join("list");
    assert_eq!(fs::read_to_string(&list).unwrap(), "{\"clusters\":[]}\n");
    assert_eq!(fs::metadata(list).unwrap().permissions().mode() & 0o777, 0o600);
    run_stdin(&env, b"\xff\xfej\0o\0b\0s\0").await.code(2).assert_stderr("UTF-16");
    let refused = run_stdin(&env, b"jobs\njobs | less\n").await.code(2);
    assert_eq!(refused.assert_stderr("standard input:2").out, "");
    env.run_cli(&["shell", "-e", "exit 7", "-e", "nonsense"]).await.code(7);
    let (inside, outside) = (
        env.run_cli(&["shell", "-e", "jobs --stat"]).await,
        env.run_cli(&["jobs", "--stat"]).await,
    );
    assert!(inside.code(2).err.starts_with(&outside.err), "{}", outside.err);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn script_must_name_production_cluster() {
    let env = TestEnv::new(1, 1, 1).await;
    add_local_production(&env).await;
    let run = async |flags: &[&str], line: &str| {
        env.run_cli(&[&["shell", "-e", line], flags].concat()).await
    };
    run(&[], "status -c shop").await.code(0);
    let by_seed = format!("flush --seed-host {}", env.sim.seed());
    let by_name = "flush --seed-host localhost";
    for line in ["flush -c shop", &by_seed, by_name, "continue last", "cluster remove shop"] {
        run(&["--confirm", "other"], line).await.code(2).assert_stderr("add --confirm shop");
    }
    let flush = ["-c", "shop", "--confirm", "shop"];
    run(&flush, "flush").await.code(0).assert_stderr("PRODUCTION").assert_stdout("done");
    run(&flush, "run --impact none -- false").await.code(1).assert_stderr("-e number 1");
    write(&env.home.path().join(".quorate/clusters/shop.toml"), "labels = 1", 0o600);
    run(&flush, "cancel last").await.code(3).assert_stderr("cannot check whether");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_server_gets_only_its_own_token() {
    let server = ServerEnv::start(1).await;
    server.run("cluster set prod --label env=prod --label team=a").await.code(0);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (url, token) = (format!("http://{}", listener.local_addr().unwrap()), server.path("token"));
    fs::write(&token, "qrt_other").unwrap();
    write_servers(&server.env, &[("eu", &server.url, &admin_token(&server)), ("us", &url, &token)]);
    let (sender, mut requests) = tokio::sync::mpsc::unbounded_channel();
    let mock = tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                assert_ne!(stream.read_buf(&mut request).await.unwrap(), 0);
            }
            sender.send(String::from_utf8(request).unwrap()).unwrap();
            let answer = "HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n{\"items\":[]}";
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
    });
    let secret = fs::read_to_string(admin_token(&server)).unwrap();
    let run = async |line: &str| {
        server.run_with("QUORATE_TOKEN", secret.trim(), &format!("shell -e '{line}'")).await
    };
    let listed = run("@* cluster list | json").await.code(0);
    listed.assert_stdout("{\"server\":\"eu\",\"clusters\":[{").assert_stdout("{\"server\":\"us\"");
    run(&format!("jobs --server {url}")).await.code(2);
    // A token that is given for a URL is not replaced with the saved one.
    let mut given = server.env.command(&["shell", "--server", &server.url, "-e", "jobs"]);
    let given = given.env("QUORATE_TOKEN", "qrt_given").output().await.unwrap();
    assert_has(&String::from_utf8_lossy(&given.stderr), "does not know this token");
    run(&format!("restart --help --server {url}")).await.code(0);
    for line in ["flush -c team=a", "schedule add s --cron @daily --zone UTC -- flush -c prod"] {
        run(line).await.code(2).assert_stderr("add --confirm prod");
    }
    mock.abort();
    assert!(mock.await.is_err());
    // Exit code 3 would say that nothing was touched.
    let partial = run("@* token create a --role viewer --yes-all").await.code(1);
    partial.assert_stdout("[eu] qrt_").assert_stderr("[us] error: no answer");
    assert_eq!(requests.len(), 2, "the shell's check, and the command");
    while let Ok(request) = requests.try_recv() {
        assert_has(&request, "Bearer qrt_other\r\n");
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn own_script_named_shell_keeps_working() {
    let env = TestEnv::new(1, 1, 1).await;
    install_script(&env, "shell", "#!/bin/sh\necho mine\n");
    env.run_job("shell", &["--impact", "none"]).await.code(0).assert_stdout("mine");
    env.run_cli(&["--help"]).await.code(0).assert_stdout("quorate's is `quorate-shell`");
    env.run_cli(&["quorate-shell", "-e", "jobs"]).await.code(0).assert_stdout("shell");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cql_line_is_a_statement_and_writes_are_changes() {
    let env = TestEnv::from_spec(TestEnv::cql_spec(1, quorate_sim::CqlSpec::default())).await;
    add_local_production(&env).await;
    let run = async |flags: &[&str], line: &str| {
        env.run_cli(&[&["shell", "-c", "shop", "-e", line], flags].concat()).await
    };
    let insert = "cql -k shop INSERT INTO customers (\nid, name\n) VALUES (1, 'a | \"b\" > #c')";
    for line in [insert, "stress", "cql SELECT * FROM shop.customers; TRUNCATE shop.customers"] {
        run(&[], line).await.code(2).assert_stderr("add --confirm shop");
    }
    run(&["--confirm", "shop"], insert).await.code(0).assert_stderr("INSERT INTO customers");
    let select = "cql SELECT name FROM shop.customers WHERE id = 1";
    run(&[], select).await.code(0).assert_stdout("a | \"b\" > #c");
    run(&[], &format!("{select} | json")).await.code(0).assert_stdout("\"rows\":[[\"a | ");
    let line = "cql -c shop ALTER ROLE b WITH PASSWORD = 'hunter2'; DROP TABLE shop.customers";
    run(&["--confirm", "shop"], line).await.code(2).assert_stderr("other users can see");
    // The CLI refuses this statement in its arguments, so it has come from standard input.
    let script = env.home.path().join("role.txt");
    fs::write(&script, line).unwrap();
    let role = env.run_cli(&["shell", "--confirm", "shop", "-f", script.to_str().unwrap()]).await;
    assert_has(&role.err, "PASSWORD = '***'");
    assert_has(&role.err, "DROP TABLE shop.customers");
    assert!(role.code != 2 && !format!("{role:?}").contains("hunter2"), "{role:?}");
    env.shutdown().await;
}
