PRAGMA journal_mode=WAL;
PRAGMA user_version=5;
BEGIN TRANSACTION;
CREATE TABLE instruction (
        job  TEXT    NOT NULL,
        id   INTEGER NOT NULL,
        at   INTEGER NOT NULL,
        by   TEXT    NOT NULL,
        what TEXT    NOT NULL,
        PRIMARY KEY (job, id)
    ) WITHOUT ROWID, STRICT;
INSERT INTO "instruction" VALUES('par-stopped',1,1798241992055,'ann@bastion1','{"set":{"max-concurrency":1}}');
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
INSERT INTO "job" VALUES('par-stopped',1798241961600,1798241961600,1,NULL);
CREATE TABLE owner (
        job      TEXT    NOT NULL PRIMARY KEY,
        epoch    INTEGER NOT NULL,
        removing INTEGER NOT NULL DEFAULT 0
    ) WITHOUT ROWID, STRICT;
INSERT INTO "owner" VALUES('par-stopped',1,0);
CREATE TABLE record (
        job  TEXT    NOT NULL,
        seq  INTEGER NOT NULL,
        at   INTEGER NOT NULL,
        body TEXT    NOT NULL,
        PRIMARY KEY (job, seq)
    ) WITHOUT ROWID, STRICT;
INSERT INTO "record" VALUES('par-stopped',0,1798241961600,'{"at":1798241961600,"record":{"created":{"format":4,"job":"par-stopped","nonce":"a85fd25da32ba3b2","spec":{"format":1,"command":"run","arguments":{"command":["echo \"$NODE_ADDRESS\" | tee -a ran"]},"place":{"here":{"directory":"/home/ann","nodetool":false}},"targets":{"seeds":["192.0.2.1"]},"login":{"config":"/home/ann/ssh_config","handshakes":64},"order":{"strategy":"one","stop-after":1,"max-failures":{"nodes":0},"node-done-pause-ms":0,"ignore-down-nodes":false},"limits":{"stable-ms":200,"round-pause-ms":100},"job":"par-stopped"},"command":{"name":"run","version":"0.1.0","digest":"c3f33268f07941ace07bc8a8dfda570e4c1eaae0be13655331e2a32b39e8496b","stage":"main","arguments":{"command":"echo \"$NODE_ADDRESS\" | tee -a ran"},"limits":["cpu-ms=2000","memory-bytes=67108864","actions=10000","request-bytes=8388608","log-lines=10000","log-bytes=4194304","compile-ms=120000","compile-bytes=2147483648","journal-bytes=268435456"],"summary":"par --command ''echo \"$NODE_ADDRESS\" | tee -a ran''"},"topology":{"cluster":"shop","partitioner":"Murmur3Partitioner","nodes":[{"host_id":"9d734926-c40c-476c-b3e4-69435a653fd8","address":"192.0.2.1","data_center":"dc1","rack":"rack1","status":{"liveness":"Up","mode":"Normal"},"version":"5.0.4"},{"host_id":"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8","address":"192.0.2.2","data_center":"dc1","rack":"rack2","status":{"liveness":"Up","mode":"Normal"},"version":"5.0.4"},{"host_id":"d43c954b-40c4-4ec0-9912-46ce83f3146f","address":"192.0.2.3","data_center":"dc1","rack":"rack3","status":{"liveness":"Up","mode":"Normal"},"version":"5.0.4"}],"gone":[],"keyspaces":[{"name":"shop","replication":{"NetworkTopology":{"dc1":{"all":3,"transient":0}}}},{"name":"system","replication":"Local"},{"name":"system_auth","replication":{"Simple":{"all":1,"transient":0}}},{"name":"system_distributed","replication":{"Simple":{"all":3,"transient":0}}},{"name":"system_schema","replication":"Local"},{"name":"system_traces","replication":{"Simple":{"all":2,"transient":0}}}],"inferred":[],"schema_versions":{"2da05e4c-341a-36a4-9cbb-34b0966fe0b7":["192.0.2.1","192.0.2.2","192.0.2.3"]},"ring":{"owned":[["-5462582640226496762",0],["-5195707632463463621",1],["-4881827954926744141",2],["-3742162489652735213",1],["-401640761872953512",0],["3485527476418632456",2]],"replaced":[]},"doubts":[],"metadata_service":[],"strangers":[],"shape":[{"address":"192.0.2.1","host_id":"9d734926-c40c-476c-b3e4-69435a653fd8","data_center":"dc1","rack":"rack1","mode":"Normal","tokens":2,"token":null},{"address":"192.0.2.2","host_id":"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8","data_center":"dc1","rack":"rack2","mode":"Normal","tokens":2,"token":null},{"address":"192.0.2.3","host_id":"d43c954b-40c4-4ec0-9912-46ce83f3146f","data_center":"dc1","rack":"rack3","mode":"Normal","tokens":2,"token":null}]},"hosts":[{"key":"192.0.2.1","host":"192.0.2.1"},{"key":"192.0.2.2","host":"192.0.2.2"},{"key":"192.0.2.3","host":"192.0.2.3"}],"targets":[0,1,2],"policy":{"strategy":"one","strategy-is-dynamic":false,"unguarded":false,"guarantee":{"level":"LOCAL_QUORUM","keyspaces":{},"replications":{},"only":[],"accepted":[],"max-out":"usual","allow-topology-change":false},"impact":"down","gates":[],"dc-parallel":false,"max-concurrency":null,"max-failures":{"nodes":0},"node-done-pause-ms":0,"ignore-down-nodes":false,"timeout-ms":null,"stable-ms":200,"round-pause-ms":100,"round-max-age-ms":5000,"nodetool-timeout-ms":60000},"strategy":null,"durations":{},"ssh":{},"place":{"here":{"directory":"/home/ann","nodetool":false}},"nodetool":{},"variables":[],"addresses":{}}}}');
INSERT INTO "record" VALUES('par-stopped',1,1798241961600,'{"at":1798241961600,"record":{"warning":{"text":"system_auth has too few replicas to be guarded: where logins are used, they may fail while a node is out; better: ALTER KEYSPACE system_auth WITH replication = {''class'': ''NetworkTopologyStrategy'', ''dc1'': 3}; then repair it"}}}');
INSERT INTO "record" VALUES('par-stopped',2,1798241961611,'{"at":1798241961611,"record":{"step":{"taken-up":{"stop_after":1}}}}');
INSERT INTO "record" VALUES('par-stopped',3,1798241961674,'{"at":1798241961674,"record":{"step":{"looked":{"not_up":{},"down":[]}}}}');
INSERT INTO "record" VALUES('par-stopped',4,1798241961674,'{"at":1798241961674,"record":{"step":{"started":{"node":0,"attempt":1,"generation":null}}}}');
INSERT INTO "record" VALUES('par-stopped',5,1798241961674,'{"at":1798241961674,"record":{"run":{"node":0,"attempt":1,"start":{"stubs":1,"seed":12809630398286357595,"now-ms":1798241961674,"node":{"key":"192.0.2.1","host-id":"9d734926-c40c-476c-b3e4-69435a653fd8","address":"192.0.2.1","data-center":"dc1","rack":"rack1","state":"UN","version":"5.0.4"},"told":{"timeout-ms":null}}}}}');
INSERT INTO "record" VALUES('par-stopped',6,1798241961684,'{"at":1798241961684,"record":{"step":{"stopping":{"cause":{"stop-after":1}}}}}');
INSERT INTO "record" VALUES('par-stopped',7,1798241961693,'{"at":1798241961693,"record":{"intended":{"action":{"job":"par-stopped","node":"192.0.2.1","stage":"main","attempt":1,"seq":1,"nonce":"a85fd25da32ba3b2"},"node":0,"digest":"dd78985d336f0b7ce077881fd390e77e05251de06c6c1ae1d369670c7a50e83e","summary":"sh","sent":{"call":1,"request":{"here":{"act":{"kind":{"shell":["sh","-c","echo \"$NODE_ADDRESS\" | tee -a ran"]},"on-lost":"fail"}}},"boot":"00000000-0000-4000-8000-000000000000:1","outputs":[0,0]}}}}');
INSERT INTO "record" VALUES('par-stopped',8,1798241961782,'{"at":1798241961782,"record":{"finished":{"action":{"job":"par-stopped","node":"192.0.2.1","stage":"main","attempt":1,"seq":1,"nonce":"a85fd25da32ba3b2"},"node":0,"close":{"exited":{"Code":0}}}}}');
INSERT INTO "record" VALUES('par-stopped',9,1798241961782,'{"at":1798241961782,"record":{"answered":{"node":0,"call":1,"answer":{"here":{"act":{"Ok":{"exit":{"Code":0},"stdout":{"head":"192.0.2.1\n","total-bytes":13}}}}}}}}');
INSERT INTO "record" VALUES('par-stopped',10,1798241961785,'{"at":1798241961785,"record":{"step":{"ended":{"node":0,"outcome":{"done":"exit status 0"}}}}}');
INSERT INTO "record" VALUES('par-stopped',11,1798241961855,'{"at":1798241961855,"record":{"step":{"healthy":{"node":0}}}}');
INSERT INTO "record" VALUES('par-stopped',12,1798241962056,'{"at":1798241962056,"record":{"step":{"confirmed":{"node":0}}}}');
INSERT INTO "record" VALUES('par-stopped',13,1798241962056,'{"at":1798241962056,"record":{"step":{"finished":{"end":{"stopped":{"left":2}}}}}}');
CREATE TABLE summary (
    job    TEXT    NOT NULL PRIMARY KEY,
    length INTEGER NOT NULL,
    body   TEXT    NOT NULL
) STRICT;
CREATE INDEX job_by_creation ON job (created_at, id);
CREATE INDEX job_by_arrival ON job (arrived_at, id);
CREATE INDEX job_active ON job (created_at, id) WHERE active = 1;
CREATE INDEX owner_removing ON owner (job) WHERE removing = 1;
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
CREATE TRIGGER record_changed AFTER UPDATE ON record BEGIN
    DELETE FROM summary WHERE job = old.job;
