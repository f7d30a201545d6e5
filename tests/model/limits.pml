/* SPDX-License-Identifier: MIT */
/* Two limits, and four lines that never run empty: one for each limit, and two
 * that name both. A line may be looked at whenever it suits it least. No limit
 * gives out more slots than it has, and each line passes again and again. ROOM 1
 * stands for a rate of one: the order of running=1 is not modelled. Here all
 * arrivals have one order. In the rules a line may draw an early one at a limit where
 * the other does not stand, and so pass it once more. */
#include "rules.pml"

#ifndef ROOM
#define ROOM 2
#endif
#define LINES   4
#define NOWHERE 2
#define names(l, x) ((l) >= 2 || (l) == (x))
#define slots(x)    (runs[x] + runs[2] + runs[3])

byte runs[LINES];         /* tasks of the line that have slots */
byte at[LINES] = NOWHERE; /* the limit in whose :turns it is */
byte arrival[LINES];       /* 1 is the earliest; 0: none */
byte arrivals;
bit claims[LINES];
byte watched;
bit has_passed;           /* the watched line did, at its last look */
hidden byte k, lacking;

#define earlier(m, l) (arrival[m] && (!arrival[l] || arrival[m] < arrival[l]))
#define ahead(m, l, x) (at[m] == (x) && earlier(m, l))
#define behind(l, x) (!MUTANT(M_turns_ignored) && \
    (ahead(x, l, x) || ahead(2, l, x) || ahead(3, l, x)))
#define spare(l) (claims[2] && earlier(2, l) || claims[3] && earlier(3, l))
#define lacks(l, x) (names(l, x) && (slots(x) + spare(l) >= ROOM || behind(l, x)))

inline pass(l) {
    runs[l]++;
    assert(slots(0) <= ROOM && slots(1) <= ROOM);
    for (k : 0 .. LINES - 1) {
        arrival[k] = arrival[k] - (arrival[l] && arrival[k] > arrival[l])
    }
    arrivals = arrivals - (arrival[l] > 0);
    arrival[l] = 0;
    claims[l] = 0;
    at[l] = NOWHERE
}

inline stand(l) {
    if
    :: !arrival[l] -> arrivals++; arrival[l] = arrivals
    :: arrival[l] && lacking < at[l] && !MUTANT(M_no_claims) -> claims[l] = 1
    :: else
    fi;
    at[l] = lacking
}

proctype Gate(byte l) {
    do
    :: d_step { /* look_at_line */
        lacking = (at[l] != NOWHERE && lacks(l, at[l]) -> at[l] :
               (at[l] != NOWHERE && MUTANT(M_one_limit_asked) -> NOWHERE :
               (lacks(l, 0) -> 0 : (lacks(l, 1) -> 1 : NOWHERE))));
        has_passed = (l == watched -> lacking == NOWHERE : has_passed);
        if
        :: lacking == NOWHERE -> pass(l)
        :: else -> stand(l)
        fi
    }
    od
}

/* A run ends, or the reaper recovers it. */
proctype Runs(byte l) {
    do
    :: d_step { runs[l] > 0 -> runs[l]-- }
    od
}

init {
    byte i;
    atomic {
        CHOOSE_MUTANT;
        select(watched : 0 .. 2);
        for (i : 0 .. LINES - 1) { run Gate(i); run Runs(i) }
    }
}

ltl live { [] <> has_passed }
