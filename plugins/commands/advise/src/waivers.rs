//! The argument `--waive ID[:SUBJECT]`.
use crate::{rule::Rule, verdicts::Fault};
use quorate_sdk::{Args, Failure};

pub(crate) struct Waivers(Vec<(Rule, Option<String>)>);

impl Waivers {
    pub(crate) fn parse(args: &Args) -> Result<Self, Failure> {
        let refuse = |why: String| Failure::usage(why).for_argument("waive");
        let mut waivers = Vec::new();
        for text in args.texts("waive")?.iter().flat_map(|list| list.split(',')).map(str::trim) {
            let (id, subject) = text.split_once(':').map_or((text, None), |(a, b)| (a, Some(b)));
            let Some(rule) = Rule::ALL.iter().find(|rule| rule.id() == id) else {
                let ids = Vec::from_iter(Rule::ALL.iter().map(|rule| rule.id())).join(", ");
                return Err(refuse(format!("there is no rule {id:?}; the rules are {ids}")));
            };
            if subject == Some("") {
                return Err(refuse(format!("expected a subject after the colon in {text:?}")));
            }
            waivers.push((*rule, subject.map(String::from)));
        }
        Ok(Self(waivers))
    }

    /// Returns `true` if the rule is waived everywhere, or on this node.
    pub(crate) fn cover_rule(&self, rule: Rule, node: Option<&str>) -> bool {
        self.0
            .iter()
            .any(|(id, subject)| *id == rule && (subject.is_none() || subject.as_deref() == node))
    }

    /// Returns `true` if the fault is waived. A keyspace stands for all of its tables.
    pub(crate) fn cover(&self, fault: &Fault, node: Option<&str>) -> bool {
        let has_tables =
            matches!(fault.rule, Rule::GcGrace | Rule::LargePartitions | Rule::Tombstones);
        let keyspace = fault.subject.split_once('.').filter(|_| has_tables).map(|(name, _)| name);
        [node, Some(&fault.subject), keyspace].into_iter().any(|it| self.cover_rule(fault.rule, it))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verdicts::Verdicts;
    use quorate_sdk::testing::args;

    fn parse(text: &str) -> Result<Waivers, Failure> {
        Waivers::parse(&args([("waive", serde_json::json!([text]))]))
    }

    #[test]
    fn waiver_covers_its_rule_and_subject_only() {
        let mut verdicts = Verdicts::default();
        verdicts.fault(Rule::Tombstones, "shop.carts", "", "", "");
        for (text, expected) in [
            ("swap, tombstones", true),
            ("tombstones:shop", true),
            ("tombstones:shop.carts", true),
            ("tombstones:fe80::1", true),
            ("tombstones:sho", false),
            ("gc-grace:shop", false),
        ] {
            let is_covered = parse(text).unwrap().cover(&verdicts.faults[0], Some("fe80::1"));
            assert_eq!(is_covered, expected, "{text}");
        }
    }

    #[test]
    fn rejects_unknown_id_and_empty_subject() {
        for text in ["swp", "", "swap:", "swap,"] {
            assert_eq!(parse(text).err().unwrap().code, "usage", "{text}");
        }
    }
}
