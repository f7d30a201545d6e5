/* SPDX-License-Identifier: MIT */
/* The progress bar: on stderr, only when that is a terminal. */
#include "cli.h"

#include <inttypes.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "time/clock.h"

double progress_now_s(void)
{
    return (double)clock_mono_us() / 1e6;
}

void progress_start(struct progress *p, size_t total)
{
    memset(p, 0, sizeof *p);
    p->on = isatty(STDERR_FILENO);
    p->total = total;
    p->first = SIZE_MAX;
    p->started_s = progress_now_s();
}

static const char full[] = "########################";
enum { BAR = sizeof full - 1 };

/* Cut the bar at the width of the terminal. In a wrapped line \r would return
 * to the second half. */
static void line_draw(const struct progress *p, const char *text)
{
    struct winsize w;
    size_t width = 80, columns = text_columns(text);
    if (!ioctl(STDERR_FILENO, TIOCGWINSZ, &w) && w.ws_col)
        width = w.ws_col;
    fprintf(stderr, "\r%s", text);
    const char *note = p->note;
    if (*note && columns + 2 < width) {
        struct text_piece piece;
        fputs("  ", stderr);
        for (columns += 2; *note; columns += piece.columns) {
            note += text_step(note, &piece);
            if (columns + piece.columns >= width)
                break;
            fputs(piece.text, stderr);
        }
    }
    fputs("\x1b[K", stderr);
    fflush(stderr);
}

static void progress_draw(const struct progress *p, size_t done, size_t total,
                          double now)
{
    double part = total ? (double)done / (double)total : 1;
    double past = now - p->started_s;
    double rate = past > 0 ? (double)(done - p->first) / past : 0;
    char eta[TIME_TEXT_LEN] = "-";
    if (rate > 0)
        age_text((int64_t)((double)(total - done) / rate) * 1000, eta);
    int bar = (int)(part * BAR);
    char text[BAR + 160];
    if (*p->note) /* nothing moves: the words need the room */
        snprintf(text, sizeof text, "%zu/%zu %d%%", done, total,
                 (int)(part * 100));
    else
        snprintf(text, sizeof text, "[%.*s%*s] %zu/%zu %3d%% %.0f/s eta %s",
                 bar, full, BAR - bar, "", done, total, (int)(part * 100), rate,
                 eta);
    line_draw(p, text);
}

void progress_update(size_t done, size_t total, void *arg)
{
    struct progress *p = arg;
    if (!p->on)
        return;
    done += p->base;
    if (p->total)
        total = p->total;
    if (done > total)
        done = total;
    if (p->first == SIZE_MAX || done < p->first)
        p->first = p->total ? 0 : done;
    double now = progress_now_s();
    if (p->drawn && done < total && now - p->drawn_s < 0.1)
        return;
    p->drawn = true;
    p->drawn_s = now;
    progress_draw(p, done, total, now);
}

void progress_percent(struct progress *p, double percent)
{
    if (!p->on || percent < 0)
        return;
    if (percent > 100)
        percent = 100;
    int bar = (int)(percent / 100 * BAR);
    char text[BAR + 16];
    snprintf(text, sizeof text, "[%.*s%*s] %.0f%%", bar, full, BAR - bar, "",
             percent);
    line_draw(p, text);
    p->drawn = true;
    p->drawn_s = progress_now_s();
}

void progress_note(struct progress *p, const char *text)
{
    snprintf(p->note, sizeof p->note, "%s", text);
}

void progress_end(struct progress *p)
{
    if (p->drawn) {
        fputc('\n', stderr);
        fflush(stderr);
    }
    p->on = false;
    p->drawn = false;
}
