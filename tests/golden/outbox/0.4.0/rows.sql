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
INSERT INTO "stint_outbox" VALUES(1,'{"function":"ship","args":["sent-done"],"vars":{},"retry_failed":2,"result_ttl":10000000000.0,"id":"sent-done","group_name":"main"}','01mbkst659fktsaw0jrg3e7d7t',1799182162090,1799182162900,NULL);
INSERT INTO "stint_outbox" VALUES(2,'{"function":"ship","args":["sent-waits"],"vars":{},"retry_failed":2,"result_ttl":10000000000.0,"id":"sent-waits","group_name":"later"}','01mbkst65dfs2rq62fk6m5bmfs',1799182162093,1799182162900,NULL);
INSERT INTO "stint_outbox" VALUES(3,'{"function":"ship","args":["sent-lost-waits"],"vars":{},"retry_failed":2,"result_ttl":10000000000.0,"id":"sent-lost-waits","group_name":"later"}','01mbkst65fffst22s7pnecvzvj',1799182162095,1799182162900,NULL);
INSERT INTO "stint_outbox" VALUES(4,'{"function": "ship", "id": "refused", "args": 7}','efc26b9c0781fcc9dc8043c61db27841',1799182162266,NULL,'args: must be a JSON array');
INSERT INTO "stint_outbox" VALUES(5,'{"function":"ship","args":["unsent"],"vars":{},"retry_failed":2,"result_ttl":10000000000.0,"id":"unsent","group_name":"main"}','01mbkst7vxfbtverefp49y8n88',1799182163838,NULL,NULL);
INSERT INTO "stint_outbox" VALUES(6,'{"function": "ship", "id": "unsent-sql", "args": ["unsent-sql"], "start_time": "+1s"}','7cf8d9ecbc8a91ac9917c9fa3e668dd2',1799182163966,NULL,NULL);
DELETE FROM "sqlite_sequence";
INSERT INTO "sqlite_sequence" VALUES('stint_outbox',6);
COMMIT;
