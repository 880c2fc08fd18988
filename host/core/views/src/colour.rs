//! Optional ANSI colours.

/// Whether text is coloured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Palette {
    /// ANSI colours.
    Colour,
    /// Plain text.
    Plain,
}

/// The few colours that are used, by meaning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TextStyle {
    Good,
    Active,
    Settling,
    Bad,
    Dim,
    Bold,
    Selected,
}

impl Palette {
    pub(crate) fn apply(self, style: TextStyle, text: &str) -> String {
        let code = match style {
            TextStyle::Good => "32",
            TextStyle::Active => "1;36",
            TextStyle::Settling => "33",
            TextStyle::Bad => "1;31",
            TextStyle::Dim => "2",
            TextStyle::Bold => "1",
            TextStyle::Selected => "7",
        };
        match self {
            Self::Plain => text.to_owned(),
            Self::Colour => format!("\u{1b}[{code}m{text}\u{1b}[0m"),
        }
    }
}
