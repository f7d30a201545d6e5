/* SPDX-License-Identifier: MIT */
/* sim_fleet [--seeds N] [--seed N] [--from N] [--faults LIST]
 *           [--features LIST] [--twice] [--trace] [--fsck-every N] [--redis]
 *           [--large] [--shrink] [--probes PERMILLE] [--strict]
 *           [--find LIST] [--workflows] [--deployments] [--busy] [--idle]
 *           [--functions] [--step-limits]
 * Runs seeds until one fails or all are done. */
#define _GNU_SOURCE /* sched_setaffinity */
#include <getopt.h>
#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "busy.h"
#include "err.h"
#include "redis/lua_scripts.h"

const char *const sim_groups[SIM_GROUPS] = {"main", "images", "main~1",
                                            "main~2"};

int sim_group_named(int group)
{
    return group < SIM_NAMED ? group : 0;
}

struct sim_options {
    uint64_t from, n;
    int faults;             /* -1: by the seed */
    const char *fault_list; /* as given, or NULL */
    int features;           /* -1: by the seed */
    const char *feature_list;
    int finds;
    const char *find_list;
    int is_twice, is_traced, fsck_every, is_real, is_large, is_to_shrink;
    int probes, probe_fails, has_flows, has_deployments, is_busy, is_idle;
    int has_functions, has_step_limits;
};

struct sim_totals {
    uint64_t n_calls, n_runs, n_recovered, n_ms;
    int spins_max;
    struct sim_probed probed[SCRIPT_N];
};

/* ---- A seed ------------------------------------------------------------- */

struct sim_word {
    const char *word;
    int bit;
    const char *text;
};

#define SIM_WORD(name, word, text) {word, name, text},
static const struct sim_word fault_words[] = {SIM_FAULTS(SIM_WORD)};
static const struct sim_word feature_words[] = {SIM_FEATURES(SIM_WORD)};
static const struct sim_word find_words[] = {SIM_UNMENDED(SIM_WORD)};
#undef SIM_WORD

/* One seed in five has none, one in thirty only a clock that jumps, the others
 * each with a chance of a third. */
static int sim_draw_faults(struct sim *s)
{
    int faults = 0, is_calm = sim_chance(s, 200);
    int is_clock = sim_chance(s, 40);
    uint64_t dice = s->seed * 0xa0761d6478bd642fu + 11;
    for (int i = 0; i < SIM_FAULTS_N; i++)
        if (i == FAULT_BROKEN_AT ? dice_chance(&dice, 330) : sim_chance(s, 330))
            faults |= 1 << i;
    return is_calm ? 0 : is_clock ? FAULT_CLOCK : faults;
}

/* All features that can be combined. With parts, tasks name no limits. */
#define FEATURES_ALL (((1 << SIM_FEATURES_N) - 1) & ~FEATURE_PARTS)

/* Each with a chance of a half; one seed in ten has none. About as many have
 * all. */
static int sim_draw_features(struct sim *s)
{
    uint64_t dice = s->seed * 0xd1342543de82ef95u + 7;
    int features = (int)dice_random(&dice, 1 << SIM_FEATURES_N);
    for (int i = 0; i < SIM_FEATURES_N; i++)
        s->dice[i] = s->seed * 0x2545f4914f6cdd1du + (uint64_t)i * 977;
    if (dice_chance(&dice, 100))
        features = 0;
    else if (dice_chance(&dice, 100))
        features = FEATURES_ALL;
    return s->has_step_limits ? (features | FEATURE_LIMITS) & ~FEATURE_PARTS
                              : features;
}

/* Clocks change here and there, half a minute after these. */
static int64_t sim_draw_epoch(uint64_t *dice)
{
    static const int64_t epochs[] = {
        1711846770000, /* 2024-03-31 00:59:30, Berlin goes forward */
        1729990770000, /* 2024-10-27 00:59:30, and back */
        1710053970000, /* 2024-03-10 06:59:30, New York goes forward */
        1730613570000, /* 2024-11-03 05:59:30, and back */
        1712415570000, /* 2024-04-06 14:59:30, Lord Howe by half an hour */
    };
    return dice_chance(dice, 500) ? SIM_EPOCH_MS : epochs[dice_random(dice, 5)];
}

