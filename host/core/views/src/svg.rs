//! Renders a cluster as SVG: one ring per data center with tokens in the colours of their racks,
//! and below it every node with its state and slack.
//!
//! No information depends on colour alone. The picture stays readable with a quarter of a million
//! tokens, because arcs that are too narrow to draw are merged.
mod rings;

use crate::{TopologyView, counted, topology::NodeRow};
use quorate_ring::{DataCenter, Liveness, NodeMode, NodeStatus};
use std::{collections::BTreeMap, fmt::Write as _};

const WIDTH: f64 = 1200.0;
const MARGIN: f64 = 24.0;
/// The rings' centre and the radius of the outermost.
const CENTRE: (f64, f64) = (314.0, 390.0);
const RADIUS: f64 = 290.0;
/// The left edge of the sidebar and the top of the node list, then the limits of the sidebar's
/// text.
const SIDEBAR_X: f64 = 650.0;
const NODES_Y: f64 = 720.0;
const LINE_HEIGHT: f64 = 18.0;
const LINE_CHARACTERS: usize = 88;
const FINDING_LINES: usize = 24;
/// The most nodes that are drawn with their names.
const MAX_LABELLED_NODES: usize = 96;
/// The number of rack colours. They repeat in a data center with more racks.
const COLOURS: usize = 7;
const CHAR_WIDTH: f64 = 7.0;

/// Pale colours that people with most kinds of colour blindness tell apart and that dark letters
/// stand out from (after Paul Tol's `light` scheme), on both backgrounds. Red is kept for nodes
/// that are out.
const STYLE: &str = "\
.back{fill:#fff}.ink{fill:#1b1b1b}.soft{fill:#5c6166}\
.cell{fill:#111}.cut,.label{stroke:#fff}.zero{stroke:#1b1b1b}\
.c0{fill:#77aadd}.c1{fill:#eedd88}.c2{fill:#44bb99}.c3{fill:#ffaabb}.c4{fill:#99ddff}.c5{fill:#aaaa00}.c6{fill:#bbbbbb}\
.s0{stroke:#77aadd}.s1{stroke:#eedd88}.s2{stroke:#44bb99}.s3{stroke:#ffaabb}.s4{stroke:#99ddff}.s5{stroke:#aaaa00}.s6{stroke:#bbbbbb}\
.out{fill:#cc2211}.outs{stroke:#cc2211}.white{fill:#fff}\
@media (prefers-color-scheme:dark){\
.back{fill:#15181b}.ink{fill:#e8e8e8}.soft{fill:#a3a9af}.cut,.label{stroke:#15181b}.zero{stroke:#fff}\
.out{fill:#e8402e}.outs{stroke:#e8402e}}";

/// Class, border, meaning.
const LEGEND: [(&str, &str, &str); 5] = [
    ("c0", "", "node that is up, in the colour of its rack, with the number of further"),
    ("back", "", "failures that its most exposed replica set tolerates"),
    ("c0 zero", ZERO_SLACK_BORDER, "tolerates no further failure; marked inside the ring"),
    ("out", "", "unavailable node; marked outside the ring"),
    ("c0", JOINING_BORDER, "joining node; its tokens are not on the ring yet"),
];
const ZERO_SLACK_BORDER: &str = " stroke-width=\"2.5\"";
const JOINING_BORDER: &str = " fill-opacity=\"0.4\" stroke=\"#888\" stroke-dasharray=\"4 3\"";
const JOINING_ZERO_SLACK_BORDER: &str =
    " fill-opacity=\"0.4\" stroke-width=\"2.5\" stroke-dasharray=\"4 3\"";

/// How a node is drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NodeStyle {
    Up,
    /// The node is joining and is not a replica yet.
    Joining,
    Out,
}

fn node_style(status: NodeStatus) -> NodeStyle {
    match (status.liveness, status.mode) {
        _ if status.is_up_normal() => NodeStyle::Up,
        (Liveness::Up, NodeMode::Joining) => NodeStyle::Joining,
        _ => NodeStyle::Out,
    }
}

