/* SPDX-License-Identifier: MIT */
/* No call holds Redis up for long, however large the tasks are: payloads of 1 MiB,
 * results of 256 KiB, 1,000 parents or children, 250 tasks a call. Every verb is in
 * this table, or in that of test_bounded_steps.c. */
#include "bounded.h"

#include "bounds.h"
#include "redis/lua_scripts.h"

enum { ARGS_MAX = 2400, KNOWN = 1 /* it takes too long, and that is known */ };

#define ACT(action, status)                                                    \
    "{\"action\":\"" action "\",\"filter\":{\"status\":\"" status "\"}}"

static char kib64[64 * KIB + 16], kib256[256 * KIB + 16], largest[LARGEST + 16];

static char many_values[32 * KIB];

static void many_values_fill(void)
{
    char *at = stpcpy(many_values, "{\"function\":\"f\",\"args\":[0");
    for (int i = 0; i < 1990; i++)
        at = stpcpy(at, ",\"twelve bytes\"");
    memcpy(at, "]}", 3);
}

/* {"r":"xxx…"} */
static void fill(char *to, size_t bytes)
{
    memset(to, 'x', bytes);
    memcpy(to, "{\"r\":\"", 6);
    memcpy(to + bytes - 2, "\"}", 3);
}

/* Task a, which runs, and 1,000 that wait for it. */
static void many_children(void)
{
    make((struct some){"a", 1, RUNNING "_kids=1", ":running:w1", LARGEST, 0});
    make((struct some){"c", 1000, "QUEUED_0_-_-_NOW_0_0_parents=1_wait=1",
                       ":waiting", 100, 0});
    eval("for i = 1, 1000 do"
         "    redis.call('ZADD', '" G ":children:a1', 0, 'main/c' .. i)"
         "    redis.call('SADD', '" G ":parents:c' .. i, 'main/a1')"
         "end",
         NULL, NULL);
}

static void lacked_patches(void)
{
    make((struct some){"a", 1000,
                       "QUEUED_5_t_-_NOW_0_0_awaits=1_steps=1_patch=0.5.5",
                       ":queued", 100, 0});
    eval("for i = 1, 1000 do"
         "    redis.call('ZADD', '" G ":patchwaits', i, 'a' .. i)"
         "    redis.call('HSET', '" G ":journal:a' .. i, '0', '0 patched:p',"
         "        '=patched:p', '0 step COMPLETED 1 1 1 0') "
         "end",
         NULL, NULL);
}

/* Makes 1,000 values whose time is over. r1 has the key of a large one. */
static void sessions(void)
{
    make((struct some){"r", 1, RUNNING "_limits=s/1_slot=1_blocks=1",
                       ":running:w1", 10, 0});
    eval("local g = '" G "' "
         "redis.call('HSET', g .. ':limits', 's', 'running=1 session=5') "
         "redis.call('ZADD', g .. ':slots:s/1', 1, 'r1') "
         "for i = 1, 1000 do"
         "    redis.call('HSET', g .. ':session_heads', 's/' .. i, '1 6 9 0')"
         "    redis.call('HSET', g .. ':session_values', 's/' .. i,"
         "               ('x'):rep(i == 1 and 2 ^ 20 or 9))"
         "    redis.call('ZADD', g .. ':session_ends', 6, 's/' .. i) "
         "end",
         NULL, NULL);
}

static void large_children(void)
{
    many_children();
    make((struct some){"c", 20, "QUEUED_0_-_-_NOW_0_0_parents=1_wait=1",
                       ":waiting", LARGEST, 0});
    eval("for i = 21, 1000 do"
         "    redis.call('ZREM', '" G ":children:a1', 'main/c' .. i) end "
         "redis.call('HSET', '" G ":settings', 'events', 1000)",
         NULL, NULL);
}

/* many_children when a has ended, and all are still to be told. */
static void many_endings(void)
{
    many_children();
    eval("local g = '" G "' redis.call('SREM', g .. ':running:w1', 'a1')"
         "redis.call('HSET', g .. ':state', 'a1',"
         "           'COMPLETED 5 t w1 1 1 1 kids=1')"
         "redis.call('ZADD', g .. ':finished', 9e12, 'a1')"
         "redis.call('ZADD', g .. ':endings', 1, 'a1')",
         NULL, NULL);
}

/* And when they are. */
static void told_endings(void)
{
    many_endings();
    eval("redis.call('DEL', '" G ":endings')"
         "for i = 1, 1000 do"
         "    redis.call('ZADD', '" G ":children:a1', 1, 'main/c' .. i)"
         "end",
         NULL, NULL);
}

#define WORKFLOW "_steps=9990_bytes=999999_life=7"

/* Workflow r1 with 9,990 steps. The first is the open call c, and 250 have
 * values of 1 KiB. It keeps 100 signals with long names. */
static void long_journal(void)
{
    make((struct some){"r", 1, RUNNING WORKFLOW "_named=100_kept=100",
                       ":running:w1", LARGEST, 0});
    eval("local j, lines = '" G ":journal:r1', '' for i = 0, 9989 do"
         "    local name = i == 0 and 'c' or 's' .. i"
         "    redis.call('HSET', j, i, '0 ' .. name, '=' .. name, i .. (i == 0"
         "        and ' call WAITING 1 1 0 0' or ' step COMPLETED 1 1 1 0'),"
         "        'v' .. i, string.rep('x', i < 250 and 1024 or 10)) "
         "end for i = 1, 100 do"
         "    lines = lines .. i .. ' 1 ' .. string.rep('n', 97) .. i .. '\\n'"
         "    redis.call('HSET', '" G
         ":step:r1', 'n' .. i, '{}', 'named', lines)"
         "end",
         NULL, NULL);
}

/* Task r1, whose stream is full of values of that many bytes. */
static void stream_fill(const char *bytes)
{
    make((struct some){"r", 1, RUNNING "_emitted=80000", ":running:w1", LARGEST,
                       0});
    eval("local key, size = '" G ":stream:r1', ARGV[1] + 100 "
         "local first = 80001 - math.floor(8388608 / size) "
         "for i = first, first + math.min(2000, 80000 - first) do"
         "    redis.call('HSET', key, i, string.rep('x', ARGV[1])) "
         "end redis.call('HSET', key, 'head', first .. ' 8388608')",
         bytes, NULL);
}

static void small_values(void)
{
    stream_fill("20");
}

static void failed_stream(void)
{
    small_values();
    eval("redis.call('HSET', '" G ":state', 'r1', "
         "'FAILED 1 - w1 1 1 2 emitted=80000') "
         "redis.call('DEL', '" G ":running:w1') "
         "redis.call('ZADD', '" G ":finished', 1e13, 'r1')",
         NULL, NULL);
}

static void large_values(void)
{
    stream_fill("65536");
}

#define DIGEST "1111111111111111111111111111111111111111"

static char piece[256 * KIB - 62];

/* Task r1 runs, and has a result of 40 pieces. */
static void large_result(void)
{
    char k[8];
    make((struct some){"r", 1, RUNNING, ":running:w1", 10, 0});
    memset(piece, '=', sizeof(piece) - 1);
    for (int i = 0; i < 40; i++) {
        snprintf(k, sizeof(k), "%d", i);
        CALL("put_piece", "r1", "5 t", "", DIGEST, k, "40", "9", "0", "f",
             piece);
    }
}

static void stopped_journal(void)
{
    long_journal();
    make((struct some){"r", 1, "STOPPED_5_t_w1_NOW_NOW_NOW" WORKFLOW,
                       ":finished", 10, 0});
}

