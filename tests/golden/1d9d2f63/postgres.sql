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
    schedule text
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
INSERT INTO public.history VALUES (1, 4, '{"cassandra-name":"shop","members":{"1ad3cd0f-e3f3-4e1c-b5c9-db02b371edcf":["192.0.2.5","-2595565948391069835"],"2f0438a0-0c3a-4a42-a111-20121521c178":["192.0.2.6","-2117064136203865813"],"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8":["192.0.2.2","-5195707632463463621"],"9d734926-c40c-476c-b3e4-69435a653fd8":["192.0.2.1","-5462582640226496762"],"babe8eb0-e4e2-4d10-bb1d-8f51651cd3ef":["192.0.2.4","-5272791996423069104"],"d43c954b-40c4-4ec0-9912-46ce83f3146f":["192.0.2.3","-4881827954926744141"]},"watched-since":1798646887253,"tables-read-at":1798646887253,"tables-problem":null,"last-backup":{"began-at":1798646875964,"job":"2tfsm8zl"},"keyspaces":{"shop":{"replicas":6,"data-centers":["dc1","dc2"]},"system_auth":{"replicas":1,"data-centers":["dc1","dc2"]},"system_distributed":{"replicas":3,"data-centers":["dc1","dc2"]},"system_traces":{"replicas":2,"data-centers":["dc1","dc2"]}},"tables":{"shop":{"items":{"id":"13814000-1dd2-11b2-8000-c3e0e15e9037","gc-grace-s":864000,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0},"later":{"id":"22846b4c-046b-11f2-8000-ec61958334ba","gc-grace-s":864000,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":1798646858902}},"system":{"local":{"id":"ba531d97-bc1b-321c-8000-21cbc1bba531","gc-grace-s":0,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}},"system_auth":{"roles":{"id":"375bba65-5f1e-3515-8000-5155f1e375bb","gc-grace-s":7776000,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}},"system_distributed":{"repair_history":{"id":"03d0c513-d66c-3c21-8000-c21d66c03d0c","gc-grace-s":864000,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}},"system_schema":{"tables":{"id":"f194ec10-c3d2-3bb7-8000-bb7c3d2f194e","gc-grace-s":604800,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}},"system_traces":{"events":{"id":"29802d1b-8ba5-3e25-8000-e258ba529802","gc-grace-s":0,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}}},"repairs":{"shop":{"named":{"items":{"everywhere":{"any":{"percent":100,"oldest":1798646866624},"full":{"percent":100,"oldest":1798646866624}},"by-data-center":{"dc1":{"any":{"percent":100,"oldest":1798646869212},"full":{"percent":100,"oldest":1798646869212}}}}},"others":{"everywhere":{"any":{"percent":0,"oldest":0},"full":{"percent":0,"oldest":0}},"by-data-center":{"dc1":{"any":{"percent":100,"oldest":1798646869212},"full":{"percent":100,"oldest":1798646869212}}}}}}}');
INSERT INTO public.history_key VALUES ('-2117064136203865813', 1);
INSERT INTO public.history_key VALUES ('-2595565948391069835', 1);
INSERT INTO public.history_key VALUES ('-4881827954926744141', 1);
INSERT INTO public.history_key VALUES ('-5195707632463463621', 1);
INSERT INTO public.history_key VALUES ('-5272791996423069104', 1);
INSERT INTO public.history_key VALUES ('-5462582640226496762', 1);
INSERT INTO public.history_key VALUES ('1ad3cd0f-e3f3-4e1c-b5c9-db02b371edcf', 1);
INSERT INTO public.history_key VALUES ('2f0438a0-0c3a-4a42-a111-20121521c178', 1);
INSERT INTO public.history_key VALUES ('6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8', 1);
INSERT INTO public.history_key VALUES ('9d734926-c40c-476c-b3e4-69435a653fd8', 1);
INSERT INTO public.history_key VALUES ('babe8eb0-e4e2-4d10-bb1d-8f51651cd3ef', 1);
INSERT INTO public.history_key VALUES ('d43c954b-40c4-4ec0-9912-46ce83f3146f', 1);
INSERT INTO public.history_repairs VALUES (1, 'shop', '{"scopes":[[{"tables":{"only":["items"]},"data-center":null,"incremental":false},{"first":1798646867440,"steps":{"-5462582640226496762":1798646867708,"-5272791996423069104":1798646866883,"-5195707632463463621":1798646867991,"-4881827954926744141":1798646867708,"-3876100969436498294":1798646866883,"-3742162489652735213":1798646867156,"-2595565948391069835":1798646866624,"-2117064136203865813":1798646867156,"-1232749474251216518":1798646867440,"-401640761872953512":1798646867991,"3485527476418632456":1798646866624,"5138765210407652574":1798646867440}}],[{"tables":{"all-except":[]},"data-center":"dc1","incremental":false},{"first":1798646869781,"steps":{"-5462582640226496762":1798646869212,"-5195707632463463621":1798646869490,"-4881827954926744141":1798646869212,"-3742162489652735213":1798646869781,"-401640761872953512":1798646869490,"3485527476418632456":1798646869781}}]]}');
INSERT INTO public.instruction VALUES ('par-stopped', 1, 1798241992055, 'ann@bastion1', '{"set":{"max-concurrency":1}}');
INSERT INTO public.job VALUES ('par-stopped', 1798241961600, 1, 14, NULL, 1, false, false);
INSERT INTO public.job_component VALUES ('par-stopped', 'c3f33268f07941ace07bc8a8dfda570e4c1eaae0be13655331e2a32b39e8496b');
INSERT INTO public.job_record VALUES ('par-stopped', 0, '{"at":1798241961600,"record":{"created":{"format":4,"job":"par-stopped","nonce":"a85fd25da32ba3b2","spec":{"format":1,"command":"run","arguments":{"command":["echo \"$NODE_ADDRESS\" | tee -a ran"]},"place":{"here":{"directory":"/home/ann","nodetool":false}},"targets":{"seeds":["192.0.2.1"]},"login":{"config":"/home/ann/ssh_config","handshakes":64},"order":{"strategy":"one","stop-after":1,"max-failures":{"nodes":0},"node-done-pause-ms":0,"ignore-down-nodes":false},"limits":{"stable-ms":200,"round-pause-ms":100},"job":"par-stopped"},"command":{"name":"run","version":"0.1.0","digest":"c3f33268f07941ace07bc8a8dfda570e4c1eaae0be13655331e2a32b39e8496b","stage":"main","arguments":{"command":"echo \"$NODE_ADDRESS\" | tee -a ran"},"limits":["cpu-ms=2000","memory-bytes=67108864","actions=10000","request-bytes=8388608","log-lines=10000","log-bytes=4194304","compile-ms=120000","compile-bytes=2147483648","journal-bytes=268435456"],"summary":"par --command ''echo \"$NODE_ADDRESS\" | tee -a ran''"},"topology":{"cluster":"shop","partitioner":"Murmur3Partitioner","nodes":[{"host_id":"9d734926-c40c-476c-b3e4-69435a653fd8","address":"192.0.2.1","data_center":"dc1","rack":"rack1","status":{"liveness":"Up","mode":"Normal"},"version":"5.0.4"},{"host_id":"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8","address":"192.0.2.2","data_center":"dc1","rack":"rack2","status":{"liveness":"Up","mode":"Normal"},"version":"5.0.4"},{"host_id":"d43c954b-40c4-4ec0-9912-46ce83f3146f","address":"192.0.2.3","data_center":"dc1","rack":"rack3","status":{"liveness":"Up","mode":"Normal"},"version":"5.0.4"}],"gone":[],"keyspaces":[{"name":"shop","replication":{"NetworkTopology":{"dc1":{"all":3,"transient":0}}}},{"name":"system","replication":"Local"},{"name":"system_auth","replication":{"Simple":{"all":1,"transient":0}}},{"name":"system_distributed","replication":{"Simple":{"all":3,"transient":0}}},{"name":"system_schema","replication":"Local"},{"name":"system_traces","replication":{"Simple":{"all":2,"transient":0}}}],"inferred":[],"schema_versions":{"2da05e4c-341a-36a4-9cbb-34b0966fe0b7":["192.0.2.1","192.0.2.2","192.0.2.3"]},"ring":{"owned":[["-5462582640226496762",0],["-5195707632463463621",1],["-4881827954926744141",2],["-3742162489652735213",1],["-401640761872953512",0],["3485527476418632456",2]],"replaced":[]},"doubts":[],"metadata_service":[],"strangers":[],"shape":[{"address":"192.0.2.1","host_id":"9d734926-c40c-476c-b3e4-69435a653fd8","data_center":"dc1","rack":"rack1","mode":"Normal","tokens":2,"token":null},{"address":"192.0.2.2","host_id":"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8","data_center":"dc1","rack":"rack2","mode":"Normal","tokens":2,"token":null},{"address":"192.0.2.3","host_id":"d43c954b-40c4-4ec0-9912-46ce83f3146f","data_center":"dc1","rack":"rack3","mode":"Normal","tokens":2,"token":null}]},"hosts":[{"key":"192.0.2.1","host":"192.0.2.1"},{"key":"192.0.2.2","host":"192.0.2.2"},{"key":"192.0.2.3","host":"192.0.2.3"}],"targets":[0,1,2],"policy":{"strategy":"one","strategy-is-dynamic":false,"unguarded":false,"guarantee":{"level":"LOCAL_QUORUM","keyspaces":{},"replications":{},"only":[],"accepted":[],"max-out":"usual","allow-topology-change":false},"impact":"down","gates":[],"dc-parallel":false,"max-concurrency":null,"max-failures":{"nodes":0},"node-done-pause-ms":0,"ignore-down-nodes":false,"timeout-ms":null,"stable-ms":200,"round-pause-ms":100,"round-max-age-ms":5000,"nodetool-timeout-ms":60000},"strategy":null,"durations":{},"ssh":{},"place":{"here":{"directory":"/home/ann","nodetool":false}},"nodetool":{},"variables":[],"addresses":{}}}}');
INSERT INTO public.job_record VALUES ('par-stopped', 1, '{"at":1798241961600,"record":{"warning":{"text":"system_auth has too few replicas to be guarded: where logins are used, they may fail while a node is out; better: ALTER KEYSPACE system_auth WITH replication = {''class'': ''NetworkTopologyStrategy'', ''dc1'': 3}; then repair it"}}}');
INSERT INTO public.job_record VALUES ('par-stopped', 2, '{"at":1798241961611,"record":{"step":{"taken-up":{"stop_after":1}}}}');
INSERT INTO public.job_record VALUES ('par-stopped', 3, '{"at":1798241961674,"record":{"step":{"looked":{"not_up":{},"down":[]}}}}');
INSERT INTO public.job_record VALUES ('par-stopped', 4, '{"at":1798241961674,"record":{"step":{"started":{"node":0,"attempt":1,"generation":null}}}}');
INSERT INTO public.job_record VALUES ('par-stopped', 5, '{"at":1798241961674,"record":{"run":{"node":0,"attempt":1,"start":{"stubs":1,"seed":12809630398286357595,"now-ms":1798241961674,"node":{"key":"192.0.2.1","host-id":"9d734926-c40c-476c-b3e4-69435a653fd8","address":"192.0.2.1","data-center":"dc1","rack":"rack1","state":"UN","version":"5.0.4"},"told":{"timeout-ms":null}}}}}');
INSERT INTO public.job_record VALUES ('par-stopped', 6, '{"at":1798241961684,"record":{"step":{"stopping":{"cause":{"stop-after":1}}}}}');
INSERT INTO public.job_record VALUES ('par-stopped', 7, '{"at":1798241961693,"record":{"intended":{"action":{"job":"par-stopped","node":"192.0.2.1","stage":"main","attempt":1,"seq":1,"nonce":"a85fd25da32ba3b2"},"node":0,"digest":"dd78985d336f0b7ce077881fd390e77e05251de06c6c1ae1d369670c7a50e83e","summary":"sh","sent":{"call":1,"request":{"here":{"act":{"kind":{"shell":["sh","-c","echo \"$NODE_ADDRESS\" | tee -a ran"]},"on-lost":"fail"}}},"boot":"00000000-0000-4000-8000-000000000000:1","outputs":[0,0]}}}}');
INSERT INTO public.job_record VALUES ('par-stopped', 8, '{"at":1798241961782,"record":{"finished":{"action":{"job":"par-stopped","node":"192.0.2.1","stage":"main","attempt":1,"seq":1,"nonce":"a85fd25da32ba3b2"},"node":0,"close":{"exited":{"Code":0}}}}}');
INSERT INTO public.job_record VALUES ('par-stopped', 9, '{"at":1798241961782,"record":{"answered":{"node":0,"call":1,"answer":{"here":{"act":{"Ok":{"exit":{"Code":0},"stdout":{"head":"192.0.2.1\n","total-bytes":13}}}}}}}}');
INSERT INTO public.job_record VALUES ('par-stopped', 10, '{"at":1798241961785,"record":{"step":{"ended":{"node":0,"outcome":{"done":"exit status 0"}}}}}');
INSERT INTO public.job_record VALUES ('par-stopped', 11, '{"at":1798241961855,"record":{"step":{"healthy":{"node":0}}}}');
INSERT INTO public.job_record VALUES ('par-stopped', 12, '{"at":1798241962056,"record":{"step":{"confirmed":{"node":0}}}}');
INSERT INTO public.job_record VALUES ('par-stopped', 13, '{"at":1798241962056,"record":{"step":{"finished":{"end":{"stopped":{"left":2}}}}}}');
INSERT INTO public.quorate VALUES (1, 'vs0vGoxKwUbJiiLF5OgtFP73Vm9ZNYvWFGCqo7ylUNc');
INSERT INTO public.record VALUES (1, '{"seq":1,"at":1798309411365,"by":null,"record":{"server-started":{"version":"0.1.0 (c9b22b0c 2026-12-26)"}}}', 'a9e8d0ddec54006a7ebb1501cd286614eb47eed26993f8c6a511e36738268c28', NULL);
INSERT INTO public.record VALUES (2, '{"seq":2,"at":1798309411393,"by":null,"record":{"token-created":{"name":"admin","digest":"afd459138f28b079f1ea031db6f39c9cd9e15940a3e78cc309eb6db422b7dc50","certificate":null,"role":"admin","labels":{},"commands":[],"allow_shell":true,"created_at":1798309411389,"expires_at":null}}}', '9aef3b8083caf71ae0b44cf52c2a67d9a152dc1cf6bc28e8f13877098fd5ae0a', NULL);
INSERT INTO public.record VALUES (3, '{"seq":3,"at":1798309430216,"by":"admin","record":{"cluster-saved":{"cluster":"shop","spec":{"settings":{"not-between":["2020-12-24..2020-12-26 UTC"],"round-pause":"200ms","seed-host":"192.0.2.1","ssh-config":"shop/ssh_config","stable":"1s"},"arguments":{},"labels":{"env":"prod"}},"version":1}}}', '4b2db9e3faed7b0244cfa83193af46d3a306d182627e5a81e72e279cc5bdd992', NULL);
INSERT INTO public.record VALUES (4, '{"seq":4,"at":1798309430216,"by":"admin","record":{"ring-seen":{"cluster":"shop","cassandra_name":"shop","nodes":[{"host_id":"1177346a-e009-4690-b7e5-236fb23abb3b","address":"192.0.2.1"},{"host_id":"bc404357-0c05-4db3-943c-954b40c45ec0","address":"192.0.2.2"},{"host_id":"bb1d8f51-651c-43ef-88db-bd397c3ff16d","address":"192.0.2.3"}]}}}', '92a00dba1d37615405fae07f7e4b6b067f8a4539010d00cd2311558d010cf078', NULL);
INSERT INTO public.record VALUES (5, '{"seq":5,"at":1798309430228,"by":"admin","record":{"token-created":{"name":"ops","digest":"acb5b926e82e791b4f96ebd8a06b88b06c6147134267c8dd779eae42e37c5d87","certificate":null,"role":"operator","labels":{"env":"prod"},"commands":["restart","status"],"allow_shell":false,"created_at":1798309430228,"expires_at":1806085430228}}}', '18c6cde4043fde92dc15f5d3708a871cb5f111972d39f121d30acb510789ea41', NULL);
INSERT INTO public.record VALUES (6, '{"seq":6,"at":1798309430240,"by":"admin","record":{"token-created":{"name":"old","digest":"edb1ee7eca5bdd5424ac01c3087d6c168fcb9b154dcfe29c98ba8c11e93e0bf7","certificate":"abababababababababababababababababababababababababababababababab","role":"viewer","labels":{},"commands":[],"allow_shell":false,"created_at":1798309430240,"expires_at":1806085430240}}}', 'e330014eead3fe66e33e90d8ce8e92560d4108104aa12155d4f9511b44e090be', NULL);
INSERT INTO public.record VALUES (7, '{"seq":7,"at":1798309430243,"by":"admin","record":{"token-revoked":{"token":"old"}}}', '3376116c031f9be9ba315e08bb082affdfec8425cabdbb62e8d059414c1def13', NULL);
INSERT INTO public.record VALUES (8, '{"seq":8,"at":1798309430248,"by":"ops","record":{"refused":{"method":"GET","route":"/api/v1/audit","status":403,"code":"role-needed","peer":"127.0.0.1"}}}', '19df4af53824bb4b12a5d3f9bce6a69341920138fb3a7c2e9510afefeeb35365', NULL);
INSERT INTO public.record VALUES (9, '{"seq":9,"at":1798309430264,"by":"admin","record":{"blob-stored":{"digest":"a17fcf0a2f50e2d495e4f90ce263410edc183add6c62699a2facbccf60410f74","bytes":5}}}', '171259b81fe6d424c18dd5a1ab17ee19eae9aeba4dd2afa89297178700ad693f', NULL);
INSERT INTO public.record VALUES (10, '{"seq":10,"at":1798309430712,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.3","health":{"state":"UP","since":1798309430507,"problem":null,"is_expected":false}}}}', 'b9286c4d035682f9718b931e87d632f0bd1b2b03a627a3f29a78b8afeac6ee28', NULL);
INSERT INTO public.record VALUES (11, '{"seq":11,"at":1798309430712,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.2","health":{"state":"UP","since":1798309430507,"problem":null,"is_expected":false}}}}', '18d95eeac74db7740318ab5265061edca64f8588f5a43ac487c3d697a5a83ecb', NULL);
INSERT INTO public.record VALUES (12, '{"seq":12,"at":1798309430712,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.1","health":{"state":"UP","since":1798309430525,"problem":null,"is_expected":false}}}}', 'c0c0155d70e04e15f68c878e0f4811b650d278044f4fe1b05dd0a6fb8afb7df2', NULL);
INSERT INTO public.record VALUES (13, '{"seq":13,"at":1798309433336,"by":"ops","record":{"task-queued":{"id":"my4r07aw","number":1798309433336,"cluster":"shop","request":{"command":"restart","force":true},"needs":{"is_disruptive":true,"affects_clients":true},"by":"ops","created_at":1798309433336,"phase":"waiting","position":1798309433336,"approval":{"requested_by":"ops","flags":["--force"]}}}}', 'bea7e190d2b32e66ab0fda63df1642938bf10482ed9852cbd6d5e365c0691ba0', NULL);
INSERT INTO public.record VALUES (14, '{"seq":14,"at":1798309433342,"by":"admin","record":{"task-changed":{"task":"my4r07aw","cluster":"shop","change":"approved"}}}', '135b810158f3294865371ad2934f8cd58103eaa5d4d283050407c04a8541eb8d', NULL);
INSERT INTO public.record VALUES (15, '{"seq":15,"at":1798309433352,"by":null,"record":{"task-changed":{"task":"my4r07aw","cluster":"shop","change":"started"}}}', '3e63f7d6e43bf63f9e75722deb7dad3fae4c1b32df3876c77b81418e30c09afd', NULL);
INSERT INTO public.record VALUES (16, '{"seq":16,"at":1798309433864,"by":null,"record":{"task-changed":{"task":"my4r07aw","cluster":"shop","change":{"job-windows":{"between":[],"not-between":["2020-12-24..2020-12-26 UTC"]}}}}}', '71ae87c7b6e3ca8cb3d4f6da70910eaaa0102809c9fc9b9f1b492127973992ab', NULL);
INSERT INTO public.record VALUES (17, '{"seq":17,"at":1798309434200,"by":"admin","record":{"suspended":{"cluster":"shop","suspension":{"reason":"network maintenance","by":"admin","since":1798309434200,"until":1798313034200,"allow":["status"],"let_finish":false}}}}', 'a85e81d3c2651139919b87e87c8f2675ba6f15de4d85080436fd50c9c06a7faa', NULL);
INSERT INTO public.record VALUES (18, '{"seq":18,"at":1798309434216,"by":null,"record":{"task-changed":{"task":"my4r07aw","cluster":"shop","change":{"parking":"suspended"}}}}', 'ddb1430566eba54b6da88918a29b217594a66a920b9ccff38ced6cc2250d7ff4', NULL);
INSERT INTO public.record VALUES (19, '{"seq":19,"at":1798309435079,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.1","health":{"state":"DOWN","since":1798309434878,"problem":"the CQL port 192.0.2.1:9042 is closed","is_expected":true}}}}', '3fd0d32a3655bd47cc9ec63fea4683649c8724e45d3af58784b962f1800c9f5f', NULL);
INSERT INTO public.record VALUES (20, '{"seq":20,"at":1798309437578,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.1","health":{"state":"UP","since":1798309437377,"problem":null,"is_expected":false}}}}', 'd6aa6058a684d6fa345b96979046d4f25220bb716a0baaca44e77ddb152ff5fa', NULL);
INSERT INTO public.record VALUES (21, '{"seq":21,"at":1798309438008,"by":null,"record":{"task-changed":{"task":"my4r07aw","cluster":"shop","change":{"run-ended":{"runs":1,"holds_queue":false}}}}}', '50bfb74d75f2a03f8a434afb9ae5b1ac75e972f18affa837dcba447b3b23c14e', NULL);
INSERT INTO public.record VALUES (22, '{"seq":22,"at":1798309438008,"by":null,"record":{"task-changed":{"task":"my4r07aw","cluster":"shop","change":{"parked":null}}}}', '83a5bdebf132361821982ef6996f1bcfe7015fac6c33a38d122871adf74bc306', NULL);
INSERT INTO public.record VALUES (23, '{"seq":23,"at":1798309438088,"by":"admin","record":{"task-changed":{"task":"my4r07aw","cluster":"shop","change":{"moved-to-front":-1}}}}', 'a445ae088a5bc099415409a815e949ee2afdbb798d6730f4a70ebce20c08a2a7', NULL);
INSERT INTO public.record VALUES (24, '{"seq":24,"at":1798309438096,"by":"admin","record":{"suspension-ended":{"cluster":"shop"}}}', '06988831274880898826004619351f58711e2347151028c8b166b958ed9a7f06', NULL);
INSERT INTO public.record VALUES (25, '{"seq":25,"at":1798309438108,"by":null,"record":{"task-changed":{"task":"my4r07aw","cluster":"shop","change":"started"}}}', '568582e617bff8fad8f75550694e15c90ec169301d08d3acd32758af0e21202c', NULL);
INSERT INTO public.record VALUES (26, '{"seq":26,"at":1798309438298,"by":null,"record":{"server-started":{"version":"0.1.0 (c9b22b0c 2026-12-26)"}}}', '75d5346a88a4907eaa7d9ae73f34dd235b2fe72dfb1b1d770e7c81177a9d71ac', NULL);
INSERT INTO public.record VALUES (27, '{"seq":27,"at":1798309438298,"by":null,"record":{"task-changed":{"task":"my4r07aw","cluster":"shop","change":"interrupted"}}}', 'fa7346ad2d55e336fdda65c0d092ce916b431de1e9c46624873874df4b7b6ac5', NULL);
INSERT INTO public.record VALUES (28, '{"seq":28,"at":1798309438321,"by":null,"record":{"task-changed":{"task":"my4r07aw","cluster":"shop","change":"started"}}}', '763c5d2b8113c2c824b5119e861ea769a70e25356ce5d8da7bfadb79249aef88', NULL);
INSERT INTO public.record VALUES (29, '{"seq":29,"at":1798309440158,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.2","health":{"state":"DOWN","since":1798309439957,"problem":"the CQL port 192.0.2.2:9042 is closed","is_expected":true}}}}', '263f2212a6b4277a56dd1f1c31b485c689ba4983992ccd3152d01d0cb4dfe130', NULL);
INSERT INTO public.record VALUES (30, '{"seq":30,"at":1798309442658,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.2","health":{"state":"UP","since":1798309442456,"problem":null,"is_expected":false}}}}', '43930258cd09dc39d341cde7e6645f9d3bc3df1334722875e30c10e65a5504f5', NULL);
INSERT INTO public.record VALUES (31, '{"seq":31,"at":1798309444060,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.3","health":{"state":"DOWN","since":1798309443859,"problem":"the CQL port 192.0.2.3:9042 is closed","is_expected":true}}}}', '8005f5a296964c0da5eb0527ac5f0ac81f27916964eb6f212267904c8c312025', NULL);
INSERT INTO public.record VALUES (32, '{"seq":32,"at":1798309446555,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.3","health":{"state":"UP","since":1798309446354,"problem":null,"is_expected":false}}}}', '70f67302fe510a1496ab4d8f8d45c3cd1c535bf6fd9d4d2ed90033fcee3365fa', NULL);
INSERT INTO public.record VALUES (33, '{"seq":33,"at":1798309446999,"by":null,"record":{"task-changed":{"task":"my4r07aw","cluster":"shop","change":{"run-ended":{"runs":2,"holds_queue":false}}}}}', 'fed2941ae3fd003e61ffe6bdfd4becdd2ddf39d9274a5e5920ec5dc6262512b7', NULL);
INSERT INTO public.record VALUES (34, '{"seq":34,"at":1798309446999,"by":null,"record":{"task-changed":{"task":"my4r07aw","cluster":"shop","change":{"ended":{"result":"done","error":null}}}}}', 'b11f67b42940d6b4e5f45be2b44f132967eb6f1956a0ec405785b66723fc3819', NULL);
INSERT INTO public.record VALUES (35, '{"seq":35,"at":1798309450456,"by":"admin","record":{"schedule-saved":{"name":"often","spec":{"cluster":"shop","request":{"command":"status"},"cron":"@every 5s","zone":"UTC","grace":null,"overlap":"queue","jitter":null,"deadline":"1s","paused":false},"needs":{"is_disruptive":false,"affects_clients":false},"by":"admin","version":2,"created_at":1798309450456,"handled_until":1798309450456,"last_success":null,"last_task":null,"is_overdue":false,"slot_counts":{}}}}', '22a93d48f7d4e4ed8e76d5c2210f291e9112b9909a7e7708124967d2066d63d4', NULL);
INSERT INTO public.record VALUES (36, '{"seq":36,"at":1798309451485,"by":null,"record":{"overdue":{"schedule":"often","cluster":"shop","is_overdue":true}}}', 'f195b1f2e7d05983f8863c4385a043e6f18864055b0acfc8c711728d9893cbb0', NULL);
INSERT INTO public.record VALUES (37, '{"seq":37,"at":1798309455559,"by":null,"record":{"task-queued":{"id":"my4r0og7","number":1798309455559,"cluster":"shop","request":{"command":"status"},"needs":{"is_disruptive":false,"affects_clients":false},"by":"schedule:often","created_at":1798309455559,"phase":"waiting","position":1798309455559,"schedule":"often"}}}', 'cf44c11aad2acca5ef3f185d485fddae84fd8a7121a4a480bceda56e983b393f', NULL);
INSERT INTO public.record VALUES (38, '{"seq":38,"at":1798309455559,"by":null,"record":{"slots":{"schedule":"often","cluster":"shop","first":1798309455456,"last":1798309455456,"count":1,"outcome":{"queued":"my4r0og7"}}}}', 'aac4e746a3468777e3f9100b8ef9320c4b1ba9d03bb6de8c8f7f57cce381d442', 'often');
INSERT INTO public.record VALUES (39, '{"seq":39,"at":1798309455564,"by":null,"record":{"task-changed":{"task":"my4r0og7","cluster":"shop","change":"started"}}}', '2633e576386f828a8e6f53941111425975de00934f5b96dbb86cfe68f9639857', NULL);
INSERT INTO public.record VALUES (40, '{"seq":40,"at":1798309455797,"by":null,"record":{"task-changed":{"task":"my4r0og7","cluster":"shop","change":{"job-windows":{"between":[],"not-between":[]}}}}}', '1c5b9958fefae1d782f3dd3ca60fb96a684e00cdee624fc5912c60ce4be9b7e9', NULL);
INSERT INTO public.record VALUES (41, '{"seq":41,"at":1798309456113,"by":null,"record":{"task-changed":{"task":"my4r0og7","cluster":"shop","change":{"run-ended":{"runs":1,"holds_queue":false}}}}}', 'c92ac878e0d4303de1bf1bbe81950d8d3863bbab569a5b29cee1f6dc3113f5ae', NULL);
INSERT INTO public.record VALUES (42, '{"seq":42,"at":1798309456113,"by":null,"record":{"task-changed":{"task":"my4r0og7","cluster":"shop","change":{"ended":{"result":"done","error":null}}}}}', '0a5a1b12bb561cb2bdb6ac59d812026e00ce955c5414d43266db05fb51425946', NULL);
INSERT INTO public.record VALUES (43, '{"seq":43,"at":1798309456132,"by":null,"record":{"overdue":{"schedule":"often","cluster":"shop","is_overdue":false}}}', 'a87b7be0b707dc440c96695081af56d0c504381212bf5f5c4d5a47d4b50845d8', NULL);
INSERT INTO public.record VALUES (44, '{"seq":44,"at":1798309456244,"by":"admin","record":{"schedule-removed":{"schedule":"often","cluster":"shop"}}}', '04c695e75004261acefbb59a322652ca98db4a44ac5e86a994ae306c56df0f60', NULL);
INSERT INTO public.record VALUES (45, '{"seq":45,"at":1798309460996,"by":"admin","record":{"schedule-saved":{"name":"weekly","spec":{"cluster":"shop","request":{"command":"repair","arguments":{"keyspace-name":"shop"}},"cron":"0 1 * * SAT","zone":"Europe/Berlin","grace":"2h","overlap":"skip","jitter":"10m","deadline":"9d","paused":false},"needs":{"is_disruptive":true,"affects_clients":true},"by":"admin","version":3,"created_at":1798309460996,"handled_until":1798309460996,"last_success":null,"last_task":null,"is_overdue":false,"slot_counts":{}}}}', '012e9270683f8264d6bddd4b01bd0f00ed60eeb6a2f1689193b3d608c315b7df', NULL);
INSERT INTO public.record VALUES (46, '{"seq":46,"at":1798309461012,"by":"admin","record":{"task-queued":{"id":"my4r0sno","number":1798309461012,"cluster":"shop","request":{"command":"status","host":["192.0.2.99"]},"needs":{"is_disruptive":false,"affects_clients":false},"by":"admin","created_at":1798309461012,"phase":"waiting","position":1798309461012}}}', '1b70fe24da53330fd4d26aecc468eef5738969daf119a8b94eef4eeeecb3cf18', NULL);
INSERT INTO public.record VALUES (47, '{"seq":47,"at":1798309461021,"by":null,"record":{"task-changed":{"task":"my4r0sno","cluster":"shop","change":"started"}}}', 'd6f8c66a7318c866993bf9278cc37ebba45c2a44ead54366e407df85660ed4df', NULL);
INSERT INTO public.record VALUES (48, '{"seq":48,"at":1798309461206,"by":null,"record":{"task-changed":{"task":"my4r0sno","cluster":"shop","change":{"deferred":{"deferral":{"until":1798309521206,"is_locked_out":false,"error":{"text":"192.0.2.99 is not a node of shop","at":"","hints":["use the addresses that `nodetool status` shows"],"exit_code":3}},"is_interrupted":false}}}}}', '7d38eb7ba9f39e8549461ffb5890603bd7fa79d3f6e9b612bb6e2c7f0e94d15f', NULL);
INSERT INTO public.record VALUES (49, '{"seq":49,"at":1798309461227,"by":"admin","record":{"task-changed":{"task":"my4r0sno","cluster":"shop","change":{"instructed":{"text":"cancel","halt":"cancel"}}}}}', 'b3eaeeac243fdd01a6b9f86c63969ff98629f178f0bac8861b4e0249c84fde12', NULL);
INSERT INTO public.record VALUES (50, '{"seq":50,"at":1798309461227,"by":"admin","record":{"task-changed":{"task":"my4r0sno","cluster":"shop","change":{"ended":{"result":"cancelled","error":null}}}}}', '75ba9cea824b354d69a52920ec5b09961bb8701287e5fa927a6d07291fc38c60', NULL);
INSERT INTO public.record VALUES (51, '{"seq":51,"at":1798309461245,"by":"admin","record":{"cluster-saved":{"cluster":"gone","spec":{"settings":{"cql-direct":true,"cql-port":1,"seed-host":"127.0.0.1","ssh-config":"shop/ssh_config"},"arguments":{},"labels":{}},"version":4}}}', '6391d99d1dd3617967464b4106c734f81d3a89ec46f32b86d923dacc3b0b7496', NULL);
INSERT INTO public.record VALUES (52, '{"seq":52,"at":1798309461250,"by":"admin","record":{"cluster-removed":{"cluster":"gone"}}}', '041d161d20052ebdbef0dec0e1ae39b5619e8cfa2213f0a6f387c8adcf6a3ce3', NULL);
INSERT INTO public.record VALUES (53, '{"seq":53,"at":1798309461257,"by":"admin","record":{"suspended":{"cluster":"shop","suspension":{"reason":"change freeze","by":"admin","since":1798309461257,"until":1798482261257,"allow":[],"let_finish":false}}}}', '4b1a6c089f78f5ad36e0979e9c061925d7e1262aca468c5d48cf8aa84476be0a', NULL);
INSERT INTO public.record VALUES (54, '{"seq":54,"at":1798309461274,"by":"admin","record":{"task-queued":{"id":"my4r0suy","number":1798309461274,"cluster":"shop","request":{"command":"restart","stop_after":1,"between":["Sat 01:00-05:00 Europe/Berlin"]},"needs":{"is_disruptive":true,"affects_clients":true},"by":"admin","created_at":1798309461274,"phase":"waiting","position":1798309461274,"options":{"stop_after":1}}}}', '31a7766c9cfedeb45868a7a35dfdfe49dfbc301d6f12d6663f0fdec463d70f39', NULL);
INSERT INTO public.record VALUES (55, '{"seq":55,"at":1798309461274,"by":null,"record":{"blind":{"is_blind":true}}}', '2f8bf2eefc74999a31312d6eebfb504d46d98b71fa338c903be166572c765f11', NULL);
INSERT INTO public.record VALUES (56, '{"seq":56,"at":1798309461274,"by":null,"record":{"blind":{"is_blind":false}}}', '294d10e804a6cf4a2b090d59f9afb22f35f034aa8054e8ab4c305ece36506d74', NULL);
INSERT INTO public.record VALUES (57, '{"seq":57,"at":1798309461274,"by":null,"record":{"alarm":{"cluster":"shop","nodes":["192.0.2.2"]}}}', 'b82213642110e26c6c30c697fdeb378f21404788156bd34229b3ac2ba09b2809', NULL);
INSERT INTO public.record VALUES (58, '{"seq":58,"at":1798309461274,"by":null,"record":{"task-changed":{"task":"my4r0suy","cluster":"shop","change":{"parkable":true}}}}', '6a2493d16245c2bd82f0feec77adc2977a2b32b960084901eaeefa506f4d6f13', NULL);
INSERT INTO public.record VALUES (59, '{"seq":59,"at":1798309461274,"by":null,"record":{"slots":{"schedule":"weekly","cluster":"shop","first":1798309461274,"last":1798309461274,"count":2,"outcome":"missed"}}}', '03056e3060870766eea88db2ea8dde1c31d57525afd1210bc18e9ea937f36b8f', 'weekly');
INSERT INTO public.record VALUES (60, '{"seq":60,"at":1798309461274,"by":null,"record":{"slots":{"schedule":"weekly","cluster":"shop","first":1798309461274,"last":1798309461274,"count":1,"outcome":"suspended"}}}', 'a16e550531980398febd57a2e6f8ce6d434875476f5f563a23c906f67f2c8e17', 'weekly');
INSERT INTO public.record VALUES (61, '{"seq":61,"at":1798309461274,"by":null,"record":{"slots":{"schedule":"weekly","cluster":"shop","first":1798309461274,"last":1798309461274,"count":1,"outcome":"paused"}}}', '8fede523d597ff0ead963234bcbe34130a884a28e655b85b5d28ddafc1b63ca9', 'weekly');
INSERT INTO public.record VALUES (62, '{"seq":62,"at":1798309461274,"by":null,"record":{"slots":{"schedule":"weekly","cluster":"shop","first":1798309461274,"last":1798309461274,"count":1,"outcome":{"coalesced":"my4r0suy"}}}}', '4931ec06c48dbf7f26548529d1218dc6789ec0bf6b7ec029901214837c68bbef', 'weekly');
INSERT INTO public.record VALUES (63, '{"seq":63,"at":1798309461274,"by":null,"record":{"slots":{"schedule":"weekly","cluster":"shop","first":1798309461274,"last":1798309461274,"count":1,"outcome":{"overlapped":"my4r0suy"}}}}', '931d200c112737003835015140e6ed547d617132edc18a8153b1f858fe221212', 'weekly');
INSERT INTO public.record VALUES (64, '{"seq":64,"at":1798309461274,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.2","health":{"state":"SLOW","since":1798309461274,"problem":null,"is_expected":false}}}}', '9529d6a7108420ff477d5e4fbad434d90dcc274220164015eea2bbd68369f5c8', NULL);
INSERT INTO public.record VALUES (65, '{"seq":65,"at":1798309461274,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.2","health":{"state":"UNAUTHORISED","since":1798309461274,"problem":null,"is_expected":false}}}}', 'f4dde26609dbba7c6f81e646407540d7af3c2ba1480d020526b4efbdf3a24a17', NULL);
INSERT INTO public.record VALUES (66, '{"seq":66,"at":1798309461274,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.2","health":{"state":"ERROR","since":1798309461274,"problem":null,"is_expected":false}}}}', '099cea01d8e3f4f6cf968ad927c83aa21d07097b18a99aa35b5809fd1154132a', NULL);
INSERT INTO public.record VALUES (67, '{"seq":67,"at":1798309461274,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.2","health":{"state":"TIMEOUT","since":1798309461274,"problem":null,"is_expected":false}}}}', 'b177dbafbbd2d0dc08bba6a037c713ae72dceb1e70a5521c8ccb57f2f9949570', NULL);
INSERT INTO public.record VALUES (68, '{"seq":68,"at":1798309461274,"by":null,"record":{"health-changed":{"cluster":"shop","node":"192.0.2.2","health":{"state":"DOWN","since":1798309461274,"problem":null,"is_expected":false}}}}', 'e06acd8d8359e6065772d1523e139295ff25bfcb245bc34043fc18d92bc2da12', NULL);
INSERT INTO public.record VALUES (69, '{"seq":69,"at":1798309461274,"by":"admin","record":{"cql-requested":{"cluster":"shop","keyspace":null,"statements":["LIST ROLES"]}}}', '5f428c09f96854cd78d2bf944ac7b3ab60edaec58d7114c6c7d2b854346fca70', NULL);
INSERT INTO public.record VALUES (70, '{"seq":70,"at":1798309461274,"by":"admin","record":{"stress-requested":{"cluster":"shop","rate":100,"duration_ms":60000,"remove":false}}}', 'a823b22f174eb525268ebc4e4ab59cf75e6b0efee11ab4e0aa89cc46718d613d', NULL);
INSERT INTO public.record VALUES (71, '{"seq":71,"at":1798309461274,"by":"admin","record":{"stress-stopped":{"cluster":"shop"}}}', '88327a4179033470ef16a9ab4ddce8f5a13da7317b1174d82654c23d8b335d2b', NULL);
INSERT INTO public.record VALUES (72, '{"seq":72,"at":1798309461274,"by":"ops","record":{"logged-in":{"digest":"abababababababababababababababababababababababababababababababab","token":"ops","peer":"192.0.2.50","expires_at":1798352661274}}}', '7b27703ec8bce3a107e59fb625417bbc0db35cdb83322d8d52160a6064394ed4', NULL);
INSERT INTO public.record VALUES (73, '{"seq":73,"at":1798309461274,"by":"ops","record":{"logged-out":{"digest":"abababababababababababababababababababababababababababababababab"}}}', 'e31b0eef788467e254bc44661e8afe8f1add2e5759f420058fcaa980f3e87a95', NULL);
INSERT INTO public.record VALUES (74, '{"seq":74,"at":1798309461274,"by":null,"record":{"repair-alarm":{"cluster":"shop","alarm":{"overdue":["shop"],"due":["system_auth"]}}}}', 'dee85175a98b40d52a350cff311d7e7ff8d623ff6010636035b8182491407707', NULL);
INSERT INTO public.record VALUES (75, '{"seq":75,"at":1798309461274,"by":null,"record":{"backup-alarm":{"cluster":"shop","is_overdue":true}}}', 'd61b67b8131c6ea41d6b9414012d962fd59436b84c3ac6126e89aad3ed1069cd', NULL);
INSERT INTO public.record VALUES (76, '{"seq":76,"at":1798309461274,"by":null,"record":{"server-started":{"version":"0.1.0","server":"ops1","home":"/home/ann/.quorate"}}}', '2f3863bcb28a79db491a1ce3f438543ed778b62a92fbb7b575ada714428bcda2', NULL);
INSERT INTO public.record VALUES (77, '{"seq":77,"at":1798309461274,"by":null,"record":{"leader-elected":{"pool":"eu","leader":{"server":"ops1","instance":-7412036985210147,"url":"https://192.0.2.10:8742"},"term":1}}}', '10ebf8e317b973fe7bbaf11694b64b0b7a2d56a65cb67e620db763c048132e30', NULL);
INSERT INTO public.record VALUES (78, '{"seq":78,"at":1798309461274,"by":null,"record":{"blind":{"is_blind":true,"pool":"eu"}}}', '1c352da8184651822ff41ea3efdc9237197c4ae9a6c08de12b8ad0b637923bdd', NULL);
INSERT INTO public.record VALUES (79, '{"seq":79,"at":1798309461274,"by":"admin","record":{"server-drained":{"server":"ops1","is_drained":true}}}', '9efd8a40305d93644f6551fe395395c532390fb95cd14c8c3557b15180cff2ae', NULL);
INSERT INTO public.record VALUES (80, '{"seq":80,"at":1798309461274,"by":null,"record":{"leader-ended":{"pool":"eu","server":"ops1","reason":"drained"}}}', '66a17596fbbebea913a68ad82fd3e5ebb2abf90b1e68c9806ce99f09ce907500', NULL);
INSERT INTO public.record VALUES (81, '{"seq":81,"at":1798309461274,"by":null,"record":{"rolled-back":{"lost":90}}}', '39aaf0ddc46e674f09b507e1fbb1e11868604ab358b8fb679d6bb300356595df', NULL);
INSERT INTO public.reply VALUES ('afd459138f28b079f1ea031db6f39c9cd9e15940a3e78cc309eb6db422b7dc50', 'k1', '4407f9aa9d346b06fc0fee603c1e63fd3c18b32c28fa0bbb5d66c9b910f83532', 1798309461274, 202, '{"tasks":[{"by":"admin","cluster":"shop","command":"restart","created":"2026-12-26T18:24:21.274Z","disruptive":true,"ended":null,"error":null,"front":false,"id":"my4r0suy","job":null,"line":"restart --stop-after 1 --between ''Sat 01:00-05:00 Europe/Berlin''","reason":null,"request":{"between":["Sat 01:00-05:00 Europe/Berlin"],"command":"restart","stop_after":1},"result":null,"schedule":null,"started":null,"state":"queued"}]}
');
INSERT INTO public.snapshot VALUES (54, '{"clusters":{"shop":{"name":"shop","spec":{"settings":{"not-between":["2020-12-24..2020-12-26 UTC"],"round-pause":"200ms","seed-host":"192.0.2.1","ssh-config":"shop/ssh_config","stable":"1s"},"arguments":{},"labels":{"env":"prod"}},"version":1,"cassandra_name":"shop","nodes":[{"host_id":"1177346a-e009-4690-b7e5-236fb23abb3b","address":"192.0.2.1"},{"host_id":"bc404357-0c05-4db3-943c-954b40c45ec0","address":"192.0.2.2"},{"host_id":"bb1d8f51-651c-43ef-88db-bd397c3ff16d","address":"192.0.2.3"}],"suspension":{"reason":"change freeze","by":"admin","since":1798309461257,"until":1798482261257,"allow":[],"let_finish":false},"health":{"192.0.2.1":{"state":"UP","since":1798309437377,"problem":null,"is_expected":false},"192.0.2.2":{"state":"UP","since":1798309442456,"problem":null,"is_expected":false},"192.0.2.3":{"state":"UP","since":1798309446354,"problem":null,"is_expected":false}},"alarm":[],"ended_tasks":{"cancelled":1,"done":2}}},"tasks":{"my4r0suy":{"id":"my4r0suy","number":1798309461274,"cluster":"shop","request":{"command":"restart","stop_after":1,"between":["Sat 01:00-05:00 Europe/Berlin"]},"needs":{"is_disruptive":true,"affects_clients":true},"by":"admin","created_at":1798309461274,"phase":"waiting","position":1798309461274,"options":{"stop_after":1}}},"schedules":{"weekly":{"name":"weekly","spec":{"cluster":"shop","request":{"command":"repair","arguments":{"keyspace-name":"shop"}},"cron":"0 1 * * SAT","zone":"Europe/Berlin","grace":"2h","overlap":"skip","jitter":"10m","deadline":"9d","paused":false},"needs":{"is_disruptive":true,"affects_clients":true},"by":"admin","version":3,"created_at":1798309460996,"handled_until":1798309460996,"last_success":null,"last_task":null,"is_overdue":false,"slot_counts":{}}},"tokens":{"admin":{"name":"admin","digest":"afd459138f28b079f1ea031db6f39c9cd9e15940a3e78cc309eb6db422b7dc50","certificate":null,"role":"admin","labels":{},"commands":[],"allow_shell":true,"created_at":1798309411389,"expires_at":null},"ops":{"name":"ops","digest":"acb5b926e82e791b4f96ebd8a06b88b06c6147134267c8dd779eae42e37c5d87","certificate":null,"role":"operator","labels":{"env":"prod"},"commands":["restart","status"],"allow_shell":false,"created_at":1798309430228,"expires_at":1806085430228}},"is_blind":false,"sighted_since":0,"last_task_number":1798309461274,"last_version":4}');
INSERT INTO public.task VALUES (1798309433336, 'my4r07aw', 'shop', 'restart', 'done', 'ops', NULL, 1798309433336, '{"id":"my4r07aw","number":1798309433336,"cluster":"shop","request":{"command":"restart","force":true},"needs":{"is_disruptive":true,"affects_clients":true},"by":"ops","created_at":1798309433336,"phase":"ended","position":-1,"has_job":true,"windows":{"between":[],"not-between":["2020-12-24..2020-12-26 UTC"]},"runs":2,"started_at":1798309433352,"ended_at":1798309446999,"result":"done"}');
INSERT INTO public.task VALUES (1798309455559, 'my4r0og7', 'shop', 'status', 'done', 'schedule:often', 'often', 1798309455559, '{"id":"my4r0og7","number":1798309455559,"cluster":"shop","request":{"command":"status"},"needs":{"is_disruptive":false,"affects_clients":false},"by":"schedule:often","created_at":1798309455559,"phase":"ended","position":1798309455559,"schedule":"often","has_job":true,"windows":{"between":[],"not-between":[]},"runs":1,"started_at":1798309455564,"ended_at":1798309456113,"result":"done"}');
INSERT INTO public.task VALUES (1798309461012, 'my4r0sno', 'shop', 'status', 'cancelled', 'admin', NULL, 1798309461012, '{"id":"my4r0sno","number":1798309461012,"cluster":"shop","request":{"command":"status","host":["192.0.2.99"]},"needs":{"is_disruptive":false,"affects_clients":false},"by":"admin","created_at":1798309461012,"phase":"ended","position":1798309461012,"failed_tries":1,"started_at":1798309461021,"ended_at":1798309461227,"result":"cancelled"}');
INSERT INTO public.task VALUES (1798309461274, 'my4r0suy', 'shop', 'restart', 'queued', 'admin', NULL, 1798309461274, '{"id":"my4r0suy","number":1798309461274,"cluster":"shop","request":{"command":"restart","stop_after":1,"between":["Sat 01:00-05:00 Europe/Berlin"]},"needs":{"is_disruptive":true,"affects_clients":true},"by":"admin","created_at":1798309461274,"phase":"waiting","position":1798309461274,"options":{"stop_after":1}}');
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
CREATE INDEX task_by_operator ON public.task USING btree (by, number);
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
