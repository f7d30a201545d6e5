/* SPDX-License-Identifier: MIT */
/* A workflow stores one step, and then calls a task in another part. A worker may
 * lose the workflow and go on, and a user may stop it at any time. Only the live
 * run stores, no run misses the result of the called task, and that task does not
 * outlive a workflow that was stopped. */
#include "rules.pml"

byte flow, called; /* the statuses */
byte token, tokens, losses;
bit stopping, called_stopping, waits;
bit is_served;                   /* a worker knows the called task's function */
bit announcement, is_listed, stop; /* the messages, and the workflow's set */

#define is_live (flow == RUNNING && token == mine)

inline stop_all() {
    stop = stop | is_listed; is_listed = 0
}

inline end_run(transition, to) {
    if
    :: stopping && to == QUEUED -> move(transition, flow, STOPPED); stop_all()
    :: else -> move(transition, flow, to)
    fi
}

proctype Worker() {
    byte mine;
end: do
    :: atomic { flow == QUEUED && !waits ->
        tokens++; token = tokens; mine = token; move(T_assign, flow, RUNNING) };
        atomic {
            if
            :: is_live || flow == RUNNING && MUTANT(M_step_unfenced) ->
                assert(token == mine);
                if
                :: move(T_complete_step, flow, RUNNING)
                :: move(T_fail_step, flow, RUNNING)
                :: move(T_sleep_step, flow, RUNNING)
                :: move(T_await_signal, flow, RUNNING)
                :: move(T_take_slots, flow, RUNNING)
                :: move(T_give_slots, flow, RUNNING)
                fi;
                move(T_open_call, flow, RUNNING)
            :: else -> mine = 0; goto end
            fi };
        atomic { /* The client queues the task, and has no fence. */
            if
            :: called == NONE -> move(T_queue_task, called, QUEUED); announcement = 1
            :: else
            fi };
        atomic {
            if
            :: is_live ->
                assert(called != PRUNED);
                move(T_store_part, flow, RUNNING);
                if
                :: is_end(called) -> end_run(T_report, COMPLETED)
                :: else -> move(T_await_children, flow, RUNNING); waits = 1
                fi
            :: else
            fi };
        atomic {
            if
            :: is_live -> end_run(T_report, QUEUED)
            :: else
            fi;
            mine = 0 }
    od
}

proctype OtherWorker() {
end: atomic { is_served && called == QUEUED -> move(T_assign, called, RUNNING) };
    atomic {
        if
        :: called_stopping -> move(T_report, called, STOPPED)
        :: move(T_report, called, COMPLETED)
        fi }
}

proctype Reaper() {
end: do
    :: atomic { flow == RUNNING && losses < 2 ->
        losses++; token = 0; end_run(T_recover, QUEUED) }
    :: atomic { waits && called >= COMPLETED -> waits = 0 }
    :: atomic { announcement ->
        announcement = 0; is_listed = 1;
        if
        :: flow == STOPPED && !MUTANT(M_late_child_goes_on) -> stop_all()
        :: else
        fi }
    :: atomic { stop ->
        stop = 0;
        if
        :: called == QUEUED -> move(T_stop_called, called, STOPPED)
        :: called == RUNNING -> move(T_stop_called, called, RUNNING); called_stopping = 1
        :: else
        fi }
    :: atomic { is_end(called) && (flow == COMPLETED || MUTANT(M_prune_does_not_ask)) ->
        move(T_prune, called, PRUNED) }
    od
}

proctype User() {
    atomic {
        if
        :: flow == QUEUED -> move(T_stop_task, flow, STOPPED); stop_all()
        :: flow == RUNNING -> move(T_stop_task, flow, RUNNING); stopping = 1
        :: true
        fi }
}

init {
    atomic {
        CHOOSE_MUTANT;
        select (is_served : 0 .. 1);
        move(T_queue_task, flow, QUEUED);
        run Worker(); run Worker(); run OtherWorker(); run Reaper(); run User()
    };
    timeout ->
    assert(is_end(flow) || !is_served);
    assert(flow != STOPPED || called == NONE || is_end(called))
}