static void sim_begin(struct sim *s, const struct sim_options *o)
{
    int drawn = sim_draw_faults(s);
    s->faults = o->faults >= 0 ? o->faults : drawn;
    drawn = sim_draw_features(s);
    s->features = o->features >= 0 ? o->features : drawn;
    if (s->server->m == NULL) /* it can be rolled back there only */
        s->faults &= ~(FAULT_ROLLBACK | FAULT_FAILOVER);
    if (s->faults & (FAULT_ROLLBACK | FAULT_FAILOVER))
        /* Commands could be forgotten, and that a change of parts has ended. */
        s->features &= ~(FEATURE_FLEET | FEATURE_PARTS);
    s->begin_ms = s->now_ms;
    s->redis_off_ms = SIM_EPOCH_MS;
    uint64_t *cron = sim_dice(s, FEATURE_CRON_AT);
    if (cron != NULL)
        s->redis_off_ms = sim_draw_epoch(cron);
    s->heartbeat_ms = sim_between(s, 4, 12) * 250;
    s->groups = 3;
    if (s->is_large) {
        s->end_ms = s->begin_ms + sim_between(s, 10, 25) * s->heartbeat_ms;
        s->n_workers = (int)sim_between(s, 1, SIM_WORKERS_MOST);
    } else {
        s->end_ms = s->begin_ms + sim_between(s, 2, 6) * s->heartbeat_ms;
        s->n_workers = (int)sim_between(s, 1, 5) / 2;
        s->n_workers += s->n_workers == 0;
        int dice = (int)sim_random(s, 100);
        s->groups = dice < 45 ? 2 : dice < 70 ? 1 : 3;
    }
    if (s->has_flows) /* They take several runs. */
        s->end_ms += 5000;
    if (s->n_workers == 1 && sim_limits_are_restless(s))
        s->n_workers = 2;
    s->latency_ms_max = (int)sim_between(s, 1, 4); /* 0: no time passes */
    sim_seal_client(s, NULL);
    sim_redis_begin(s);
    for (int i = 0; i < s->n_workers; i++)
        sim_worker_start(s, i);
    sim_client_begin(s);
    sim_draw_plan(s);
    sim_faults_plan(s);
    sim_starve_begin(s);
}

static int sim_is_over(const struct sim *s)
{
    int n = 0;
    for (int i = 0; i < s->n_workers; i++)
        n += s->workers[i] != NULL;
    return s->is_leaving && n == 0 && s->n_clients == 0;
}

static uint64_t sim_first_random(uint64_t seed)
{
    return seed * 0x632be59bd9b4e019u + 1;
}

/* Returns the digest of all that happened. */
static uint64_t sim_seed(struct sim_server *server, const struct sim_options *o,
                         uint64_t seed, struct sim_totals *totals)
{
    struct sim *s = calloc(1, sizeof(*s));
    check(s != NULL);
    s->server = server;
    s->seed = seed;
    s->random = sim_first_random(seed);
    s->digest = 0xcbf29ce484222325u;
    s->now_ms = 10000;
    s->is_traced = o->is_traced;
    s->fsck_every = o->fsck_every;
    s->is_quiet = o->n > 1 && !o->is_twice && !o->is_traced;
    s->shrinks = s->is_quiet && !o->is_real && !o->is_busy;
    s->is_large = o->is_large;
    s->has_flows = o->has_flows;
    s->has_step_limits = o->has_step_limits;
    s->has_deployments = o->has_deployments;
    s->has_functions = o->has_functions;
    s->probes = server->m != NULL && !o->is_busy ? o->probes : 0;
    server->is_whole = s->probes == 0; /* it is to go as with a real one */
    s->probe_fails = o->probe_fails;
    s->probe_dice = seed * 0x9e6c63d0876a9a47u + 3;
    s->probed = totals->probed;
    s->fault_list = o->fault_list;
    s->feature_list = o->feature_list;
    s->finds = o->finds;
    s->find_list = o->find_list;
    sim_set_clock(s->now_ms, seed);
    if (o->is_busy && o->faults >= 0) /* A busy fleet has no other fault. */
        s->faults = o->faults & FAULT_BROKEN;
    if (o->is_busy)
        busy_begin(s, o->is_idle);
    else
        sim_begin(s, o);
    while (!sim_is_over(s))
        if (!sim_step(s))
            sim_fail(s, "nothing is left to happen");
    if (o->is_busy)
        busy_end(s);
    else
        sim_check_end(s);
    totals->n_calls += s->n_calls;
    totals->n_runs += (uint64_t)s->n_runs;
    totals->n_recovered += (uint64_t)s->n_recovered;
    totals->n_ms += (uint64_t)(s->now_ms - s->begin_ms);
    if (s->spins_max > totals->spins_max)
        totals->spins_max = s->spins_max;
    uint64_t digest = s->digest;
    sim_redis_forget_all(s);
    sim_rollback_end(s);
    sim_redis_end(s);
    sim_worker_end(s);
    sim_store_end(s);
    sim_client_end(s);
    sim_run_end(s);
    free(s->heap);
    free(s);
    return digest;
}

