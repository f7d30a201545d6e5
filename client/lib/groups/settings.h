/* SPDX-License-Identifier: MIT */
/* The settings of a group: whether it is paused, how many events it keeps, its
 * limits without a key. Part 0 has them, the others have copies; here they are
 * kept alike. */
#ifndef STINT_LIB_SETTINGS_H
#define STINT_LIB_SETTINGS_H

#include "bounds.h"
#include "handle/client.h"

enum { SETTINGS_CAP = 200 + 300 * PARTED_LIMITS_MAX };

/* Those of part 0, as lua/features/parts/settings.lua writes them. The handle
 * knows then how many parts there are. */
int settings_see(struct stint *s, const char *group,
                 char text[static SETTINGS_CAP], struct stint_err *err);
/* One part takes them over. */
int settings_give(struct stint *s, const char *group, int part,
                  const char *text, struct stint_err *err);
/* All parts take over what part 0 has, also if that or their number changes
 * meanwhile. After an error those that can be reached have it. */
int settings_spread(struct stint *s, const char *group, struct stint_err *err);

#endif
