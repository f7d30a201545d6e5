/* SPDX-License-Identifier: MIT */
/* Workflows in the simulator. With --workflows, most tasks of a seed have steps.
 * They and their children are tasks like all others, so every other feature,
 * action, fault and check applies to them.
 *
 *   flow_run.c       the function of a workflow, and what its runs must see
 *   flow_journal.c   what Redis must answer about steps and named signals
 *   flow_waits.c     when a workflow goes on, if one or several steps wait
 *   flow_children.c  the tasks that workflows call: who is stopped, who is kept
 *   flow_undo.c      workflows that end late, and undo their work
 *   flow_phases.c    which fields of a record may exist in which phase
 *   flow_limits.c    the limits of steps: who has slots, and who waits for them
 *   act_flow.c       clients send named signals, and requeue from a step */
#ifndef STINT_TESTS_SIM_FLOW_H
#define STINT_TESTS_SIM_FLOW_H

#include <stdint.h>

#define FLOW_STEPS_MAX    5  /* of a function */
#define FLOW_CHILDREN_MAX 3  /* of a call */
#define FLOW_CHUNK        2  /* children that a part or a join names */
#define FLOW_BRANCHES_MAX 3  /* that run at once */
#define FLOW_SPARE_MAX    24 /* children of a seed */
#define FLOW_SIGNALS_MAX  3  /* that a task gets */
#define FLOW_NAME_CAP     12
#define FLOW_RULES_CAP    120
#define FLOW_SIGNAL       "go" /* the name for which workflows wait */
#define FLOW_OWED         "#owed"
#define FLOW_UNDO         "#undo"

struct executor;
struct json_t;
struct run;
struct sim;
struct sim_call_view;
struct sim_client;
struct sim_run;
struct sim_task;
struct task_state;

struct flow_step {
    char name[FLOW_NAME_CAP];
    char kind[8];
    enum { FLOW_OPEN, FLOW_COMPLETED, FLOW_FAILED } status;
    int64_t value; /* 0: none */
    int64_t until_ms;
    int64_t attempts, start_ms;   /* as Redis has last told them */
    const struct sim_run *failer; /* the last run that it failed in */
    int64_t n_tries;              /* that have failed since the last requeue */
    int is_hurried;               /* its retry is due, whatever until_ms says */
    int is_kept; /* a step began after its failure, so a requeue keeps that */
};

/* What the steps of a workflow's last run were told to wait for. */
struct flow_waits {
    int at;           /* index + 1 of the step at which the workflow stands */
    int has_branches; /* other steps wait, too */
    int64_t
        due_ms; /* when the first sleep or wait for a signal ends; 0: none */
    struct sim_task *joined[FLOW_STEPS_MAX * FLOW_CHUNK]; /* children */
    int n_joined;
    unsigned ended;      /* a bit for each of those that has ended since */
    int is_misplaced;    /* the worker has named a child in a wrong part */
    int has_paused;      /* so the waits count */
    int is_wakable;      /* it has paused for a signal */
    int is_put_off;      /* it has got a start_time in the future since */
    int is_woken;        /* it has been due since the pause */
    int must_replay;     /* the run has failed in a step that has ended */
    int64_t retry_at_ms; /* when the first retry of a step is due; 0: none */
    int refused; /* line + 1 of the first step that its limits have refused */
};

/* The limits of a step. */
struct flow_wish {
    unsigned names; /* a bit for each of sim_limit_names; 0: it has none */
    int64_t cost;   /* at the limit "fast" */
};

/* A step has asked for its slots. */
struct flow_ask {
    struct flow_wish wish;
    unsigned call; /* the number of that call */
    int is_granted, was_promised;
};

/* What the steps of a workflow have of limits. */
struct flow_slots {
    unsigned at_work[FLOW_STEPS_MAX]; /* the limits of each line that is */
    struct flow_wish promise;         /* of the run that follows a wait */
    struct flow_wish wanted;          /* by the step that was refused */
    struct flow_ask ask;              /* the last one */
    unsigned own;                     /* the limits of the workflow itself */
    int waits;                        /* for `wanted` */
    unsigned wait_ended;              /* the number of the call that ended it */
};

/* What Redis must have of a workflow's steps. */
struct flow_journal {
    struct flow_step steps[5 * FLOW_STEPS_MAX];
    int n;
    int is_void;  /* the task starts over with this call */
    uint64_t key; /* from which the keys of its steps follow; 0: any */
    struct flow_waits waits;
};

struct flow_signals {
    unsigned sent; /* a bit for each */
    int64_t data[FLOW_SIGNALS_MAX], at_ms[FLOW_SIGNALS_MAX];
    int n; /* that are kept */
};

/* What outlasts a task's journal. */
struct flow_task {
    uint64_t last_key; /* of the last journal that had steps */
    char ending[12];   /* the status with which it is to end */
    /* Of a child: */
    struct sim_task *caller;
    int64_t life;     /* of the caller, when it called */
    int is_doomed;    /* a user has deleted the caller, in that life */
    int is_cared_for; /* the caller was under way in that life at the last look */
    int is_left;      /* the caller has let go of it */
    int may_stop;     /* the caller has been over at some time */
    int is_known;     /* the caller has heard of it */
    int is_awaited;   /* the caller is ending, and must wait for it */
    int must_stop;    /* and the stop has yet to come */
    unsigned stopped; /* number of the call that stopped it for its caller */
};

/* What the run of a workflow has. */
struct flow_run {
    uint64_t key;
    int is_asking;
    struct json_t *answer; /* owned by the run's client */
    char start_over[48];   /* the arguments with which it starts over */
    int is_locked;         /* its worker could not decrypt a step */
    int gives_up;          /* its error is the failure of a step */
};

