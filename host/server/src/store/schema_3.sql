-- From schema 2 to schema 3, in both databases. No row of the journal is rewritten.
--
-- The schema of the server that wrote the entry. Older entries have 0.
ALTER TABLE record ADD COLUMN version bigint NOT NULL DEFAULT 0;

-- The runbook in which a task is a step.
ALTER TABLE task ADD COLUMN runbook text;
CREATE INDEX task_by_runbook ON task (runbook, number) WHERE runbook IS NOT NULL;
-- The clusters and the open alarms of a webhook at its position, as JSON.
ALTER TABLE webhook ADD COLUMN scope text NOT NULL DEFAULT '{}';
