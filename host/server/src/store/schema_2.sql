-- From schema 1 to schema 2, in both databases. No row of the journal is rewritten.
--
-- Copies from the body, which let a search skip entries. Older entries have an empty kind.
ALTER TABLE record ADD COLUMN kind text NOT NULL DEFAULT '';
ALTER TABLE record ADD COLUMN at bigint;
ALTER TABLE record ADD COLUMN by text;
ALTER TABLE record ADD COLUMN cluster text;

-- The records `archived`, each with the last entry that it stands for.
CREATE TABLE checkpoint (seq bigint PRIMARY KEY, until bigint NOT NULL) /* STRICT */;

CREATE INDEX task_by_schedule ON task (schedule, number) WHERE schedule IS NOT NULL;

CREATE INDEX task_by_command ON task (command, number);
