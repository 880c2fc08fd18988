//! The gap between SnakeYAML, which Cassandra uses, and the stricter parser of this crate.
//!
//! SnakeYAML lets a quoted text or a `[...]` or `{...}` continue at any indentation, and needs no
//! blank between its end and a comment. [`Normalized`] rewrites these forms and keeps line numbers.

/// A text with the same meaning, in strict YAML.
pub(crate) struct Normalized {
    pub(crate) text: String,
    /// For each line, whether it continues a quoted text or a block text, in which tabs are data.
    pub(crate) is_text: Vec<bool>,
    /// Whether every quote and bracket is closed.
    pub(crate) is_closed: bool,
}

impl Normalized {
    pub(crate) fn new(text: &str) -> Self {
        let mut scanner = Scanner::default();
        let mut is_text = Vec::new();
        for line in text.split_inclusive('\n') {
            is_text.push(scanner.line(line));
        }
        Self { is_closed: !scanner.is_open(), text: scanner.output, is_text }
    }
}

/// A value without quotes, which the lines that are indented deeper than its key continue.
#[derive(Clone, Copy, PartialEq)]
enum Bare {
    Plain,
    Block,
}

#[derive(Default)]
struct Scanner {
    output: String,
    /// The number of open brackets.
    depth: usize,
    quote: Option<char>,
    bare: Option<Bare>,
    /// The column of the last key or dash outside of brackets.
    parent: usize,
}

impl Scanner {
    fn is_open(&self) -> bool {
        self.depth > 0 || self.quote.is_some()
    }

    /// Copies one line to the output. Returns whether it continues a quoted or a block text.
    fn line(&mut self, line: &str) -> bool {
        let is_quoted = self.quote.is_some();
        let content = line.trim_start_matches(' ');
        if self.is_open() {
            let is_marker = matches!(line.trim_end().split(' ').next(), Some("---" | "..."));
            if !is_marker {
                self.output.push_str(&" ".repeat(self.parent + 2));
            }
        } else if self.bare.is_some()
            && (line.len() - content.len() > self.parent || ["\n", "\r\n"].contains(&content))
        {
            self.output.push_str(line);
            return self.bare == Some(Bare::Block);
        } else {
            self.bare = None;
        }
        self.tokens(line);
        is_quoted
    }

    fn tokens(&mut self, line: &str) {
        let is_blank = |c: char| matches!(c, ' ' | '\t' | '\r' | '\n');
        let mut chars = line.char_indices().peekable();
        // The column of the first token behind the dashes, which may turn out to be a key.
        let mut first = None;
        let mut previous = ' ';
        while let Some((at, c)) = chars.next() {
            let ends_word = chars.peek().is_none_or(|(_, next)| is_blank(*next));
            let (starts_token, in_flow) = (self.bare.is_none(), self.depth > 0);
            if c == '#' && self.quote.is_none() && (starts_token || is_blank(previous)) {
                self.output.extend((!is_blank(previous)).then_some(' '));
                self.output.push_str(&line[at..]);
                return;
            }
            self.output.push(c);
            previous = c;
            match (self.quote, c) {
                (Some('"'), '\\') => self.output.extend(chars.next().map(|(_, c)| c)),
                // A doubled single quote closes the text and opens it again.
                (Some(quote), _) => self.quote = (c != quote).then_some(quote),
                (None, _) if is_blank(c) => {}
                (None, '-' | '?') if starts_token && ends_word && !in_flow => self.parent = at,
                (None, ':') if ends_word || (in_flow && starts_token) => {
                    self.bare = None;
                    if !in_flow {
                        self.parent = first.unwrap_or(at);
                    }
                }
                (None, ',') if in_flow => self.bare = None,
                (None, ']' | '}') if in_flow => (self.depth, self.bare) = (self.depth - 1, None),
                (None, _) if starts_token => {
                    first.get_or_insert(at);
                    match c {
                        '[' | '{' => self.depth += 1,
                        '"' | '\'' => self.quote = Some(c),
                        '|' | '>' if !in_flow => self.bare = Some(Bare::Block),
                        '&' | '!' => {
                            let in_name = |c: char| !is_blank(c) && !",]}".contains(c);
                            while let Some((_, c)) = chars.next_if(|(_, c)| in_name(*c)) {
                                self.output.push(c);
                            }
                        }
                        _ => self.bare = Some(Bare::Plain),
                    }
                }
                (None, _) => {}
            }
        }
    }
}
