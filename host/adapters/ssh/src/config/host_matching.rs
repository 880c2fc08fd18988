//! Selects the lines of a configuration that apply to a host, and rejects those that cannot be
//! honoured.
mod match_criteria;

use super::{
    file_parser::{ConfigFile, ConfigLine},
    glob_pattern::{list_matches, list_matches_with_case},
    supported_keywords::{Keyword, KeywordHandling, find_keyword},
};
use crate::transport_fault::TransportFault;
use match_criteria::matches;
use std::collections::BTreeMap;

pub(super) use match_criteria::MatchContext;
pub(crate) use match_criteria::MatchExecCache;

/// The directives in effect for a host.
#[derive(Default)]
pub(super) struct EffectiveDirectives<'a> {
    /// The first line of each keyword that applies, under the keyword's newest name.
    pub(super) first: BTreeMap<&'static str, &'a ConfigLine>,
    /// All lines that name identity files.
    pub(super) identity_files: Vec<&'a ConfigLine>,
    /// All lines that name certificates.
    pub(super) certificate_files: Vec<&'a ConfigLine>,
    /// A `Match final` was met: the configuration is read once more.
    pub(super) needs_final_pass: bool,
    /// Effective lines that are obsolete in OpenSSH, and are ignored here too.
    obsolete: Vec<&'a ConfigLine>,
}

/// Collects the directives in effect. `active` is whether the block that includes the file applies.
pub(super) fn collect_directives<'a>(
    file: &'a ConfigFile,
    context: &MatchContext<'_>,
    active: bool,
    values: &mut EffectiveDirectives<'a>,
) -> Result<(), TransportFault> {
    let mut applies = active;
    for line in &file.lines {
        let Some(known) = find_keyword(&line.keyword) else {
            // As in OpenSSH, this is an error even in a block that does not apply, because the
            // intent is unknown.
            values.refuse_unknown(line)?;
            continue;
        };
        match known.name {
            "host" => {
                let patterns = line.arguments.iter().map(String::as_str);
                applies = active && list_matches_with_case(patterns, context.host);
            }
            "match" => applies = matches(line, context, active, values)?,
            "include" => {
                for included in &line.included {
                    collect_directives(included, context, applies, values)?;
                }
            }
            // The second pass is about the host that the first one found.
            "hostname" if context.is_final_pass => {}
            _ if applies => values.apply(line, known, context)?,
            _ => {}
        }
    }
    Ok(())
}

impl<'a> EffectiveDirectives<'a> {
    /// Records a line that applies.
    fn apply(
        &mut self,
        line: &'a ConfigLine,
        known: &'static Keyword,
        context: &MatchContext<'_>,
    ) -> Result<(), TransportFault> {
        let matters =
            !matches!(known.handling, KeywordHandling::Irrelevant(_) | KeywordHandling::Obsolete);
        if matters && !line.is_utf8 {
            return Err(line
                .fault(format!(
                    "the value of {} is not valid UTF-8, and it applies to {}",
                    line.keyword, context.original
                ))
                .hint("save the file as UTF-8"));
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
                match known.handling {
                    KeywordHandling::Unsupported(allowed)
                        if !allowed.contains(&line.arguments[0].to_lowercase().as_str()) =>
                    {
                        return Err(line
                            .fault(format!(
                                "{} is not supported, but applies to {}",
                                line.keyword, context.original
                            ))
                            .hint(
                                "do not set this option for this host, or use another ssh_config \
                                 with -F FILE",
                            ));
                    }
                    KeywordHandling::Obsolete => self.obsolete.push(line),
                    _ => {}
                }
                self.first.insert(name, line);
            }
        }
        Ok(())
    }

    fn refuse_unknown(&self, line: &ConfigLine) -> Result<(), TransportFault> {
        let ignored = self.text("ignoreunknown").unwrap_or_default();
        if list_matches(ignored.split(','), &line.keyword) {
            return Ok(());
        }
        Err(line.fault(format!("unknown ssh_config option {}", line.keyword)).hint(format!(
            "fix the spelling, or add `IgnoreUnknown {}` above this line; ssh rejects it too",
            line.keyword
        )))
    }
}

impl EffectiveDirectives<'_> {
    /// The first argument of a keyword's line.
    pub(super) fn text(&self, keyword: &str) -> Option<&str> {
        self.first.get(keyword).map(|line| line.arguments[0].as_str())
    }

    /// Returns a message for each obsolete directive in effect, except those of the system's file,
    /// which the operator did not write.
    pub(super) fn obsolete_notices(&self) -> Vec<String> {
        let reported = self.obsolete.iter().filter(|line| !line.in_system_file);
        reported
            .map(|line| {
                let location = format!("{}:{}", line.file.display(), line.number);
                format!("{location}: ignoring the obsolete option {}", line.keyword)
            })
            .collect()
    }
}
