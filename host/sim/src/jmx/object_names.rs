//! Matches the names of beans with patterns.

/// Returns `true` if a name or a pattern stands for this bean. The order of keys does not count.
pub(super) fn matches(pattern: &str, bean: &str) -> bool {
    let (Some((wanted_domain, wanted)), Some((domain, keys))) =
        (pattern.split_once(':'), bean.split_once(':'))
    else {
        return false;
    };
    let is_present = |wanted: &str| keys.split(',').any(|key| glob(wanted, key));
    glob(wanted_domain, domain)
        && wanted.split(',').all(is_present)
        && (wanted.split(',').any(|key| key == "*")
            || wanted.split(',').count() == keys.split(',').count())
}

fn glob(pattern: &str, text: &str) -> bool {
    let (pattern, text) = (pattern.as_bytes(), text.as_bytes());
    let (mut wanted, mut seen, mut last_star) = (0, 0, None);
    while seen < text.len() {
        match (pattern.get(wanted), &mut last_star) {
            (Some(b'*'), _) => (wanted, last_star) = (wanted + 1, Some((wanted + 1, seen))),
            (Some(byte), _) if *byte == b'?' || *byte == text[seen] => {
                (wanted, seen) = (wanted + 1, seen + 1);
            }
            (_, Some((after_star, covered))) => {
                *covered += 1;
                (wanted, seen) = (*after_star, *covered);
            }
            (_, None) => return false,
        }
    }
    pattern[wanted..].iter().all(|byte| *byte == b'*')
}

#[cfg(test)]
mod tests {
    #[test]
    fn patterns_match_as_in_java() {
        let matches = |pattern| super::matches(pattern, "a.b:type=Pool,name=Active");
        for pattern in ["*:*", "a.b:name=Active,type=Pool", "a.?:type=P*l,*", "a*:type=*,name=*"] {
            assert!(matches(pattern), "{pattern}");
        }
        for pattern in ["a.b", "a:*", "a.b:type=Pool", "a.b:type=P*o,*", "a.b:scope=*,*"] {
            assert!(!matches(pattern), "{pattern}");
        }
    }
}