/* ---- Options ------------------------------------------------------------ */

/* `all` is what the word "all" stands for. -2: no such word. */
static int options_words(const char *list, const struct sim_word *words, int n,
                         int all)
{
    char text[400];
    int bits = 0;
    snprintf(text, sizeof(text), "%s", list);
    char *at = NULL;
    for (char *w = strtok_r(text, ",", &at); w; w = strtok_r(NULL, ",", &at)) {
        int i = 0;
        while (i < n && strcmp(words[i].word, w) != 0)
            i++;
        if (i < n)
            bits |= words[i].bit;
        else if (strcmp(w, "all") == 0)
            bits |= all & ((1 << n) - 1);
        else if (strcmp(w, "none") != 0)
            return -2;
    }
    return bits;
}

static void options_show(const char *title, const struct sim_word *words, int n)
{
    fprintf(stderr, "%s\n", title);
    for (int i = 0; i < n; i++)
        fprintf(stderr, "  %-8s %s\n", words[i].word, words[i].text);
}

static int options_usage(void)
{
    fprintf(stderr,
            "usage: sim_fleet [--seeds N] [--from N] [--seed N]\n"
            "                 [--faults LIST] [--features LIST] [--twice]\n"
            "                 [--trace] [--fsck-every N] [--redis]\n"
            "                 [--large] [--shrink] [--probes PERMILLE] "
            "[--strict]\n"
            "                 [--find LIST] [--workflows] [--deployments] "
            "[--busy] [--idle]\n"
            "                 [--functions] [--step-limits]\n");
    options_show("faults (also: none, all; without the option by the seed):",
                 fault_words, SIM_FAULTS_N);
    options_show("features (the same; all leaves out parts, with which tasks "
                 "name no limits):",
                 feature_words, SIM_FEATURES_N);
    options_show("find (known, not mended; without the option none):",
                 find_words, SIM_FINDS_N);
    return 2;
}

static int options_read(struct sim_options *o, int argc, char **argv)
{
    static const struct option known[] = {
        {"seeds", required_argument, NULL, 'n'},
        {"seed", required_argument, NULL, 's'},
        {"from", required_argument, NULL, 'b'},
        {"faults", required_argument, NULL, 'f'},
        {"features", required_argument, NULL, 'x'},
        {"find", required_argument, NULL, 'u'},
        {"fsck-every", required_argument, NULL, 'e'},
        {"twice", no_argument, NULL, '2'},
        {"trace", no_argument, NULL, 't'},
        {"redis", no_argument, NULL, 'r'},
        {"large", no_argument, NULL, 'l'},
        {"workflows", no_argument, NULL, 'w'},
        {"step-limits", no_argument, NULL, 'L'},
        {"deployments", no_argument, NULL, 'd'},
        {"functions", no_argument, NULL, 'U'},
        {"busy", no_argument, NULL, 'y'},
        {"idle", no_argument, NULL, 'I'},
        {"probes", required_argument, NULL, 'p'},
        {"strict", no_argument, NULL, 'i'},
        {"shrink", no_argument, NULL, 'k'},
        {NULL, 0, NULL, 0}};
    int c;
    while ((c = getopt_long(argc, argv, "", known, NULL)) != -1) {
        uint64_t n = optarg != NULL ? strtoull(optarg, NULL, 10) : 0;
        if (c == 'n')
            o->n = n;
        else if (c == 'b' || c == 's')
            o->from = n;
        else if (c == 'e')
            o->fsck_every = n > 0 ? (int)n : 1;
        else if (c == 'f')
            o->faults = options_words(o->fault_list = optarg, fault_words,
                                      SIM_FAULTS_N, ~0);
        else if (c == 'x')
            o->features = options_words(o->feature_list = optarg, feature_words,
                                        SIM_FEATURES_N, FEATURES_ALL);
        else if (c == 'u')
            o->finds = options_words(o->find_list = optarg, find_words,
                                     SIM_FINDS_N, ~0);
        else if (c == '2')
            o->is_twice = 1;
        else if (c == 't')
            o->is_traced = 1;
        else if (c == 'r')
            o->is_real = 1;
        else if (c == 'p')
            o->probes = (int)n;
        else if (c == 'i')
            o->probe_fails = 1;
        else if (c == 'l')
            o->is_large = 1;
        else if (c == 'w')
            o->has_flows = 1;
        else if (c == 'L')
            o->has_flows = o->has_step_limits = 1;
        else if (c == 'd')
            o->has_deployments = 1;
        else if (c == 'U')
            o->has_functions = 1;
        else if (c == 'y')
            o->is_busy = 1;
        else if (c == 'I')
            o->is_busy = o->is_idle = 1;
        else if (c == 'k')
            o->is_to_shrink = 1;
        else
            return -1;
        if (c == 's')
            o->n = 1;
    }
    return optind < argc || o->faults == -2 || o->features == -2 ||
                   o->finds == -2 || (o->is_busy && o->is_real)
               ? -1
               : 0;
}

