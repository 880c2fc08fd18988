-- The tables, the repairs and the last backup of each cluster. They outlive the jobs.
CREATE TABLE history (
    id      INTEGER PRIMARY KEY,
    -- Rises with each change of this row or of its repairs.
    version INTEGER NOT NULL,
    body    TEXT    NOT NULL
) STRICT;

-- The host ids and first tokens of a cluster's nodes, to find the histories that a ring may have.
CREATE TABLE history_key (
    key     TEXT    NOT NULL,
    history INTEGER NOT NULL,
    PRIMARY KEY (key, history)
) WITHOUT ROWID, STRICT;

-- The times of a keyspace's token ranges. A row is as large as the ring, so no status reads it.
CREATE TABLE history_repairs (
    history  INTEGER NOT NULL,
    keyspace TEXT    NOT NULL,
    body     TEXT    NOT NULL,
    PRIMARY KEY (history, keyspace)
) STRICT;

-- The records that no history has yet. A trigger adds them, so imports are covered too.
CREATE TABLE history_queue (
    job TEXT    NOT NULL,
    seq INTEGER NOT NULL,
    PRIMARY KEY (job, seq)
) WITHOUT ROWID, STRICT;

INSERT INTO history_queue (job, seq)
SELECT first.job, (SELECT max(seq) FROM record WHERE job = first.job)
FROM job JOIN record AS first ON first.job = job.id AND first.seq = 0
WHERE CASE WHEN json_valid(first.body) THEN
    json_extract(first.body, '$.record.created.command.name') = 'backup'
END;

CREATE TRIGGER history_record_added AFTER INSERT ON record
WHEN instr(substr(new.body, 1, 80), '"record":{"repaired":')
    OR instr(substr(new.body, 1, 80), '"record":{"step":{"finished":')
BEGIN
    INSERT OR IGNORE INTO history_queue (job, seq) VALUES (new.job, new.seq);
END;
CREATE TRIGGER history_job_removed AFTER DELETE ON record WHEN old.seq = 0 BEGIN
    DELETE FROM history_queue WHERE job = old.job;
END;
