/* SPDX-License-Identifier: MIT */
#include "run_progress.h"

#include <jansson.h>
#include <string.h>

#include "text/utf8.h"

void run_progress_set(struct run_progress *p, double percent, const char *text)
{
    *p = (struct run_progress){.is_told = 1, .is_new = 1, .percent = percent};
    memcpy(p->text, text, utf8_cut(text, strlen(text), PROGRESS_BYTES_MAX));
}

json_t *run_progress_json(double percent, const char *text)
{
    return json_pack("{s:o, s:s}", "percent",
                     percent < 0 ? json_null() : json_real(percent), "text",
                     text);
}

int run_progress_news(struct run_progress *p, struct capture *output,
                      struct run_news *news)
{
    int is_new = output != NULL && capture_news(output, news->output);
    if (output != NULL && p->is_new && !is_new)
        capture_output(output, news->output);
    is_new |= p->is_new;
    p->is_new = 0;
    news->has_progress = p->is_told;
    news->percent = p->percent;
    memcpy(news->text, p->text, sizeof(news->text));
    return is_new;
}
