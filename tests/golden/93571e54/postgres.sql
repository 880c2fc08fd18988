SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE FUNCTION public.check_leader(text, bigint, bigint) RETURNS void
    LANGUAGE plpgsql
    AS $_$
BEGIN
    PERFORM FROM pool WHERE name = $1 AND instance = $2 AND term = $3 FOR SHARE;
    IF NOT FOUND THEN
        RAISE 'this server no longer leads pool %', $1 USING ERRCODE = 'QR001';
    END IF;
END $_$;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE public.checkpoint (
    seq bigint NOT NULL,
    until bigint NOT NULL
);
CREATE TABLE public.file (
    name text NOT NULL COLLATE pg_catalog."C",
    size bigint,
    used_at timestamp with time zone DEFAULT now() NOT NULL
);
CREATE TABLE public.file_piece (
    name text NOT NULL COLLATE pg_catalog."C",
    start bigint NOT NULL,
    bytes bytea NOT NULL
);
CREATE TABLE public.history (
    id bigint NOT NULL,
    version bigint NOT NULL,
    body text NOT NULL
);
CREATE TABLE public.history_key (
    key text NOT NULL COLLATE pg_catalog."C",
    history bigint NOT NULL
);
CREATE TABLE public.history_queue (
    job text NOT NULL COLLATE pg_catalog."C",
    seq bigint NOT NULL
);
CREATE TABLE public.history_repairs (
    history bigint NOT NULL,
    keyspace text NOT NULL COLLATE pg_catalog."C",
    body text NOT NULL
);
CREATE TABLE public.host_keys (
    tag text NOT NULL,
    known_hosts bytea NOT NULL
);
CREATE TABLE public.instruction (
    job text NOT NULL COLLATE pg_catalog."C",
    id bigint NOT NULL,
    at bigint NOT NULL,
    by text NOT NULL,
    what text NOT NULL
);
CREATE TABLE public.job (
    id text NOT NULL COLLATE pg_catalog."C",
    created_at bigint NOT NULL,
    epoch bigint NOT NULL,
    length bigint NOT NULL,
    receipts text,
    last_instruction bigint DEFAULT 0 NOT NULL,
    active boolean DEFAULT true NOT NULL,
    removing boolean DEFAULT false NOT NULL
)
WITH (fillfactor='70');
CREATE TABLE public.job_component (
    job text NOT NULL COLLATE pg_catalog."C",
    digest text NOT NULL
);
CREATE TABLE public.job_record (
    job text NOT NULL COLLATE pg_catalog."C",
    seq bigint NOT NULL,
    body text NOT NULL
);
CREATE TABLE public.output (
    job text NOT NULL COLLATE pg_catalog."C",
    file text NOT NULL COLLATE pg_catalog."C",
    start bigint NOT NULL,
    bytes bytea NOT NULL
);
CREATE TABLE public.pool (
    name text NOT NULL,
    instance bigint,
    term bigint NOT NULL
);
CREATE TABLE public.quorate (
    version bigint NOT NULL,
    id text NOT NULL
);
CREATE TABLE public.record (
    seq bigint NOT NULL,
    body text NOT NULL,
    hash text NOT NULL,
    schedule text,
    kind text NOT NULL,
    at bigint,
    by text,
    cluster text
);
CREATE TABLE public.reply (
    token text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    request text NOT NULL,
    at bigint NOT NULL,
    status bigint NOT NULL,
    body text NOT NULL
);
CREATE TABLE public.server (
    name text NOT NULL,
    instance bigint NOT NULL,
    seen_at timestamp with time zone NOT NULL,
    until timestamp with time zone NOT NULL,
    body text NOT NULL
)
WITH (fillfactor='20');
CREATE TABLE public.snapshot (
    seq bigint NOT NULL,
    body text NOT NULL
);
CREATE TABLE public.summary (
    job text NOT NULL COLLATE pg_catalog."C",
    length bigint NOT NULL,
    body text NOT NULL
);
CREATE TABLE public.task (
    number bigint NOT NULL,
    id text NOT NULL COLLATE pg_catalog."C",
    cluster text NOT NULL,
    command text NOT NULL,
    state text NOT NULL,
    by text NOT NULL,
    schedule text,
    created_at bigint NOT NULL,
    body text NOT NULL
);
CREATE TABLE public.webhook (
    name text NOT NULL COLLATE pg_catalog."C",
    seq bigint NOT NULL,
    sender bigint
);
INSERT INTO public.history VALUES (1, 1, '{"cassandra-name":"shop","members":{"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8":["127.3.155.2","-5195707632463463621"],"9d734926-c40c-476c-b3e4-69435a653fd8":["127.3.155.1","-5462582640226496762"],"d43c954b-40c4-4ec0-9912-46ce83f3146f":["127.3.155.3","-4881827954926744141"]},"watched-since":1799088239380,"tables-read-at":1799088239380,"tables-problem":null,"last-backup":null,"keyspaces":{"shop":{"replicas":3,"data-centers":["dc1"]},"system_auth":{"replicas":1,"data-centers":["dc1"]},"system_distributed":{"replicas":3,"data-centers":["dc1"]},"system_traces":{"replicas":2,"data-centers":["dc1"]}},"tables":{"shop":{"customers":{"id":"13814000-1dd2-11b2-8000-013dac9e0342","gc-grace-s":864000,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0},"orders":{"id":"13814000-1dd2-11b2-8000-b2f48397b1d2","gc-grace-s":864000,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}},"system":{"local":{"id":"ba531d97-bc1b-321c-8000-21cbc1bba531","gc-grace-s":0,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}},"system_auth":{"roles":{"id":"375bba65-5f1e-3515-8000-5155f1e375bb","gc-grace-s":7776000,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}},"system_distributed":{"repair_history":{"id":"03d0c513-d66c-3c21-8000-c21d66c03d0c","gc-grace-s":864000,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}},"system_schema":{"tables":{"id":"f194ec10-c3d2-3bb7-8000-bb7c3d2f194e","gc-grace-s":604800,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}},"system_traces":{"events":{"id":"29802d1b-8ba5-3e25-8000-e258ba529802","gc-grace-s":0,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}}},"repairs":{}}');
INSERT INTO public.history_key VALUES ('-4881827954926744141', 1);
INSERT INTO public.history_key VALUES ('-5195707632463463621', 1);
INSERT INTO public.history_key VALUES ('-5462582640226496762', 1);
INSERT INTO public.history_key VALUES ('6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8', 1);
INSERT INTO public.history_key VALUES ('9d734926-c40c-476c-b3e4-69435a653fd8', 1);
INSERT INTO public.history_key VALUES ('d43c954b-40c4-4ec0-9912-46ce83f3146f', 1);
INSERT INTO public.job VALUES ('myhmoq44', 1799088239785, 1, 34, NULL, 0, false, false);
INSERT INTO public.job VALUES ('myhmoscc', 1799088242603, 1, 23, NULL, 0, false, false);
INSERT INTO public.job_component VALUES ('myhmoq44', 'e5b28cd9a9888a9e2be072ae0931dfd5692048b702f9b5a4e8d3244fcf4091e4');
INSERT INTO public.job_component VALUES ('myhmoscc', 'c47a34d59b849779a53545b94bc5a265231f9016a50a87e66f7e06df1aae1f31');
INSERT INTO public.job_record VALUES ('myhmoq44', 0, '{"at":1799088239785,"record":{"created":{"format":6,"job":"myhmoq44","nonce":"661e571c7038be54","spec":{"format":1,"command":"restart","cluster":{"name":"shop","overrides":["strict"]},"targets":{"seeds":["127.3.155.1"]},"login":{"config":"/srv/quorate/secrets/shop/ssh_config","handshakes":64},"nodetool":{"timeout-ms":60000,"jmx":{"mode":"auto"}},"order":{"strategy":"one","stop-after":1,"max-failures":{"nodes":0},"node-done-pause-ms":0,"ignore-down-nodes":false},"guarantee":{"max-out":"usual","allow-topology-change":false,"strict":true},"limits":{"stable-ms":200,"round-pause-ms":100},"job":"myhmoq44"},"command":{"name":"restart","version":"0.1.0","digest":"e5b28cd9a9888a9e2be072ae0931dfd5692048b702f9b5a4e8d3244fcf4091e4","stage":"main","arguments":{"no-drain":false,"service":"service cassandra {verb}"},"limits":["cpu-ms=2000","memory-bytes=67108864","actions=10000","request-bytes=8388608","log-lines=10000","log-bytes=4194304","compile-ms=120000","compile-bytes=2147483648","journal-bytes=268435456"],"summary":"restart","reports-backups":false,"roles":{"declared":true,"arguments":{"conf-dir":["conf-dir"],"service":["service"]}}},"topology":{"cluster":"shop","partitioner":"Murmur3Partitioner","nodes":[{"host_id":"9d734926-c40c-476c-b3e4-69435a653fd8","address":"127.3.155.1","data_center":"dc1","rack":"rack1","status":{"liveness":"Up","mode":"Normal"},"version":"5.0.4"},{"host_id":"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8","address":"127.3.155.2","data_center":"dc1","rack":"rack2","status":{"liveness":"Up","mode":"Normal"},"version":"5.0.4"},{"host_id":"d43c954b-40c4-4ec0-9912-46ce83f3146f","address":"127.3.155.3","data_center":"dc1","rack":"rack3","status":{"liveness":"Up","mode":"Normal"},"version":"5.0.4"}],"gone":[],"keyspaces":[{"name":"shop","replication":{"NetworkTopology":{"dc1":{"all":3,"transient":0}}}},{"name":"system","replication":"Local"},{"name":"system_auth","replication":{"Simple":{"all":1,"transient":0}}},{"name":"system_distributed","replication":{"Simple":{"all":3,"transient":0}}},{"name":"system_schema","replication":"Local"},{"name":"system_traces","replication":{"Simple":{"all":2,"transient":0}}}],"inferred":[],"schema_versions":{"2da05e4c-341a-36a4-9cbb-34b0966fe0b7":["127.3.155.1","127.3.155.2","127.3.155.3"]},"ring":{"owned":[["-5462582640226496762",0],["-5195707632463463621",1],["-4881827954926744141",2],["-3742162489652735213",1],["-401640761872953512",0],["3485527476418632456",2]],"replaced":[]},"doubts":[],"metadata_service":[],"strangers":[],"shape":[{"address":"127.3.155.1","host_id":"9d734926-c40c-476c-b3e4-69435a653fd8","data_center":"dc1","rack":"rack1","mode":"Normal","tokens":2,"token":null},{"address":"127.3.155.2","host_id":"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8","data_center":"dc1","rack":"rack2","mode":"Normal","tokens":2,"token":null},{"address":"127.3.155.3","host_id":"d43c954b-40c4-4ec0-9912-46ce83f3146f","data_center":"dc1","rack":"rack3","mode":"Normal","tokens":2,"token":null}]},"hosts":[{"key":"127.3.155.1","host":"127.3.155.1"},{"key":"127.3.155.2","host":"127.3.155.2"},{"key":"127.3.155.3","host":"127.3.155.3"}],"targets":[0,1,2],"policy":{"strategy":"one","strategy-is-dynamic":false,"unguarded":false,"guarantee":{"level":"LOCAL_QUORUM","keyspaces":{},"replications":{},"only":[],"accepted":[],"max-out":"usual","allow-topology-change":false},"impact":"down","gates":["new-process"],"dc-parallel":false,"max-concurrency":null,"max-failures":{"nodes":0},"node-done-pause-ms":0,"ignore-down-nodes":false,"timeout-ms":null,"stable-ms":200,"round-pause-ms":100,"round-max-age-ms":5000,"nodetool-timeout-ms":60000},"strategy":null,"durations":{},"ssh":{},"place":"node","nodetool":{},"variables":[],"addresses":{},"operator":"admin@bastion1"}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 1, '{"at":1799088239785,"record":{"warning":{"text":"system_auth has too few replicas: logins may fail (see `quorate doctor`)"}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 2, '{"at":1799088239787,"record":{"step":{"taken-up":{"stop_after":1}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 3, '{"at":1799088239806,"record":{"step":{"looked":{"not_up":{},"down":[]}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 4, '{"at":1799088239807,"record":{"step":{"started":{"node":0,"attempt":1,"generation":1799001838}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 5, '{"at":1799088239807,"record":{"run":{"node":0,"attempt":1,"start":{"stubs":1,"seed":344594003957869607,"now-ms":1799088239807,"node":{"key":"127.3.155.1","host-id":"9d734926-c40c-476c-b3e4-69435a653fd8","address":"127.3.155.1","data-center":"dc1","rack":"rack1","state":"UN","version":"5.0.4"},"told":{"timeout-ms":null}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 6, '{"at":1799088239808,"record":{"step":{"stopping":{"cause":{"stop-after":1}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 7, '{"at":1799088239822,"record":{"progress":{"node":0,"text":"closing client connections"}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 8, '{"at":1799088239825,"record":{"answered":{"node":0,"call":1,"request":{"here":{"wait":{"condition":{"condition":"service-controllable"},"timeout_ms":null}}},"answer":{"here":{"wait":{"Ok":{"waited-ms":11,"node":{"key":"127.3.155.1","host-id":"9d734926-c40c-476c-b3e4-69435a653fd8","address":"127.3.155.1","data-center":"dc1","rack":"rack1","state":"UN","version":"5.0.4"}}}}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 9, '{"at":1799088239825,"record":{"intended":{"action":{"job":"myhmoq44","node":"127.3.155.1","stage":"main","attempt":1,"seq":1,"nonce":"661e571c7038be54"},"node":0,"digest":"007ca0ba49e557b8d110f0501800a1aa5d306dc92fcd9a8dd51de6ef55571abe","summary":"nodetool disablebinary","sent":{"call":2,"request":{"here":{"act":{"kind":{"nodetool":["disablebinary","--force"]},"on-lost":"fail","block":"service.stop"}}},"boot":"c0dc093b-6eb3-4247-b24f-d15464ad3af3:14","outputs":[0,0]}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 10, '{"at":1799088239839,"record":{"finished":{"action":{"job":"myhmoq44","node":"127.3.155.1","stage":"main","attempt":1,"seq":1,"nonce":"661e571c7038be54"},"node":0,"close":{"exited":{"Code":0}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 11, '{"at":1799088239839,"record":{"answered":{"node":0,"call":2,"answer":{"here":{"act":{"Ok":{"exit":{"Code":0}}}}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 12, '{"at":1799088239840,"record":{"progress":{"node":0,"text":"draining"}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 13, '{"at":1799088239842,"record":{"intended":{"action":{"job":"myhmoq44","node":"127.3.155.1","stage":"main","attempt":1,"seq":2,"nonce":"661e571c7038be54"},"node":0,"digest":"0ccd1fc95a18a46bdc0a8e0563d889f604bd3d804ebdb7b107b9cb150f0b6f83","summary":"nodetool drain","sent":{"call":3,"request":{"here":{"act":{"kind":{"nodetool":["drain"]},"on-lost":"fail","block":"service.stop"}}},"boot":"c0dc093b-6eb3-4247-b24f-d15464ad3af3:14","outputs":[0,0]}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 14, '{"at":1799088240050,"record":{"claimed":{"action":{"job":"myhmoq44","node":"127.3.155.1","stage":"main","attempt":1,"seq":2,"nonce":"661e571c7038be54"},"node":0}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 15, '{"at":1799088240153,"record":{"finished":{"action":{"job":"myhmoq44","node":"127.3.155.1","stage":"main","attempt":1,"seq":2,"nonce":"661e571c7038be54"},"node":0,"close":{"exited":{"Code":0}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 16, '{"at":1799088240153,"record":{"answered":{"node":0,"call":3,"answer":{"here":{"act":{"Ok":{"exit":{"Code":0}}}}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 17, '{"at":1799088240155,"record":{"progress":{"node":0,"text":"stopping"}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 18, '{"at":1799088240157,"record":{"intended":{"action":{"job":"myhmoq44","node":"127.3.155.1","stage":"main","attempt":1,"seq":3,"nonce":"661e571c7038be54"},"node":0,"digest":"c52abc4a1355be96c2792d6fd73adf6ff71e31e5d65b6e5f709c17329cf5572c","summary":"service","sent":{"call":4,"request":{"here":{"act":{"kind":{"shell":["service","cassandra","stop"]},"on-lost":"again","block":"service.stop"}}},"boot":"c0dc093b-6eb3-4247-b24f-d15464ad3af3:14","outputs":[0,0]}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 19, '{"at":1799088240365,"record":{"claimed":{"action":{"job":"myhmoq44","node":"127.3.155.1","stage":"main","attempt":1,"seq":3,"nonce":"661e571c7038be54"},"node":0}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 20, '{"at":1799088240368,"record":{"finished":{"action":{"job":"myhmoq44","node":"127.3.155.1","stage":"main","attempt":1,"seq":3,"nonce":"661e571c7038be54"},"node":0,"close":{"exited":{"Code":0}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 21, '{"at":1799088240368,"record":{"answered":{"node":0,"call":4,"answer":{"here":{"act":{"Ok":{"exit":{"Code":0}}}}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 22, '{"at":1799088240373,"record":{"progress":{"node":0,"text":"starting"}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 23, '{"at":1799088240374,"record":{"answered":{"node":0,"call":5,"request":{"here":{"wait":{"condition":{"condition":"stopped"},"timeout_ms":5000}}},"answer":{"here":{"wait":{"Ok":{"waited-ms":2,"node":{"key":"127.3.155.1","host-id":"9d734926-c40c-476c-b3e4-69435a653fd8","address":"127.3.155.1","data-center":"dc1","rack":"rack1","state":"UN","version":"5.0.4"}}}}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 24, '{"at":1799088240374,"record":{"intended":{"action":{"job":"myhmoq44","node":"127.3.155.1","stage":"main","attempt":1,"seq":4,"nonce":"661e571c7038be54"},"node":0,"digest":"05c46e9eeb2b61aa9e5648492a916a7076bab044a1ed81ea4574bc9adfb9044d","summary":"service","sent":{"call":6,"request":{"here":{"act":{"kind":{"shell":["service","cassandra","start"]},"on-lost":"again","block":"service.start"}}},"boot":"c0dc093b-6eb3-4247-b24f-d15464ad3af3:14","outputs":[0,0]}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 25, '{"at":1799088240385,"record":{"finished":{"action":{"job":"myhmoq44","node":"127.3.155.1","stage":"main","attempt":1,"seq":4,"nonce":"661e571c7038be54"},"node":0,"close":{"exited":{"Code":0}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 26, '{"at":1799088240385,"record":{"answered":{"node":0,"call":6,"answer":{"here":{"act":{"Ok":{"exit":{"Code":0}}}}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 27, '{"at":1799088240386,"record":{"progress":{"node":0,"text":"waiting until healthy"}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 28, '{"at":1799088240386,"record":{"step":{"unconfirmed":{"node":0,"gate":{"no-answer":"its CQL port is closed"}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 29, '{"at":1799088242277,"record":{"step":{"healthy":{"node":0}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 30, '{"at":1799088242279,"record":{"answered":{"node":0,"call":7,"request":{"here":{"wait":{"condition":{"condition":"healthy"},"timeout_ms":null}}},"answer":{"here":{"wait":{"Ok":{"waited-ms":1892,"node":{"key":"127.3.155.1","host-id":"9d734926-c40c-476c-b3e4-69435a653fd8","address":"127.3.155.1","data-center":"dc1","rack":"rack1","state":"UN","version":"5.0.4"}}}}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 31, '{"at":1799088242279,"record":{"step":{"ended":{"node":0,"outcome":{"done":"restarted, healthy after 2 s, 5.0.4"}}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 32, '{"at":1799088242478,"record":{"step":{"confirmed":{"node":0}}}}');
INSERT INTO public.job_record VALUES ('myhmoq44', 33, '{"at":1799088242478,"record":{"step":{"finished":{"end":{"stopped":{"left":2}}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 0, '{"at":1799088242603,"record":{"created":{"format":6,"job":"myhmoscc","nonce":"e00df7715b74321b","spec":{"format":1,"command":"run","arguments":{"command":["echo hello"]},"cluster":{"name":"shop","overrides":["strict"]},"targets":{"seeds":["127.3.155.1"]},"login":{"config":"/srv/quorate/secrets/shop/ssh_config","handshakes":64},"nodetool":{"timeout-ms":60000,"jmx":{"mode":"auto"}},"guarantee":{"max-out":"usual","allow-topology-change":false,"strict":true},"impact":"none","limits":{"stable-ms":200,"round-pause-ms":100},"job":"myhmoscc"},"command":{"name":"run","version":"0.1.0","digest":"c47a34d59b849779a53545b94bc5a265231f9016a50a87e66f7e06df1aae1f31","stage":"main","arguments":{"command":"echo hello"},"limits":["cpu-ms=2000","memory-bytes=67108864","actions=10000","request-bytes=8388608","log-lines=10000","log-bytes=4194304","compile-ms=120000","compile-bytes=2147483648","journal-bytes=268435456"],"summary":"run --command ''echo hello''","reports-backups":false,"roles":{"declared":true}},"topology":{"cluster":"shop","partitioner":"Murmur3Partitioner","nodes":[{"host_id":"9d734926-c40c-476c-b3e4-69435a653fd8","address":"127.3.155.1","data_center":"dc1","rack":"rack1","status":{"liveness":"Up","mode":"Normal"},"version":"5.0.4"},{"host_id":"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8","address":"127.3.155.2","data_center":"dc1","rack":"rack2","status":{"liveness":"Up","mode":"Normal"},"version":"5.0.4"},{"host_id":"d43c954b-40c4-4ec0-9912-46ce83f3146f","address":"127.3.155.3","data_center":"dc1","rack":"rack3","status":{"liveness":"Up","mode":"Normal"},"version":"5.0.4"}],"gone":[],"keyspaces":[{"name":"shop","replication":{"NetworkTopology":{"dc1":{"all":3,"transient":0}}}},{"name":"system","replication":"Local"},{"name":"system_auth","replication":{"Simple":{"all":1,"transient":0}}},{"name":"system_distributed","replication":{"Simple":{"all":3,"transient":0}}},{"name":"system_schema","replication":"Local"},{"name":"system_traces","replication":{"Simple":{"all":2,"transient":0}}}],"inferred":[],"schema_versions":{"2da05e4c-341a-36a4-9cbb-34b0966fe0b7":["127.3.155.1","127.3.155.2","127.3.155.3"]},"ring":{"owned":[["-5462582640226496762",0],["-5195707632463463621",1],["-4881827954926744141",2],["-3742162489652735213",1],["-401640761872953512",0],["3485527476418632456",2]],"replaced":[]},"doubts":[],"metadata_service":[],"strangers":[],"shape":[{"address":"127.3.155.1","host_id":"9d734926-c40c-476c-b3e4-69435a653fd8","data_center":"dc1","rack":"rack1","mode":"Normal","tokens":2,"token":null},{"address":"127.3.155.2","host_id":"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8","data_center":"dc1","rack":"rack2","mode":"Normal","tokens":2,"token":null},{"address":"127.3.155.3","host_id":"d43c954b-40c4-4ec0-9912-46ce83f3146f","data_center":"dc1","rack":"rack3","mode":"Normal","tokens":2,"token":null}]},"hosts":[{"key":"127.3.155.1","host":"127.3.155.1"},{"key":"127.3.155.2","host":"127.3.155.2"},{"key":"127.3.155.3","host":"127.3.155.3"}],"targets":[0,1,2],"policy":{"strategy":"topology","strategy-is-dynamic":false,"unguarded":false,"guarantee":{"level":"LOCAL_QUORUM","keyspaces":{},"replications":{},"only":[],"accepted":[],"max-out":"usual","allow-topology-change":false},"impact":"none","gates":[],"dc-parallel":false,"max-concurrency":null,"max-failures":{"nodes":0},"node-done-pause-ms":0,"ignore-down-nodes":false,"timeout-ms":null,"stable-ms":200,"round-pause-ms":100,"round-max-age-ms":5000,"nodetool-timeout-ms":60000},"strategy":null,"durations":{},"ssh":{},"place":"node","nodetool":{},"variables":[],"addresses":{},"operator":"admin@bastion1"}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 1, '{"at":1799088242604,"record":{"step":{"taken-up":{"stop_after":null}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 2, '{"at":1799088242604,"record":{"step":{"started":{"node":0,"attempt":1,"generation":null}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 3, '{"at":1799088242604,"record":{"run":{"node":0,"attempt":1,"start":{"stubs":1,"seed":6413849708784169861,"now-ms":1799088242604,"node":{"key":"127.3.155.1","host-id":"9d734926-c40c-476c-b3e4-69435a653fd8","address":"127.3.155.1","data-center":"dc1","rack":"rack1","state":"UN","version":"5.0.4"},"told":{"timeout-ms":null}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 4, '{"at":1799088242606,"record":{"step":{"held":{"node":1,"reason":{"neighbour-runs":{"other":0,"keyspace":"shop"}}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 5, '{"at":1799088242610,"record":{"intended":{"action":{"job":"myhmoscc","node":"127.3.155.1","stage":"main","attempt":1,"seq":1,"nonce":"e00df7715b74321b"},"node":0,"digest":"b5c250a44a240fb3f84b49ba8416d9b0f933476b70860b8d9fd31a34e87d74d4","summary":"sh","sent":{"call":1,"request":{"here":{"act":{"kind":{"shell":["sh","-c","echo hello"]},"on-lost":"fail"}}},"boot":"c0dc093b-6eb3-4247-b24f-d15464ad3af3:14","outputs":[0,0]}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 6, '{"at":1799088242626,"record":{"finished":{"action":{"job":"myhmoscc","node":"127.3.155.1","stage":"main","attempt":1,"seq":1,"nonce":"e00df7715b74321b"},"node":0,"close":{"exited":{"Code":0}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 7, '{"at":1799088242626,"record":{"answered":{"node":0,"call":1,"answer":{"here":{"act":{"Ok":{"exit":{"Code":0},"stdout":{"head":"hello\n","total-bytes":6}}}}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 8, '{"at":1799088242631,"record":{"step":{"ended":{"node":0,"outcome":{"done":"exit status 0"}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 9, '{"at":1799088242631,"record":{"step":{"started":{"node":1,"attempt":1,"generation":null}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 10, '{"at":1799088242631,"record":{"run":{"node":1,"attempt":1,"start":{"stubs":1,"seed":346013614201691060,"now-ms":1799088242631,"node":{"key":"127.3.155.2","host-id":"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8","address":"127.3.155.2","data-center":"dc1","rack":"rack2","state":"UN","version":"5.0.4"},"told":{"timeout-ms":null}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 11, '{"at":1799088242632,"record":{"step":{"held":{"node":2,"reason":{"neighbour-runs":{"other":1,"keyspace":"shop"}}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 12, '{"at":1799088242636,"record":{"intended":{"action":{"job":"myhmoscc","node":"127.3.155.2","stage":"main","attempt":1,"seq":1,"nonce":"e00df7715b74321b"},"node":1,"digest":"b5c250a44a240fb3f84b49ba8416d9b0f933476b70860b8d9fd31a34e87d74d4","summary":"sh","sent":{"call":1,"request":{"here":{"act":{"kind":{"shell":["sh","-c","echo hello"]},"on-lost":"fail"}}},"boot":"8c394050-02c1-4507-9255-43b9f8517c62:14","outputs":[0,0]}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 13, '{"at":1799088242653,"record":{"finished":{"action":{"job":"myhmoscc","node":"127.3.155.2","stage":"main","attempt":1,"seq":1,"nonce":"e00df7715b74321b"},"node":1,"close":{"exited":{"Code":0}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 14, '{"at":1799088242653,"record":{"answered":{"node":1,"call":1,"answer":{"here":{"act":{"Ok":{"exit":{"Code":0},"stdout":{"head":"hello\n","total-bytes":6}}}}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 15, '{"at":1799088242655,"record":{"step":{"ended":{"node":1,"outcome":{"done":"exit status 0"}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 16, '{"at":1799088242655,"record":{"step":{"started":{"node":2,"attempt":1,"generation":null}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 17, '{"at":1799088242655,"record":{"run":{"node":2,"attempt":1,"start":{"stubs":1,"seed":16738358107286744453,"now-ms":1799088242655,"node":{"key":"127.3.155.3","host-id":"d43c954b-40c4-4ec0-9912-46ce83f3146f","address":"127.3.155.3","data-center":"dc1","rack":"rack3","state":"UN","version":"5.0.4"},"told":{"timeout-ms":null}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 18, '{"at":1799088242660,"record":{"intended":{"action":{"job":"myhmoscc","node":"127.3.155.3","stage":"main","attempt":1,"seq":1,"nonce":"e00df7715b74321b"},"node":2,"digest":"b5c250a44a240fb3f84b49ba8416d9b0f933476b70860b8d9fd31a34e87d74d4","summary":"sh","sent":{"call":1,"request":{"here":{"act":{"kind":{"shell":["sh","-c","echo hello"]},"on-lost":"fail"}}},"boot":"5305dd0c-e1be-4a30-a630-b8a7da6e3cc6:14","outputs":[0,0]}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 19, '{"at":1799088242677,"record":{"finished":{"action":{"job":"myhmoscc","node":"127.3.155.3","stage":"main","attempt":1,"seq":1,"nonce":"e00df7715b74321b"},"node":2,"close":{"exited":{"Code":0}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 20, '{"at":1799088242677,"record":{"answered":{"node":2,"call":1,"answer":{"here":{"act":{"Ok":{"exit":{"Code":0},"stdout":{"head":"hello\n","total-bytes":6}}}}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 21, '{"at":1799088242679,"record":{"step":{"ended":{"node":2,"outcome":{"done":"exit status 0"}}}}}');
INSERT INTO public.job_record VALUES ('myhmoscc', 22, '{"at":1799088242679,"record":{"step":{"finished":{"end":"completed"}}}}');
INSERT INTO public.output VALUES ('myhmoscc', '127.3.155.3/out', 0, '\x68656c6c6f0a');
INSERT INTO public.output VALUES ('myhmoscc', '127.3.155.2/out', 0, '\x68656c6c6f0a');
INSERT INTO public.output VALUES ('myhmoscc', '127.3.155.1/out', 0, '\x68656c6c6f0a');
INSERT INTO public.pool VALUES ('default', NULL, 1);
INSERT INTO public.quorate VALUES (2, 'zbaR0YFWC-FeL3dvTw-EmJSj5rHsPZT4ERto-rMCUlg');
INSERT INTO public.record VALUES (1, '{"seq":1,"at":1799088239106,"by":null,"record":{"server-started":{"version":"0.1.0 (93571e54 2027-01-04)","home":"/srv/quorate"}}}', '6655ec654d7f08506cacbd46725698fcc977746c5007888640ea63602bc8822b', NULL, 'server-started', 1799088239106, NULL, NULL);
INSERT INTO public.record VALUES (2, '{"seq":2,"at":1799088239109,"by":null,"record":{"token-created":{"name":"admin","digest":"ebad329cdb3cc1e46a8a34d269364409664848d49dc8c0659cff1f90deb31a93","certificate":null,"role":"admin","labels":{},"commands":[],"allow_shell":true,"allow_cql":true,"allow_stress":true,"created_at":1799088239109,"expires_at":null}}}', '9f545e2d4de51503545fa71fa35622c7381363f9f7dc190bb753d59ded37ceb9', NULL, 'token-created', 1799088239109, NULL, NULL);
INSERT INTO public.record VALUES (3, '{"seq":3,"at":1799088239333,"by":"admin","record":{"cluster-saved":{"cluster":"shop","spec":{"settings":{"round-pause":"100ms","seed-host":["127.3.155.1"],"ssh-config":"shop/ssh_config","stable":"200ms"},"arguments":{},"labels":{"env":"prod"}},"version":1}}}', '13ace123b062a0ccfcbc73564727ff437c486be743c7eed6e863ad7dc03bf2e2', NULL, 'cluster-saved', 1799088239333, 'admin', 'shop');
INSERT INTO public.record VALUES (4, '{"seq":4,"at":1799088239333,"by":"admin","record":{"ring-seen":{"cluster":"shop","cassandra_name":"shop","nodes":[{"host_id":"9d734926-c40c-476c-b3e4-69435a653fd8","address":"127.3.155.1","first_token":"-5462582640226496762"},{"host_id":"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8","address":"127.3.155.2","first_token":"-5195707632463463621"},{"host_id":"d43c954b-40c4-4ec0-9912-46ce83f3146f","address":"127.3.155.3","first_token":"-4881827954926744141"}]}}}', '09fb8e6d2672e71e653e9323278d1b2e44dad15e0aea8095a9a21cffc08660ae', NULL, 'ring-read', 1799088239333, 'admin', 'shop');
INSERT INTO public.record VALUES (5, '{"seq":5,"at":1799088239351,"by":"admin","record":{"token-created":{"name":"night-shift","digest":"9b3f73dc5a77d4266eb2da56c1bcb4e059e736ee00bc086f671ad22281a41df9","certificate":null,"role":"operator","labels":{"env":"prod"},"commands":[],"allow_shell":false,"created_at":1799088239351,"expires_at":1806864239351,"owner":{"person":null,"makers":["admin"]}}}}', '818aac673f94f60d25325b3c4d7094449d7cc0c2134965613fca8d9a53816053', NULL, 'token-created', 1799088239351, 'admin', NULL);
INSERT INTO public.record VALUES (6, '{"seq":6,"at":1799088239365,"by":"admin","record":{"token-created":{"name":"prometheus","digest":"8400081fa0170c6d146e8a3c7f56b93c63171c9066fe66bc9a4a83d0ec1b38f9","certificate":null,"role":"viewer","labels":{},"commands":[],"allow_shell":false,"created_at":1799088239365,"expires_at":1830624239365,"owner":{"person":null,"makers":["admin"]}}}}', 'd30bd82930db1c303cc88dc8383286505b1f7ee45f3bc096734a65a27580fed5', NULL, 'token-created', 1799088239365, 'admin', NULL);
INSERT INTO public.record VALUES (7, '{"seq":7,"at":1799088239379,"by":"admin","record":{"token-revoked":{"token":"prometheus"}}}', '4818bd2daf2bfd4f674f555ee28e538c4d9f64a72642442077fee3c10497350f', NULL, 'token-revoked', 1799088239379, 'admin', NULL);
INSERT INTO public.record VALUES (8, '{"seq":8,"at":1799088239489,"by":"admin","record":{"schedule-saved":{"name":"yearly-repair","spec":{"cluster":"shop","request":{"command":"repair"},"cron":"0 1 1 7 *","zone":"Europe/Berlin","grace":null,"overlap":"queue","jitter":null,"deadline":"9d","paused":false},"dialect":"crontab","needs":{"is_disruptive":true,"affects_clients":true,"declares_roles":true,"kind":"repair"},"roles":{"declared":true,"command":["repair"],"arguments":{"except":["identifier"],"exclude-table":["identifier","excluded-tables"],"in-dc":["identifier"],"intensity":["identifier"],"keyspace-name":["identifier","keyspaces"],"node":["identifier"],"parallelism":["identifier"],"rack":["identifier"],"segment-size":["identifier"],"table":["identifier","keyspaces"]},"spellings":{"shown":{"in-dc":"dc"},"hidden":["except","keyspace-name","rack"],"taken":["dc","except","node","rack"]}},"by":"admin","is_by_admin":true,"version":2,"created_at":1799088239489,"handled_until":1799088239489,"last_success":null,"last_task":null,"is_overdue":false,"slot_counts":{}}}}', '8660d97bbd5f0e34baf696ec937e6b5d660a52a2c454d5f0603e401dcaae8e2f', NULL, 'schedule-saved', 1799088239489, 'admin', 'shop');
INSERT INTO public.record VALUES (9, '{"seq":9,"at":1799088239588,"by":"admin","record":{"cql-requested":{"cluster":"shop","keyspace":null,"statements":["SELECT cluster_name FROM system.local"]}}}', 'c1781f7a31b26df92a3bd7e3f0fac01858bcbf2f632d6105504ead4ba6574ca6', NULL, 'cql', 1799088239588, 'admin', 'shop');
INSERT INTO public.record VALUES (10, '{"seq":10,"at":1799088239668,"by":"admin","record":{"task-queued":{"id":"myhmoq44","number":1799088239668,"cluster":"shop","request":{"command":"restart","strategy":"one","stop_after":1},"spellings":{},"needs":{"is_disruptive":true,"affects_clients":true,"declares_roles":true},"by":"admin","created_at":1799088239668,"phase":"waiting","position":1799088239668,"is_by_admin":true,"fails_fast":true,"options":{"stop_after":1}}}}', '4669f1b9a30a9372671679833f69d4ea1f860386f5adf94c38206d8f12e707b0', NULL, 'task-queued', 1799088239668, 'admin', 'shop');
INSERT INTO public.record VALUES (11, '{"seq":11,"at":1799088239681,"by":null,"record":{"task-changed":{"task":"myhmoq44","cluster":"shop","change":"started"}}}', '6963f3a3ce85c6ce22fcc13bd71a565efc98494121bc717d1f80c9a8a4d032aa', NULL, 'task-started', 1799088239681, NULL, 'shop');
INSERT INTO public.record VALUES (12, '{"seq":12,"at":1799088239787,"by":null,"record":{"task-changed":{"task":"myhmoq44","cluster":"shop","change":{"job-windows":{"between":[],"not-between":[]}}}}}', 'a7a12ca5dec355dbe72018f66b4a049a7254f1bbc6807486100f646f86fb5d93', NULL, 'task-changed', 1799088239787, NULL, 'shop');
INSERT INTO public.record VALUES (13, '{"seq":13,"at":1799088242495,"by":null,"record":{"task-changed":{"task":"myhmoq44","cluster":"shop","change":{"run-ended":{"runs":1,"holds_queue":false}}}}}', 'dc4e97d9a62d0c07d1d20e99e5e90a82614406b25534ea3d33cf76563539bc21', NULL, 'run-ended', 1799088242495, NULL, 'shop');
INSERT INTO public.record VALUES (14, '{"seq":14,"at":1799088242495,"by":null,"record":{"task-changed":{"task":"myhmoq44","cluster":"shop","change":{"ended":{"result":"stopped","error":null}}}}}', '7e440998a6c47d24106939a09d3e006136ce45d154de5964603aad1dbec03db1', NULL, 'task-ended', 1799088242495, NULL, 'shop');
INSERT INTO public.record VALUES (15, '{"seq":15,"at":1799088242556,"by":"admin","record":{"task-queued":{"id":"myhmoscc","number":1799088242556,"cluster":"shop","request":{"command":"run","arguments":{"command":"echo hello"},"impact":"none"},"spellings":{},"needs":{"is_disruptive":false,"affects_clients":false,"declares_roles":true},"by":"admin","created_at":1799088242556,"phase":"waiting","position":1799088242556,"is_by_admin":true,"fails_fast":true}}}', 'cee806416df9e9208ab93dd3fb3598ce2c869ae545122797f059b98b9e37862e', NULL, 'task-queued', 1799088242556, 'admin', 'shop');
INSERT INTO public.record VALUES (16, '{"seq":16,"at":1799088242569,"by":null,"record":{"task-changed":{"task":"myhmoscc","cluster":"shop","change":"started"}}}', 'e0d271b6d00cfb49dc23bb108be91d193c62d32e08447827b685c57d7c7153c5', NULL, 'task-started', 1799088242569, NULL, 'shop');
INSERT INTO public.record VALUES (17, '{"seq":17,"at":1799088242604,"by":null,"record":{"task-changed":{"task":"myhmoscc","cluster":"shop","change":{"job-windows":{"between":[],"not-between":[]}}}}}', 'a6c475fe7ca66fb49857f704eac510be85894f839f1b9a81fe68819d8cadae69', NULL, 'task-changed', 1799088242604, NULL, 'shop');
INSERT INTO public.record VALUES (18, '{"seq":18,"at":1799088242687,"by":null,"record":{"task-changed":{"task":"myhmoscc","cluster":"shop","change":{"run-ended":{"runs":1,"holds_queue":false}}}}}', '60ebcd6f0774eacd41d9dbbec1ed7103bf208dce367478e0643eeabf58212a05', NULL, 'run-ended', 1799088242687, NULL, 'shop');
INSERT INTO public.record VALUES (19, '{"seq":19,"at":1799088242687,"by":null,"record":{"task-changed":{"task":"myhmoscc","cluster":"shop","change":{"ended":{"result":"done","error":null}}}}}', '06f478a715dfe547dd651ee874cbbd65ab0c85176b2e19a99accdf83f919e831', NULL, 'task-ended', 1799088242687, NULL, 'shop');
INSERT INTO public.record VALUES (20, '{"seq":20,"at":1799088242731,"by":"admin","record":{"suspended":{"cluster":"shop","suspension":{"reason":"network maintenance","by":"admin","since":1799088242731,"until":1799095442731,"allow":[],"let_finish":false}}}}', '9e8ee6ce5a110d831364bda211f1c27f4b071803731260ad5136883ad5394f3f', NULL, 'suspended', 1799088242731, 'admin', 'shop');
INSERT INTO public.record VALUES (21, '{"seq":21,"at":1799088242773,"by":"admin","record":{"task-queued":{"id":"myhmosid","number":1799088242773,"cluster":"shop","request":{"command":"restart"},"spellings":{},"needs":{"is_disruptive":true,"affects_clients":true,"declares_roles":true},"by":"admin","created_at":1799088242773,"phase":"waiting","position":1799088242773,"is_by_admin":true}}}', 'd807a0cddee9ebfaf90b0aa6e8e8078ccf224436b113ea6d6def82692e4b3245', NULL, 'task-queued', 1799088242773, 'admin', 'shop');
INSERT INTO public.record VALUES (22, '{"seq":22,"at":1799088244162,"by":null,"record":{"server-started":{"version":"0.1.0 (93571e54 2027-01-04)","server":"bastion1","home":"/srv/quorate"}}}', '1d876e989aeb0417d8284de9d5137ad516a2ca369d8a863cf308a2caf874961e', NULL, 'server-started', 1799088244162, NULL, NULL);
INSERT INTO public.record VALUES (23, '{"seq":23,"at":1799088244164,"by":null,"record":{"leader-elected":{"pool":"default","leader":{"server":"bastion1","instance":-1420495212527267870,"url":"http://127.0.0.1:7470"},"term":1}}}', '5cb767d317550efeda1b945f885920259d63b68ee845e37ab6789c907c712ca1', NULL, 'leader-elected', 1799088244164, NULL, NULL);
INSERT INTO public.record VALUES (24, '{"seq":24,"at":1799088247316,"by":"admin","record":{"token-created":{"name":"dashboard","digest":"d340bca20d891f4bf6ea4a02bd07b15985513b833a189efd2338a637d778ecd6","certificate":null,"role":"viewer","labels":{},"commands":[],"allow_shell":false,"created_at":1799088247316,"expires_at":1806864247316,"owner":{"person":null,"makers":["admin"]}}}}', 'b79e03bd5503cc8fdeeb5d724ea62edadfedba202805d63473e22329cb8d9532', NULL, 'token-created', 1799088247316, 'admin', NULL);
INSERT INTO public.record VALUES (25, '{"seq":25,"at":1799088247365,"by":null,"record":{"leader-ended":{"pool":"default","server":"bastion1","reason":"shutdown"}}}', '6e18d91980e66b81c8c0df14dea4093a8becf5545a795f5fceaa576a018894c0', NULL, 'leader-ended', 1799088247365, NULL, NULL);
INSERT INTO public.reply VALUES ('ebad329cdb3cc1e46a8a34d269364409664848d49dc8c0659cff1f90deb31a93', '456596b40a163d6f8bae26b693c77081', '36a959cf049c2aec947536c12e368a3df5bcd1ad91c46e112b6af6542886dc61', 1799088239668, 202, '{"tasks":[{"approval":null,"by":"admin","cluster":"shop","command":"restart","created":"2027-01-04T18:43:59.668Z","deletes_cluster":false,"disruptive":true,"ended":null,"error":null,"front":false,"id":"myhmoq44","job":null,"line":"restart --strategy one --stop-after 1","reason":null,"request":{"command":"restart","stop_after":1,"strategy":"one"},"result":null,"schedule":null,"started":null,"state":"queued"}]}
');
INSERT INTO public.reply VALUES ('ebad329cdb3cc1e46a8a34d269364409664848d49dc8c0659cff1f90deb31a93', '4955bb743369bf97563160ea35198832', 'e042e3bf39719e5132543369c66aeeadf74390b99f70811254be67f0cfa9cde2', 1799088239379, 200, '{"schedules":[],"tasks":[]}
');
INSERT INTO public.reply VALUES ('ebad329cdb3cc1e46a8a34d269364409664848d49dc8c0659cff1f90deb31a93', '6fd064a0f30dd29f95514864910e42c2', '3e44894c477af2933360d26f07f3803e083d4ac77007e4dc26501deadee7653f', 1799088239365, 409, '{"argument":null,"at":null,"code":"name-taken","detail":"token prometheus already exists","exit_code":3,"hint":"its secret is shown only once; to replace it, first run `quorate token revoke prometheus`","status":409,"title":"Conflict"}
');
INSERT INTO public.reply VALUES ('ebad329cdb3cc1e46a8a34d269364409664848d49dc8c0659cff1f90deb31a93', 'aa77db9306c0920d29739d64f9cf8642', '685e6180d08beface2f4f9709af1f966d04a0fe7e374609fb280a26cf2dd76aa', 1799088242556, 202, '{"tasks":[{"approval":null,"by":"admin","cluster":"shop","command":"run","created":"2027-01-04T18:44:02.556Z","deletes_cluster":false,"disruptive":false,"ended":null,"error":null,"front":false,"id":"myhmoscc","job":null,"line":"run --command ''echo hello'' --impact none","reason":null,"request":{"arguments":{"command":"echo hello"},"command":"run","impact":"none"},"result":null,"schedule":null,"started":null,"state":"queued"}]}
');
INSERT INTO public.reply VALUES ('ebad329cdb3cc1e46a8a34d269364409664848d49dc8c0659cff1f90deb31a93', 'b9587300d2021972c02ab5c0604b6705', '3e865ba584d0c1dcd5fff137f5a56edcd1e82239ac7ccbe2c4a9bc3eefbd142a', 1799088239351, 409, '{"argument":null,"at":null,"code":"name-taken","detail":"token night-shift already exists","exit_code":3,"hint":"its secret is shown only once; to replace it, first run `quorate token revoke night-shift`","status":409,"title":"Conflict"}
');
INSERT INTO public.reply VALUES ('ebad329cdb3cc1e46a8a34d269364409664848d49dc8c0659cff1f90deb31a93', 'ec23ba867037c5ca676dbbc422dcad1c', 'bf4993dfa944a4c206e6e605eff2fd3398ba00341bae24695bb3b8fa24fb74cb', 1799088242773, 202, '{"tasks":[{"approval":null,"by":"admin","cluster":"shop","command":"restart","created":"2027-01-04T18:44:02.773Z","deletes_cluster":false,"disruptive":true,"ended":null,"error":null,"front":false,"id":"myhmosid","job":null,"line":"restart","reason":null,"request":{"command":"restart"},"result":null,"schedule":null,"started":null,"state":"queued"}]}
');
INSERT INTO public.reply VALUES ('ebad329cdb3cc1e46a8a34d269364409664848d49dc8c0659cff1f90deb31a93', '6a2e4539768f8dab46326818e879d109', 'a430baad48a7b72de22ee5e8312318679070666b03d72eafbf101ecb00d5a636', 1799088247316, 409, '{"argument":null,"at":null,"code":"name-taken","detail":"token dashboard already exists","exit_code":3,"hint":"its secret is shown only once; to replace it, first run `quorate token revoke dashboard`","status":409,"title":"Conflict"}
');
INSERT INTO public.server VALUES ('bastion1', -1420495212527267870, '2027-01-04 18:44:07.342746+00', '2027-01-04 18:44:07.37198+00', '{"url":"http://127.0.0.1:7470","version":"0.1.0 (93571e54 2027-01-04)","pools":["default"],"is_leaving":true,"makes_backups":false,"problems":["cluster shop: ssh-config: cannot find it in /srv/quorate/secrets: No such file or directory (os error 2)"],"alarms":[{"server":"bastion1","kind":"shortage","subject":"","severity":"warning","text":"tasks would fail on this server: cluster shop: ssh-config: cannot find it in /srv/quorate/secrets: No such file or directory (os error 2); see `quorate server list`","since":"2027-01-04T18:44:04.167Z"}]}');
INSERT INTO public.snapshot VALUES (25, '{"written_by":"0.1.0 (93571e54 2027-01-04)","checksum":"329f3ffabdb9fece2ca50e9103afd2dcb1181499cab2762bc4700d306cb993c5","clusters":{"shop":{"name":"shop","spec":{"settings":{"round-pause":"100ms","seed-host":["127.3.155.1"],"ssh-config":"shop/ssh_config","stable":"200ms"},"arguments":{},"labels":{"env":"prod"}},"version":1,"cassandra_name":"shop","nodes":[{"host_id":"9d734926-c40c-476c-b3e4-69435a653fd8","address":"127.3.155.1","first_token":"-5462582640226496762"},{"host_id":"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8","address":"127.3.155.2","first_token":"-5195707632463463621"},{"host_id":"d43c954b-40c4-4ec0-9912-46ce83f3146f","address":"127.3.155.3","first_token":"-4881827954926744141"}],"suspension":{"reason":"network maintenance","by":"admin","since":1799088242731,"until":1799095442731,"allow":[],"let_finish":false},"health":{},"alarm":[],"repair_alarm":{"overdue":[],"due":[]},"is_backup_overdue":false,"ended_tasks":{"done":1,"stopped":1}}},"tasks":{"myhmosid":{"id":"myhmosid","number":1799088242773,"cluster":"shop","request":{"command":"restart"},"spellings":{},"needs":{"is_disruptive":true,"affects_clients":true,"declares_roles":true},"by":"admin","created_at":1799088242773,"phase":"waiting","position":1799088242773,"is_by_admin":true}},"schedules":{"yearly-repair":{"name":"yearly-repair","spec":{"cluster":"shop","request":{"command":"repair"},"cron":"0 1 1 7 *","zone":"Europe/Berlin","grace":null,"overlap":"queue","jitter":null,"deadline":"9d","paused":false},"dialect":"crontab","needs":{"is_disruptive":true,"affects_clients":true,"declares_roles":true,"kind":"repair"},"roles":{"declared":true,"command":["repair"],"arguments":{"except":["identifier"],"exclude-table":["identifier","excluded-tables"],"in-dc":["identifier"],"intensity":["identifier"],"keyspace-name":["identifier","keyspaces"],"node":["identifier"],"parallelism":["identifier"],"rack":["identifier"],"segment-size":["identifier"],"table":["identifier","keyspaces"]},"spellings":{"shown":{"in-dc":"dc"},"hidden":["except","keyspace-name","rack"],"taken":["dc","except","node","rack"]}},"by":"admin","is_by_admin":true,"version":2,"created_at":1799088239489,"handled_until":1799088239489,"last_success":null,"last_task":null,"is_overdue":false,"slot_counts":{}}},"tokens":{"admin":{"name":"admin","digest":"ebad329cdb3cc1e46a8a34d269364409664848d49dc8c0659cff1f90deb31a93","certificate":null,"role":"admin","labels":{},"commands":[],"allow_shell":true,"allow_cql":true,"allow_stress":true,"created_at":1799088239109,"expires_at":null},"dashboard":{"name":"dashboard","digest":"d340bca20d891f4bf6ea4a02bd07b15985513b833a189efd2338a637d778ecd6","certificate":null,"role":"viewer","labels":{},"commands":[],"allow_shell":false,"created_at":1799088247316,"expires_at":1806864247316,"owner":{"person":null,"makers":["admin"]}},"night-shift":{"name":"night-shift","digest":"9b3f73dc5a77d4266eb2da56c1bcb4e059e736ee00bc086f671ad22281a41df9","certificate":null,"role":"operator","labels":{"env":"prod"},"commands":[],"allow_shell":false,"created_at":1799088239351,"expires_at":1806864239351,"owner":{"person":null,"makers":["admin"]}}},"logins":[],"people":{"known":{},"logins":{}},"pools":{"default":{"leader":null,"term":1,"since":1799088247365,"is_blind":false,"sighted_since":0,"blind_handover":null}},"drained":[],"homes":["/srv/quorate"],"rolled_back_at":null,"restoration":null,"first_started_at":1799088239106,"started_at":1799088244162,"healing":{"findings":{},"ended":[],"last_number":0,"actions":[],"clusters":{"shop":{"found_at":null,"job_ended_at":1799088242495}},"tripped":null,"reset_at":null},"check_ins":{"tokens":{},"clusters":{}},"templates":{},"deleted_clusters":{},"clock":{"latest":1799088247365,"last_jump":null,"gap":null},"lapsed_suspensions":{},"archived_until":0,"last_task_number":1799088242773,"last_version":2}');
INSERT INTO public.task VALUES (1799088239668, 'myhmoq44', 'shop', 'restart', 'stopped', 'admin', NULL, 1799088239668, '{"id":"myhmoq44","number":1799088239668,"cluster":"shop","request":{"command":"restart","strategy":"one","stop_after":1},"spellings":{},"needs":{"is_disruptive":true,"affects_clients":true,"declares_roles":true},"by":"admin","created_at":1799088239668,"phase":"ended","position":1799088239668,"is_by_admin":true,"options":{"stop_after":1},"has_job":true,"windows":{"between":[],"not-between":[]},"tries":1,"runs":1,"started_at":1799088239681,"ended_at":1799088242495,"result":"stopped"}');
INSERT INTO public.task VALUES (1799088242556, 'myhmoscc', 'shop', 'run', 'done', 'admin', NULL, 1799088242556, '{"id":"myhmoscc","number":1799088242556,"cluster":"shop","request":{"command":"run","arguments":{"command":"echo hello"},"impact":"none"},"spellings":{},"needs":{"is_disruptive":false,"affects_clients":false,"declares_roles":true},"by":"admin","created_at":1799088242556,"phase":"ended","position":1799088242556,"is_by_admin":true,"has_job":true,"windows":{"between":[],"not-between":[]},"tries":1,"runs":1,"started_at":1799088242569,"ended_at":1799088242687,"result":"done"}');
INSERT INTO public.task VALUES (1799088242773, 'myhmosid', 'shop', 'restart', 'queued', 'admin', NULL, 1799088242773, '{"id":"myhmosid","number":1799088242773,"cluster":"shop","request":{"command":"restart"},"spellings":{},"needs":{"is_disruptive":true,"affects_clients":true,"declares_roles":true},"by":"admin","created_at":1799088242773,"phase":"waiting","position":1799088242773,"is_by_admin":true}');
ALTER TABLE ONLY public.checkpoint
    ADD CONSTRAINT checkpoint_pkey PRIMARY KEY (seq);
ALTER TABLE ONLY public.file_piece
    ADD CONSTRAINT file_piece_pkey PRIMARY KEY (name, start);
ALTER TABLE ONLY public.file
    ADD CONSTRAINT file_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.history_key
    ADD CONSTRAINT history_key_pkey PRIMARY KEY (key, history);
ALTER TABLE ONLY public.history
    ADD CONSTRAINT history_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.history_queue
    ADD CONSTRAINT history_queue_pkey PRIMARY KEY (job, seq);
ALTER TABLE ONLY public.history_repairs
    ADD CONSTRAINT history_repairs_pkey PRIMARY KEY (history, keyspace);
ALTER TABLE ONLY public.host_keys
    ADD CONSTRAINT host_keys_pkey PRIMARY KEY (tag);
ALTER TABLE ONLY public.instruction
    ADD CONSTRAINT instruction_pkey PRIMARY KEY (job, id);
ALTER TABLE ONLY public.job_component
    ADD CONSTRAINT job_component_pkey PRIMARY KEY (job, digest);
ALTER TABLE ONLY public.job
    ADD CONSTRAINT job_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.job_record
    ADD CONSTRAINT job_record_pkey PRIMARY KEY (job, seq);
ALTER TABLE ONLY public.output
    ADD CONSTRAINT output_pkey PRIMARY KEY (job, file, start);
ALTER TABLE ONLY public.pool
    ADD CONSTRAINT pool_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.record
    ADD CONSTRAINT record_pkey PRIMARY KEY (seq);
ALTER TABLE ONLY public.reply
    ADD CONSTRAINT reply_pkey PRIMARY KEY (token, key);
ALTER TABLE ONLY public.server
    ADD CONSTRAINT server_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.snapshot
    ADD CONSTRAINT snapshot_pkey PRIMARY KEY (seq);
ALTER TABLE ONLY public.summary
    ADD CONSTRAINT summary_pkey PRIMARY KEY (job);
ALTER TABLE ONLY public.task
    ADD CONSTRAINT task_id_key UNIQUE (id);
ALTER TABLE ONLY public.task
    ADD CONSTRAINT task_pkey PRIMARY KEY (number);
ALTER TABLE ONLY public.webhook
    ADD CONSTRAINT webhook_pkey PRIMARY KEY (name);
CREATE INDEX job_by_creation ON public.job USING btree (created_at, id);
CREATE INDEX record_by_schedule ON public.record USING btree (schedule, seq) WHERE (schedule IS NOT NULL);
CREATE INDEX reply_by_time ON public.reply USING btree (at);
CREATE INDEX task_by_cluster ON public.task USING btree (cluster, number);
CREATE INDEX task_by_command ON public.task USING btree (command, number);
CREATE INDEX task_by_operator ON public.task USING btree (by, number);
CREATE INDEX task_by_schedule ON public.task USING btree (schedule, number) WHERE (schedule IS NOT NULL);
CREATE INDEX task_by_state ON public.task USING btree (state, number);
ALTER TABLE ONLY public.file_piece
    ADD CONSTRAINT file_piece_name_fkey FOREIGN KEY (name) REFERENCES public.file(name) ON DELETE CASCADE;
ALTER TABLE ONLY public.history_queue
    ADD CONSTRAINT history_queue_job_fkey FOREIGN KEY (job) REFERENCES public.job(id) ON DELETE CASCADE;
ALTER TABLE ONLY public.instruction
    ADD CONSTRAINT instruction_job_fkey FOREIGN KEY (job) REFERENCES public.job(id) ON DELETE CASCADE;
ALTER TABLE ONLY public.job_component
    ADD CONSTRAINT job_component_job_fkey FOREIGN KEY (job) REFERENCES public.job(id) ON DELETE CASCADE;
ALTER TABLE ONLY public.output
    ADD CONSTRAINT output_job_fkey FOREIGN KEY (job) REFERENCES public.job(id) ON DELETE CASCADE;
ALTER TABLE ONLY public.summary
    ADD CONSTRAINT summary_job_fkey FOREIGN KEY (job) REFERENCES public.job(id) ON DELETE CASCADE;
REVOKE ALL ON TABLE public.record FROM quorate;
GRANT SELECT,INSERT,REFERENCES,TRIGGER ON TABLE public.record TO quorate;
