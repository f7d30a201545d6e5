BEGIN TRANSACTION;
CREATE TABLE stint_outbox (
    id integer primary key autoincrement,
    task text not null,
    token text not null default (lower(hex(randomblob(16)))),
    created_ms integer not null
        default (cast((julianday('now') - 2440587.5) * 86400000 as integer)),
    sent_ms integer,
    error text
);
INSERT INTO "stint_outbox" VALUES(1,'{"function":"ship","args":["sent-done"],"vars":{},"retry_failed":2,"result_ttl":10000000000.0,"group_name":"main","id":"sent-done"}','01mbww44sqfzdvadhxr751vv9k',1799486575415,1799486576558,NULL);
INSERT INTO "stint_outbox" VALUES(2,'{"function":"ship","args":["sent-waits"],"vars":{},"retry_failed":2,"result_ttl":10000000000.0,"group_name":"later","id":"sent-waits"}','01mbww44txft1rj5pr2xy64n0n',1799486575454,1799486576558,NULL);
INSERT INTO "stint_outbox" VALUES(3,'{"function":"ship","args":["sent-lost-waits"],"vars":{},"retry_failed":2,"result_ttl":10000000000.0,"group_name":"later","id":"sent-lost-waits"}','01mbww44vpfs4stae80vhphgnp',1799486575479,1799486576558,NULL);
INSERT INTO "stint_outbox" VALUES(4,'{"function": "ship", "id": "refused", "args": 7}','faa8095be587d37f50bd0625cfe1096d',1799486576234,NULL,'args: must be a JSON array');
INSERT INTO "stint_outbox" VALUES(5,'{"function":"ship","args":["unsent"],"vars":{},"retry_failed":2,"result_ttl":10000000000.0,"group_name":"main","id":"unsent"}','01mbww488jfadr7q4agsht6992',1799486578962,NULL,NULL);
INSERT INTO "stint_outbox" VALUES(6,'{"function": "ship", "id": "unsent-sql", "args": ["unsent-sql"], "start_time": "+1s"}','aa3272ddf2b42e12940d0545004ce094',1799486579460,NULL,NULL);
DELETE FROM "sqlite_sequence";
INSERT INTO "sqlite_sequence" VALUES('stint_outbox',6);
COMMIT;