/* Workflow q1, and 1,000 tasks that it has called. */
static void called(const char *record, int n_large)
{
    make(
        (struct some){"q", 1, "QUEUED_0_-_-_NOW_0_0_life=7", ":queued", 10, 0});
    make((struct some){"k", 1000, record, ":queued", 100, 0});
    make((struct some){"k", n_large, record, ":queued", LARGEST, 0});
    eval("for i = 1, 1000 do"
         "    redis.call('ZADD', '" G
         ":called:q1@7', -i + 1000, 'main/k' .. i .. ' 1') "
         "end redis.call('HSET', '" G ":settings', 'events', 1000)",
         NULL, NULL);
}

#define CALLED "QUEUED_0_-_-_NOW_0_0_caller=main/q1@7"

static void many_called(void)
{
    called(CALLED, 0);
}

static void large_called(void)
{
    called(CALLED "_parked=1", 20);
}

/* Ended tasks of every kind of weight, past their retention. */
static void old_tasks(void)
{
    make((struct some){"o", 50, COMPLETED, ":finished", LARGEST, 256 * KIB});
    make((struct some){"s", 100, COMPLETED, ":finished", 10, 10});
    eval("local g = '" G "' for i = 1, 50 do"
         "    redis.call('ZADD', g .. ':finished', 1e10 + i, 'o' .. i)"
         "    for _ = 1, 20 do redis.call('LPUSH', g .. ':run:o' .. i,"
         "        'FAILED 5 w1 1 1 {\"output\":\"' .. ('x'):rep(3000) .. '\"}')"
         "    end "
         "end",
         NULL, NULL);
}

/* Tasks that ended just now, and are pruned at once: their ids are kept. */
static void just_ended(void)
{
    make((struct some){"e", 250, COMPLETED, ":finished", 100, 0});
    eval("for i = 1, 250 do"
         "    redis.call('ZADD', '" G ":finished', 1e10, 'e' .. i) end",
         NULL, NULL);
}

static void ended_lately(void)
{
    just_ended();
    eval("local at = (redis.call('TIME')[1] - 60) .. '000'"
         "for i = 1, 250 do redis.call('HSET', '" G ":state', 'e' .. i,"
         "    ('COMPLETED 5 t w1 %s %s %s run=1'):format(at, at, at)) end",
         NULL, NULL);
}

static void unarchived(void)
{
    ended_lately();
    eval("redis.call('HSET', '" G ":settings', 'archive', '1')"
         "for i = 1, 250 do redis.call('ZADD', '" G
         ":unarchived', 1, 'e' .. i) end",
         NULL, NULL);
}

/* The first five are workflows, and a page ends among them. */
static void unarchived_steps(void)
{
    unarchived();
    eval(
        "local g = '" G "' "
        "for _, id in ipairs(redis.call('ZRANGE', g .. ':unarchived', 0, 4)) do"
        "    redis.call('HSET', g .. ':state', id,"
        "        redis.call('HGET', g .. ':state', id) .. ' steps=249')"
        "    for i = 0, 248 do redis.call('HSET', g .. ':journal:' .. id,"
        "        i, '0 s' .. i, '=s' .. i, i .. ' step COMPLETED 1 1 1 0',"
        "        'v' .. i, string.rep('x', 100)) end "
        "end",
        NULL, NULL);
}

/* As many ids as two hours keep in their first buckets. */
static void kept_ids(void)
{
    eval("local hour, all = math.floor(redis.call('TIME')[1] / 3600), {}"
         "for i = 1, 64 do"
         "    all[2 * i - 1], all[2 * i] = '123456789012345',"
         "                                 ('%012x'):format(i * 4242424242)"
         "end "
         "for h = hour - 1, hour do for i = 0, 4095 do"
         "    redis.call('ZADD', ('" G ":kept:%d:%03x'):format(h, i),"
         "               unpack(all)) end end "
         "redis.call('HSET', '" G ":settings', 'ids',"
         "           ('%d:3:262144 %d:3:262144'):format(hour - 1, hour))",
         NULL, NULL);
}

/* Two tasks that wait for 1,000 each, in other groups. */
static void far_parents(void)
{
    make((struct some){"c", 2, "QUEUED_0_-_-_NOW_0_0_parents=1000_wait=1000",
                       ":waiting", 100, 0});
    eval("for i = 1, 1000 do for k = 1, 2 do"
         "    redis.call('SADD', '" G
         ":parents:c' .. k, 'side/' .. k .. '.' .. i)"
         "end end",
         NULL, NULL);
}

/* 3,000 keys of 300 limits with a due task each, and 1,000 tasks that run. Later keys
 * wait longer, so each one enters the list of the oldest. Every third task also names a
 * second limit. */
static void many_keys(void)
{
    make((struct some){"r", 1000, RUNNING "_limits=l1/a+l2/b_slot=1",
                       ":running:w1", 10, 0});
    eval("local g = '" G "' for i = 1000, 3999 do"
         "    local name = 'l' .. math.floor(i / 10)"
         "    local line = name .. '/k' .. i .. (i % 3 == 0 and '+gpu' or '')"
         "    redis.call('HSET', g .. ':limits', name, 'running=1')"
         "    redis.call('ZADD', g .. ':lines', 0, line)"
         "    redis.call('ZADD', g .. ':line:' .. line, 9999 - i, 't' .. i)"
         "end",
         NULL, NULL);
}

/* many_keys with a task that has long waited for a worker. */
static void keys_lack_workers(void)
{
    many_keys();
    eval("redis.call('ZADD', '" G ":queued', 1, 'ready')", NULL, NULL);
}

/* many_keys when the reaper has taken so many steps. */
static void keys_counted(int steps)
{
    many_keys();
    for (int i = 0; i < steps; i++)
        call("sample", 0, NULL);
}

static void keys_half_counted(void)
{
    keys_counted(20);
}

static void keys_all_counted(void)
{
    keys_counted(30);
}

/* Earlier runs of large tasks. */
static void histories(void)
{
    make((struct some){"q", 20, "-", ":queued", LARGEST, 0});
    eval("for i = 1, 20 do redis.call('LPUSH', '" G ":run:q' .. i,"
         "    'FAILED 5 w1 1 1 {}') end",
         NULL, NULL);
}

/* w1 is lost, and what it held is large. */
static void lost_worker(void)
{
    make((struct some){"r", 20, RUNNING, ":running:w1", LARGEST, 0});
    make((struct some){"s", 130, ASSIGNED, ":assigned:w1", 10, 0});
    eval("redis.call('ZADD', '" G ":workers', 1, 'w1')", NULL, NULL);
}

static void too_late(void)
{
    make((struct some){"e", 20, "QUEUED_0_-_-_NOW_0_0_expire=5", ":queued",
                       LARGEST, 0});
    eval("for i = 1, 20 do redis.call('ZADD', '" G ":expiry', 5, 'e' .. i) end",
         NULL, NULL);
}

static void broadcast(void)
{
    make((struct some){"b", 1, "QUEUED_0_-_-_NOW_0_0_cast=1", ":broadcast",
                       LARGEST, 0});
    eval("for i = 1, 30 do redis.call('ZADD', '" G ":workers', 9e12, 'v' .. i)"
         " end",
         NULL, NULL);
}

static void places(void)
{
    make_places("1200");
}

static void messages(void)
{
    eval("for i = 1, 1000 do redis.call('ZADD', '" G ":messages', i,"
         "    'ended side c' .. i .. ' main/a COMPLETED') end",
         NULL, NULL);
}

