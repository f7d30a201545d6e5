/* SPDX-License-Identifier: MIT */
/* Two limits, and four lines that never run empty: one for each limit, and two that name
 * both (lua/features/limits/lines.lua). A worker may look at a ready line or an open limit
 * whenever it suits the others least. No limit gives out more slots than it has, and each line
 * starts tasks again and again. That also holds if the worker that looks parks the task with its
 * slots. The pools of functions are not modelled.
 *
 * All weights are equal, so the tags at a limit are a queue. ROOM 1 stands for a rate of
 * one: the order of running=1 is not modelled. */
#include "rules.pml"

#ifndef ROOM
#define ROOM 2
#endif
#define LINES  4
#define READY  2
#define NOBODY LINES
#define names(l, x) ((l) >= 2 || (l) == (x))
#define slots(x)    (runs[x] + runs[2] + runs[3] + (is_parked && names(watched, x)))

byte runs[LINES];
byte at[LINES] = READY; /* or the limit in whose :turns it is */
byte ahead[LINES];      /* how many lines stand before it there */
byte moves[LINES];
byte age[LINES];        /* of a senior: 1 is the oldest; 0: it is none */
bit is_open[2];
byte watched;
bit lacks_function;     /* the workers that look cannot run the tasks of the watched line */
bit is_parked;          /* a task of the watched line has its slots, and waits for a worker */
bit has_started;        /* a task of the watched line has, since its last look */
hidden byte k, stop, was_at, was_ahead, n_before, line;

#define is_first(m, x) (at[m] == (x) && ahead[m] == 0)
#define first_at(x) (is_first(x, x) -> x : (is_first(2, x) -> 2 : (is_first(3, x) -> 3 : NOBODY)))
#define claimant (age[2] == 1 -> 2 : (age[3] == 1 -> 3 : NOBODY))
#define for_claim(l) (claimant != NOBODY && claimant != (l))
#define for_first(l, x) (!MUTANT(M_turns_ignored) && at[l] != (x) && !age[l] && \
    first_at(x) != NOBODY && first_at(x) != claimant)
#define lacks(l, x) (names(l, x) && slots(x) + for_claim(l) + for_first(l, x) >= ROOM)

inline leave(l) {
    was_at = at[l];
    was_ahead = ahead[l];
    at[l] = READY;
    ahead[l] = 0;
    for (k : 0 .. LINES - 1) {
        ahead[k] = ahead[k] - (was_at != READY && at[k] == was_at && ahead[k] > was_ahead)
    }
}

/* A senior stands behind older seniors only, and any other line at the end. */
inline join(l, x) {
    n_before = 0;
    for (k : 0 .. LINES - 1) {
        n_before = n_before + (at[k] == x && (!age[l] || age[k] && age[k] < age[l]))
    }
    for (k : 0 .. LINES - 1) { ahead[k] = ahead[k] + (at[k] == x && ahead[k] >= n_before) }
    at[l] = x;
    ahead[l] = n_before
}

inline take_slots(l) {
    if
    :: l == watched && lacks_function -> is_parked = !MUTANT(M_parked_without_slots)
    :: else -> runs[l]++; has_started = has_started || l == watched
    fi;
    assert(slots(0) <= ROOM && slots(1) <= ROOM);
    if
    :: age[l] -> /* It gives up its claims. */
        age[5 - l] = (age[5 - l] > 0);
        is_open[0] = 1;
        is_open[1] = 1
    :: else
    fi;
    age[l] = 0;
    moves[l] = 0;
    if
    :: at[l] != READY -> leave(l); join(l, was_at)
    :: else
    fi
}

inline wait_at(l) {
    moves[l] = (at[l] != READY && moves[l] < 2 -> moves[l] + 1 : moves[l]);
    if
    :: moves[l] == 2 && !age[l] && !MUTANT(M_no_claims) -> age[l] = 1 + (age[5 - l] > 0)
    :: else
    fi;
    leave(l);
    join(l, stop);
    is_open[stop] = is_open[stop] || slots(stop) < ROOM && ahead[l] == 0
}

inline look(l) {
    stop = (at[l] != READY && lacks(l, at[l]) -> at[l] :
           (at[l] != READY && MUTANT(M_one_limit_asked) -> READY :
           (lacks(l, 0) -> 0 : (lacks(l, 1) -> 1 : READY))));
    has_started = has_started && l != watched;
    if
    :: stop == READY && l == watched && lacks_function && is_parked /* One stands for all. */
    :: stop == READY && !(l == watched && lacks_function && is_parked) -> take_slots(l)
    :: stop != READY && stop == at[l] -> is_open[stop] = 0
    :: else -> wait_at(l)
    fi
}

proctype Ready(byte l) {
    do
    :: d_step { at[l] == READY -> look(l) }
    od
}

proctype Open(byte x) {
    do
    :: d_step {
        is_open[x] ->
        line = first_at(x);
        if
        :: line == NOBODY -> is_open[x] = 0
        :: else -> look(line)
        fi
    }
    od
}

/* A run ends, or the reaper recovers it. */
proctype Runs(byte l) {
    do
    :: d_step {
        runs[l] > 0 -> runs[l]--;
        has_started = has_started && l != watched;
        is_open[0] = is_open[0] || names(l, 0) && !MUTANT(M_not_opened);
        is_open[1] = is_open[1] || names(l, 1)
    }
    od
}

/* A worker that knows the function starts the parked task. */
proctype Knowing() {
    do
    :: d_step { is_parked -> is_parked = 0; runs[watched]++; has_started = 1 }
    od
}

init {
    byte i;
    atomic {
        CHOOSE_MUTANT;
        select(watched : 0 .. 2);
        select(i : 0 .. 1);
        lacks_function = i;
        for (i : 0 .. LINES - 1) { run Ready(i); run Runs(i) }
        run Open(0);
        run Open(1);
        run Knowing()
    }
}

ltl live { [] <> has_started }
