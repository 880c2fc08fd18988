//! Searches and archives the journal of a release.
use super::{
    DELIVERY_WINDOW_MS, Database, Head, Reader,
    golden_tests::{open, restore, samples},
    schema,
    search::AuditFilter,
};
use quorate_fleet::Record;
use quorate_sql::{Lock, Rows, Statement, sql};
use tempfile::TempDir;

/// A time after the 100 entries of the sample.
const NOW: u64 = 1_900_000_000_000;

struct Journal {
    database: Database,
    reader: Reader,
    _directory: TempDir,
}

impl Journal {
    fn new() -> Self {
        let _directory = tempfile::tempdir().unwrap();
        let path = restore(&samples::golden("1d9d2f63/server.sql"), _directory.path());
        schema::create(&path).unwrap();
        let database = Database::sqlite(path);
        Self { reader: Reader::new(&database), database, _directory }
    }

    fn query(&self, statement: Statement) -> Rows {
        self.database.with(|database| database.query(statement)).unwrap()
    }

    fn append(&self, by: &str, records: Vec<Record>) {
        let (writer, _) = open(&self.database).unwrap();
        let append = writer.prepare((Some(by), NOW), records, &Default::default(), None).unwrap();
        let committed = self.database.with(|database| {
            database.begin(Lock::ServerJournal, sql!("SELECT 1"))?;
            database.commit(append.statements)
        });
        committed.unwrap();
    }

    fn head(&self, seq: u64) -> Head {
        let hash = self.query(sql!("SELECT hash FROM record WHERE seq = $1", seq)).value().unwrap();
        Head { seq, hash, at: 0 }
    }

    async fn checkpoint(&self, until: u64) -> Record {
        self.reader.checkpoint(until, self.head(until).hash).await.unwrap()
    }

    /// Deletes what may be deleted. Returns the number of the first entry.
    async fn shorten(&self, now: u64) -> u64 {
        while self.reader.delete_archived(now).await.unwrap() {}
        self.query(sql!("SELECT min(seq) FROM record")).value().unwrap()
    }

    async fn search(&self, (key, value): (&str, &str), end: u64) -> (Vec<u64>, Option<u64>) {
        let filter = AuditFilter::read(|name| (name == key).then(|| value.into()), NOW).unwrap();
        let found = self.reader.search(filter, (1..end, true), 100).await.unwrap();
        (found.entries.iter().map(|entry| entry.seq).collect(), found.cursor)
    }
}

fn revoked(token: &str) -> Record {
    Record::TokenRevoked { token: token.into() }
}

/// Each `open` stands for the start after a kill. The last archive needs two deletions.
#[tokio::test]
async fn state_is_the_same_after_each_transaction_of_an_archive() {
    let journal = Journal::new();
    for until in [1, 30, 54, 70, 85, 100, 106, 2_150] {
        if until > 2_000 {
            journal.append("admin", vec![revoked("ops"); 2_100]);
        }
        let (_, mut expected) = open(&journal.database).unwrap();
        let checkpoint = journal.checkpoint(until).await;
        expected.apply(&checkpoint, NOW);
        journal.append("admin", vec![checkpoint]);
        loop {
            assert_eq!(open(&journal.database).unwrap().1, expected, "{until}");
            if !journal.reader.delete_archived(NOW).await.unwrap() {
                break;
            }
        }
        assert_eq!(journal.shorten(NOW).await, until);
        assert_eq!(journal.reader.differences(u64::MAX, expected).await.unwrap(), [""; 0]);
    }
}

#[tokio::test]
async fn archive_spares_a_late_webhook_for_a_day() {
    let journal = Journal::new();
    journal.query(sql!("INSERT INTO webhook (name, seq) VALUES ('chat', 20)"));
    journal.append("admin", vec![journal.checkpoint(90).await]);
    assert_eq!(journal.shorten(NOW).await, 20);
    journal.query(sql!("UPDATE webhook SET seq = 40"));
    assert_eq!(journal.shorten(NOW + DELIVERY_WINDOW_MS - 1).await, 40);
    assert_eq!(journal.shorten(NOW + DELIVERY_WINDOW_MS).await, 90);
}

#[tokio::test]
async fn late_follower_tells_an_archive_from_a_rollback() {
    let journal = Journal::new();
    let other = |seq| Head { seq, ..Head::default() };
    let cases = [
        (other(0), true, None),
        (journal.head(89), true, None),
        (journal.head(90), true, Some(11)),
        (other(90), false, None),
        (other(200), false, None),
    ];
    journal.append("admin", vec![journal.checkpoint(90).await]);
    journal.shorten(NOW).await;
    for (head, is_in, news) in cases {
        let rows = journal.query(head.news_query());
        let later = journal.database.with(|database| head.entries_after(rows, database)).unwrap();
        assert_eq!(later.map(|entries| entries.len()), news, "{head:?}");
        assert_eq!(journal.database.with(|database| head.is_in(database)).unwrap(), is_in);
    }
}

#[tokio::test]
async fn search_finds_entries_of_both_schemas_within_its_bound() {
    let journal = Journal::new();
    journal.append("ann/laptop", vec![revoked("Größe")]);
    journal.append("joanna", vec![revoked("other")]);
    for filter in [("by", "ann"), ("by", "laptop"), ("by", "ann/laptop"), ("text", "GRÖ")] {
        assert_eq!(journal.search(filter, 103).await, (vec![101], None), "{filter:?}");
    }
    assert_eq!(journal.search(("since", "1h"), 103).await.0, [102, 101]);
    assert_eq!(journal.search(("until", "1h"), 103).await.0, Vec::from_iter((1..=100).rev()));
    assert_eq!(journal.search(("cluster", "shop"), 5).await.0, [4, 3]);
    let (tokens, _) = journal.search(("kind", "token"), 103).await;
    assert!(tokens.starts_with(&[102, 101]) && tokens.ends_with(&[2]) && !tokens.contains(&3));

    assert_eq!(journal.search(("by", "ann"), 900_000).await, (vec![], Some(400_000)));
    assert_eq!(journal.search(("by", "ann"), 400_000).await, (vec![101], None));
}
