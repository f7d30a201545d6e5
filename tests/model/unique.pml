/* SPDX-License-Identifier: MIT */
/* Three tasks with one unique key. Clients queue them, with keep or replace, and
 * stop and requeue them; workers run or lose them; the reaper prunes them. At most
 * one is live, the key is taken only while one is, and no task completes with
 * arguments that were replaced. */
#include "rules.pml"

#define TASKS  3
#define NOBODY TASKS
#define is_live(t) (status[t] == QUEUED || status[t] == RUNNING)
#define n_live     (is_live(0) + is_live(1) + is_live(2))
#define is_taken   (holder != NOBODY && is_live(holder))

byte status[TASKS];
byte holder = NOBODY; /* :unique */
byte args[TASKS];     /* whose arguments it has */
byte ran[TASKS];      /* and whose its worker got */
bit renew[TASKS];

inline drop_key(t) {
    holder = (holder == t || MUTANT(M_any_key_dropped) -> NOBODY : holder)
}

proctype Task(byte t) {
end: do
    :: atomic { status[t] == NONE && !is_taken ->
        move(T_queue_task, status[t], QUEUED); holder = t; args[t] = t }
    :: atomic { status[t] == NONE && is_taken -> /* replace; keep writes nothing */
        args[holder] = t;
        renew[holder] = status[holder] == RUNNING && !MUTANT(M_not_renewed) }
    :: atomic { status[t] == QUEUED ->
        move(T_assign, status[t], RUNNING); ran[t] = args[t] }
    :: atomic { status[t] == RUNNING ->
        move(T_recover, status[t], QUEUED); renew[t] = 0 }
    :: atomic { status[t] == RUNNING && renew[t] ->
        move(T_report, status[t], QUEUED); renew[t] = 0 }
    :: atomic { status[t] == RUNNING && !renew[t] -> assert(ran[t] == args[t]);
        move(T_report, status[t], COMPLETED); drop_key(t) }
    :: atomic { status[t] == QUEUED ->
        move(T_stop_task, status[t], STOPPED); drop_key(t) }
    :: atomic { is_end(status[t]) && (!is_taken || MUTANT(M_requeue_unchecked)) ->
        move(T_requeue_task, status[t], QUEUED); holder = t }
    :: atomic { is_end(status[t]) -> move(T_prune, status[t], PRUNED); drop_key(t) }
    od
}

init {
    atomic { CHOOSE_MUTANT; run Task(0); run Task(1); run Task(2) };
    assert(n_live == (holder != NOBODY)) /* at any moment */
}
