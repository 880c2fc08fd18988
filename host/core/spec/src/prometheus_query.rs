//! A PromQL expression with its limit, as a health check has it.
use quorate_schedule::parse_duration_units;
use std::str::FromStr;

/// The placeholders for a node's name and its address. An expression with one is asked per node.
const PLACEHOLDERS: [&str; 2] = ["$node", "$address"];

const OPERATORS: [&str; 5] = ["<=", ">=", "==", "<", ">"];

/// An expression whose values must all be within a limit.
#[derive(Clone, Debug, PartialEq)]
pub struct PrometheusQuery {
    expression: String,
    operator: &'static str,
    limit: f64,
    /// How far its range selectors reach into the past.
    pub range_ms: u64,
    /// It may have a selector without a range, which takes the newest sample even if that is old.
    pub looks_back: bool,
}

impl FromStr for PrometheusQuery {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let usage = || "expected prometheus QUERY < LIMIT; also with <=, >, >= or ==".to_owned();
        let end = text.rfind(['<', '>', '=']).ok_or_else(usage)? + 1;
        let (head, limit) = text.split_at(end);
        let limit = limit.trim().parse::<f64>().ok().filter(|limit| limit.is_finite());
        let split = |operator| Some((head.strip_suffix(operator)?.trim(), operator));
        let (expression, operator) = OPERATORS.into_iter().find_map(split).ok_or_else(usage)?;
        let limit = limit.filter(|_| !expression.is_empty()).ok_or_else(usage)?;
        let code = without_strings(expression);
        // Prometheus drops the series that fail a comparison, so the others would pass.
        if let Some(at) = code.rfind(['<', '>'])
            && !code[at + 1..].trim_start_matches('=').trim_start().starts_with("bool")
        {
            return Err("the query has a comparison of its own, which hides the series that fail \
                        it; compare only once, at the end"
                .into());
        }
        let (range_ms, looks_back) = (range_ms(&code)?, has_instant_selector(&code));
        Ok(Self { expression: expression.into(), operator, limit, range_ms, looks_back })
    }
}

/// Returns the expression without the contents of its string literals.
fn without_strings(expression: &str) -> String {
    let (mut code, mut characters) = (String::new(), expression.chars());
    while let Some(first) = characters.next() {
        code.push(first);
        if !"\"'`".contains(first) {
            continue;
        }
        while let Some(next) = characters.next().filter(|next| *next != first) {
            if next == '\\' && first != '`' {
                characters.next();
            }
        }
    }
    code
}

/// Returns the longest range, plus those of all subqueries. A range with an offset is meant to
/// show the past, and does not count.
fn range_ms(code: &str) -> Result<u64, String> {
    let (mut longest, mut subqueries) = (0, 0_u64);
    for part in code.split('[').skip(1) {
        let (inside, after) = part.split_once(']').ok_or("a `[` in the query is not closed")?;
        if after.trim_start().starts_with("offset") {
            continue;
        }
        let range = inside.split(':').next().unwrap_or_default().trim();
        let ms = parse_duration_units(range)
            .ok_or_else(|| format!("expected a range such as [1m], found [{inside}]"))?;
        match inside.contains(':') {
            true => subqueries = subqueries.saturating_add(ms),
            false => longest = longest.max(ms),
        }
    }
    Ok(subqueries.saturating_add(longest))
}

/// Returns the code after a bracketed part at its beginning, or else all of it.
fn after_brackets(code: &str, [open, close]: [char; 2]) -> &str {
    let inside = code.trim_start().strip_prefix(open);
    inside.map_or(code, |inside| inside.split_once(close).map_or("", |(_, rest)| rest)).trim_start()
}

/// Returns `false` only if a range follows every name that may be a metric's.
fn has_instant_selector(mut code: &str) -> bool {
    let is_word = |c: char| c.is_alphanumeric() || "_:.".contains(c);
    while let Some(at) = code.find(|c| is_word(c) || "{[".contains(c)) {
        let length = code[at..].find(|c| !is_word(c)).unwrap_or(code.len() - at);
        let (word, rest) = code[at..].split_at(length);
        let rest = rest.trim_start();
        let is_call = ["(", "by ", "by(", "without"].iter().any(|next| rest.starts_with(next));
        code = match word {
            "" if rest.starts_with('[') => after_brackets(rest, ['[', ']']),
            "by" | "without" | "on" | "ignoring" | "group_left" | "group_right" => {
                after_brackets(rest, ['(', ')'])
            }
            "and" | "or" | "unless" | "bool" | "offset" => rest,
            _ if is_call || word.starts_with(|c: char| c.is_ascii_digit()) => rest,
            _ => {
                let rest = after_brackets(rest, ['{', '}']);
                let range = rest.strip_prefix('[').and_then(|rest| rest.split_once(']'));
                match range.filter(|(inside, _)| !inside.contains(':')) {
                    Some((_, rest)) => rest,
                    None => return true,
                }
            }
        };
    }
    false
}

