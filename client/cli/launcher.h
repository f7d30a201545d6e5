/* SPDX-License-Identifier: MIT */
/* Ends the program when the npx or `npm run` that started it has ended. These
 * run it through a shell that passes no signal on, so `kill` would otherwise
 * leave a worker behind. client/node/bin/stint names the process. */
#ifndef STINT_CLI_LAUNCHER_H
#define STINT_CLI_LAUNCHER_H

/* If STINT_LAUNCHER_PID is set, removes it from the environment and starts a
 * thread that sends us SIGTERM when that process has ended. */
void launcher_watch(void);

/* Ends that watch. Call it when a signal has begun the shutdown: a second one
 * would cut it short. Safe in a signal handler. */
void launcher_forget(void);

#endif
