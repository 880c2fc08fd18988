-- One row. The id tells this database from any other that a server may be pointed at.
CREATE TABLE quorate (
    version bigint NOT NULL,
    id      text   NOT NULL
);

-- The journal, and the tables that are derived from it, as in `server.db`.
CREATE TABLE record (
    seq      bigint PRIMARY KEY,
    body     text NOT NULL,
    hash     text NOT NULL,
    schedule text
);
CREATE INDEX record_by_schedule ON record (schedule, seq) WHERE schedule IS NOT NULL;
-- The journal is the audit log.
REVOKE UPDATE, DELETE, TRUNCATE ON record FROM CURRENT_USER;

CREATE TABLE snapshot (
    seq  bigint PRIMARY KEY,
    body text NOT NULL
);

CREATE TABLE task (
    number     bigint PRIMARY KEY,
    id         text COLLATE "C" NOT NULL UNIQUE,
    cluster    text   NOT NULL,
    command    text   NOT NULL,
    state      text   NOT NULL,
    by         text   NOT NULL,
    schedule   text,
    created_at bigint NOT NULL,
    body       text   NOT NULL
);
CREATE INDEX task_by_cluster ON task (cluster, number);
CREATE INDEX task_by_state ON task (state, number);
CREATE INDEX task_by_operator ON task (by, number);

CREATE TABLE reply (
    token   text COLLATE "C" NOT NULL,
    key     text COLLATE "C" NOT NULL,
    request text   NOT NULL,
    at      bigint NOT NULL,
    status  bigint NOT NULL,
    body    text   NOT NULL,
    PRIMARY KEY (token, key)
);
CREATE INDEX reply_by_time ON reply (at);

CREATE TABLE webhook (
    name   text COLLATE "C" PRIMARY KEY,
    seq    bigint NOT NULL,
    -- The instance of the one server that posts to it.
    sender bigint
);

-- The heartbeats. They only decide when to take over; the table `pool` makes that safe.
CREATE TABLE server (
    name     text PRIMARY KEY,
    instance bigint      NOT NULL,
    seen_at  timestamptz NOT NULL,
    until    timestamptz NOT NULL,
    -- The server's URL, version, pools and problems, as JSON.
    body     text        NOT NULL
) WITH (fillfactor = 20);
