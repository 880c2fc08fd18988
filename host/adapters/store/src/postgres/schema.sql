-- The leader of each pool. A write for a job holds its pool's row until it commits, so a takeover
-- waits for the writes in progress, and refuses all later ones.
CREATE TABLE pool (
    name     text PRIMARY KEY,
    instance bigint,
    term     bigint NOT NULL
);

CREATE FUNCTION check_leader(text, bigint, bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    PERFORM FROM pool WHERE name = $1 AND instance = $2 AND term = $3 FOR SHARE;
    IF NOT FOUND THEN
        RAISE 'this server no longer leads pool %', $1 USING ERRCODE = 'QR001';
    END IF;
END $$;

CREATE TABLE job (
    id               text COLLATE "C" PRIMARY KEY,
    created_at       bigint  NOT NULL,
    epoch            bigint  NOT NULL,
    -- The number of records.
    length           bigint  NOT NULL,
    -- The appends that the latest writer has written, as JSON.
    receipts         text,
    last_instruction bigint  NOT NULL DEFAULT 0,
    -- A process may be running the job.
    active           boolean NOT NULL DEFAULT true,
    removing         boolean NOT NULL DEFAULT false
) WITH (fillfactor = 70);
CREATE INDEX job_by_creation ON job (created_at, id);

CREATE TABLE job_record (
    job  text COLLATE "C" NOT NULL,
    seq  bigint NOT NULL,
    body text   NOT NULL,
    PRIMARY KEY (job, seq)
);

-- A cache: any row may be deleted.
CREATE TABLE summary (
    job    text COLLATE "C" PRIMARY KEY REFERENCES job ON DELETE CASCADE,
    length bigint NOT NULL,
    body   text   NOT NULL
);

CREATE TABLE instruction (
    job  text COLLATE "C" NOT NULL REFERENCES job ON DELETE CASCADE,
    id   bigint NOT NULL,
    at   bigint NOT NULL,
    by   text   NOT NULL,
    what text   NOT NULL,
    PRIMARY KEY (job, id)
);

CREATE TABLE job_component (
    job    text COLLATE "C" NOT NULL REFERENCES job ON DELETE CASCADE,
    digest text NOT NULL,
    PRIMARY KEY (job, digest)
);

-- The beginning and the end of each output file, in pieces. A file is NODE/out or NODE/err.
CREATE TABLE output (
    job   text COLLATE "C" NOT NULL REFERENCES job ON DELETE CASCADE,
    file  text COLLATE "C" NOT NULL,
    start bigint NOT NULL,
    bytes bytea  NOT NULL,
    PRIMARY KEY (job, file, start)
);

-- Components and uploads, which never change. The size is null until all pieces are stored.
CREATE TABLE file (
    name    text COLLATE "C" PRIMARY KEY,
    size    bigint,
    used_at timestamptz NOT NULL DEFAULT now()
);
CREATE TABLE file_piece (
    name  text COLLATE "C" NOT NULL REFERENCES file ON DELETE CASCADE,
    start bigint NOT NULL,
    bytes bytea  NOT NULL,
    PRIMARY KEY (name, start)
);

-- The pinned host keys of each provider tag.
CREATE TABLE host_keys (
    tag         text PRIMARY KEY,
    known_hosts bytea NOT NULL
);

-- These four are described in cluster_histories.sql.
CREATE TABLE history (
    id      bigint PRIMARY KEY,
    version bigint NOT NULL,
    body    text   NOT NULL
);
CREATE TABLE history_key (
    key     text COLLATE "C" NOT NULL,
    history bigint NOT NULL,
    PRIMARY KEY (key, history)
);
CREATE TABLE history_repairs (
    history  bigint NOT NULL,
    keyspace text COLLATE "C" NOT NULL,
    body     text   NOT NULL,
    PRIMARY KEY (history, keyspace)
);
CREATE TABLE history_queue (
    job text COLLATE "C" NOT NULL REFERENCES job ON DELETE CASCADE,
    seq bigint NOT NULL,
    PRIMARY KEY (job, seq)
);