/* 1,000 entries of 250 tasks each. */
static void events(void)
{
    eval("local ids = {} for i = 1, 250 do ids[i] = ('%026d'):format(i) end "
         "local tasks = 'QUEUED - 0 f ' .. table.concat(ids, ' ')"
         "redis.call('HSET', '" G ":settings', 'events', 1000)"
         "for i = 1, 1000 do redis.call('XADD', '" G ":events', '*', 'verb',"
         "    'queue_task', 'n', 250, 'tasks', tasks) end",
         NULL, NULL);
}

/* Each worker has 32 functions, and has had the error. */
static void failing_fleet(void)
{
    eval("local names = (' a_function_with_a_long_name'):rep(31) "
         "for i = 1, 5000 do local w = 'worker' .. i "
         "    redis.call('ZADD', '" G ":workers', 9e12, w)"
         "    redis.call('HSET', '" G ":offers', w, names .. i .. ' f ')"
         "    redis.call('ZADD', '" G
         ":failing', 9e12, 'f 0123456789ab ' .. w) end",
         NULL, NULL);
}

static void samples(void)
{
    eval("for i = 1, 720 do redis.call('LPUSH', '" G ":history:month',"
         "    i .. (' 1795472718425'):rep(50)) end",
         NULL, NULL);
}

static void measures(void)
{
    eval("for f = 1, 200 do for _, k in ipairs({'q', 'C', 'F', 'T', 'S'}) do"
         "    for i = 1, 19 do redis.call('HSET', '" G ":measures',"
         "        k .. i .. ' function-' .. f, 1795472718) end "
         "end end",
         NULL, NULL);
}

static void quarantine(void)
{
    eval("for i = 1, 30 do redis.call('HSET', '" G ":quarantine', i,"
         "    '{\"at\":1,\"why\":\"x\",\"was\":\"' .. ('x'):rep(1048576) .. "
         "'\"}')"
         " end",
         NULL, NULL);
}

/* Workers whose records are as large as they get. */
static void fleet(void)
{
    eval("for i = 1, 1000 do"
         "    redis.call('HSET', '{stint}:workers', 'w' .. i,"
         "               '{\"host\":\"' .. ('x'):rep(10000) .. '\"}')"
         "    redis.call('ZADD', '{stint}:leases', 9e12, 'w' .. i)"
         "    redis.call('ZADD', '{stint}:groups', i, 'g' .. i)"
         "end",
         NULL, NULL);
}

/* 99 functions are held, with a task each. */
static void breakers(void)
{
    eval("redis.call('HSET', '" G
         ":settings', 'breaker', 1000, 'window', 60000)"
         "for i = 1, 99 do"
         "    redis.call('HSET', '" G ":breakers', 'b' .. i, 'open 5 5 0 aa x')"
         "    redis.call('ZADD', '" G ":levels', 0, '0:b' .. i)"
         "    redis.call('ZADD', '" G ":queued:0:b' .. i, 5, 'b' .. i) end",
         NULL, NULL);
}

/* 1,000 keys of a limit, with a task each; all could pass. */
static void lines(void)
{
    eval("for i = 1, 1000 do local name = 'api/' .. i "
         "    redis.call('HSET', '" G ":task', 'l' .. i, 'f {}')"
         "    redis.call('HSET', '" G ":state', 'l' .. i,"
         "        'QUEUED 0 - - 5 0 0 limits=' .. name)"
         "    redis.call('ZADD', '" G ":line:' .. name, 5, 'l' .. i)"
         "    redis.call('ZADD', '" G ":lines', 0, name)"
         "    redis.call('ZADD', '" G ":gates', 5, '=' .. name)"
         "    redis.call('HSET', '" G ":limits', name, 'running=1') end",
         NULL, NULL);
}

/* Tasks k1 to k250 have the slots of a key each, for which another task waits. */
static void keyed(const char *record, const char *set)
{
    eval("local g = '" G "' "
         "redis.call('HSET', g .. ':limits', 'api', 'running=1 rate=9 per=999')"
         "for i = 1, 250 do local id, name = 'k' .. i, 'api/' .. i "
         "    redis.call('HSET', g .. ':task', id, 'f {}', 'l' .. i, 'f {}')"
         "    redis.call('HSET', g .. ':state',"
         "        id, ARGV[1] .. ' retry=1 slot=5 limits=' .. name,"
         "        'l' .. i, 'QUEUED 0 - - 5 0 0 limits=' .. name)"
         "    redis.call('ZADD', g .. ':slots:' .. name, 0, id)"
         "    redis.call('ZADD', g .. ':line:' .. name, 5, 'l' .. i)"
         "    redis.call('ZADD', g .. ':turns:' .. name, 5, name)"
         "    if ARGV[2] then redis.call('SADD', g .. ARGV[2], id)"
         "    else redis.call('ZADD', g .. ':queued', 5, id) end "
         "end",
         record, set);
}

static void keyed_queued(void)
{
    keyed("QUEUED 0 - - 5 0 0", NULL);
}

static void keyed_late(void)
{
    keyed("QUEUED 0 - - 5 0 0 expire=5", NULL);
    eval("for i = 1, 250 do redis.call('ZADD', '" G
         ":expiry', 5, 'k' .. i) end",
         NULL, NULL);
}

static void keyed_assigned(void)
{
    keyed("ASSIGNED 5 t w1 5 0 0", ":assigned:w1");
}

static void keyed_running(void)
{
    keyed("RUNNING 5 t w1 5 5 0", ":running:w1");
}

static char tickets[16 * CHUNK_NAMES_MAX];

static void joined(void)
{
    int n = snprintf(tickets, sizeof(tickets), "0|");
    for (int i = 1; i <= CHUNK_NAMES_MAX; i++)
        n += snprintf(tickets + n, sizeof(tickets) - n, " b%d=open,7", i);
}

/* Closed batches b1 to b250 with one running member each; b0 has 512 parts. */
static void batches(void)
{
    eval("for i = 0, 250 do "
         "    redis.call('HSET', '" G ":task', 'm' .. i, 'f {}')"
         "    redis.call('HSET', '" G ":state', 'm' .. i,"
         "        'RUNNING 5 t w1 5 5 0 batch=b' .. i)"
         "    redis.call('HSET', '" G ":batched', 'b' .. i,"
         "        '7 1 1 1 0 0 0 0 0 0 0 0 0 0')"
         "    redis.call('ZADD', '" G ":batches', 5, 'b' .. i)"
         "    redis.call('HSET', '" G ":batch:b' .. i, 'life', 7,"
         "        'closed', 'COMPLETED', '/main', '1 busy 0') end "
         "for i = 1, 511 do "
         "    redis.call('HSET', '" G ":batch:b0', '/g' .. i, '0 good 0') end",
         NULL, NULL);
}

static void in_parts(void)
{
    eval("redis.call('SET', '" G ":parts', 2)", NULL, NULL);
}

static void unique_queued(void)
{
    make((struct some){"u", 250, "-", ":queued", 100, 0});
    eval("for i = 1, 250 do"
         "    redis.call('HSET', '" G ":unique', 'k' .. i, 'u' .. i)"
         "    redis.call('HSET', '" G ":state', 'u' .. i,"
         "        'QUEUED 0 - - 5 0 0 begin=5 unique=k' .. i) end",
         NULL, NULL);
}

static void ended_child(void)
{
    make((struct some){"k", 1, FAILED "_parents=1000", ":finished", 100, 0});
}

static void many_failed(void)
{
    make((struct some){"f", 1000, FAILED, ":finished", 100, 0});
    eval("redis.call('HSET', '" G ":ended', 'FAILED', 1000)", NULL, NULL);
}

static char parent_rules[1000 * sizeof("after=main/p1000")];

