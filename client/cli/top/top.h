/* SPDX-License-Identifier: MIT */
/* stint top has four parts: top_look.c asks Redis, top_model.c computes rates
 * from several looks, top_view.c and top_panes.c draw a frame of text, and
 * top_screen.c puts it on the terminal. Only the first and the last do I/O.
 * Only the last reads clocks. */
#ifndef STINT_TOP_H
#define STINT_TOP_H

#include "cli.h"

/* The most that one look asks for, so that it costs Redis no more in a large
 * fleet. */
enum {
    TOP_GROUPS_MAX = 200,
    TOP_WORKERS_MAX = 200,
    TOP_TASKS_MAX = 100,
    TOP_TROUBLES_MAX = 3,
    TOP_TROUBLES_MS = 10000, /* between two looks for troubles */
    TOP_FAILED_SCAN = 10000, /* the most ended tasks that one look reads */
    TOP_SAMPLES = 120        /* samples of a rate, for the sparklines */
};

/* ---- A look ---------------------------------------------------------------- */

/* The last samples of a rate, about one a second. */
struct top_series {
    size_t n; /* how many samples there have ever been */
    /* Sample i is at[i % TOP_SAMPLES]. An unknown one is below 0. */
    float at[TOP_SAMPLES];
};

struct top_group {
    char name[STINT_NAME_LEN + 1];
    int64_t queued, due, running, workers, oldest_due_ms, breakers_open;
    int64_t paused;              /* since when it is paused, or 0 */
    int64_t live;                /* tasks that have not ended */
    int64_t done, failed, ended; /* since the group began */
    /* The model works out these rates per second. They are below 0 until it
     * knows them. */
    double queued_rate, done_rate, failed_rate;
    struct top_series done_series;
};

struct top_worker {
    char name[2 * STINT_NAME_LEN]; /* with its incarnation */
    char host[STINT_NAME_LEN];
    char groups[STINT_NAME_LEN];
    char status[16];
    int64_t running, concurrency, heartbeat_age_ms;
    double load; /* below 0 if it is not known */
};

struct top_task {
    char id[STINT_ID_LEN + 1];
    char group[STINT_NAME_LEN + 1];
    char function[STINT_NAME_LEN + 1];
    char worker[2 * STINT_NAME_LEN];
    char status[16];
    char text[200];   /* Why it has failed, or how far a running task is. */
    int64_t began_ms; /* when its last run began, or 0 */
    double percent;   /* below 0 if it reports none */
};

/* The first troubles of the list, which begins with those of Redis. */
struct top_troubles {
    size_t n; /* the length of the whole list */
    struct {
        bool is_fault;
        char text[600];
    } at[TOP_TROUBLES_MAX];
};

struct top_look {
    int64_t at_mono_ms; /* when it was complete */
    int64_t redis_ms;   /* Redis's time then, as far as it is known */
    bool has_failed;    /* whether failed tasks were asked for */
    size_t n_groups, n_workers, n_running, n_failed;
    bool more_groups, more_workers; /* There are more than the look has. */
    struct top_group groups[TOP_GROUPS_MAX];
    struct top_worker workers[TOP_WORKERS_MAX];
    struct top_task running[TOP_TASKS_MAX], failed[TOP_TASKS_MAX];
    struct top_troubles troubles;
};

/* Asks Redis with a bounded number of calls. look->has_failed says whether to
 * ask for failed tasks. */
int top_look_take(stint *s, struct top_look *look, struct stint_err *err);

/* Asks for the troubles, which costs more than a look. */
int top_troubles_take(stint *s, struct top_troubles *to, struct stint_err *err);

/* ---- What is made of looks ------------------------------------------------- */

struct top_model {
    struct top_look *look; /* the last one that succeeded, or NULL */
    struct top_series queued, done, failed; /* of all groups */
    /* These are below 0 until they are known. */
    double queued_rate, done_rate, failed_rate;
    /* The wall time at which looks began to fail, or 0 if the last one has
     * succeeded. */
    int64_t away_since_ms;
    char away_text[STINT_ERROR_LEN];
};
/* Updates the model with a look, which it takes. */
void top_model_take(struct top_model *m, struct top_look *look);
/* Notes that a look has failed at that wall time. */
void top_model_away(struct top_model *m, int64_t now_ms, const char *text);
void top_model_free(struct top_model *m);