/* The tasks that are set aside for one call. */
struct flow_call {
    int64_t key;
    struct sim_task *children;
    int n;
};

/* Redis's rollbacks leave this as it is. */
struct flow_plan {
    int first_spare, n_used; /* among the seed's tasks */
    struct flow_call calls[FLOW_SPARE_MAX];
    int n_calls;
};

/* flow_run.c */
int flow_is_drawn(const struct sim *s, const struct sim_task *t);
/* Calls the function, which ends the run with sim_run_finish. */
void flow_run_start(struct sim *s, struct sim_run *r);
void flow_run_stepped(struct executor *e, struct run *run, int64_t n,
                      const char *answer);

/* flow_journal.c */
struct flow_step *flow_step_find(struct sim_task *t, const char *name);
/* Follows a call, before the records are read. */
void flow_journal_call(struct sim *s, const struct sim_call_view *c);
/* reset: as requeue_task takes it. */
void flow_journal_requeued(struct sim_task *t, const char *reset);
void flow_journal_changed(struct sim *s, const struct sim_call_view *c,
                          struct sim_task *t);
void flow_journal_end(struct sim *s);

/* flow_waits.c */
/* Notes that the current run has to wait at the step. */
void flow_waits_note(struct sim_task *t, const struct flow_step *step,
                     int64_t now_ms);
/* Returns 1 if the delay of the step's retry is not over. */
int flow_waits_for_retry(const struct flow_step *step, int64_t now_ms);
/* Notes that the current run has to wait for the retry of the step. */
void flow_waits_note_retry(struct sim_task *t, const struct flow_step *step,
                           int64_t now_ms);
/* child: NULL if the worker has named it in a wrong part. */
void flow_waits_join(struct sim_task *t, struct sim_task *child);
/* Returns when a workflow whose pause was accepted is due. */
int64_t flow_waits_paused(struct sim *s, struct sim_task *t);
/* The workflow has got a start_time in the future. */
void flow_waits_put_off(struct sim_task *t);
/* Follows a named signal. Returns 1 if it wakes the workflow. */
int flow_waits_signalled(struct sim_task *t, int64_t now_ms);
/* Has the end of a child made the workflow due before its sleep or wait is over? */
int flow_waits_is_cut_short(const struct sim *s, const struct sim_task *t);
void flow_waits_changed(struct sim *s, const struct sim_call_view *c,
                        struct sim_task *t);
void flow_waits_look(struct sim *s, struct sim_task *t);

/* flow_children.c */
/* Has every message arrived, and has settle nothing left to do? */
int flow_is_all_told(struct sim *s);
/* Notes that a user deletes the workflow, and so its children. */
void flow_children_doom(struct sim *s, const struct sim_task *caller);
/* Takes a task that is gone. Returns 1 if it was deleted with its workflow. */
int flow_child_is_deleted(struct sim *s, const struct sim_call_view *c,
                          struct sim_task *t);
/* Returns the tasks of the call with this key. When the spare tasks are used up,
 * there are fewer than wanted. */
struct flow_call flow_children_of(struct sim *s, int64_t key, int n_wanted);
void flow_child_queued(struct sim *s, struct sim_task *t, const char *rules);
/* Has this call changed the record for a reason that concerns a caller and its
 * child? Then flow_children_look judges the change. */
int flow_child_is_moved(struct sim *s, const struct sim_call_view *c,
                        struct sim_task *t);
/* Called if a task should be QUEUED after its run. Has the same call also stopped it
 * for its caller? Then flow_children_look judges the stop. */
int flow_child_is_stopped_too(const struct sim *s, struct sim_task *t);
void flow_children_look(struct sim *s, const struct sim_call_view *c);
/* Does the workflow wait for a child that may never end? */
int flow_children_rest(const struct sim *s, const struct sim_task *t);
/* Should prune yet delete this ended child? */
int flow_child_lingers(const struct sim *s, const struct sim_task *t);
void flow_children_end(struct sim *s);

/* flow_undo.c */
/* Is it waiting for its children, or undoing its work? */
int flow_is_ending(const struct task_state *st);
/* Does the function of this workflow store undos? */
int flow_has_undos(const struct sim *s, const struct sim_task *t);
/* Has the last run of the workflow ended with the failure of a step? */
int flow_has_given_up(const struct sim_task *t);
/* Called before the model stores a step. */
void flow_undo_stored(struct sim *s, struct sim_task *t, const char *name);
/* Lets a workflow that begins to end look as if it had ended, so that the rules for
 * all tasks judge that move. flow_undo_changed takes this back. */
void flow_undo_disguise(struct sim_task *t, const char *text);
void flow_undo_changed(struct sim *s, struct sim_task *t);

/* flow_phases.c */
void flow_phase_check(struct sim *s, const struct sim_task *t);

/* flow_limits.c */
struct flow_wish flow_wish_draw(struct sim *s, uint64_t *dice);
/* Writes the rules for take_slots. The wish must name a limit. */
void flow_wish_write(const struct flow_wish *wish, char rules[FLOW_RULES_CAP]);
int64_t flow_wish_cost(const struct flow_wish *wish, int limit);
/* Does the step have its slots? */
int flow_limits_are_taken(const struct sim_task *t, const char *step);
/* Returns how many slots of the limit the steps have beside their workflow's. */
int flow_limits_count(const struct sim_task *t, int limit);
/* Does the workflow stand in the line of a step's limits? */
int flow_limits_are_awaited(const struct sim_task *t);
/* Follows a call, before the records are read. */
void flow_limits_call(struct sim *s, const struct sim_call_view *c);
/* Follows a new record, before the other checks see it. */
void flow_limits_changed(struct sim *s, struct sim_task *t);

/* act_flow.c */
void act_signal_named(struct sim_client *c);
void act_requeue_from_step(struct sim_client *c);

#endif