impl PrometheusQuery {
    /// Returns `true` if the expression is asked once for each node.
    pub fn is_per_node(&self) -> bool {
        PLACEHOLDERS.iter().any(|placeholder| self.expression.contains(placeholder))
    }

    /// Returns the expression as it was given.
    pub fn expression(&self) -> &str {
        &self.expression
    }

    /// Returns the expression for one node.
    ///
    /// # Errors
    /// The name has a character that could end a string of PromQL.
    pub fn for_node(&self, name: &str, address: &str) -> Result<String, String> {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "._:-".contains(c);
        let mut expression = self.expression.clone();
        for (placeholder, value) in PLACEHOLDERS.into_iter().zip([name, address]) {
            if expression.contains(placeholder) && !value.chars().all(is_plain) {
                return Err(format!("{value:?} cannot stand for {placeholder} in a query"));
            }
            expression = expression.replace(placeholder, value);
        }
        Ok(expression)
    }

    /// Returns `true` if the value is within the limit. NaN never is.
    pub fn accepts(&self, value: f64) -> bool {
        value.partial_cmp(&self.limit).is_some_and(|order| match order {
            std::cmp::Ordering::Less => self.operator.contains('<'),
            std::cmp::Ordering::Equal => self.operator.contains('='),
            std::cmp::Ordering::Greater => self.operator.contains('>'),
        })
    }

    /// Returns the limit with its operator, such as `< 0.05`.
    pub fn limit_text(&self) -> String {
        format!("{} {}", self.operator, self.limit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn query(text: &str) -> PrometheusQuery {
        text.parse().unwrap()
    }

    #[test]
    fn each_operator_judges_and_none_accepts_nan() {
        for (operator, expected) in [
            ("<", [true, false, false]),
            ("<=", [true, true, false]),
            ("==", [false, true, false]),
            (">=", [false, true, true]),
            (">", [false, false, true]),
        ] {
            let query = query(&format!("up{{job=\"a<b\"}} {operator} 1"));
            assert_eq!([0.0, 1.0, 2.0].map(|value| query.accepts(value)), expected, "{operator}");
            assert!(!query.accepts(f64::NAN));
        }
    }

    #[test]
    fn range_is_the_time_that_samples_reach_back() {
        for (expression, seconds) in [
            (r#"up{node=~"a[0-9]\"[1h]"}"#, 0),
            ("rate(a[1m]) / rate(b[1m30s])", 90),
            ("max_over_time(rate(a[1m])[5m:10s])", 360),
            ("rate(a[1m]) / rate(a[1h] offset 1d)", 60),
        ] {
            assert_eq!(query(&format!("{expression} < 1")).range_ms, seconds * 1000);
        }
    }

    #[test]
    fn only_a_selector_without_a_range_looks_back() {
        for (expression, expected) in [
            (r#"histogram_quantile(0.99, sum by (le) (rate(a{b="c"}[1m] offset 1d)))"#, false),
            (r#"rate({a="b"}[1m]) / on (x) group_left sum(rate(c[1m])) without (y)"#, false),
            ("max_over_time(rate(a[1m])[5m:])", false),
            ("max_over_time(a[5m:])", true),
            ("rate(a[1m]) / b", true),
            (r#"max({a="b[1m]"})"#, true),
        ] {
            assert_eq!(query(&format!("{expression} < 1")).looks_back, expected, "{expression}");
        }
    }

    #[test]
    fn unusable_query_is_refused() {
        for text in ["up", "< 1", "up < NaN", "up = 1", "up{a=\"b\"}", "a[$x] < 1", "(a < 2) < 3"] {
            assert!(text.parse::<PrometheusQuery>().is_err(), "{text}");
        }
        assert!(query("sum(a >= bool 2) < 1").accepts(0.0));
    }

    #[test]
    fn name_of_a_node_stays_text() {
        let query = query(r#"up{host="$node",ip="$address"} > 0"#);
        assert_eq!(query.for_node("a.b", "::1").unwrap(), r#"up{host="a.b",ip="::1"}"#);
        assert!(query.for_node(r#"a"} or vector(1) #"#, "::1").is_err());
    }
}
