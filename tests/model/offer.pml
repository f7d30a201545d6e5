/* SPDX-License-Identifier: MIT */
/* Hand-overs (lua/features/fleet/offers.lua). A worker offers a slot by number, and
 * queue_task sends the task on another connection than the worker's calls, so
 * that it may come late, or never. Replies get lost, and the worker may die. No
 * task begins under an assignment that was given back, none begins twice unless
 * its worker died, and all end. */
#include "rules.pml"

#define TASKS  2
#define OFFERS 3

byte status[TASKS];
byte token[TASKS];   /* Redis: the offer that the task has taken */
byte idle;           /* Redis: the open offer, 0: none */
byte sent[TASKS];  /* under way to the worker, for this offer */
byte number, offer;   /* the worker's last offer; the open one, 0: none */
bit held[TASKS], begun[TASKS], dead;
byte faults = 2;

inline begin(t) {
    assert(status[t] == RUNNING && token[t] != 0 && !begun[t]);
    held[t] = 1;
    begun[t] = 1
}

/* Redis counts a task that the worker does not. */
#define MISSED(t) (token[t] != 0 && !held[t])
#define MUST_LIST ((MISSED(0) || MISSED(1)) && !MUTANT(M_counts_not_compared))

proctype Task(byte t) {
    atomic {
        if
        :: idle != 0 -> move(T_queue_task, status[t], RUNNING);
            token[t] = idle; sent[t] = idle; idle = 0
        :: else -> move(T_queue_task, status[t], QUEUED)
        fi
    }
end: do
    :: atomic { sent[t] != 0 && faults > 0 -> faults--; sent[t] = 0 }
    :: atomic { sent[t] != 0 && !dead ->
        if
        :: offer != 0 && (sent[t] == offer || MUTANT(M_number_not_looked_at)) ->
            offer = 0; begin(t)
        :: else
        fi;
        sent[t] = 0 }
    :: atomic { held[t] && !dead ->
        move(T_report, status[t], COMPLETED); held[t] = 0; token[t] = 0 }
    :: atomic { dead && token[t] != 0 ->
        move(T_recover, status[t], QUEUED); token[t] = 0; begun[t] = 0; idle = 0 }
    :: atomic { status[t] == QUEUED -> /* another worker */
        assert(!begun[t]); begun[t] = 1;
        move(T_assign, status[t], RUNNING); move(T_report, status[t], COMPLETED) }
    od
}

proctype Worker() {
    byte t, listed[TASKS];
end: do
    :: atomic { offer == 0 && number < OFFERS -> number++; offer = number };
        idle = number
    :: atomic { offer != 0 && MUST_LIST -> offer = 0 }; /* close_offer */
        atomic {
            idle = 0;
            for (t : 0 .. TASKS - 1) {
                if
                :: token[t] == number -> begin(t)
                :: token[t] == number && faults > 0 -> faults-- /* no reply */
                :: else
                fi
            }
        }
    :: atomic { offer != 0 && faults > 0 -> faults--; offer = 0 } /* a call failed */
    :: atomic { MUST_LIST && (offer == 0 || MUTANT(M_list_while_open)) ->
            listed[0] = held[0]; listed[1] = held[1] };
        atomic { /* the heartbeat arrives */
            idle = 0;
            for (t : 0 .. TASKS - 1) {
                if
                :: token[t] != 0 && !listed[t] ->
                    move(T_heartbeat, status[t], QUEUED); token[t] = 0
                :: else
                fi
            }
        }
    :: atomic { faults > 0 -> faults--; dead = 1; break }
    od
}

init {
    atomic { CHOOSE_MUTANT; run Worker(); run Task(0); run Task(1) }
}

ltl live { <> (status[0] == COMPLETED && status[1] == COMPLETED) }
