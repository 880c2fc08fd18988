//! Identical output is folded over nodes, within bounds.
use quorate_fixtures::{ClusterFixture, created_record, view_of};
use quorate_ring::NodeId;
use quorate_schedule::Policy;
use quorate_views::FoldedOutput;

fn fold(nodes: usize, output: impl Fn(usize) -> String) -> FoldedOutput {
    let topology = ClusterFixture::new(&format!("dc1 r1 {nodes}")).topology();
    let view = view_of(created_record(topology, Policy::default()), 0);
    let read = |node: NodeId, max| Ok::<_, ()>(output(node.index()).bytes().take(max).collect());
    FoldedOutput::new(&view, "", read).unwrap()
}

#[test]
fn most_common_output_comes_first() {
    let folded = fold(4, |node| ["odd", "a\u{1b}[2J\r\nb\n", "", "a\u{1b}[2J\r\nb\n"][node].into());
    let expected = ["==> 10.0.0.1, 10.0.0.3 (2 nodes) <==", "a[2J", "b", "==> 10.0.0.0 <==", "odd"];
    assert_eq!(folded.lines, expected);
    assert!(!folded.is_shortened);
    assert_eq!(fold(30, |_| "same\n".into()).lines, ["==> all 30 nodes <==", "same"]);
    assert_eq!(fold(3, |_| String::new()), FoldedOutput::default());
}

#[test]
fn many_distinct_outputs_are_counted() {
    let folded = fold(200, |node| format!("{node}\n"));
    assert_eq!(folded.lines.len(), 41);
    assert_eq!(folded.lines[40], "==> 180 more nodes with other output, not shown <==");
    assert!(folded.is_shortened);
}

#[test]
fn long_output_is_cut() {
    let many_lines = fold(200, |node| format!("{node}\n").repeat(5_000));
    assert!(many_lines.is_shortened && many_lines.lines.len() < 1_300);
    let one_line = fold(2, |_| "x".repeat(1 << 20));
    assert!(one_line.is_shortened && one_line.lines.concat().len() < 40_000);
}
