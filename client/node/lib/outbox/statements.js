// SPDX-License-Identifier: MIT
// Generated from schema/ by tools/generate. Do not edit.
'use strict';
const INSERT = "insert into stint_outbox (token, task) values (?, ?)";
const STATEMENTS = {
    "postgresql": {
        "create": "create table stint_outbox (\n    id bigint generated always as identity primary key,\n    task text not null,\n    token text not null default gen_random_uuid(),\n    created_ms bigint not null\n        default cast(extract(epoch from clock_timestamp()) * 1000 as bigint),\n    sent_ms bigint,\n    error text\n)",
        "read": "select id, token, task, sent_ms, cast(extract(epoch from clock_timestamp()) * 1000 as bigint) - created_ms as age_ms from stint_outbox where id > {after} and error is null and (sent_ms is null or sent_ms <= (select cast(extract(epoch from clock_timestamp()) * 1000 as bigint)) - {again}) order by id limit {page}",
        "mark": "update stint_outbox set sent_ms = cast(extract(epoch from clock_timestamp()) * 1000 as bigint) where id in ({ids})",
        "unmark": "update stint_outbox set sent_ms = null where id in ({ids})",
        "refuse": "update stint_outbox set error = ? where id in ({ids})",
        "delete": "delete from stint_outbox where id in ({ids})",
        "count": "select cast(extract(epoch from clock_timestamp()) * 1000 as bigint) - min(case when error is null then created_ms end) as age_ms, count(error) as refused from stint_outbox where sent_ms is null or error is not null"
    },
    "mysql": {
        "create": "create table stint_outbox (\n    id bigint auto_increment primary key,\n    task longtext not null,\n    token varchar(64) not null default (uuid()),\n    created_ms bigint not null\n        default (timestampdiff(microsecond, '1970-01-01', utc_timestamp(3)) div 1000),\n    sent_ms bigint,\n    error text\n) engine = InnoDB character set utf8mb4",
        "read": "select id, token, task, sent_ms, timestampdiff(microsecond, '1970-01-01', utc_timestamp(3)) div 1000 - created_ms as age_ms from stint_outbox where id > {after} and error is null and (sent_ms is null or sent_ms <= (select timestampdiff(microsecond, '1970-01-01', utc_timestamp(3)) div 1000) - {again}) order by id limit {page}",
        "mark": "update json_table('[{ids}]', '$[*]' columns (n bigint path '$')) as wanted straight_join stint_outbox force index (primary) on id = n set sent_ms = timestampdiff(microsecond, '1970-01-01', utc_timestamp(3)) div 1000",
        "unmark": "update json_table('[{ids}]', '$[*]' columns (n bigint path '$')) as wanted straight_join stint_outbox force index (primary) on id = n set sent_ms = null",
        "refuse": "update json_table('[{ids}]', '$[*]' columns (n bigint path '$')) as wanted straight_join stint_outbox force index (primary) on id = n set error = ?",
        "delete": "delete stint_outbox from json_table('[{ids}]', '$[*]' columns (n bigint path '$')) as wanted straight_join stint_outbox force index (primary) on id = n",
        "count": "select timestampdiff(microsecond, '1970-01-01', utc_timestamp(3)) div 1000 - min(case when error is null then created_ms end) as age_ms, count(error) as refused from stint_outbox where sent_ms is null or error is not null"
    },
    "sqlite": {
        "create": "create table stint_outbox (\n    id integer primary key autoincrement,\n    task text not null,\n    token text not null default (lower(hex(randomblob(16)))),\n    created_ms integer not null\n        default (cast((julianday('now') - 2440587.5) * 86400000 as integer)),\n    sent_ms integer,\n    error text\n)",
        "read": "select id, token, task, sent_ms, cast((julianday('now') - 2440587.5) * 86400000 as integer) - created_ms as age_ms from stint_outbox where id > {after} and error is null and (sent_ms is null or sent_ms <= (select cast((julianday('now') - 2440587.5) * 86400000 as integer)) - {again}) order by id limit {page}",
        "mark": "update stint_outbox set sent_ms = cast((julianday('now') - 2440587.5) * 86400000 as integer) where id in ({ids})",
        "unmark": "update stint_outbox set sent_ms = null where id in ({ids})",
        "refuse": "update stint_outbox set error = ? where id in ({ids})",
        "delete": "delete from stint_outbox where id in ({ids})",
        "count": "select cast((julianday('now') - 2440587.5) * 86400000 as integer) - min(case when error is null then created_ms end) as age_ms, count(error) as refused from stint_outbox where sent_ms is null or error is not null"
    }
};

module.exports = {INSERT, STATEMENTS};
