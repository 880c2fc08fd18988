//! Finds the command lines of a Markdown page, and the output that it shows for them.
use std::{fs, ops::Range, path::PathBuf};

/// The languages of code blocks that hold no commands.
const NOT_COMMANDS: [&str; 8] =
    ["json", "python", "text", "rust", "sql", "sudoers", "toml", "nginx"];

/// One command of a code block, with its continuation lines and its comment.
#[derive(Debug, PartialEq, Eq)]
pub struct CommandLine {
    pub line_number: usize,
    /// The index of its block among the page's blocks with commands.
    pub block: usize,
    pub text: String,
    /// The indexes of the page's lines in the `output` block that follows the command.
    pub output: Option<Range<usize>>,
}

impl CommandLine {
    /// Returns the exit code that a comment such as `# exits 4` announces, or else 0.
    pub fn exit_code(&self) -> i32 {
        let announced = self.text.split_once("# exits ");
        announced.map_or(0, |(_, rest)| rest[..1].parse().unwrap())
    }

    /// Returns `true` after a backslash, and inside a here-document that ends with `END`.
    fn is_unfinished(&self) -> bool {
        self.text.ends_with('\\') || self.text.contains("<<'END'") && !self.text.ends_with("\nEND")
    }

    pub fn without_comment(&self) -> &str {
        self.text.split(" # ").next().unwrap().trim_end()
    }
}

/// Returns the path of a file of the repository.
pub fn repository_path(path: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

pub fn read(path: &str) -> String {
    fs::read_to_string(repository_path(path)).unwrap()
}

/// Returns the commands of the `sh` and `crontab` blocks. Panics on a block of an unknown language,
/// which could hide commands.
pub fn command_lines(page: &str) -> Vec<CommandLine> {
    let mut commands: Vec<CommandLine> = Vec::new();
    let (mut language, mut block) = (None, 0);
    for (index, line) in page.lines().enumerate() {
        let line_number = index + 1;
        if let Some(name) = line.trim_start().strip_prefix("```") {
            block = commands.last().map_or(0, |last| last.block + 1);
            language = if language.is_some() { None } else { Some(name) };
            if language == Some("output") {
                let lines = page.lines().skip(line_number).take_while(|line| *line != "```");
                let last = commands.last_mut().filter(|last| last.output.is_none());
                let last = last.unwrap_or_else(|| panic!("line {line_number}: no command"));
                last.output = Some(line_number..line_number + lines.count());
            }
            continue;
        }
        let text = match language {
            Some("sh") => line.trim_start().to_owned(),
            Some("crontab") => Vec::from_iter(line.split_whitespace().skip(5)).join(" "),
            Some("output") | None => continue,
            Some(other) => {
                assert!(NOT_COMMANDS.contains(&other), "line {line_number}: language {other:?}");
                continue;
            }
        };
        match commands.last_mut() {
            Some(last) if last.is_unfinished() => last.text += &format!("\n{text}"),
            _ => commands.push(CommandLine { line_number, block, text, output: None }),
        }
    }
    commands
}

/// Returns the lines of the `output` block that follows this block of commands.
pub fn output_lines(page: &str, block: usize) -> Vec<&str> {
    Vec::from_iter(page.lines())[output_range(page, block)].to_vec()
}

fn output_range(page: &str, block: usize) -> Range<usize> {
    let last = command_lines(page).into_iter().rfind(|command| command.block == block);
    last.unwrap().output.unwrap()
}

fn with_output(page: &str, block: usize, output: &[&str]) -> String {
    let (lines, range) = (Vec::from_iter(page.lines()), output_range(page, block));
    [&lines[..range.start], output, &lines[range.end..], &[""]].concat().join("\n")
}

/// Replaces that `output` block in the file. Other tests may read or change the page meanwhile.
pub fn write_output(path: &str, block: usize, output: &[&str]) {
    let docs = fs::File::open(repository_path("docs")).unwrap();
    docs.lock().unwrap();
    let draft = repository_path("docs/.draft");
    fs::write(&draft, with_output(&read(path), block, output)).unwrap();
    fs::rename(draft, repository_path(path)).unwrap();
}

/// Returns the text of the first code block in this language.
pub fn first_block<'a>(page: &'a str, language: &str) -> &'a str {
    page.split("```").find_map(|block| block.strip_prefix(language)?.strip_prefix('\n')).unwrap()
}

/// Returns the calls of quorate that stand between backticks in the prose.
pub fn inline_commands(page: &str) -> Vec<String> {
    let prose = page.split("```").step_by(2);
    let spans = prose.flat_map(|prose| prose.split('`').skip(1).step_by(2));
    spans.map(|span| span.replace('\n', " ")).filter(|span| span.starts_with("quorate ")).collect()
}

#[test]
fn commands_are_found_with_their_exit_codes() {
    let page = "`quorate a`, `b`\n```sh\nc \\\n  d  # exits 4: why\ne\n```\n```text\nf\n```\n\
                ```crontab\n0 1 * * 6  g h\n```\n";
    let commands = command_lines(page);
    let found = commands.iter().map(|it| (it.line_number, it.without_comment(), it.exit_code()));
    assert_eq!(Vec::from_iter(found), [(3, "c \\\nd", 4), (5, "e", 0), (11, "g h", 0)]);
    assert_eq!(Vec::from_iter(commands.iter().map(|it| it.block)), [0, 0, 1]);
    assert_eq!(inline_commands(page), ["quorate a"]);
}

#[test]
fn output_belongs_to_the_last_command_before_it() {
    let page = "```sh\na\nb\n```\n```output\n```\n```sh\nc\n```\nIt prints:\n```output\nd\n```\n";
    let outputs = command_lines(page).into_iter().map(|command| command.output);
    assert_eq!(Vec::from_iter(outputs), [None, Some(5..5), Some(11..12)]);
    let filled = with_output(page, 0, &["e", "f"]);
    assert_eq!(output_lines(&filled, 0), ["e", "f"]);
    assert_eq!(output_lines(&filled, 1), ["d"]);
    assert_eq!(with_output(&filled, 0, &[]), page);
}

#[test]
#[should_panic(expected = "line 2: language")]
fn block_without_language_is_refused() {
    command_lines("```\nquorate restart\n```\n");
}