static void name_parents(void)
{
    size_t n = 0;
    for (int i = 1; i <= 1000; i++)
        n += (size_t)snprintf(parent_rules + n, sizeof(parent_rules) - n,
                              "%safter=main/p%d", i > 1 ? " " : "", i);
}

/* One call, on what was made before. Behind its arguments may come ids ID1, ID2…,
 * each followed by others. A $ in these is the number of the id. */
struct one {
    const char *verb, *what;
    int is_known;
    struct some has;
    void (*prepare)(void);
    const char *args[10];
    const char *id;
    int n;
    const char *each[5];
};

#define SCHEDULE  "QUEUED_0_-_-_NOW_0_0_repeats=0"
#define FIVE_RUNS "C1200C1300C1400F900C1100"

static char new_places[32 * KIB];

static void schedules_index(void)
{
    eval("for i = 1, 100 do redis.call('ZADD', '" G
         ":schedules', 1, 'q' .. i) end",
         NULL, NULL);
}

static void owner_places(void)
{
    for (int round = 0; round < 2; round++) {
        for (int i = 0, at = 0; i < 1000; i++)
            at += snprintf(new_places + at, 32, "nightly-report-%d/g%d ", i,
                           round);
        if (round == 0)
            CALL("fleet_owner", "begin", "o", "a", "", "", new_places);
    }
}

