/* SPDX-License-Identifier: MIT */
/* A task that waits for SIGNALS signals, one after the other. A signal may come
 * at any time, and its call twice; a worker may lose the task and go on. Each
 * signal ends one wait, and only the live run saves a state. */
#include "rules.pml"

byte status, token, tokens, losses;
byte sent, heard, meant; /* meant: signals that the client wanted */
bit awaits, seen[SIGNALS];

proctype Worker() {
    byte mine;
end: do
    :: atomic { status == QUEUED && !awaits ->
        tokens++; token = tokens; mine = token;
        move(T_assign, status, RUNNING) };
        atomic {
            if
            :: status == RUNNING && (token == mine || MUTANT(M_save_unfenced)) ->
                assert(token == mine);
                move(T_save_state, status, RUNNING)
            :: else
            fi };
        atomic {
            if
            :: status == RUNNING && token == mine && heard == SIGNALS ->
                move(T_report, status, COMPLETED)
            :: status == RUNNING && token == mine && heard < SIGNALS ->
                move(T_report, status, QUEUED);
                if
                :: sent > heard && !MUTANT(M_early_signal_lost) -> heard++
                :: else -> awaits = 1
                fi;
                assert(!awaits || sent == heard)
            :: else
            fi;
            mine = 0 }
    od
}

proctype Reaper() {
end: do
    :: atomic { status == RUNNING && losses < 2 ->
        losses++; token = 0; move(T_recover, status, QUEUED) }
    od
}

inline signal_task(key) {
    if
    :: !is_end(status) && (!seen[key] || MUTANT(M_signals_twice)) ->
        seen[key] = 1; sent++;
        assert(sent <= meant);
        heard = heard + awaits; awaits = 0;
        move(T_signal_task, status, status)
    :: else
    fi
}

proctype Client(byte me) {
    atomic { meant++; signal_task(me) };
    atomic { signal_task(me) }
}

init {
    atomic {
        CHOOSE_MUTANT;
        move(T_queue_task, status, QUEUED);
        run Worker(); run Worker(); run Reaper();
        byte i;
        for (i : 0 .. SIGNALS - 1) { run Client(i) }
    };
    timeout -> assert(status == COMPLETED)
}
