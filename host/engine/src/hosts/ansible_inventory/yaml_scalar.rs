//! Gives unquoted YAML scalars the types of YAML 1.1, which Ansible uses: `no` is false, `022` is
//! 18, and `1e3` is text.
use serde_json::{Number, Value};

/// Returns the value of a scalar without quotes. Dates, and numbers that JSON cannot hold, stay
/// text.
pub(super) fn resolve_plain(text: &str) -> Value {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "yes" | "Yes" | "YES" | "true" | "True" | "TRUE" | "on" | "On" | "ON" => true.into(),
        "no" | "No" | "NO" | "false" | "False" | "FALSE" | "off" | "Off" | "OFF" => false.into(),
        _ => match parse_integer(text).map(Number::from).or_else(|| parse_float(text)) {
            Some(number) => Value::Number(number),
            None => text.into(),
        },
    }
}

fn parse_integer(text: &str) -> Option<i64> {
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    let magnitude = if let Some(digits) = unsigned.strip_prefix("0b") {
        parse_digits(digits, 2)?
    } else if let Some(digits) = unsigned.strip_prefix("0x") {
        parse_digits(digits, 16)?
    } else if unsigned.starts_with('0') {
        parse_digits(unsigned, 8)?
    } else if unsigned.starts_with(|c: char| c.is_ascii_digit()) {
        // Base 60: `1:30` is 90.
        let mut parts = unsigned.split(':');
        let first = parse_digits(parts.next()?, 10)?;
        parts.try_fold(first, |sum, part| {
            let is_short = part.len() <= 2 && !part.contains('_');
            let digit = parse_digits(part, 10).filter(|digit| is_short && *digit < 60)?;
            sum.checked_mul(60)?.checked_add(digit)
        })?
    } else {
        return None;
    };
    Some(if text.starts_with('-') { -magnitude } else { magnitude })
}

/// Parses digits without a sign, between which underscores may stand.
fn parse_digits(digits: &str, radix: u32) -> Option<i64> {
    if !digits.chars().all(|c| c == '_' || c.is_digit(radix)) {
        return None;
    }
    i64::from_str_radix(&digits.replace('_', ""), radix).ok()
}

/// A float needs a point, and its exponent a sign.
fn parse_float(text: &str) -> Option<Number> {
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "+0"));
    let is_float = mantissa.contains('.')
        && text.strip_prefix('.').unwrap_or(unsigned).starts_with(|c: char| c.is_ascii_digit())
        && exponent.starts_with(['-', '+'])
        && !exponent.contains('_');
    if is_float { Number::from_f64(text.replace('_', "").parse().ok()?) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn types_follow_yaml_1_1() {
        for (text, expected) in [
            ("~", json!(null)),
            ("Off", json!(false)),
            ("YES", json!(true)),
            ("0", json!(0)),
            ("022", json!(18)),
            ("-0x1_6", json!(-22)),
            ("0b101", json!(5)),
            ("+2_222", json!(2222)),
            ("37:02", json!(2222)),
            ("4.10", json!(4.1)),
            ("1.e+3", json!(1000.0)),
            (".5", json!(0.5)),
        ] {
            assert_eq!(resolve_plain(text), expected, "{text}");
        }
    }

    #[test]
    fn lookalikes_stay_text() {
        for text in
            "y n yEs 089 0o17 0x 0x-1 1e3 1.0e3 -.5 . _1 10.0.0.1 1:60 1: 0:30 ::1".split(' ')
        {
            assert_eq!(resolve_plain(text), json!(text));
        }
    }
}