static const struct one ones[] = {
    {"queue_task", "one of 1 MiB", KNOWN,
     .args = {"0", "a", "f", "+0", "", "", largest}},
    {"queue_task", "250", .args = {"0"}, .id = "a", .n = 250,
     .each = {"f", "+0", "", "retry=1", "{\"args\":[1,2,3]}"}},
    {"queue_child_tasks", "250", KNOWN,
     .has = {"r", 1, RUNNING WORKFLOW "_values=5", ":running:w1", 100, 0},
     .args = {"0"}, .id = "a", .n = 250,
     .each = {"f", "+0", "", "caller=main/r1@7.1", "{}"}},
    {"queue_task", "unique ones, to a group in parts", .prepare = in_parts,
     .args = {"0 2"}, .id = "a", .n = CHUNK_TIED_MAX,
     .each = {"f", "+0", "",
              "unique=f24600f458f114d30401e2bc471965d3de3384b9@$", "{}"}},
    {"queue_task", "unique ones that replace others", .prepare = unique_queued,
     .args = {"0"}, .id = "a", .n = CHUNK_TIED_MAX,
     .each = {"f", "+5", "", "unique=k$ dup=2", "{}"}},
    {"queue_task", "the child of 1,000 new tasks", .prepare = name_parents,
     .has = {"p", 1000, "-", ":queued", 100, 0},
     .args = {"0", "k", "f", "+0", "", parent_rules, "{}"}},
    {"queue_task", "the child of 1,000 that run", .prepare = name_parents,
     .has = {"p", 1000, RUNNING, ":running:w1", 100, 0},
     .args = {"0", "k", "f", "+0", "", parent_rules, "{}"}},
    {"queue_task", "children of a new task each",
     .has = {"p", 250, "-", ":queued", 100, 0}, .args = {"0"}, .id = "a",
     .n = CHUNK_TIED_MAX, .each = {"f", "+0", "", "after=main/p$", "{}"}},
    {"requeue_task", "the child of 1,000", .prepare = ended_child,
     .has = {"p", 1000, "-", ":queued", 100, 0},
     .args = {"k1", "0", "7", "all"}, .id = "main/p", .n = 1000},
    {"patch_waits", "1,000", .prepare = lacked_patches},
    {"load_session", "of 1 MiB", .prepare = sessions,
     .args = {"r1", "5 t", "s"}},
    {"session", "of 1 MiB", .prepare = sessions, .args = {"s/1"}},
    {"show_session", "of 1 MiB", .prepare = sessions, .args = {"s/1"}},
    {"delete_session", "of 1 MiB", .prepare = sessions, .args = {"s/1"}},
    {"seal_session", "in place of 1 MiB", .prepare = sessions,
     .args = {"s/1", "1", "{\"sealed\":\"1.A\"}"}},
    {"sessions", "1,000", .prepare = sessions, .args = {"0"}},
    {"prune", "1,000 sessions", .prepare = sessions, .args = {"250", "9"}},
    {"waiters", "1,000", .prepare = many_children, .args = {"a1", ""}},
    {"queue_task", "250, where ids are kept", .prepare = kept_ids,
     .args = {"0"}, .id = "a", .n = 250,
     .each = {"f", "+0", "", "", "{\"args\":[1,2,3]}"}},
    {"queue_task", "250 of a limit", .args = {"0"}, .id = "a", .n = 250,
     .each = {"f", "+0", "", "limit=api", "{\"args\":[1,2,3]}"}},
    {"queue_task", "keys of a limit", .prepare = keyed_queued, .args = {"0"},
     .id = "a", .n = CHUNK_NAMES_MAX,
     .each = {"f", "+0", "", "limit=api/a$", "{}"}},
    {"queue_task", "keys of three limits", .prepare = keyed_queued,
     .args = {"0"}, .id = "a", .n = CHUNK_NAMES_MAX / 3,
     .each = {"f", "+0", "", "limit=api/a$ limit=api/b$ limit=api/c$", "{}"}},
    {"queue_task", "a batch each", .prepare = joined, .args = {tickets},
     .id = "a", .n = CHUNK_NAMES_MAX,
     .each = {"f", "+0", "", "batch=b$", "{}"}},
    {"queue_task", "behind a batch each", .prepare = joined, .args = {tickets},
     .id = "a", .n = CHUNK_NAMES_MAX,
     .each = {"f", "+0", "", "behind=b$", "{}"}},
    {"assign", "250 keys of a limit", .prepare = keyed_queued,
     .args = {"w1", "token", "250", "0", "f"}},
    {"start", "keys of a limit", .prepare = keyed_assigned, .args = {"w1"},
     .id = "k", .n = CHUNK_NAMES_MAX, .each = {"5 t @f"}},
    {"report", "keys of a limit", .prepare = keyed_running, .args = {"w1"},
     .id = "k", .n = CHUNK_NAMES_MAX, .each = {"5 t", "COMPLETED @f", ""}},
    {"report", "tries with keys of a limit", .prepare = keyed_running,
     .args = {"w1"}, .id = "k", .n = CHUNK_NAMES_MAX,
     .each = {"5 t", "FAILED @f", ""}},
    {"release", "keys of a limit", .prepare = keyed_running, .args = {"w1"},
     .id = "k", .n = CHUNK_NAMES_MAX, .each = {"5 t"}},
    {"expire", "keys of a limit", .prepare = keyed_late, .args = {"150"}},
    {"recover", "keys of a limit", .prepare = keyed_running,
     .args = {"150", "0", "w1", ""}},
    {"report", "250 that clients wait for",
     .has = {"r", 250, RUNNING "_watch=77", ":running:w1", 10, 0},
     .args = {"w1"}, .id = "r", .n = 250, .each = {"5 t", "COMPLETED @f", ""}},
    {"assign", "while 1,000 keys of a limit could go on", .prepare = lines,
     .args = {"w1", "token", "250", "0", "f"}},
    {"join_batch", "250 new ones", .args = {"main", "0"}, .id = "batch=b",
     .n = 250},
    {"change_batch", "of 512 parts", .prepare = batches,
     .args = {"b0", "close"}},
    {"batches", "a list", .prepare = batches},
    {"prune", "250 batches", .prepare = batches, .args = {"250", "9"}},
    {"report", "the last members of 150 batches", .prepare = batches,
     .args = {"w1"}, .id = "m", .n = 150, .each = {"5 t", "COMPLETED", ""}},
    {"fsck_batches", "250 members", .prepare = batches,
     .args = {"members", "0"}},
    {"repair_batch", "that ends", .prepare = batches, .args = {"b1", "0", "1"}},
    {"set_limit", "of 1,000 keys", .prepare = lines,
     .args = {"api", "running", "2"}},
    {"limits", "a page of 1,000", .prepare = lines, .args = {"0"}},
    {"assign", "tasks of 1 MiB", .has = {"q", 20, "-", ":queued", LARGEST, 0},
     .args = {"w1", "token", "250", "0", "f"}},
    {"assign", "250 to collect", .has = {"q", 500, "-", ":queued", 100, 0},
     .args = {"w1", "token", "250 so 0", "0", "f"}},
    {"assign", "to collect, behind 5,000 others",
     .has = {"q", 5000, "-", ":queued", 100, 0},
     .args = {"w1", "token", "250 so 0", "0", "g"}},
    {"assign", "to collect, behind others of 1 MiB",
     .has = {"q", 20, "-", ":queued", LARGEST, 0},
     .args = {"w1", "token", "250 so 0", "0", "g"}},
    {"assign", "250", .has = {"q", 250, "-", ":queued", 100, 0},
     .args = {"w1", "token", "250", "0", "f"}},
    {"assign", "tasks of 1 MiB, of functions it does not know",
     .has = {"q", 20, "-", ":queued", LARGEST, 0},
     .args = {"w1", "token", "250", "0", "g"}},
    {"assign", "250, for a worker with the most functions",
     .has = {"q", 250, "-", ":queued", 100, 0},
     .args = {"w1", "token", "250", "0", "f"}, .id = "f",
     .n = FUNCTION_NAMES_MAX},
    {"declare_functions", "with all options",
     .args = {"w0 0", "f",
              "retry=5 delay=1 ttl=1 limit=a limit=b/c unique= hold=1"}},
    {"declare_limits", "one",
     .args = {"w0 0", "llm", "group * rate 100 per 60000"}},
    {"limit_home", "one", .args = {"llm", "main"}},
    {"offer", "the most functions", .args = {"w1", "7"}, .id = "f",
     .n = FUNCTIONS_MAX},
    {"offer_modules", "the most functions", .args = {"w1"}, .id = "f=m",
     .n = FUNCTIONS_MAX},
    {"stand_back", "among 5,000 workers", .prepare = failing_fleet,
     .args = {"w1", "f", "0123456789ab", "9000"}},
    {"set_stand_back", "off", .args = {"0"}},
    {"close_offer", "among 5,000",
     .has = {"r", 5000, RUNNING, ":running:w1", 10, 0}, .args = {"w1", "7"}},
    {"start", "20 of 1 MiB",
     .has = {"r", 20, ASSIGNED, ":assigned:w1", LARGEST, 0}, .args = {"w1"},
     .id = "r", .n = 20, .each = {"5 t @f"}},
    {"start", "250", .has = {"r", 250, ASSIGNED, ":assigned:w1", 10, 0},
     .args = {"w1"}, .id = "r", .n = 250, .each = {"5 t @f"}},
    {"progress", "8 outputs of 64 KiB",
     .has = {"r", 8, RUNNING, ":running:w1", LARGEST, 0}, .args = {"w1"},
     .id = "r", .n = 8, .each = {"5 t", kib64}},
    {"report", "3 results of 256 KiB, of tasks of 1 MiB",
     .has = {"r", 3, RUNNING "_retry=1", ":running:w1", LARGEST, 0},
     .args = {"w1"}, .id = "r", .n = 3,
     .each = {"5 t", "COMPLETED @f", kib256}},
    {"report", "8 tries of 64 KiB, of tasks of 1 MiB",
     .has = {"r", 8, RUNNING "_retry=1", ":running:w1", LARGEST, 0},
     .args = {"w1"}, .id = "r", .n = 8, .each = {"5 t", "FAILED @f", kib64}},
    {"report", "250",
     .has = {"r", 250, RUNNING "_retry=1", ":running:w1", 10, 0},
     .args = {"w1"}, .id = "r", .n = 250, .each = {"5 t", "COMPLETED @f", ""}},
    {"report", "250, and old ones are pruned", .prepare = just_ended,
     .has = {"r", 250, RUNNING, ":running:w1", 10, 0}, .args = {"w1"},
     .id = "r", .n = 250, .each = {"5 t", "COMPLETED @f", ""}},
    {"report", "250 failures that a breaker counts", .prepare = breakers,
     .has = {"r", 250, RUNNING, ":running:w1", 10, 0}, .args = {"w1"},
     .id = "r", .n = 250, .each = {"5 t", "FAILED #aa @f", ""}},
    {"assign", "beside 99 open breakers", .prepare = breakers,
     .args = {"w1", "token", "250", "0", "f"}},
    {"breakers", "99", .prepare = breakers},
    {"close_breaker", "one of 99", .prepare = breakers, .args = {"b1"}},
    {"set_breaker", "99 close", .prepare = breakers, .args = {"0", "0"}},
    {"report", "a parent of 1,000", .prepare = many_children,
     .args = {"w1", "a1", "5 t", "COMPLETED @f", ""}},
    {"report", "a parent of 20 of 1 MiB", .prepare = large_children,
     .args = {"w1", "a1", "5 t", "COMPLETED @f", ""}},
    {"report", "100 that continue",
     .has = {"r", 100, RUNNING, ":running:w1", 10, 0}, .args = {"w1"},
     .id = "r", .n = 100, .each = {"5 t", "CONTINUED !5", "1:7"}},
    {"save_state", "64 KiB",
     .has = {"r", 1, RUNNING, ":running:w1", LARGEST, 0},
     .args = {"r1", "5 t", "1", kib64}},
    {"complete_step", "256 KiB as step 9,991", .prepare = long_journal,
     .args = {"r1", "5 t", "x", "1", kib256}},
    {"fail_step", "step 9,991", .prepare = long_journal,
     .args = {"r1", "5 t", "x", "1", kib64}},
    {"sleep_step", "step 9,991", .prepare = long_journal,
     .args = {"r1", "5 t", "x", "+5", ""}},
    {"take_slots", "four limits", .prepare = long_journal,
     .args = {"r1", "5 t", "x", "limit=a limit=b limit=c limit=d"}},
    {"give_slots", "a hold", .prepare = long_journal,
     .args = {"r1", "5 t", "x", "spent=a:5 hold=a:100"}},
    {"await_signal", "100 others are kept", .prepare = long_journal,
     .args = {"r1", "5 t", "x", "", ""}},
    {"open_call", "step 9,991", .prepare = long_journal,
     .args = {"r1", "5 t", "x", "", kib64}},
    {"store_part", "250 children", .prepare = long_journal,
     .args = {"r1", "5 t", "c#ids0", "", kib256}, .id = "main/q", .n = 250},
    {"await_children", "250 without records",
     .has = {"q", 250, "-", ":queued", 100, 0}, .prepare = long_journal,
     .args = {"r1", "5 t", "c", "", ""}, .id = "main/q", .n = 250},
    {"await_children", "250 of another group", .prepare = long_journal,
     .args = {"r1", "5 t", "c", "", ""}, .id = "other/q", .n = 250},
    {"load_steps", "250 of 1 KiB", .prepare = long_journal,
     .args = {"r1", "5 t", "0"}},
    {"requeue_task", "from step 2 of 9,990", .prepare = stopped_journal,
     .args = {"r1", "=s2"}},
    {"stop_task", "with 1,000 called tasks", .prepare = many_called,
     .args = {"q1"}},
    {"delete_task", "with 1,000 called tasks", .prepare = many_called,
     .args = {"q1"}},
    {"stop_task", "with parked called tasks of 1 MiB", .prepare = large_called,
     .args = {"q1"}},
    {"emit", "64 KiB in place of small values", .prepare = small_values,
     .args = {"r1", "5 t", "1", "1", kib64}},
    {"read_stream", "values of 64 KiB", .prepare = large_values,
     .args = {"r1", "0"}},
    {"watch_stream", "250 values", .prepare = small_values,
     .args = {"r1", "0", "77"}},
    {"follow", "values of 64 KiB", .prepare = large_values,
     .args = {"r1", "0", "77"}},
    {"put_piece", "in place of a large result", .prepare = large_result,
     .args = {"r1", "5 t", "", DIGEST, "0", "2", "9", "0", "f", piece}},
    {"get_piece", "of 256 KiB", .prepare = large_result,
     .args = {"r1", "", DIGEST, "1"}},
    {"piece", "of 256 KiB", .prepare = large_result,
     .args = {"r1", "", DIGEST, "1"}},
    {"large_values", "of one function", .prepare = large_result},
    {"report", "that drops a large result", .prepare = large_result,
     .args = {"w1", "r1", "5 t", "COMPLETED @f", ""}},
    {"load_state", "of a task of 1 MiB",
     .has = {"r", 1, RUNNING, ":running:w1", LARGEST, 0},
     .args = {"r1", "5 t"}},
    {"watch", "100", .has = {"r", 100, RUNNING, ":running:w1", 10, 0},
     .args = {"77", "change"}, .id = "r", .n = 100},
    {"signal_task", "64 KiB for 1 MiB",
     .has = {"q", 1, "-", ":queued", LARGEST, 0}, .args = {"q1", "key", kib64}},
    {"release", "20 of 1 MiB",
     .has = {"r", 20, ASSIGNED, ":assigned:w1", LARGEST, 0}, .args = {"w1"},
     .id = "r", .n = 20, .each = {"5 t"}},
    {"release", "250", .has = {"r", 250, ASSIGNED, ":assigned:w1", 10, 0},
     .args = {"w1"}, .id = "r", .n = 250, .each = {"5 t"}},
    {"heartbeat", "20 tasks of 1 MiB, none of which it holds",
     .has = {"r", 20, RUNNING, ":running:w1", LARGEST, 0},
     .args = {"w1", "5000", "1"}},
    {"heartbeat", "900 tasks in its list",
     .has = {"r", 900, RUNNING, ":running:w1", 10, 0},
     .args = {"w1", "5000", "1"}, .id = "r", .n = 900, .each = {"5 t"}},
    {"recover", "150 tasks, 20 of 1 MiB", .prepare = lost_worker,
     .args = {"150", "0"}},
    {"expire", "20 tasks of 1 MiB", .prepare = too_late, .args = {"150"}},
    {"fire", "1 MiB to 30 workers", .prepare = broadcast, .args = {"10"}},
    {"settle", "1,000 children", .prepare = many_endings, .args = {"100"}},
    {"rewind", "many places", .prepare = places,
     .args = {"150", "5000", "1", "0"}},
    {"prune", "150 tasks, 50 of 1 MiB with results", .prepare = old_tasks,
     .args = {"150", "10"}},
    {"prune", "250, whose ids are kept", .prepare = just_ended,
     .args = {"250", "1000000"}},
    {"awaited", "2,000 by two tasks", .prepare = far_parents, .args = {"0"}},
    {"find_tasks", "among 1,000", .has = {"q", 1000, "-", ":queued", 100, 0},
     .args = {"", "4", "parts", "main", "function", "f"}},
    {"change_tasks", "deletes of 1,000",
     .has = {"q", 1000, "-", ":queued", 100, 0},
     .args = {"", "8", "action", "delete", "token", "7", "parts", "main",
              "from", "0"}},
    {"requeue_tasks", "of 200",
     .has = {"c", 200, COMPLETED, ":finished", 100, 0},
     .args = {"", "8", "action", "requeue", "token", "7", "parts", "main",
              "status", "COMPLETED"}},
    {"stop_task", "the parent of 1,000", .prepare = many_children,
     .args = {"a1"}},
    {"stop_task", "the child of 1,000", .prepare = make_parents,
     .args = {"k1"}},
    {"requeue_task", "1 MiB with a result of 256 KiB",
     .has = {"c", 1, COMPLETED, ":finished", LARGEST, 256 * KIB},
     .args = {"c1", "1", "5"}},
    {"enable_task", "1 MiB",
     .has = {"h", 1, "QUEUED_0_-_-_NOW_0_0_disabled=1", ":held", LARGEST, 0},
     .args = {"h1"}},
    {"disable_task", "1 MiB", .has = {"q", 1, "-", ":queued", LARGEST, 0},
     .args = {"q1"}},
    {"delete_task", "the parent of 1,000", .prepare = told_endings,
     .args = {"a1"}},
    {"delete_task", "the child of 1,000", .prepare = make_parents,
     .args = {"k1"}},
    {"set_priority", "1 MiB", .has = {"q", 1, "-", ":queued", LARGEST, 0},
     .args = {"q1", "5"}},
    {"edit_task", "1 MiB", .has = {"q", 1, "-", ":queued", LARGEST, 0},
     .args = {"q1"}},
    {"queue_task", "declared for 1 MiB",
     .has = {"q", 1, "-", ":queued", LARGEST, 0},
     .args = {"0", "q1", "f", "+0", "", "declare=+0", "{}"}},
    {"run_now", "1 MiB", .has = {"q", 1, "-", ":queued", LARGEST, 0},
     .args = {"q1"}},
    {"resume_task", "1 MiB",
     .has = {"s", 1, "STOPPED_5_-_-_1_1_1_repeats=0_begin=1", ":finished",
             LARGEST, 0},
     .args = {"s1"}},
    {"stop_run", "1 MiB",
     .has = {"r", 1, RUNNING "_repeats=0", ":running:w1", LARGEST, 0},
     .args = {"r1"}},
    {"relay_outbox", "no relay", .args = {"d1", "p1", "hold"}},
    {"change_outbox", "no relay", .args = {"wake"}},
    {"outboxes", "no relay", .args = {NULL}},
    {"absorber", "no task", .args = {"q1"}},
    {"retire_schedule", "1 MiB",
     .has = {"q", 1, SCHEDULE "_owner=o", ":queued", LARGEST, 0},
     .args = {"q1", "o", "1.a", "other", "0"}},
    {"schedules", "of an older version",
     .has = {"q", 1000, SCHEDULE, ":queued", 10, 0}, .prepare = schedules_index,
     .args = {"I", "0"}},
    {"schedules", "a search among 1,000 of them",
     .has = {"q", 1000, SCHEDULE, ":queued", 10, 0}, .args = {"", "0"}},
    {"schedules", "a search among other tasks",
     .has = {"q", 1000, COMPLETED, ":finished", 10, 0}, .args = {"", "0"}},
    {"schedules", "what a search has found, 1 MiB each",
     .has = {"q", 5, SCHEDULE, ":queued", LARGEST, 0},
     .args = {"S0 q1 q2 q3 q4 q5", "0"}},
    {"schedules", "with 20 runs each",
     .has = {"q", 100,
             SCHEDULE "_recent=" FIVE_RUNS FIVE_RUNS FIVE_RUNS FIVE_RUNS,
             ":queued", 10, 0},
     .prepare = schedules_index, .args = {"I", "0"}},
    {"schedules", "1 MiB each",
     .has = {"q", 5, SCHEDULE, ":queued", LARGEST, 0},
     .prepare = schedules_index, .args = {"I", "0"}},
    {"fleet_owner", "1,000 places for 1,000 others", .prepare = owner_places,
     .args = {"begin", "o", "b", "", "", new_places}},
    {"pause_group", "many places", .prepare = places},
    {"resume_group", "many places", .prepare = places},
    {"deliver", "the end of a parent of 1 MiB", .prepare = make_parents,
     .args = {"ended", "k1", "main/p1", "COMPLETED"}},
    {"messages", "1,000, 100 a call", .prepare = messages, .args = {"100"}},
    {"stats", "many places", .prepare = places},
    {"measures", "200 functions", .prepare = measures, .args = {"0", "1000"}},
    {"sample", "many places", .prepare = places},
    {"sample", "3,000 keys", .prepare = many_keys},
    {"sample", "3,000 keys, a later step", .prepare = keys_half_counted},
    {"stats", "3,000 keys", .prepare = many_keys, .args = {"breakers"}},
    {"stats", "3,000 keys, their demand", .prepare = keys_lack_workers,
     .args = {"breakers"}},
    {"stats", "3,000 keys, counted", .prepare = keys_all_counted},
    {"limits", "3,000 keys", .prepare = many_keys, .args = {"0"}},
    {"backlog", "3,000 keys", .prepare = many_keys},
    {"backlog", "3,000 keys, counted", .prepare = keys_all_counted},
    {"backlog", "many places", .prepare = places},
    {"backlog", "99 open breakers", .prepare = breakers},
    {"backlog", "a flood of 64 KiB each",
     .has = {"q", 201, "-", ":queued", 64 * KIB, 0}},
    {"kinds", "many places", .prepare = places, .args = {"", "20000"}},
    {"kinds", "the statuses of 1,000 ended tasks", .prepare = many_failed,
     .args = {"", "100000", "status"}},
    {"kinds", "1,000 records",
     .has = {"q", 1000,
             "QUEUED_0_-_-_1_0_0_begin=1_retry=5_delay=1000_ttl=5000",
             ":queued", 100, 0},
     .args = {"", "20000"}},

    {"history", "720 samples", .prepare = samples, .args = {"month", "720"}},
    {"family", "20 of 1 MiB", .has = {"q", 20, "-", ":queued", LARGEST, 0},
     .args = {"2001"}, .id = "q", .n = 20},
    {"family", "a parent of 1,000", .prepare = many_endings,
     .args = {"2001", "a1"}},
    {"wake", "many places", .prepare = places, .args = {"-"}},
    {"fsck_keys", "20 histories of tasks of 1 MiB", .prepare = histories,
     .id = ":run:q", .n = 20},
    {"repair", "250 tasks that are nowhere",
     .has = {"q", 250, "QUEUED_0_-_-_NOW_0_0_retry=1", ":none", 100, 0},
     .args = {"1", "0", "500"}},
    {"repair_keys", "20 histories of tasks of 1 MiB", .prepare = histories,
     .id = ":run:q", .n = 20},
    {"repair_parents", "1,000 of them", .prepare = make_parents, .args = {"k1"},
     .id = "main/p", .n = 1000},
    {"quarantine", "30 entries of 1 MiB", .prepare = quarantine,
     .args = {"0", "100"}},
    {"parts", "a look", .prepare = places},
    {"add", "as many values as it takes", .args = {many_values}},
    {"add", "a body of 256 KiB", .args = {"{\"function\":\"f\"}", kib256}},
    {"queue", "250 that are alike", .args = {"{}"}, .id = "", .n = 250,
     .each = {"{\"function\":\"f\"}", "", "{\"args\":[$]}", ""}},
    {"queue_children", "250", KNOWN,
     .has = {"r", 1, RUNNING WORKFLOW "_values=5", ":running:w1", 100, 0},
     .args = {"{}"}, .id = "", .n = 250,
     .each = {"{\"function\":\"f\",\"caller\":\"main/r1@7.1\"}", "", "{}", ""}},
    {"queue", "250 with limits", .args = {"{}"}, .id = "", .n = 250,
     .each = {"{\"function\":\"f\",\"limits\":[\"a/$\"]}", "", "{}", ""}},
    {"queue", "250 children", .has = {"p", 250, "-", ":queued", 100, 0},
     .args = {"{}"}, .id = "", .n = 250,
     .each = {"{\"function\":\"f\",\"depends_on\":[\"p$\"]}", "", "{}", ""}},
    {"queue", "250 unique ones, to a group in parts", .prepare = in_parts,
     .args = {"{}"}, .id = "", .n = 250,
     .each = {"{\"function\":\"f\",\"unique\":true}", "", "{}",
              "f24600f458f114d30401e2bc471965d3de3384b9"}},
    {"result", "an outcome of 256 KiB",
     .has = {"f", 1, FAILED, ":finished", LARGEST, 256 * KIB},
     .args = {"f1", "4711"}},
    {"show", "a task of 500 KiB", .has = {"q", 1, "-", ":queued", 500 * KIB, 0},
     .args = {"q1"}},
    {"show", "with its runs",
     .has = {"f", 1, FAILED, ":finished", 100, 256 * KIB},
     .args = {"f1", "runs"}},
    {"show_limits", "a page of 1,000", .prepare = lines},
    {"counts", "many places", .prepare = places},
    {"find", "250 failed tasks",
     .has = {"f", 250, FAILED, ":finished", 100, 100}, .args = {"{}"}},
    {"find", "a text in 250 of 1 KiB",
     .has = {"f", 250, FAILED, ":finished", KIB, KIB},
     .args = {"{\"text\":\"x\"}"}},
    {"find", "a text in 20 of 60 KiB",
     .has = {"q", 20, "-", ":queued", 60 * KIB, 0},
     .args = {"{\"text\":\"x\"}"}},
    {"find", "20 of 1 MiB", .has = {"q", 20, "-", ":queued", LARGEST, 0},
     .args = {"{}"}},
    {"find", "many places", .prepare = places, .args = {"{}"}},
    {"find", "250 failed tasks in the short form",
     .has = {"f", 250, FAILED, ":finished", 100, 100},
     .args = {"{\"short\":true}"}},
    {"workers", "1,000 workers", .prepare = fleet},
    {"act", "requeueing 250", .has = {"f", 250, FAILED, ":finished", 100, 100},
     .args = {ACT("requeue", "FAILED")}},
    {"act", "stopping 250", .has = {"q", 250, "-", ":queued", 100, 0},
     .args = {ACT("stop", "QUEUED")}},
    {"act", "stopping 20 of 1 MiB",
     .has = {"q", 20, "-", ":queued", LARGEST, 0},
     .args = {ACT("stop", "QUEUED")}},
    {"act", "deleting 1,000 parents", .prepare = make_parents,
     .args = {ACT("delete", "QUEUED")}},
    {"act", "requeueing one of 1 MiB",
     .has = {"f", 1, FAILED, ":finished", LARGEST, 256 * KIB},
     .args = {"{\"action\":\"requeue\",\"id\":\"f1\"}"}},
    {"explain", "1,000 workers", .has = {"q", 1, "-", ":queued", 100, 0},
     .prepare = fleet, .args = {"q1"}},
    {"explain", "an outcome of 256 KiB",
     .has = {"f", 1, FAILED, ":finished", 500 * KIB, 256 * KIB},
     .args = {"f1"}},
    {"why", "the text, 1 MiB, many places",
     .has = {"q", 1, "-", ":queued", LARGEST, 0}, .prepare = places,
     .args = {"main/q1", "text", "", "only", "f"}},
    {"why", "the first cause, 1,000 parents", .prepare = make_parents,
     .args = {"main/k1", "first"}},
    {"fleet_list", "counting 1,000 workers", .prepare = fleet,
     .args = {"serving", "main/q1", "\037main\037f\037-\037", ""}},
    {"set_parts", "a look", .prepare = places, .args = {"see", "-"}},
    {"fleet_heartbeat", "1,000 workers", .prepare = fleet,
     .args = {"w1", kib64, "5000", "main"}},
    {"fleet_command", "1,000 workers", KNOWN, .prepare = fleet,
     .args = {"disable"}, .id = "w", .n = 1000},
    {"fleet_list", "1,000 workers", KNOWN, .prepare = fleet},
    {"fleet_notice", "one", .args = {"cover", "outbox", "shop", "1000"}},
    {"fleet_session", "one", .args = {"s"}},
    {"fleet_set_session", "one", .args = {"s", "5000", "1"}},
    {"fleet_seed", "the first", .args = {"7"}},
    {"fleet_memory", "none", .args = {NULL}},
    {"fleet_limit_home", "one", .args = {"llm", "main"}},
    {"fleet_set_memory", "both", .args = {"limits", "70", "1000"}},
    {"set_archive", "off, with 250 tasks", .prepare = unarchived,
     .args = {"0"}},
    {"unarchived", "250 tasks", .prepare = unarchived, .args = {"a", "1000"}},
    {"unarchived", "workflows of 249 steps", .prepare = unarchived_steps,
     .args = {"a", "1000", "", "tasks"}},
    {"archived", "one task", .prepare = unarchived,
     .args = {"a", "1", "e1", "1"}},
    {"set_retention", "an hour", .args = {"3600"}},
    {"trim", "250, whose ids are kept", .prepare = ended_lately,
     .args = {"completed", "0", "99999999", "99999999999999", "0"}},
    {"trim", "measuring 250", .prepare = ended_lately,
     .args = {"none", "0", "1", "0", "0"}},
    {"trim", "cutting a full stream", .prepare = failed_stream,
     .args = {"failed", "0", "99999999", "0", "99999999999999"}},
    {"fleet_audit", "none", .args = {"0"}},
    {"fleet_add_audit", "one", .args = {"entry"}},
    {"fleet_reader", "one", .args = {"r", "who", "5000", "5-0"}},
    {"events", "250,000 tasks, for one of them", .prepare = events,
     .args = {"-", "10000", "nosuch"}},
    {"events", "the newest", .prepare = events, .args = {"<0", "1000", ""}},
    {"events", "10,000 tasks", .prepare = events, .args = {"-", "10000", ""}},
    {"undos", "many places", .prepare = places},
    {"parameters", "of one function", .args = {"f"}},
    {"event_functions", "20 of 1 MiB",
     .has = {"q", 20, "-", ":queued", LARGEST, 0}, .id = "q", .n = 20},
    {"keep_events", "250,000 tasks", .prepare = events, .args = {"0"}},
};

