//! `plugin`: manages commands and strategies that are not bundled with quorate. One file for each
//! subcommand.
mod add;
mod build;
mod consent;
mod describe;
mod grant;
mod import_warnings;
mod info;
mod list;
mod new;
mod permission_lines;
mod remove;
mod short_text;
mod test;
mod transcript;
pub(crate) mod trial;
mod update;
mod update_sdk;
pub(crate) mod why;
mod wrap;

use crate::{
    args::{PluginArgs, PluginVerb, PushArgs},
    binary::Binary,
    build_facts::bundle,
    clock::clock,
    terminal_client::home,
    ui::stdout_stderr::{eprint_line, print_line},
    verbs::compile::compiler,
};
use quorate_engine::{EngineError, PluginManager};
use std::{sync::Arc, time::Duration};

/// Runs the subcommand. Returns the exit code.
pub(crate) async fn plugin(binary: &dyn Binary, args: PluginArgs) -> Result<u8, EngineError> {
    match args.verb {
        PluginVerb::Add(args) => add::add(&plugins()?, &args).await,
        PluginVerb::List { output } => list::list(&plugins()?, output),
        PluginVerb::Info(args) => info::info(&plugins()?, &args).await,
        PluginVerb::Grant { name, permission } => grant::grant(&plugins()?, &name, &permission),
        PluginVerb::Remove { name } => remove::remove(&plugins()?, &name),
        PluginVerb::Update(args) => update::update(&plugins()?, &args).await,
        PluginVerb::New(args) => new::new(&args),
        PluginVerb::Build(args) => build::build(&plugins()?, &args).await,
        PluginVerb::UpdateSdk(args) => update_sdk::update_sdk(&args),
        PluginVerb::Wrap(args) => wrap::wrap(&args),
        PluginVerb::Push(args) => push(&plugins()?, &args),
        PluginVerb::Test(args) => test::test(&plugins()?, &args).await,
        PluginVerb::Try(args) => binary.try_plugin(args).await,
        PluginVerb::Why { job, output } => why::why(&job, output).await,
    }
}

/// Opens the plugins of the home directory, and creates that if it is missing.
fn plugins() -> Result<PluginManager, EngineError> {
    Ok(PluginManager::new(&home()?, bundle(), Arc::new(clock()), compiler()?))
}

/// Waits for a component to load, and prints a message if compiling it takes long.
async fn with_compile_message<T>(loaded: impl Future<Output = T>) -> T {
    let message = tokio::spawn(async {
        tokio::time::sleep(Duration::from_secs(2)).await;
        eprint_line("compiling the plugin (only once for each build)");
    });
    let loaded = loaded.await;
    message.abort();
    loaded
}

/// Pushes a component to a registry, for others to install. Returns the exit code.
fn push(plugins: &PluginManager, args: &PushArgs) -> Result<u8, EngineError> {
    let pushed = plugins.push(&args.file, &args.to)?;
    print_line(&format!("pushed; install it with: quorate plugin add {pushed}"));
    Ok(0)
}
