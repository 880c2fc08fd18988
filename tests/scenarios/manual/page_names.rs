//! Translates the names of one test run into the fixed names that the pages use.

/// The id of a page's first job.
const FIRST_JOB: &str = "2rwq63lq";

/// The real addresses, paths and job ids of a run.
#[derive(Default)]
pub struct PageNames {
    /// The first three numbers of the nodes' addresses: the real ones, and the page's.
    network: (String, String),
    /// Real paths and the page's.
    paths: Vec<(String, String)>,
    /// The ids of the jobs, in the order of their starts.
    jobs: Vec<String>,
}

impl PageNames {
    /// Takes the real address of any node, and its address on the page. Simulated nodes differ only
    /// in the last number, so they have the same order in every run.
    pub fn set_network(&mut self, real: &str, shown: &str) {
        let network = |address: &str| address.trim_end_matches(char::is_numeric).to_owned();
        self.network = (network(real), network(shown));
    }

    /// Adds a path, which wins over those added before it.
    pub fn add_path(&mut self, real: &str, shown: &str) {
        self.paths.insert(0, (real.into(), shown.into()));
    }

    /// Remembers the jobs whose first line is in `text`.
    pub fn add_jobs(&mut self, text: &str) {
        for line in text.lines() {
            if let [_, "job", id, "on", ..] = Vec::from_iter(line.split(' '))[..]
                && id.len() == FIRST_JOB.len()
                && !self.jobs.iter().any(|known| known == id)
            {
                self.jobs.push(id.into());
            }
        }
    }

    pub fn translate(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (real, shown) in &self.paths {
            text = text.replace(real, shown);
        }
        for (index, id) in self.jobs.iter().enumerate().filter(|(_, id)| *id != FIRST_JOB) {
            let shown = if index == 0 { FIRST_JOB.into() } else { format!("2rx{index:02}kpd") };
            text = text.replace(id, &shown);
        }
        let text = replace_each(&text, "operator@", |rest| {
            let is_host = |it: char| it.is_alphanumeric() || "-._".contains(it);
            format!("ops@laptop{}", rest.trim_start_matches(is_host))
        });
        let (real, shown) = &self.network;
        replace_each(&text, real, |rest| {
            let after = rest.trim_start_matches(char::is_numeric);
            let address = format!("{shown}{}", &rest[..rest.len() - after.len()]);
            // A table's next column stays below its heading.
            let lost = real.len().saturating_sub(shown.len());
            let padding = " ".repeat(if after.starts_with("  ") { lost } else { 0 });
            format!("{address}{padding}{after}")
        })
    }
}

/// Replaces each `start` together with the text up to the next one, which `replace` gets.
fn replace_each(text: &str, start: &str, replace: impl Fn(&str) -> String) -> String {
    let mut pieces = text.split(start);
    let first = pieces.next().map(str::to_owned);
    first.into_iter().chain(pieces.map(replace)).collect()
}

#[test]
fn names_of_a_run_become_those_of_the_page() {
    let mut names = PageNames::default();
    names.set_network("127.10.9.1", "10.0.0.1");
    names.add_path("/tmp/a", "/home/ann");
    names.add_path("file:///tmp/a/store", "s3://backups");
    for id in ["3aaaaaaa", "3aaaaaaa", "3bbbbbbb"] {
        names.add_jobs(&format!("09:30:00Z job {id} on prod: backup"));
    }
    for (real, shown) in [
        ("127.10.9.2  sees 127.10.9.3 up", "10.0.0.2    sees 10.0.0.3 up"),
        ("/tmp/a/b file:///tmp/a/store", "/home/ann/b s3://backups"),
        ("job 3bbbbbbb: nightly-3aaaaaaa", "job 2rx01kpd: nightly-2rwq63lq"),
        ("(by operator@ci-7.example)", "(by ops@laptop)"),
    ] {
        assert_eq!(names.translate(real), shown);
    }
}
