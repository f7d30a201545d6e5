/* SPDX-License-Identifier: MIT */
/* Generated from schema/ by tools/generate. Do not edit. */
/* clang-format off */
/* The commands of the actions, as rows of the table in main.c. */
#ifndef STINT_CLI_CHANGE_COMMANDS_H
#define STINT_CLI_CHANGE_COMMANDS_H

extern const char cmd_stop_task_usage[];
extern const char cmd_stop_run_usage[];
extern const char cmd_requeue_task_usage[];
extern const char cmd_resume_task_usage[];
extern const char cmd_delete_task_usage[];
extern const char cmd_enable_task_usage[];
extern const char cmd_disable_task_usage[];
extern const char cmd_set_priority_usage[];
extern const char cmd_run_now_usage[];

#define CHANGE_COMMANDS \
    {"stop-task", cmd_change_run, "stop tasks", cmd_stop_task_usage, NULL, CHANGE_STOP}, \
    {"stop-run", cmd_change_run, "stop one run of schedules", cmd_stop_run_usage, NULL, CHANGE_STOP_RUN}, \
    {"requeue-task", cmd_change_run, "queue finished tasks again", cmd_requeue_task_usage, NULL, CHANGE_REQUEUE}, \
    {"resume-task", cmd_change_run, "let stopped schedules go on", cmd_resume_task_usage, NULL, CHANGE_RESUME}, \
    {"delete-task", cmd_change_run, "remove tasks", cmd_delete_task_usage, NULL, CHANGE_DELETE}, \
    {"enable-task", cmd_change_run, "let disabled tasks run", cmd_enable_task_usage, NULL, CHANGE_ENABLE}, \
    {"disable-task", cmd_change_run, "keep tasks from starting", cmd_disable_task_usage, NULL, CHANGE_DISABLE}, \
    {"set-priority", cmd_change_run, "change the priority of tasks", cmd_set_priority_usage, NULL, CHANGE_PRIORITY}, \
    {"run-now", cmd_change_run, "make tasks due now", cmd_run_now_usage, NULL, CHANGE_RUN_NOW}

#endif
