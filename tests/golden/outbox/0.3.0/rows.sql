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
INSERT INTO "stint_outbox" VALUES(1,'{"function":"ship","args":["sent-done"],"vars":{},"retry_failed":2,"result_ttl":10000000000.0,"group_name":"main","id":"sent-done"}','01mbh9pwgdfznvg7p6wxwh7zn7',1799098167821,1799098168226,NULL);
INSERT INTO "stint_outbox" VALUES(2,'{"function":"ship","args":["sent-waits"],"vars":{},"retry_failed":2,"result_ttl":10000000000.0,"group_name":"later","id":"sent-waits"}','01mbh9pwgfepsby6sbt1p7g61b',1799098167823,1799098168226,NULL);
INSERT INTO "stint_outbox" VALUES(3,'{"function":"ship","args":["sent-lost-waits"],"vars":{},"retry_failed":2,"result_ttl":10000000000.0,"group_name":"later","id":"sent-lost-waits"}','01mbh9pwgget3re7aa0qe1c5m9',1799098167824,1799098168226,NULL);
INSERT INTO "stint_outbox" VALUES(4,'{"function": "ship", "id": "refused", "args": 7}','aa88132f98d86721e7bad1e46c09f108',1799098167881,NULL,'args: must be a JSON array');
INSERT INTO "stint_outbox" VALUES(5,'{"function":"ship","args":["unsent"],"vars":{},"retry_failed":2,"result_ttl":10000000000.0,"group_name":"main","id":"unsent"}','01mbh9pxh7egm8wph3wegzzpe9',1799098168870,NULL,NULL);
INSERT INTO "stint_outbox" VALUES(6,'{"function": "ship", "id": "unsent-sql", "args": ["unsent-sql"], "start_time": "+1s"}','2ecc95c831a8bff1fb4de116d849adc6',1799098168944,NULL,NULL);
DELETE FROM "sqlite_sequence";
INSERT INTO "sqlite_sequence" VALUES('stint_outbox',6);
COMMIT;