/* ---- All seeds ---------------------------------------------------------- */

/* What errors in the middle of scripts left. */
static void sim_say_probed(const struct sim_totals *totals)
{
    unsigned n = 0, n_wrote = 0, n_left = 0;
    for (size_t i = 0; i < lua_scripts_n; i++) {
        const struct sim_probed *p = &totals->probed[i];
        n += p->n;
        n_wrote += p->n_wrote;
        n_left += p->n_left;
        if (p->n_left > 0)
            printf("%s: %u of %u errors behind a write need fsck\n",
                   lua_scripts[i].name, p->n_left, p->n_wrote);
    }
    if (n > 0)
        printf("%u errors in scripts, %u behind a write, %u of them need "
               "fsck\n",
               n, n_wrote, n_left);
}

/* clock.h tells the time of the seed. */
static double sim_real_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static int sim_all(struct sim_server *server, const struct sim_options *o)
{
    struct sim_totals totals = {0};
    double begin_s = sim_real_s();
    uint64_t digest = 0;
    for (uint64_t i = 0; i < o->n; i++) {
        uint64_t seed = o->from + i;
        digest = sim_seed(server, o, seed, &totals);
        if (o->is_twice && sim_seed(server, o, seed, &totals) != digest) {
            fprintf(stderr,
                    "seed %" PRIu64 " went another way the second "
                    "time\n",
                    seed);
            return 1;
        }
        if (isatty(1) && !o->is_traced)
            printf("\r%" PRIu64 " of %" PRIu64 " seeds\033[K", i + 1, o->n);
        fflush(stdout);
    }
    double s = sim_real_s() - begin_s;
    printf("\r%" PRIu64 " seeds from %" PRIu64
           " passed: %.1f a second, %" PRIu64 " s simulated, %" PRIu64
           " calls, %" PRIu64 " runs, %" PRIu64 " of them lost, %d spins\n",
           o->n, o->from, (double)o->n / (s > 0 ? s : 1), totals.n_ms / 1000,
           totals.n_calls, totals.n_runs, totals.n_recovered, totals.spins_max);
    sim_say_probed(&totals);
    if (o->n == 1)
        printf("digest %016" PRIx64 "\n", digest);
    return 0;
}

/* One try of the shrinker, in its own process. */
static void sim_try(void *arg, int faults, int features)
{
    struct sim_options o = *(const struct sim_options *)arg;
    struct sim_server server;
    struct sim_totals totals = {0};
    o.faults = faults;
    o.features = features;
    o.is_traced = 0;
    sim_server_open(&server, 0);
    (void)sim_seed(&server, &o, o.from, &totals);
}

/* What the seed draws where nothing was asked for. */
static void sim_shrink_options(struct sim_options *o)
{
    struct sim s = {.seed = o->from,
                    .random = sim_first_random(o->from),
                    .has_step_limits = o->has_step_limits};
    int faults = sim_draw_faults(&s), features = sim_draw_features(&s);
    o->faults = o->faults >= 0 ? o->faults : faults;
    o->features = o->features >= 0 ? o->features : features;
    sim_shrink(sim_try, o, &o->faults, &o->features);
}

/* The simulator and its Redis take turns: on one processor, the one it is on,
 * they do so without waking another each time. */
static void sim_stay(void)
{
    cpu_set_t set;
    int cpu = sched_getcpu();
    CPU_ZERO(&set);
    CPU_SET(cpu < 0 ? 0 : (size_t)cpu, &set);
    (void)sched_setaffinity(0, sizeof(set), &set); /* slower without */
}

int main(int argc, char **argv)
{
    struct sim_options o = {
        .from = 1, .n = 100, .faults = -1, .features = -1, .probes = 10};
    struct sim_server server;
    if (options_read(&o, argc, argv) < 0)
        return options_usage();
    if (o.fsck_every == 0) /* rerun, to see where; else save the time */
        o.fsck_every = o.n == 1 && !o.is_busy ? 1 : o.is_real ? 4 : 100;
    sim_stay();
    if (o.is_to_shrink && o.n == 1)
        sim_shrink_options(&o);
    sim_server_open(&server, o.is_real);
    int rc = sim_all(&server, &o);
    sim_server_close(&server);
    return rc;
}
