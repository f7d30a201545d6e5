/* SPDX-License-Identifier: MIT */
#include "run_frame.h"

#include <inttypes.h>

int run_frame_begin(struct buf *to, const char *name, int64_t timeout_ms,
                    int64_t deadline_wall_ms)
{
    return buf_printf(to,
                      "{\"type\":\"run\",\"run\":\"%s\",\"timeout\":%" PRId64
                      ".%03d,\"deadline\":%" PRId64 ",\"task\":",
                      name, timeout_ms / 1000, (int)(timeout_ms % 1000),
                      deadline_wall_ms);
}

int run_frame_end(struct buf *to, struct run_frame f)
{
    int rc = 0;
    if (!f.is_collection)
        rc =
            buf_add_str(to, ",\"emits\":true,\"step_clock\":true,"
                            "\"steps\":true,\"undos\":true,\"workflows\":true");
    if (rc == 0 && f.has_sessions && !f.is_collection)
        rc = buf_add_str(to, ",\"sessions\":true");
    if (rc == 0 && f.is_concurrent)
        rc = buf_add_str(to, ",\"drafts\":true,\"concurrent\":true");
    if (rc == 0 && f.must_leave)
        rc = buf_add_str(to, ",\"leave\":true");
    return rc < 0 ? -1 : buf_add_str(to, "}");
}