static const char *numbered(char to[static 64], const char *text, int number)
{
    if (strchr(text, '$') == NULL)
        return text;
    for (int n = 0; *text != '\0'; text++)
        n += *text == '$' ? snprintf(to + n, 64 - n, "%d", number)
                          : snprintf(to + n, 64 - n, "%c", *text);
    return to;
}

static double one_call(const struct one *o)
{
    static char ids[ARGS_MAX][16], texts[ARGS_MAX][64];
    const char *args[ARGS_MAX];
    int n = 0;
    if (o->has.n > 0)
        make(o->has);
    if (o->prepare != NULL)
        o->prepare();
    while (n < 10 && o->args[n] != NULL) {
        args[n] = o->args[n];
        n++;
    }
    for (int i = 0; i < o->n; i++) {
        snprintf(ids[i], sizeof(ids[i]), "%s%d", o->id, i + 1);
        if (*o->id != '\0')
            args[n++] = ids[i];
        for (int k = 0; k < 5 && o->each[k] != NULL; k++)
            args[n++] = numbered(texts[i], o->each[k], i + 1);
    }
    return call(o->verb, n, args);
}

TEST(no_call_takes_long)
{
    int n_bad = 0;
    for (size_t i = 0; i < sizeof(ones) / sizeof(*ones); i++) {
        const struct one *o = &ones[i];
        bounded_begin();
        n_bad += judge(o->verb, o->what, one_call(o), o->is_known);
    }
    assert_int_equal(n_bad, 0);
}