impl TopologyView<'_> {
    /// Renders one self-contained SVG document, for light and dark backgrounds.
    pub fn svg(&self) -> String {
        let rows = self.rows();
        let mut body = String::new();
        self.draw_header(&mut body, &rows);
        let thickness = rings::thickness(rows.len());
        for (index, (dc, rows)) in rows.iter().enumerate() {
            let outer = RADIUS - index as f64 * thickness;
            rings::draw_ring(&mut body, self.topology, dc, rows, outer, thickness);
        }
        self.draw_sidebar(&mut body);
        let height = draw_nodes(&mut body, &rows);
        format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height:.0}\" width=\"{WIDTH}\" \
             height=\"{height:.0}\" font-family=\"ui-sans-serif,system-ui,sans-serif\" font-size=\"12\">\n\
             <style>{STYLE}</style>\n<rect class=\"back\" width=\"100%\" height=\"100%\"/>\n{body}</svg>\n"
        )
    }

    fn draw_header(&self, body: &mut String, rows: &BTreeMap<&DataCenter, Vec<NodeRow<'_>>>) {
        let all = || rows.values().flatten();
        let other = all().filter(|row| !row.node.status.is_up_normal()).count();
        let up = all().filter(|row| row.node.status.is_up_normal());
        let zero = up.filter(|row| row.slack == Some(0)).count();
        let _ = writeln!(
            body,
            "<text class=\"ink\" x=\"{MARGIN}\" y=\"40\" font-size=\"22\">{}</text>",
            escape_xml(self.topology.cluster.as_str())
        );
        let text = format!(
            "{} in {}, {}, {}; protects {}; {other} not UN, {zero} up with no failure tolerated",
            counted(all().count(), "node"),
            counted(rows.len(), "data center"),
            counted(self.topology.ring.owned().len(), "token"),
            self.topology.partitioner.class(),
            self.policy.guarantee.text(),
        );
        draw_text(body, "soft", MARGIN, 64.0, &text);
    }

    /// Draws the legend and the findings.
    fn draw_sidebar(&self, body: &mut String) {
        let mut y = 110.0;
        for (class, border, text) in LEGEND {
            let _ = write!(
                body,
                "<rect class=\"{class}\" x=\"{SIDEBAR_X}\" y=\"{:.0}\" width=\"14\" height=\"14\" rx=\"2\"{border}/>",
                y - 11.0
            );
            draw_text(body, "ink", SIDEBAR_X + 24.0, y, text);
            y += LINE_HEIGHT + 4.0;
        }
        y += LINE_HEIGHT;
        let found = self.findings();
        let lines: Vec<String> = found.iter().flat_map(|finding| wrap_finding(finding)).collect();
        let fits = if lines.len() > FINDING_LINES { FINDING_LINES - 1 } else { lines.len() };
        for line in &lines[..fits] {
            draw_text(body, "ink", SIDEBAR_X, y, line);
            y += LINE_HEIGHT;
        }
        if fits < lines.len() {
            draw_text(body, "soft", SIDEBAR_X, y, "… more findings: see the text or JSON output");
        }
    }
}

/// Draws every node, by data center and rack. Returns the height of the whole picture.
fn draw_nodes(body: &mut String, centers: &BTreeMap<&DataCenter, Vec<NodeRow<'_>>>) -> f64 {
    let all = || centers.values().flatten();
    let longest = all().map(|row| row.node.address.to_string().len()).max().unwrap_or(0);
    let (wide, high) = match all().count() <= MAX_LABELLED_NODES {
        true => ((longest as f64 * CHAR_WIDTH + 14.0).max(108.0), 38.0),
        false => (20.0, 18.0),
    };
    let mut top = NODES_Y;
    for (dc, rows) in centers {
        let colours = rack_colours(rows);
        let title = format!("{dc}: {}", counted(rows.len(), "node"));
        let _ = writeln!(
            body,
            "<text class=\"ink\" x=\"{MARGIN}\" y=\"{top:.0}\" font-size=\"15\">{}</text>",
            escape_xml(&title)
        );
        top += 12.0;
        let (mut x, mut lowest) = (MARGIN, top);
        for rack in rows.chunk_by(|a, b| a.node.rack == b.node.rack) {
            let name = rack[0].node.rack.as_str();
            let fits = (((WIDTH - 2.0 * MARGIN) / wide) as usize).max(1);
            let columns = rack.len().min(fits);
            let block = (columns as f64 * wide).max(name.chars().count() as f64 * CHAR_WIDTH);
            if x > MARGIN && x + block > WIDTH - MARGIN {
                (x, top) = (MARGIN, lowest);
            }
            draw_text(body, "soft", x, top + 14.0, name);
            for (index, row) in rack.iter().enumerate() {
                let left = x + (index % columns) as f64 * wide;
                let y = top + 20.0 + (index / columns) as f64 * high;
                draw_node(body, row, colours[name], (left, y), (wide - 4.0, high - 4.0));
            }
            let end = top + 20.0 + rack.len().div_ceil(columns) as f64 * high + 8.0;
            lowest = lowest.max(end);
            x += block + 14.0;
        }
        top = lowest + 28.0;
    }
    top
}

