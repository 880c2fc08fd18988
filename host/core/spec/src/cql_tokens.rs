//! Cuts CQL text into tokens, by the rules of Cassandra's `Lexer.g` for quotes and comments.

/// The kinds of [`Token`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TokenKind {
    /// A keyword, a name or a number.
    Word,
    /// `'…'`, `"…"` or `$$…$$`.
    Quoted,
    Comment,
    Space,
    /// Any other character.
    Symbol,
    /// A quote or a comment that is never closed. It reaches to the end of the text.
    Unclosed,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Token<'a> {
    pub(crate) kind: TokenKind,
    pub(crate) text: &'a str,
    /// The offset of its first byte.
    pub(crate) start: usize,
}

impl Token<'_> {
    /// Returns `true` for one of these keywords or symbols, in any case.
    pub(crate) fn is_any(&self, words: &[&str]) -> bool {
        words.iter().any(|word| self.text.eq_ignore_ascii_case(word))
    }

    /// Returns `false` for spaces and comments.
    pub(crate) fn is_code(&self) -> bool {
        !matches!(self.kind, TokenKind::Space | TokenKind::Comment)
    }
}

/// Returns the tokens of `text`. Together they are the whole text.
pub(crate) fn tokens(text: &str) -> impl Iterator<Item = Token<'_>> {
    let mut next = 0;
    std::iter::from_fn(move || {
        let start = next;
        let (kind, length) = first_token(&text[start..])?;
        next += length;
        Some(Token { kind, text: &text[start..next], start })
    })
}

fn first_token(rest: &str) -> Option<(TokenKind, usize)> {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let is_space = |c: char| matches!(c, ' ' | '\t' | '\r' | '\n' | '\u{feff}');
    let until = |end: Option<usize>| end.unwrap_or(rest.len());
    let closed_by = |kind, close: &str| match rest[2..].find(close) {
        Some(at) => (kind, at + 4),
        None => (TokenKind::Unclosed, rest.len()),
    };
    Some(match rest.chars().next()? {
        quote @ ('\'' | '"') => match quoted_length(rest, quote) {
            Some(length) => (TokenKind::Quoted, length),
            None => (TokenKind::Unclosed, rest.len()),
        },
        _ if rest.starts_with("$$") => closed_by(TokenKind::Quoted, "$$"),
        _ if rest.starts_with("/*") => closed_by(TokenKind::Comment, "*/"),
        _ if rest.starts_with("--") || rest.starts_with("//") => {
            (TokenKind::Comment, until(rest.find(['\n', '\r'])))
        }
        c if is_word(c) => (TokenKind::Word, until(rest.find(|c| !is_word(c)))),
        c if is_space(c) => (TokenKind::Space, until(rest.find(|c| !is_space(c)))),
        c => (TokenKind::Symbol, c.len_utf8()),
    })
}

/// Returns the length up to the closing quote. A doubled quote stands for itself.
fn quoted_length(rest: &str, quote: char) -> Option<usize> {
    let mut end = 0;
    while rest[end..].starts_with(quote) {
        end += rest[end + 1..].find(quote)? + 2;
    }
    Some(end)
}
