/* SPDX-License-Identifier: MIT */
#include "bounded.h"

#include <lauxlib.h>

#include "command.h"
#include "library.h"
#include "redis/lua_scripts.h"

enum { ARGS_MAX = 2400, INSTRUCTIONS = 10 /* counted at a time */ };

/* What the call has done so far. */
static struct {
    double instructions, allocated, values, written, bytes, answered;
} work;

/* What each costs, in µs of a redis-server through whose scripts a MiB goes in
 * 1.7 ms (GET in a script that returns it). To measure them again: run the same
 * calls in a redis-server; note the processor time of its thread, the least of some
 * tries (/proc/PID/task/PID/schedstat); divide by that of the MiB; and fit these
 * sums to it by least squares, where too short counts twice. Calls of more than
 * 3 ms come out 30 % too short at worst. What differs most is HSCAN: Redis's brings
 * a bucket of a hash with all its values, mostly one or two. */
static double work_us(void)
{
    return 0.011 * work.instructions     /* of Lua */
           + 0.7 * work.allocated / 1024 /* by Lua: strings and tables */
           + 0.26 * work.values          /* in commands and what they return */
           + 0.15 * work.written         /* in commands that write, again */
           + 1.7 * work.bytes / 1024     /* of all these values */
           + 0.7 * work.answered / 1024; /* bytes of the call's reply */
}

static struct memory *server;
static struct reply reply;
const redisReply *last;

/* ---- Counting --------------------------------------------------------------- */

static void on_instructions(lua_State *lua, lua_Debug *at)
{
    (void)lua;
    (void)at;
    work.instructions += INSTRUCTIONS;
}

static struct {
    lua_Alloc fn;
    void *ud;
} allocator;

static void *on_alloc(void *ud, void *at, size_t old_size, size_t new_size)
{
    (void)ud;
    work.allocated += (double)new_size;
    return allocator.fn(allocator.ud, at, old_size, new_size);
}

static void count_value(lua_State *lua, int i)
{
    work.values++;
    if (lua_type(lua, i) == LUA_TSTRING)
        work.bytes += (double)lua_objlen(lua, i);
    if (!lua_istable(lua, i))
        return;
    int n = (int)lua_objlen(lua, i);
    for (int k = 1; k <= n; k++) {
        lua_rawgeti(lua, i, k);
        count_value(lua, lua_gettop(lua));
        lua_pop(lua, 1);
    }
}

/* Stands in for redis.call or redis.pcall, its upvalue. */
static int on_command(lua_State *lua)
{
    int argc = lua_gettop(lua);
    struct arg name = {.at = luaL_checklstring(lua, 1, &name.len)};
    const struct command_type *type = command_find(&name);
    for (int i = 1; i <= argc; i++)
        count_value(lua, i);
    if (type != NULL && (type->flags & COMMAND_WRITES))
        work.written += argc;
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, argc, 1);
    count_value(lua, 1);
    return 1;
}

static void count_reply(const redisReply *r)
{
    work.answered += (double)r->len;
    for (size_t i = 0; i < r->elements; i++)
        count_reply(r->element[i]);
}

static void count_from_now_on(lua_State *lua)
{
    static const char *const names[] = {"call", "pcall"};
    lua_getglobal(lua, "redis");
    for (int i = 0; i < 2; i++) {
        lua_getfield(lua, -1, names[i]);
        lua_pushcclosure(lua, on_command, 1);
        lua_setfield(lua, -2, names[i]);
    }
    lua_pop(lua, 1);
    allocator.fn = lua_getallocf(lua, &allocator.ud);
    lua_setallocf(lua, on_alloc, NULL);
    (void)lua_sethook(lua, on_instructions, LUA_MASKCOUNT, INSTRUCTIONS);
}

/* ---- The server ------------------------------------------------------------- */

static void ask(int argc, const char *const *argv)
{
    static struct arg args[ARGS_MAX];
    struct out out;
    for (int i = 0; i < argc; i++)
        args[i] = (struct arg){argv[i], strlen(argv[i])};
    reply_free(&reply);
    out_to_reply(&out, &reply);
    memory_call(server, argc, args, &out);
    last = reply.root;
    if (last->type == REDIS_REPLY_ERROR)
        fail_msg("%.20s %.40s: %s", argv[0], argv[1], last->str);
}

void eval(const char *script, const char *a, const char *b)
{
    lua_State *lua = server->library->lua;
    server->in_script = 1;
    lua_pushcfunction(lua, script_on_error);
    lua_pushfstring(lua, "local ARGV = {...} %s", script);
    int failed = luaL_loadstring(lua, lua_tostring(lua, -1));
    lua_pushstring(lua, a);
    lua_pushstring(lua, b);
    if (failed || lua_pcall(lua, 2, 0, 1) != 0) {
        lua_getfield(lua, -1, "err");
        fail_msg("%s", lua_tostring(lua, -1));
    }
    lua_settop(lua, 0);
    server->in_script = 0;
}

/* ---- Tasks ------------------------------------------------------------------ */