/// Assigns a colour to each rack of a data center.
fn rack_colours<'a>(rows: &[NodeRow<'a>]) -> BTreeMap<&'a str, usize> {
    let racks = rows.chunk_by(|a, b| a.node.rack == b.node.rack);
    (0..).zip(racks).map(|(n, rack)| (rack[0].node.rack.as_str(), n % COLOURS)).collect()
}

/// Draws one node: large with its name, or small with only its slack or status.
fn draw_node(
    body: &mut String,
    row: &NodeRow<'_>,
    colour: usize,
    (x, y): (f64, f64),
    (w, h): (f64, f64),
) {
    let style = node_style(row.node.status);
    let fill = match style {
        NodeStyle::Out => "out".to_owned(),
        NodeStyle::Up | NodeStyle::Joining => format!("c{colour}"),
    };
    let zero = row.slack == Some(0) && style != NodeStyle::Out;
    let border = match (style, zero) {
        (NodeStyle::Joining, true) => JOINING_ZERO_SLACK_BORDER,
        (NodeStyle::Joining, false) => JOINING_BORDER,
        (_, true) => ZERO_SLACK_BORDER,
        (_, false) => "",
    };
    let class = if zero { format!("{fill} zero") } else { fill };
    let ink = match style {
        NodeStyle::Out => "white",
        NodeStyle::Joining => "ink",
        NodeStyle::Up => "cell",
    };
    let _ = write!(
        body,
        "<g><title>{}</title><rect class=\"{class}\" x=\"{x:.1}\" y=\"{y:.1}\" width=\"{w:.1}\" \
         height=\"{h:.1}\" rx=\"2\"{border}/>",
        escape_xml(&tooltip(row))
    );
    if h > 20.0 {
        let slack = match row.slack {
            Some(slack) => format!("{}  tolerates {slack}", row.node.status),
            None => row.node.status.to_string(),
        };
        draw_text(body, ink, x + 6.0, y + 14.0, &row.node.address.to_string());
        draw_text(body, ink, x + 6.0, y + 28.0, &slack);
    } else {
        let what = match style {
            NodeStyle::Up => row.slack.map(|slack| slack.to_string()).unwrap_or_default(),
            NodeStyle::Joining | NodeStyle::Out => row.node.status.to_string(),
        };
        let _ = write!(
            body,
            "<text class=\"{ink}\" x=\"{:.1}\" y=\"{:.1}\" font-size=\"9\" text-anchor=\"middle\">{what}</text>",
            x + w / 2.0,
            y + h / 2.0 + 3.0
        );
    }
    body.push_str("</g>\n");
}

fn tooltip(row: &NodeRow<'_>) -> String {
    let NodeRow { node, tokens, .. } = row;
    let mut text = format!("{}, {} {}, {}", node.address, node.data_center, node.rack, node.status);
    if let Some(version) = &node.version {
        let _ = write!(text, ", {version}");
    }
    let _ = write!(text, ", {}", counted(*tokens, "token"));
    if row.share.is_some() {
        let _ = write!(text, ", {} of {}", row.percent(), node.data_center);
    }
    match row.slack {
        Some(slack) => {
            let _ = write!(text, ", failures tolerated: {slack}");
        }
        None => text.push_str(", no replica of a protected keyspace"),
    }
    text
}

fn draw_text(body: &mut String, class: &str, x: f64, y: f64, text: &str) {
    let text = escape_xml(text);
    let _ = writeln!(body, "<text class=\"{class}\" x=\"{x:.1}\" y=\"{y:.1}\">{text}</text>");
}

/// Wraps a finding to the width of the sidebar, with continuation lines indented.
fn wrap_finding(text: &str) -> Vec<String> {
    let mut lines = vec![String::from("•")];
    for word in text.split_whitespace() {
        let last = lines.last().map_or(0, |line| line.chars().count());
        if last + 1 + word.chars().count() > LINE_CHARACTERS && last > 1 {
            lines.push("\u{a0}\u{a0}".into());
        }
        if let Some(line) = lines.last_mut() {
            line.push(' ');
            line.push_str(word);
        }
    }
    lines
}

/// Escapes text for XML. Characters that XML cannot hold become blanks.
fn escape_xml(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => safe.push_str("&amp;"),
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '"' => safe.push_str("&quot;"),
            c if c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}') => safe.push(' '),
            c => safe.push(c),
        }
    }
    safe
}