/* Calls sync_schedules with the state of the last reply, and n answers of `each`
 * words. */
static double sync_answer(int n, int each, const char *(*word)(int, int))
{
    static char state[64 * KIB];
    char count[8];
    const char *args[ARGS_MAX] = {state, "8", "C", "u", "h",
                                  "o",   "",  "",  "",  "1000"};
    int at = 10;
    snprintf(state, sizeof(state), "%s", n > 0 ? last->element[3]->str : "");
    snprintf(count, sizeof(count), "%d", each);
    for (int i = 0; i < n; i++) {
        args[at++] = count;
        for (int k = 0; k < each; k++)
            args[at++] = word(i, k);
    }
    double us = call("sync_schedules", at, args);
    assert_int_equal(last->type, REDIS_REPLY_ARRAY);
    return us;
}

static const char *head_word(int answer, int i)
{
    static char heads[1000][128];
    snprintf(heads[i], sizeof(*heads),
             "report-%d main 60 id,function,period 0123456789abcdef0123  "
             "declare=+0 period=5",
             i + answer);
    return heads[i];
}

static const char *task_word(int i, int k)
{
    static char ids[100][32];
    const char *words[] = {ids[i], "f",      "+0", "",  "declare=+0 period=5",
                           "f {}", "period", "ab", "cd"};
    snprintf(ids[i], sizeof(*ids), "report-%d", i);
    return words[k];
}

