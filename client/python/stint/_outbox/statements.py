# SPDX-License-Identifier: MIT
# Generated from schema/ by tools/generate. Do not edit.
INSERT = "insert into stint_outbox (token, task) values (?, ?)"
STATEMENTS = {
    "postgresql": {
        "create": "create table stint_outbox (\n    id bigint generated always as identity primary key,\n    task text not null,\n    token text not null default gen_random_uuid(),\n    created_ms bigint not null\n        default (EXTRACT(epoch FROM clock_timestamp()) * 1000.0),\n    sent_ms bigint,\n    error text\n)",
        "identity": "select concat(extract(epoch from pg_postmaster_start_time()), ' ', current_database(), ' ', cast(cast('stint_outbox' as regclass) as oid)) as name, cast(current_database() as text) as db",
        "dirty": "select 1 as dirty where false",
        "last": "select max(id) + 0 as last_id from stint_outbox",
        "list": "select id + 0 as n, octet_length(task) as size from stint_outbox where id > {after} and id + 0 <= {last} and case when (error is null or substr(error, 1, 7) = 'sealed:' and substr(task, 1, 11) = '{\"sealed\":\"') and (sent_ms is null or sent_ms <= (select cast(extract(epoch from clock_timestamp()) * 1000 as bigint)) - {again}) then 1 else 0 end <> 0 order by id limit {page}",
        "read": "select id + 0 as n, token, task, sent_ms + 0 as sent, cast(extract(epoch from clock_timestamp()) * 1000 as bigint) - created_ms as age_ms from stint_outbox where id in ({ids}) order by id",
        "mark": "update stint_outbox set sent_ms = cast(extract(epoch from clock_timestamp()) * 1000 as bigint), error = null where id in ({ids})",
        "unmark": "update stint_outbox set sent_ms = null where id in ({ids})",
        "refuse": "update stint_outbox set error = ? where id in ({ids})",
        "delete": "delete from stint_outbox where id in ({ids})",
        "count": "select case when substr(task, 1, 11) = '{\"sealed\":\"' then substr(task, 12, strpos(substr(task, 12, 10), '.')) else '' end as key_id, cast(extract(epoch from clock_timestamp()) * 1000 as bigint) - min(case when error is null and sent_ms is null then created_ms end) as age_ms, count(error) as refused from stint_outbox group by 1",
        "token": "gen_random_uuid()",
        "created": "(EXTRACT(epoch FROM clock_timestamp()) * 1000.0)"
    },
    "mysql": {
        "create": "create table stint_outbox (\n    id bigint auto_increment primary key,\n    task longtext not null,\n    token varchar(64) not null default (uuid()),\n    created_ms bigint not null\n        default (timestampdiff(microsecond, '1970-01-01', utc_timestamp(3)) div 1000),\n    sent_ms bigint,\n    error text\n) engine = InnoDB character set utf8mb4",
        "identity": "select concat(@@hostname, ' ', @@port, ' ', @@datadir, ' ', database()) as name, database() as db",
        "dirty": "show variables where variable_name in ('transaction_isolation', 'tx_isolation') and value = 'READ-UNCOMMITTED'",
        "last": "select max(id) + 0 as last_id from stint_outbox",
        "list": "select id + 0 as n, length(task) as size from stint_outbox where id > {after} and id + 0 <= {last} and case when (error is null or substr(error, 1, 7) = 'sealed:' and substr(task, 1, 11) = '{\"sealed\":\"') and (sent_ms is null or sent_ms <= (select timestampdiff(microsecond, '1970-01-01', utc_timestamp(3)) div 1000) - {again}) then 1 else 0 end <> 0 order by id limit {page}",
        "read": "select id + 0 as n, token, task, sent_ms + 0 as sent, timestampdiff(microsecond, '1970-01-01', utc_timestamp(3)) div 1000 - created_ms as age_ms from stint_outbox where id in ({ids}) order by id",
        "mark": "update json_table('[{ids}]', '$[*]' columns (n bigint path '$')) as wanted straight_join stint_outbox force index (primary) on id = n set sent_ms = timestampdiff(microsecond, '1970-01-01', utc_timestamp(3)) div 1000, error = null",
        "unmark": "update json_table('[{ids}]', '$[*]' columns (n bigint path '$')) as wanted straight_join stint_outbox force index (primary) on id = n set sent_ms = null",
        "refuse": "update json_table('[{ids}]', '$[*]' columns (n bigint path '$')) as wanted straight_join stint_outbox force index (primary) on id = n set error = ?",
        "delete": "delete stint_outbox from json_table('[{ids}]', '$[*]' columns (n bigint path '$')) as wanted straight_join stint_outbox force index (primary) on id = n",
        "count": "select case when substr(task, 1, 11) = '{\"sealed\":\"' then substr(task, 12, instr(substr(task, 12, 10), '.')) else '' end as key_id, timestampdiff(microsecond, '1970-01-01', utc_timestamp(3)) div 1000 - min(case when error is null and sent_ms is null then created_ms end) as age_ms, count(error) as refused from stint_outbox group by 1",
        "token": "uuid()",
        "created": "(timestampdiff(microsecond, '1970-01-01', utc_timestamp(3)) div 1000)"
    },
    "sqlite": {
        "create": "create table stint_outbox (\n    id integer primary key autoincrement,\n    task text not null,\n    token text not null default (lower(hex(randomblob(16)))),\n    created_ms integer not null\n        default (cast((julianday('now') - 2440587.5) * 86400000 as integer)),\n    sent_ms integer,\n    error text\n)",
        "identity": "select file, file as db from pragma_database_list where name = 'main'",
        "dirty": "select 1 as dirty from pragma_read_uncommitted where read_uncommitted",
        "last": "select max(id) + 0 as last_id from stint_outbox",
        "list": "select id + 0 as n, length(cast(task as blob)) as size from stint_outbox where id > {after} and id + 0 <= {last} and case when (error is null or substr(error, 1, 7) = 'sealed:' and substr(task, 1, 11) = '{\"sealed\":\"') and (sent_ms is null or sent_ms <= (select cast((julianday('now') - 2440587.5) * 86400000 as integer)) - {again}) then 1 else 0 end <> 0 order by id limit {page}",
        "read": "select id + 0 as n, token, task, sent_ms + 0 as sent, cast((julianday('now') - 2440587.5) * 86400000 as integer) - created_ms as age_ms from stint_outbox where id in ({ids}) order by id",
        "mark": "update stint_outbox set sent_ms = cast((julianday('now') - 2440587.5) * 86400000 as integer), error = null where id in ({ids})",
        "unmark": "update stint_outbox set sent_ms = null where id in ({ids})",
        "refuse": "update stint_outbox set error = ? where id in ({ids})",
        "delete": "delete from stint_outbox where id in ({ids})",
        "count": "select case when substr(task, 1, 11) = '{\"sealed\":\"' then substr(task, 12, instr(substr(task, 12, 10), '.')) else '' end as key_id, cast((julianday('now') - 2440587.5) * 86400000 as integer) - min(case when error is null and sent_ms is null then created_ms end) as age_ms, count(error) as refused from stint_outbox group by 1",
        "token": "lower(hex(randomblob(16)))",
        "created": "(cast((julianday('now') - 2440587.5) * 86400000 as integer))"
    }
}