END;
CREATE TABLE history (
    id      INTEGER PRIMARY KEY,
    version INTEGER NOT NULL,
    body    TEXT    NOT NULL
) STRICT;
CREATE TABLE history_key (
    key     TEXT    NOT NULL,
    history INTEGER NOT NULL,
    PRIMARY KEY (key, history)
) WITHOUT ROWID, STRICT;
CREATE TABLE history_repairs (
    history  INTEGER NOT NULL,
    keyspace TEXT    NOT NULL,
    body     TEXT    NOT NULL,
    PRIMARY KEY (history, keyspace)
) STRICT;
CREATE TABLE history_queue (
    job TEXT    NOT NULL,
    seq INTEGER NOT NULL,
    PRIMARY KEY (job, seq)
) WITHOUT ROWID, STRICT;
CREATE TRIGGER history_record_added AFTER INSERT ON record
WHEN instr(substr(new.body, 1, 80), '"record":{"repaired":')
    OR instr(substr(new.body, 1, 80), '"record":{"step":{"finished":')
BEGIN
    INSERT OR IGNORE INTO history_queue (job, seq) VALUES (new.job, new.seq);
END;
CREATE TRIGGER history_job_removed AFTER DELETE ON record WHEN old.seq = 0 BEGIN
    DELETE FROM history_queue WHERE job = old.job;
