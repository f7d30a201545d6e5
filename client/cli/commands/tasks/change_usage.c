/* SPDX-License-Identifier: MIT */
/* Generated from schema/ by tools/generate. Do not edit. */
/* clang-format off */
/* What --help prints for the commands of the actions. */
#include "change_commands.h"
#include "commands/matching.h"

const char cmd_stop_task_usage[] =
    "usage: stint stop-task ID... [options]\n"
    "       stint stop-task --matching [options]\n"
    "\n"
    "  --now             Interrupt a workflow, run no undo, and wait for no child.\n"
    "  --group-name G    The group of the tasks. Default: any.\n"
    MATCHING_USAGE
    "\n"
    "Stops a task. A task that is QUEUED or ASSIGNED is STOPPED at once. If it is\n"
    "RUNNING, its worker ends all its processes, and then it is STOPPED. It is\n"
    "not retried or repeated. A workflow first waits for its children and runs\n"
    "its undos. The exit status is 1 if any task could not be changed; the others\n"
    "are changed all the same.\n";

const char cmd_stop_run_usage[] =
    "usage: stint stop-run ID... [options]\n"
    "       stint stop-run --matching [options]\n"
    "\n"
    "  --group-name G    The group of the tasks. Default: any.\n"
    MATCHING_USAGE
    "\n"
    "Stops the current run of a schedule, but not the schedule. The worker ends\n"
    "all processes of the run. The run is not retried, and the next one follows\n"
    "as planned. A task that does not repeat is STOPPED. The exit status is 1 if\n"
    "any task could not be changed; the others are changed all the same.\n";

const char cmd_requeue_task_usage[] =
    "usage: stint requeue-task ID... [options]\n"
    "       stint requeue-task --matching [options]\n"
    "\n"
    "  --dependents      Also requeue the tasks that failed because of it.\n"
    "  --reset           Also reset times_run, and drop state, steps and signals.\n"
    "  --from-step NAME  Make one workflow repeat this step and all later ones.\n"
    "  --group-name G    The group of the tasks. Default: any.\n"
    MATCHING_USAGE
    "\n"
    "Queues a finished task again. The task is due now, and its failures are\n"
    "counted anew. It waits for parents that have not ended, or that are requeued\n"
    "with it. If its stop_time has passed, it runs once and is not repeated. If\n"
    "it has ended between two steps, it goes on waiting. A schedule does not make\n"
    "up for the runs that it has missed, even with missed=all. The exit status is\n"
    "1 if any task could not be changed; the others are changed all the same.\n";

const char cmd_resume_task_usage[] =
    "usage: stint resume-task ID... [options]\n"
    "       stint resume-task --matching [options]\n"
    "\n"
    "  --group-name G    The group of the tasks. Default: any.\n"
    MATCHING_USAGE
    "\n"
    "Lets a stopped schedule go on, without an extra run. A cronline goes on at\n"
    "its next match, and an interval when its period is over. Runs that were\n"
    "missed while the schedule was stopped are not made up for, even with\n"
    "missed=all. The exit status is 1 if any task could not be changed; the\n"
    "others are changed all the same.\n";

const char cmd_delete_task_usage[] =
    "usage: stint delete-task ID... [options]\n"
    "       stint delete-task --matching [options]\n"
    "\n"
    "  --now             Also delete a workflow that owes undos.\n"
    "  --group-name G    The group of the tasks. Default: any.\n"
    MATCHING_USAGE
    "\n"
    "Deletes a task that is QUEUED or has ended. Its runs are deleted with it,\n"
    "and its id is free again. Tasks that depend on a QUEUED task fail. The exit\n"
    "status is 1 if any task could not be changed; the others are changed all the\n"
    "same.\n";

const char cmd_enable_task_usage[] =
    "usage: stint enable-task ID... [options]\n"
    "       stint enable-task --matching [options]\n"
    "\n"
    "  --group-name G    The group of the tasks. Default: any.\n"
    MATCHING_USAGE
    "\n"
    "Lets a disabled task run. It is no error if the task is enabled already. The\n"
    "exit status is 1 if any task could not be changed; the others are changed\n"
    "all the same.\n";

const char cmd_disable_task_usage[] =
    "usage: stint disable-task ID... [options]\n"
    "       stint disable-task --matching [options]\n"
    "\n"
    "  --group-name G    The group of the tasks. Default: any.\n"
    MATCHING_USAGE
    "\n"
    "Keeps a task from starting until it is enabled. A run that has started goes\n"
    "on. It is no error if the task is disabled already. The exit status is 1 if\n"
    "any task could not be changed; the others are changed all the same.\n";

const char cmd_set_priority_usage[] =
    "usage: stint set-priority ID... N [options]\n"
    "       stint set-priority --matching N [options]\n"
    "\n"
    "  --group-name G    The group of the tasks. Default: any.\n"
    MATCHING_USAGE
    "\n"
    "Changes the priority of a task. A priority is a whole number from -100 to\n"
    "100, and higher ones go first. A QUEUED task changes its place at once. If a\n"
    "worker has the task, its next run has the new priority. Write a negative\n"
    "number behind --. The exit status is 1 if any task could not be changed; the\n"
    "others are changed all the same.\n";

const char cmd_run_now_usage[] =
    "usage: stint run-now ID... [options]\n"
    "       stint run-now --matching [options]\n"
    "\n"
    "  --group-name G    The group of the tasks. Default: any.\n"
    MATCHING_USAGE
    "\n"
    "Makes a QUEUED task due now. The times of a cronline and the grid of\n"
    "prevent_drift stay as they are, so this run is an extra one. The task still\n"
    "waits for its limits. A workflow's sleep ends, and so does its wait for a\n"
    "signal, as if none had come. If steps wait for their retries, only those\n"
    "begin. It is an error if the task is disabled or waits for other tasks, but\n"
    "not if it is due already. The exit status is 1 if any task could not be\n"
    "changed; the others are changed all the same.\n";