/* Draws the last samples as `width` characters, scaled to the largest. */
void top_spark(const struct top_series *series, size_t width, bool ascii,
               char *text, size_t size);
/* Writes at most six characters, such as "0.25", "12.3", "4711" or "12.3k". A
 * rate below 0 becomes "-". */
const char *top_rate_text(double rate, char text[TIME_TEXT_LEN]);
const char *top_count_text(int64_t n, char text[TIME_TEXT_LEN]);

/* ---- A frame --------------------------------------------------------------- */

enum {
    FRAME_COLS_LEAST = 40,
    FRAME_ROWS_LEAST = 10,
    FRAME_COLS_MAX = 500,
    FRAME_ROWS_MAX = 1000,
    FRAME_SPANS = 32
};

/* The style of a line from the byte `from` on. */
struct frame_span {
    size_t from;
    enum paint paint;
};
struct frame_line {
    char text[4 * FRAME_COLS_MAX + 64];
    size_t len;     /* bytes */
    size_t columns; /* the columns that these bytes take */
    bool reverse;
    size_t n_spans;
    struct frame_span spans[FRAME_SPANS];
};
struct frame {
    size_t rows, cols;
    bool ascii; /* Other characters become question marks. */
    struct frame_line *lines;
};
void frame_init(struct frame *f, size_t rows, size_t cols, bool ascii);
void frame_free(struct frame *f);
/* Adds text to a line, and cuts or fills it to `width` columns. With 0, the
 * text keeps its width. Characters that could control a terminal are escaped. A
 * row past the last line is ignored. */
void frame_put(struct frame *f, size_t row, const char *text, size_t width,
               bool right, enum paint paint);
/* Fills the line with blanks to the end. */
void frame_fill(struct frame *f, size_t row);
/* Prints the frame as plain lines, without blanks at their ends. */
void frame_print(const struct frame *f, FILE *to);

/* ---- The view -------------------------------------------------------------- */

enum top_pane { PANE_GROUPS, PANE_WORKERS, PANE_RUNNING, PANE_FAILED, PANES };
enum { TOP_KEY_LEN = STINT_NAME_LEN + STINT_ID_LEN + 2 };

struct top_view {
    enum top_pane pane; /* the pane that gets the keys */
    /* The key of each pane's selected row. "" means the first row. */
    char key[PANES][TOP_KEY_LEN];
    size_t first[PANES]; /* row that is shown first */
    char filter[64];     /* Only rows that contain this text are shown. */
    bool is_filtering;   /* The filter is being typed. */
    bool is_help;
    bool is_once;       /* All rows are shown, and none is selected. */
    char question[400]; /* The question if a change waits for y or n, or "". */
    char note[400];     /* what the last change has done */
    double interval_s;
};
/* Draws the view into the frame. */
void top_view_draw(struct top_view *v, const struct top_model *m,
                   int64_t now_ms, struct frame *f);
/* Returns how many lines are needed to show everything. */
size_t top_view_rows(const struct top_view *v, const struct top_model *m);
/* Moves the selection in the pane. */
void top_view_move(struct top_view *v, const struct top_model *m, long rows);
/* Returns the pane's selected row as an index into the look's rows, or -1. */
long top_view_selected(const struct top_view *v, const struct top_model *m);

/* The view draws the panes from these descriptions. */
struct pane_cell {
    char text[300];
    enum paint paint;
};
struct pane_column {
    const char *head;
    size_t width; /* 0 means all that is left. */
    bool right;
    /* The column is shown only on a screen that is at least so wide. */
    size_t least;
};
struct pane_kind {
    const char *title;
    const struct pane_column *columns;
    size_t n_columns;
    size_t (*count)(const struct top_look *look);
    void (*cell)(const struct top_look *look, size_t row, size_t column,
                 bool ascii, struct pane_cell *cell);
    /* Writes a key that identifies the row, so that the selection stays on it
     * when other rows come and go. */
    void (*key)(const struct top_look *look, size_t row, char key[TOP_KEY_LEN]);
};
extern const struct pane_kind top_panes[PANES];

/* ---- The terminal ---------------------------------------------------------- */

/* Runs until the user quits; returns the exit status. */
int top_screen_run(const struct stint_options *o, double interval_s,
                   bool colour);

#endif