END;
INSERT INTO "history" VALUES(1,4,'{"cassandra-name":"shop","members":{"1ad3cd0f-e3f3-4e1c-b5c9-db02b371edcf":["192.0.2.5","-2595565948391069835"],"2f0438a0-0c3a-4a42-a111-20121521c178":["192.0.2.6","-2117064136203865813"],"6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8":["192.0.2.2","-5195707632463463621"],"9d734926-c40c-476c-b3e4-69435a653fd8":["192.0.2.1","-5462582640226496762"],"babe8eb0-e4e2-4d10-bb1d-8f51651cd3ef":["192.0.2.4","-5272791996423069104"],"d43c954b-40c4-4ec0-9912-46ce83f3146f":["192.0.2.3","-4881827954926744141"]},"watched-since":1798646887253,"tables-read-at":1798646887253,"tables-problem":null,"last-backup":{"began-at":1798646875964,"job":"2tfsm8zl"},"keyspaces":{"shop":{"replicas":6,"data-centers":["dc1","dc2"]},"system_auth":{"replicas":1,"data-centers":["dc1","dc2"]},"system_distributed":{"replicas":3,"data-centers":["dc1","dc2"]},"system_traces":{"replicas":2,"data-centers":["dc1","dc2"]}},"tables":{"shop":{"items":{"id":"13814000-1dd2-11b2-8000-c3e0e15e9037","gc-grace-s":864000,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0},"later":{"id":"22846b4c-046b-11f2-8000-ec61958334ba","gc-grace-s":864000,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":1798646858902}},"system":{"local":{"id":"ba531d97-bc1b-321c-8000-21cbc1bba531","gc-grace-s":0,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}},"system_auth":{"roles":{"id":"375bba65-5f1e-3515-8000-5155f1e375bb","gc-grace-s":7776000,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}},"system_distributed":{"repair_history":{"id":"03d0c513-d66c-3c21-8000-c21d66c03d0c","gc-grace-s":864000,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}},"system_schema":{"tables":{"id":"f194ec10-c3d2-3bb7-8000-bb7c3d2f194e","gc-grace-s":604800,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}},"system_traces":{"events":{"id":"29802d1b-8ba5-3e25-8000-e258ba529802","gc-grace-s":0,"compaction":"org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy","created-at":0}}},"repairs":{"shop":{"named":{"items":{"everywhere":{"any":{"percent":100,"oldest":1798646866624},"full":{"percent":100,"oldest":1798646866624}},"by-data-center":{"dc1":{"any":{"percent":100,"oldest":1798646869212},"full":{"percent":100,"oldest":1798646869212}}}}},"others":{"everywhere":{"any":{"percent":0,"oldest":0},"full":{"percent":0,"oldest":0}},"by-data-center":{"dc1":{"any":{"percent":100,"oldest":1798646869212},"full":{"percent":100,"oldest":1798646869212}}}}}}}');
INSERT INTO "history_key" VALUES('-2117064136203865813',1);
INSERT INTO "history_key" VALUES('-2595565948391069835',1);
INSERT INTO "history_key" VALUES('-4881827954926744141',1);
INSERT INTO "history_key" VALUES('-5195707632463463621',1);
INSERT INTO "history_key" VALUES('-5272791996423069104',1);
INSERT INTO "history_key" VALUES('-5462582640226496762',1);
INSERT INTO "history_key" VALUES('1ad3cd0f-e3f3-4e1c-b5c9-db02b371edcf',1);
INSERT INTO "history_key" VALUES('2f0438a0-0c3a-4a42-a111-20121521c178',1);
INSERT INTO "history_key" VALUES('6c7adbca-8948-4a0c-8cbb-6dd12d8c9be8',1);
INSERT INTO "history_key" VALUES('9d734926-c40c-476c-b3e4-69435a653fd8',1);
INSERT INTO "history_key" VALUES('babe8eb0-e4e2-4d10-bb1d-8f51651cd3ef',1);
INSERT INTO "history_key" VALUES('d43c954b-40c4-4ec0-9912-46ce83f3146f',1);
INSERT INTO "history_repairs" VALUES(1,'shop','{"scopes":[[{"tables":{"only":["items"]},"data-center":null,"incremental":false},{"first":1798646867440,"steps":{"-5462582640226496762":1798646867708,"-5272791996423069104":1798646866883,"-5195707632463463621":1798646867991,"-4881827954926744141":1798646867708,"-3876100969436498294":1798646866883,"-3742162489652735213":1798646867156,"-2595565948391069835":1798646866624,"-2117064136203865813":1798646867156,"-1232749474251216518":1798646867440,"-401640761872953512":1798646867991,"3485527476418632456":1798646866624,"5138765210407652574":1798646867440}}],[{"tables":{"all-except":[]},"data-center":"dc1","incremental":false},{"first":1798646869781,"steps":{"-5462582640226496762":1798646869212,"-5195707632463463621":1798646869490,"-4881827954926744141":1798646869212,"-3742162489652735213":1798646869781,"-401640761872953512":1798646869490,"3485527476418632456":1798646869781}}]]}');
COMMIT;