void make(struct some t)
{
    static const char script[] =
        "local id, n, record, set, payload, outcome ="
        "    ARGV[1]:match('^(%S+) (%d+) (%S+) (%S+) (%d+) (%d+)$')"
        "payload, outcome = tonumber(payload), tonumber(outcome)"
        "local g = '" G "'"
        "local text = 'f {\"args\":[\"' .. ('x'):rep(payload) .. '\"]}'"
        "local came = '{\"result\":\"' .. ('x'):rep(outcome) .. '\"}'"
        "local now = redis.call('TIME')[1] * 1000 "
        "if payload > 2000 then redis.call('SET', g .. ':large', 1) end "
        "for i = 1, tonumber(n) do"
        "    local t = id .. i "
        "    redis.call('HSET', g .. ':task', t, text)"
        "    if record ~= '-' then"
        "        redis.call('HSET', g .. ':state', t, (record:gsub('_', ' ')"
        "                   :gsub('NOW', ('%d'):format(now))))"
        "    end "
        "    if outcome > 0 then redis.call('HSET', g .. ':run', t, came) end "
        "    if set:find('running') or set:find('assigned') then"
        "        redis.call('SADD', g .. set, t)"
        "    else"
        "        redis.call('ZADD', g .. set, set == ':finished'"
        "                   and now + 86400000 or now, t)"
        "    end "
        "end";
    char all[200];
    snprintf(all, sizeof(all), "%s %d %s %s %d %d", t.id, t.n, t.record, t.set,
             t.payload, t.outcome);
    eval(script, all, NULL);
}

void make_places(const char *n)
{
    eval("local g = '" G "' "
         "for i = 1, tonumber(ARGV[1]) do"
         "    local w, t, l = 'worker-' .. i, 'r' .. i, '0:fn-' .. i "
         "    redis.call('ZADD', g .. ':workers', 9e12 - i % 1000, w)"
         "    redis.call('SADD', g .. ':running:' .. w, t)"
         "    redis.call('HSET', g .. ':state', t, 'RUNNING 5 t ' .. w .. ' 1 "
         "1 0')"
         "    redis.call('HSET', g .. ':task', t, 'f {}')"
         "    redis.call('ZADD', g .. ':levels', 0, l)"
         "    redis.call('ZADD', g .. ':queued:' .. l, 1, 'p' .. i)"
         "    redis.call('HSET', g .. ':state', 'p' .. i,"
         "               'QUEUED 0 - - 1 0 0 parked=1')"
         "    redis.call('HSET', g .. ':task', 'p' .. i, 'fn-' .. i .. ' {}')"
         "end",
         n, NULL);
}

void make_parents(void)
{
    make((struct some){"k", 1, "QUEUED_0_-_-_NOW_0_0_parents=1000_wait=1000",
                       ":waiting", LARGEST, 0});
    make((struct some){"p", 1000, "QUEUED_0_-_-_NOW_0_0_kids=1", ":queued", 100,
                       0});
    eval("for i = 1, 1000 do"
         "    redis.call('ZADD', '" G ":children:p' .. i, 0, 'main/k1')"
         "    redis.call('SADD', '" G ":parents:k1', 'main/p' .. i)"
         "end",
         NULL, NULL);
}

/* ---- Calls ------------------------------------------------------------------ */

/* These verbs take no protocol and no time. */
static int is_public(const char *verb)
{
    return !strcmp(verb, "add") || !strcmp(verb, "show") ||
           !strcmp(verb, "counts") || !strcmp(verb, "find") ||
           !strcmp(verb, "follow") || !strcmp(verb, "piece") ||
           !strcmp(verb, "explain") || !strcmp(verb, "act") ||
           !strcmp(verb, "queue") || !strcmp(verb, "result") ||
           !strcmp(verb, "show_limits") || !strcmp(verb, "workers") ||
           !strcmp(verb, "queue_children") || !strcmp(verb, "show_session");
}

double call(const char *verb, int n, const char *const *args)
{
    static const char *argv[ARGS_MAX];
    char name[64];
    snprintf(name, sizeof(name), "stint_%s", verb);
    argv[0] = "FCALL";
    argv[1] = name;
    argv[2] = "1";
    argv[3] = strncmp(verb, "fleet_", 6) == 0 ? "{stint}" : G;
    argv[4] = "1";
    argv[5] = "0";
    int first = is_public(verb) ? 4 : 6;
    assert_true(n + first <= ARGS_MAX);
    for (int i = 0; i < n; i++)
        argv[first + i] = args[i];
    /* What an earlier call has left would be used again. */
    (void)lua_gc(server->library->lua, LUA_GCCOLLECT, 0);
    memset(&work, 0, sizeof(work));
    ask(n + first, argv);
    work.values += n + first;
    for (int i = 0; i < n + first; i++)
        work.bytes += (double)strlen(argv[i]);
    count_reply(last);
    return work_us();
}

void bounded_begin(void)
{
    const char *flush[] = {"FLUSHALL"};
    ask(1, flush);
    eval("redis.call('ZADD', '" G ":workers', 9e12, 'w1')", NULL, NULL);
}

int judge(const char *verb, const char *what, double us, int is_known)
{
    int is_long = us > BOUND_US;
    print_message("%-16s %-46s %6.0f%s\n", verb, what, us,
                  is_long && is_known ? "  known"
                  : is_long           ? "  TOO LONG"
                  : is_known          ? "  NO LONGER TOO LONG"
                                      : "");
    return is_long != is_known;
}

int bounded_up(void **state)
{
    const char *load[] = {"FUNCTION", "LOAD", lua_library};
    (void)state;
    server = memory_new();
    assert_non_null(server);
    count_from_now_on(server->library->lua);
    ask(3, load);
    return 0;
}

int bounded_down(void **state)
{
    (void)state;
    reply_free(&reply);
    memory_unref(server);
    return 0;
}