TEST(no_step_of_a_declaration_takes_long)
{
    bounded_begin();
    make((struct some){"q", 1, "-", ":queued", LARGEST, 0});
    int n_bad = judge("declare", "for 1 MiB",
                      CALL("declare", "", "13", "C", "u", "h", "main", "q1",
                           "f", "+0", "", "declare=+0", "f {}", "", "", ""),
                      0);
    for (int i = 0; i < 100; i++)
        CALL("queue_task", "0", task_word(i, 0), "f", "+0", "",
             "declare=+0 period=5 repeats=0 onward=1", "{}");
    sync_answer(0, 0, NULL);
    n_bad += judge("sync_schedules", "begins with 1,000",
                   sync_answer(1, 1000, head_word), 0);
    int n = (int)last->element[5]->elements;
    n_bad += judge("sync_schedules", "takes over the most tasks of a call",
                   sync_answer(n, 9, task_word), 0);
    assert_int_equal(last->element[4]->elements, n);
    assert_int_equal(n_bad, 0);
}

/* Those that go on in steps. */
static const char *const in_steps[] = {"list", "task_status", "fsck", "declare",
                                       "sync_schedules"};

TEST(every_verb_is_there)
{
    for (size_t i = 0; i < lua_scripts_n; i++) {
        int n = 0;
        for (size_t k = 0; k < sizeof(ones) / sizeof(*ones); k++)
            n += strcmp(ones[k].verb, lua_scripts[i].name) == 0;
        for (size_t k = 0; k < sizeof(in_steps) / sizeof(*in_steps); k++)
            n += strcmp(in_steps[k], lua_scripts[i].name) == 0;
        if (n == 0)
            fail_msg("nobody measures %s", lua_scripts[i].name);
    }
}

int main(void)
{
    many_values_fill();
    fill(kib64, 64 * KIB);
    fill(kib256, 256 * KIB);
    fill(largest, LARGEST);
    return TESTS_RUN(.up = bounded_up, .down = bounded_down);
}
