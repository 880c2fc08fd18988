//! Reduces a workspace manifest of this repository to what the SDK's crates inherit from it.

/// Returns a manifest for `members` alone. `manifests` is the text of their own manifests. Every
/// entry that they inherit has to fit on one line of `workspace`.
pub(crate) fn reduced_manifest(workspace: &str, members: &[String], manifests: &str) -> String {
    let inheriting = manifests.lines().filter(|line| line.contains("workspace = true"));
    let inherited = Vec::from_iter(inheriting.map(key));
    let mut text = format!("[workspace]\nresolver = \"3\"\nmembers = {members:?}\n");
    for header in ["[workspace.package]", "[workspace.dependencies]"] {
        let table = workspace.lines().skip_while(|line| *line != header).skip(1);
        let table = table.take_while(|line| !line.starts_with('['));
        let entries = Vec::from_iter(table.filter(|line| inherited.contains(&key(line))));
        if !entries.is_empty() {
            text += &format!("\n{header}\n{}\n", entries.join("\n"));
        }
    }
    // The members inherit this table, but quorate's lints are no concern of a plugin.
    text + "\n[workspace.lints]\n"
}

fn key(line: &str) -> &str {
    line.split([' ', '.']).next().unwrap_or_default()
}
