-- Triggers maintain the index, so it also covers imports, and an earlier version that still runs.
CREATE TABLE job (
    id         TEXT    NOT NULL PRIMARY KEY,
    created_at INTEGER NOT NULL,
    -- The time of the latest import, or else of the creation.
    arrived_at INTEGER NOT NULL,
    -- A process may be running the job.
    active     INTEGER NOT NULL DEFAULT 1,
    -- The appends that the latest writer has written, as JSON.
    receipts   TEXT
) WITHOUT ROWID, STRICT;
CREATE INDEX job_by_creation ON job (created_at, id);
CREATE INDEX job_by_arrival ON job (arrived_at, id);
CREATE INDEX job_active ON job (created_at, id) WHERE active = 1;
CREATE INDEX owner_removing ON owner (job) WHERE removing = 1;

-- A cache: any row may be deleted.
CREATE TABLE summary (
    job    TEXT    NOT NULL PRIMARY KEY,
    length INTEGER NOT NULL,
    body   TEXT    NOT NULL
) STRICT;

-- An `adopted` record with `before` undoes an export and is no import.
INSERT INTO job (id, created_at, arrived_at)
SELECT first.job, first.at, (
    SELECT at FROM record
    WHERE job = first.job AND (seq = 0 OR CASE WHEN instr(body, '"adopted"') AND json_valid(body) THEN
        json_type(body, '$.record.adopted') IS NOT NULL
        AND json_extract(body, '$.record.adopted.before') IS NULL
    END)
    ORDER BY seq DESC LIMIT 1
) FROM record AS first WHERE first.seq = 0;

CREATE TRIGGER job_created AFTER INSERT ON record WHEN new.seq = 0 BEGIN
    INSERT INTO job (id, created_at, arrived_at) VALUES (new.job, new.at, new.at);
END;
CREATE TRIGGER job_imported AFTER INSERT ON record
WHEN CASE WHEN instr(new.body, '"adopted"') AND json_valid(new.body) THEN
    json_type(new.body, '$.record.adopted') IS NOT NULL
    AND json_extract(new.body, '$.record.adopted.before') IS NULL
END BEGIN
    UPDATE job SET arrived_at = new.at WHERE id = new.job;
END;
CREATE TRIGGER job_taken_over AFTER UPDATE OF epoch ON owner BEGIN
    UPDATE job SET active = 1 WHERE id = new.job;
END;
CREATE TRIGGER record_deleted AFTER DELETE ON record BEGIN
    DELETE FROM job WHERE id = old.job AND old.seq = 0;
    DELETE FROM summary WHERE job = old.job;
END;
-- Only a repair by hand changes a record.
CREATE TRIGGER record_changed AFTER UPDATE ON record BEGIN
    DELETE FROM summary WHERE job = old.job;
END;
