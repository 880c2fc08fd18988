//! Input files as people save them.
use crate::{
    scripts::{script, write},
    stage::Stage,
};

#[tokio::test]
async fn near_miss_lines_are_reported_with_file_and_line() {
    let stage = Stage::new(1, 1, 1).await;
    script(&stage, "tidy", "#!/bin/sh\n#C* strategy: one\n\n# C* impact: none\ntrue\n");
    let said = stage.call(&["tidy", "--help"]).await.code(0);
    said.complains("commands/tidy:2: this line looks like the directive `strategy`")
        .complains("commands/tidy:4: this line looks like the directive `impact`");

    let (inventory, cqlshrc) = (stage.home.path().join("hosts"), stage.home.path().join("cqlshrc"));
    write(&inventory, &format!("{}\n[all:vars]\nansible_usr=ops\n", stage.sim.seed()), 0o644);
    write(&cqlshrc, "[conection]\nport = 9142\n", 0o644);
    let files =
        ["--inventory", inventory.to_str().unwrap(), "--cqlshrc", cqlshrc.to_str().unwrap()];
    let said = stage.look("topology", &files).await.code(0);
    said.complains("hosts:3: the variable \"ansible_usr\" is ignored; did you mean ansible_user?")
        .complains("cqlshrc:1: this section is ignored; did you mean [connection]?");
}
