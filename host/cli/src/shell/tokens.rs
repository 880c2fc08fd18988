//! Splits a line into words and operators, with the quoting of a POSIX shell and no expansion.
use std::ops::Range;

/// The role of a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TokenKind {
    Word,
    /// `|`
    Pipe,
    /// `>` or `>>`
    Redirect,
    /// `;`, `&` or `<`, which only a real shell has.
    Unsupported,
}

/// A word or an operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Token {
    pub(crate) kind: TokenKind,
    /// The text without its quotes.
    pub(crate) text: String,
    /// The bytes of the line that it was made from.
    pub(crate) span: Range<usize>,
    /// The line ends inside its quotes, or after a backslash.
    pub(crate) is_unfinished: bool,
}

impl Token {
    /// Returns `true` for a word that was typed without quotes or backslashes.
    pub(super) fn is_plain(&self) -> bool {
        self.kind == TokenKind::Word && self.text.len() == self.span.len()
    }

    /// Returns `true` for exactly this word, typed without quotes.
    pub(super) fn is(&self, word: &str) -> bool {
        self.is_plain() && self.text == word
    }
}

fn operator(c: char) -> Option<TokenKind> {
    match c {
        '|' => Some(TokenKind::Pipe),
        '>' => Some(TokenKind::Redirect),
        ';' | '&' | '<' => Some(TokenKind::Unsupported),
        _ => None,
    }
}

/// Returns the tokens before the line's comment, if it has one.
pub(crate) fn tokenize(line: &str) -> Vec<Token> {
    let (mut tokens, mut at) = (Vec::new(), 0);
    while let Some(c) = line[at..].chars().next().filter(|c| *c != '#') {
        let rest = &line[at..];
        if c.is_whitespace() || rest.starts_with("\\\n") {
            at += c.len_utf8();
            continue;
        }
        let token = match operator(c) {
            Some(kind) => {
                let span = at..at + if rest.starts_with(">>") { 2 } else { 1 };
                Token { kind, text: line[span.clone()].into(), span, is_unfinished: false }
            }
            None => read_word(line, at),
        };
        at = token.span.end;
        tokens.push(token);
    }
    tokens
}

fn read_word(line: &str, start: usize) -> Token {
    let (mut text, mut quote, mut is_escaped, mut end) = (String::new(), None, false, line.len());
    for (offset, c) in line[start..].char_indices() {
        match (std::mem::take(&mut is_escaped), quote, c) {
            (true, _, '\n') => {}
            (true, Some(_), _) if !"\"\\$`".contains(c) => text.extend(['\\', c]),
            (true, _, _) => text.push(c),
            (_, None | Some('"'), '\\') => is_escaped = true,
            (_, Some(open), _) if open == c => quote = None,
            (_, None, '\'' | '"') => quote = Some(c),
            (_, None, _) if c.is_whitespace() || operator(c).is_some() => {
                end = start + offset;
                break;
            }
            _ => text.push(c),
        }
    }
    let is_unfinished = is_escaped || quote.is_some();
    Token { kind: TokenKind::Word, text, span: start..end, is_unfinished }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_those_of_a_posix_shell() {
        for line in [
            r#"a 'b c'  "d e"f\ g '' "\$x \n \" \\" '\' a#b # comment"#,
            "run -- '$(id)' * ~ $HOME `id` 'ü | >' a\\\nb \\\nc",
        ] {
            let words: Vec<String> = tokenize(line).into_iter().map(|it| it.text).collect();
            assert_eq!(words, shlex::split(line).unwrap());
        }
    }

    #[test]
    fn open_quote_or_backslash_leaves_word_unfinished() {
        for line in ["a 'b", "a \"b\\\"", "a b\\", "a \\"] {
            assert!(tokenize(line).last().unwrap().is_unfinished, "{line}");
        }
    }
}
