// SPDX-License-Identifier: MIT
// Generated from schema/ by tools/generate. Do not edit.
'use strict';
/** The verbs: the functions that Stint has in Redis.
 * @typedef {'add' | 'queue' | 'queue_children' | 'result' | 'piece' | 'show_session' |
 *     'show' | 'show_limits' | 'counts' | 'find' | 'workers' | 'explain' | 'act' |
 *     'queue_task' | 'assign' | 'declare_functions' | 'declare_limits' | 'limit_home' |
 *     'offer' | 'offer_modules' | 'close_offer' | 'stand_back' | 'set_stand_back' |
 *     'start' | 'progress' | 'save_state' | 'load_state' | 'report' | 'release' |
 *     'heartbeat' | 'awaited' | 'complete_step' | 'fail_step' | 'sleep_step' |
 *     'take_slots' | 'give_slots' | 'await_signal' | 'open_call' | 'store_part' |
 *     'await_children' | 'load_steps' | 'follow' | 'read_stream' | 'watch_stream' |
 *     'emit' | 'put_piece' | 'get_piece' | 'large_values' | 'queue_child_tasks' |
 *     'load_session' | 'session' | 'sessions' | 'delete_session' | 'seal_session' |
 *     'stop_task' | 'requeue_task' | 'delete_task' | 'enable_task' | 'disable_task' |
 *     'set_priority' | 'run_now' | 'change_tasks' | 'requeue_tasks' | 'edit_task' |
 *     'signal_task' | 'watch' | 'stop_run' | 'resume_task' | 'declare' |
 *     'sync_schedules' | 'retire_schedule' | 'task_status' | 'list' | 'find_tasks' |
 *     'why' | 'family' | 'waiters' | 'patch_waits' | 'stats' | 'backlog' | 'kinds' |
 *     'measures' | 'history' | 'events' | 'undos' | 'event_functions' | 'parameters' |
 *     'schedules' | 'pause_group' | 'resume_group' | 'keep_events' | 'set_retention' |
 *     'parts' | 'set_parts' | 'set_limit' | 'limits' | 'set_breaker' | 'close_breaker'
 *     | 'breakers' | 'join_batch' | 'change_batch' | 'batches' | 'relay_outbox' |
 *     'change_outbox' | 'outboxes' | 'absorber' | 'set_archive' | 'unarchived' |
 *     'archived' | 'wake' | 'expire' | 'fire' | 'settle' | 'recover' | 'rewind' |
 *     'prune' | 'trim' | 'sample' | 'messages' | 'deliver' | 'fleet_heartbeat' |
 *     'fleet_list' | 'fleet_notice' | 'fleet_command' | 'fleet_reader' |
 *     'fleet_session' | 'fleet_set_session' | 'fleet_memory' | 'fleet_limit_home' |
 *     'fleet_seed' | 'fleet_set_memory' | 'fleet_audit' | 'fleet_add_audit' |
 *     'fleet_owner' | 'fsck' | 'repair' | 'fsck_keys' | 'repair_keys' |
 *     'repair_parents' | 'fsck_batches' | 'repair_batch' | 'quarantine'} Verb */

// The positions in the reply of stats.
const STATS_REPLY = {
    QUEUED: 1,
    PARKED: 2,
    DISABLED: 3,
    ASSIGNED: 4,
    RUNNING: 5,
    DUE: 6,
    COMPLETED: 7,
    FAILED: 8,
    TIMEOUT: 9,
    STOPPED: 10,
    EXPIRED: 11,
    RETAINED: 12,
    OLDEST_DUE: 13,
    WORKERS: 14,
    NEXT_DUE: 15,
    WAITING: 16,
    BROADCASTS: 17,
    PAUSED: 18,
    EVENTS: 19,
    PARTS: 20,
    COUNTED: 21,
    BREAKERS: 22,
    FAILED_RUNS: 23,
    DUE_HELD: 24,
    IDLE: 25,
    BEHIND: 26,
    BEHIND_WAIT: 27,
    OUTBOX_WAIT: 28,
    OUTBOX_REFUSED: 29,
    RELAY_DUE: 30,
    RELAY_TAKEN: 31,
    UNARCHIVED: 32,
    ARCHIVE_LAG: 33,
};

module.exports = {STATS_REPLY};
