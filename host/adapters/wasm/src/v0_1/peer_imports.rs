//! Implements `peer-script` and `peer-files`: each call is checked, counted and forwarded.
use super::{
    bindings::quorate::plugin::{peer_files, peer_script, types},
    host_imports::{ImportResult, accept_or_refuse},
    type_conversion,
};
use crate::guest_state::GuestState;
use quorate_ports::{PeerRead, Scope, check_path};

impl peer_script::Host for GuestState {
    async fn query(
        &mut self,
        node: String,
        text: Vec<u8>,
        args: Vec<String>,
        options: String,
    ) -> ImportResult<types::Finished> {
        const CALL: &str = "peer-script.query";
        let calls = self.begin_journalled_call(CALL)?;
        let size = node.len() + text.len() + type_conversion::total_bytes(&args) + options.len();
        self.count_request(size)?;
        let checked = || type_conversion::peer_script(node, text, args, &options);
        let outcome = match accept_or_refuse(&*calls, CALL, checked).await {
            Ok(script) => calls.peer_script(script).await,
            Err(refused) => return Ok(Err(refused)),
        };
        if let Ok(outcome) = &outcome {
            // Unlike an action's output, all of this output is journalled.
            self.count_journalled(outcome.stdout.head.len() + outcome.stderr.head.len())?;
        }
        Ok(outcome.map(type_conversion::finished).map_err(type_conversion::call_error))
    }
}

impl peer_files::Host for GuestState {
    async fn read(&mut self, node: String, path: String, max_bytes: u64) -> ImportResult<Vec<u8>> {
        const CALL: &str = "peer-files.read";
        let calls = self.begin_journalled_call(CALL)?;
        let limits = self.directory_limits();
        let listed: usize = limits.words().map(|word| word.len()).sum();
        self.count_request(node.len() + path.len() + listed)?;
        let rules = self.rules();
        let checked = || {
            check_path(&path)?;
            rules.map_or(Ok(()), |rules| rules.check_listed(Scope::Directories, &path))?;
            Ok(PeerRead { node, path, max_bytes, limits })
        };
        let content = match accept_or_refuse(&*calls, CALL, checked).await {
            Ok(read) => calls.peer_read(read).await,
            Err(refused) => return Ok(Err(refused)),
        };
        Ok(content.map(|content| content.expose().to_vec()).map_err(type_conversion::call_error))
    }
}
