/* SPDX-License-Identifier: MIT */
#include "parameters.h"

#include <stdio.h>

#include "err.h"
#include "handle/client.h"

int stint_private_parameters(stint *s, const char *group, const char *function,
                             char names[static PARAMETER_HISTORY_CAP],
                             struct stint_err *err)
{
    ERR_OWN(err);
    struct args a;
    size_t len;
    *names = '\0';
    args_init(&a);
    args_add_str(&a, function);
    struct redisReply *r = client_call(s, SCRIPT_PARAMETERS, group, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    snprintf(names, PARAMETER_HISTORY_CAP, "%s", reply_str(r, 2, &len));
    client_reply_free(r);
    return 0;
}
