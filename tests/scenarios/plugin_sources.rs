//! Files that are given to `plugin add` and are not plugins.
use crate::{
    plugins::{component, plugin, text},
    scripts::SAY,
    shared_cache::compile_script,
    test_env::TestEnv,
};
use std::fs;

#[tokio::test(flavor = "multi_thread")]
async fn adding_a_script_names_plugin_wrap() {
    let env = TestEnv::new(1, 1, 1).await;
    let (script, wrapped) = (env.home.path().join("say.sh"), env.home.path().join("say.wasm"));
    for content in [&b""[..], b"\x7fELF\x02\x01\x01\0", SAY.as_bytes()] {
        fs::write(&script, content).unwrap();
        let output = plugin(&env, &["add", text(&script)])
            .await
            .code(3)
            .assert_stderr("not a WebAssembly component")
            .assert_stderr(&format!("quorate plugin wrap {}", text(&script)));
        assert!(!output.err.contains("magic"), "{}", output.err);
    }

    // Follow the hint.
    compile_script("say", SAY.as_bytes());
    plugin(&env, &["wrap", text(&script), "-o", text(&wrapped)]).await.code(0);
    plugin(&env, &["add", text(&wrapped), "--grant", "script"]).await.code(0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn truncated_plugin_is_reported_as_incomplete() {
    let env = TestEnv::new(1, 1, 1).await;
    let file = component(&env, "restart");
    let bytes = fs::read(&file).unwrap();
    fs::write(&file, &bytes[..bytes.len() / 2]).unwrap();
    let output =
        plugin(&env, &["add", text(&file)]).await.code(3).assert_stderr("damaged or incomplete");
    assert!(!output.err.contains("plugin wrap"), "{}", output.err);
    env.shutdown().await;
}
