//! Which lines of a configuration apply to a host, and which of them can be honoured.
mod criteria;

use super::{
    keywords::{Fate, Keyword, keyword},
    lines::{ConfigFile, Line},
    pattern::{list_matches, list_matches_with_case},
};
use crate::fault::Fault;
use criteria::matches;
use std::collections::BTreeMap;

pub(super) use criteria::Circumstances;
pub(crate) use criteria::Commands;

/// The values in effect for a host.
#[derive(Default)]
pub(super) struct Values<'a> {
    /// The first line of each keyword that applies, under the keyword's newest name.
    pub(super) first: BTreeMap<&'static str, &'a Line>,
    /// All lines that name identity files.
    pub(super) identity_files: Vec<&'a Line>,
    /// All lines that name certificates.
    pub(super) certificate_files: Vec<&'a Line>,
    /// A `Match final` was met: the configuration is read once more.
    pub(super) wants_last_pass: bool,
    /// Lines in effect that OpenSSH acts on no more, and neither do we.
    gone: Vec<&'a Line>,
}

/// Collects the values in effect: `active` tells whether the block that includes the file applies.
pub(super) fn collect<'a>(
    file: &'a ConfigFile,
    at: &Circumstances<'_>,
    active: bool,
    values: &mut Values<'a>,
) -> Result<(), Fault> {
    let mut applies = active;
    for line in &file.lines {
        let Some(known) = keyword(&line.keyword) else {
            // As in OpenSSH also in a block that doesn't apply: nobody knows what was meant.
            values.refuse_unknown(line)?;
            continue;
        };
        match known.name {
            "host" => {
                let patterns = line.arguments.iter().map(String::as_str);
                applies = active && list_matches_with_case(patterns, at.host);
            }
            "match" => applies = active && matches(line, at, values)?,
            "include" => {
                for included in &line.included {
                    collect(included, at, applies, values)?;
                }
            }
            // The second pass is about the host that the first one found.
            "hostname" if at.last => {}
            _ if applies => values.take(line, known, at)?,
            _ => {}
        }
    }
    Ok(())
}

impl<'a> Values<'a> {
    /// Takes a line in that applies.
    fn take(
        &mut self,
        line: &'a Line,
        known: &'static Keyword,
        at: &Circumstances<'_>,
    ) -> Result<(), Fault> {
        let matters = !matches!(known.fate, Fate::Apart(_) | Fate::Gone);
        if matters && !line.exact {
            return Err(line
                .fault(format!(
                    "the value of {} isn't UTF-8, and it applies to {}",
                    line.keyword, at.original
                ))
                .hint("write the file as UTF-8"));
        }
        match known.name {
            "identityfile" => self.identity_files.push(line),
            "certificatefile" => self.certificate_files.push(line),
            name => {
                // OpenSSH takes the two as one: whichever comes first.
                let other = match name {
                    "proxyjump" => "proxycommand",
                    "proxycommand" => "proxyjump",
                    _ => name,
                };
                if self.first.contains_key(name) || self.first.contains_key(other) {
                    return Ok(());
                }
                match known.fate {
                    Fate::Refused(passing)
                        if !passing.contains(&line.arguments[0].to_lowercase().as_str()) =>
                    {
                        return Err(line
                            .fault(format!("{} applies to {} and is not supported", line.keyword, at.original))
                            .hint("give the host a block of its own without it, or name another file with -F"));
                    }
                    Fate::Gone => self.gone.push(line),
                    _ => {}
                }
                self.first.insert(name, line);
            }
        }
        Ok(())
    }

    fn refuse_unknown(&self, line: &Line) -> Result<(), Fault> {
        let ignored = self.text("ignoreunknown").unwrap_or_default();
        if list_matches(ignored.split(','), &line.keyword) {
            return Ok(());
        }
        Err(line.fault(format!("{} is no directive of ssh_config", line.keyword)).hint(format!(
            "ssh refuses it as well, unless `IgnoreUnknown {}` stands in front of it",
            line.keyword
        )))
    }
}

impl Values<'_> {
    /// The first argument of a keyword's line.
    pub(super) fn text(&self, keyword: &str) -> Option<&str> {
        self.first.get(keyword).map(|line| line.arguments[0].as_str())
    }

    /// Directives in effect that do nothing any more, for people. Those of the system's file aren't
    /// told: they came with it.
    pub(super) fn ignored(&self) -> Vec<String> {
        let told = self.gone.iter().filter(|line| !line.system);
        told.map(|line| {
            let place = format!("{}:{}", line.file.display(), line.number);
            format!("{place}: {} is ignored, as ssh ignores it", line.keyword)
        })
        .collect()
    }
}
