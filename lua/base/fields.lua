-- SPDX-License-Identifier: MIT
-- Generated from schema/ by tools/generate. Do not edit.
-- The fields of a task's state record. schema/record.toml says what each one means.
-- A field has a name in the source, and a shorter key in Redis.
local fields = {}

-- The keys, in the order in which a record holds them.
fields.KEYS = {
    'begin', 'expire', 'queued', 'repeats', 'period', 'drift', 'retry', 'delay',
    'backoff', 'cap', 'level', 'disabled', 'ttl', 'fttl', 'missed', 'planned', 'trial',
    'from', 'till', 'off', 'moved', 'edited', 'redo', 'meaning', 'prior', 'outdated',
    'origin', 'doomed', 'lenient', 'apart', 'unshared', 'asked', 'turn', 'many',
    'discard', 'crashes', 'inherit', 'taken', 'lent', 'unbound', 'retain', 'plural',
    'cron', 'anyway', 'cast', 'seal', 'run', 'failed', 'lost', 'away', 'released',
    'calm', 'parked', 'parents', 'wait', 'kids', 'stopping', 'live', 'stuck', 'inside',
    'shown', 'parts', 'open', 'ran', 'bad', 'unreached', 'absent', 'cutoff', 'saved',
    'sent', 'heard', 'woken', 'awaits', 'steps', 'gen', 'unsched', 'bytes', 'stepkey',
    'at', 'until', 'broke', 'retryat', 'hurried', 'replay', 'waking', 'unmet', 'met',
    'round', 'reround', 'redone', 'joins', 'forks', 'listens', 'life', 'cuts', 'cut',
    'calldue', 'clears', 'ending', 'undos', 'undone', 'waived', 'gentle', 'undoer',
    'lacks', 'unclean', 'named', 'kept', 'caller', 'callrest', 'detached', 'called',
    'freed', 'disowned', 'gone', 'blame', 'match', 'of', 'acted', 'sigkey', 'again',
    'born', 'onward', 'past', 'late', 'latestop', 'errors', 'brief', 'limits', 'costs',
    'rank', 'for', 'slot', 'keeps', 'unique', 'hold', 'since', 'sought', 'spared',
    'under', 'stood', 'dup', 'renew', 'batch', 'counted', 'watch', 'zoned', 'module',
    'recent', 'good', 'owed', 'continued', 'skip', 'dropped', 'spent', 'owner',
    'arrives', 'move', 'leaves', 'pending', 'began', 'failing', 'trials', 'woke',
    'wasat', 'held', 'unbooked', 'took', 'stepheld', 'want', 'wantcost', 'wantby',
    'wantsince', 'wanttill', 'ownlimits', 'owncosts', 'unsent', 'refused', 'emitted',
    'result', 'values'
}

-- The names, in the same order.
fields.NAMES = {
    'start_time', 'stop_time', 'queued_time', 'repeats', 'period', 'prevent_drift',
    'retry_failed', 'retry_delay', 'retry_backoff', 'retry_max_delay', 'priority',
    'disabled', 'result_ttl', 'failed_ttl', 'missed', 'planned', 'trial',
    'declared_start', 'declared_stop', 'declared_disabled', 'moved_due', 'edit_mark',
    'restart_at', 'meaning', 'prior_declaration', 'has_outdated_state', 'origin',
    'doomed_until', 'batch_requeue_mark', 'runs_alone', 'runs_unshared',
    'key_was_missing', 'turn', 'has_many_parents', 'discard_results', 'max_crashes',
    'inherits', 'inherited', 'inherited_limits', 'declines_limits',
    'declines_discarding', 'declines_unique', 'has_cronline', 'run_if_parent_failed',
    'broadcast', 'seal', 'times_run', 'times_failed', 'suspect_losses', 'losses',
    'was_cut_off', 'blameless_losses', 'parked', 'parents', 'open_parents',
    'has_children', 'stopping', 'has_live_output', 'run_waits', 'open_step',
    'keeps_progress', 'copies', 'open_copies', 'copies_run', 'copies_failed',
    'copy_was_missed', 'workers_absent', 'lost_copy_began', 'has_state', 'signals_sent',
    'signals_heard', 'woken', 'awaits', 'step_count', 'generation', 'began_unscheduled',
    'journal_bytes', 'journal_key', 'waits_at', 'wait_until', 'failed_step', 'retry_at',
    'hurried', 'must_replay', 'is_waking', 'open_failure', 'kept_failure', 'round',
    'requeued_round', 'requeues', 'joins', 'has_branches', 'listens', 'life', 'cuts',
    'cut_index', 'call_deadline', 'clears', 'ending', 'undos', 'has_undone',
    'is_waived', 'lets_step_end', 'undo_fence', 'undo_lacks', 'unclean_child',
    'named_sent', 'named_kept', 'caller', 'caller_rest', 'detached', 'called_at',
    'is_released', 'is_dropped', 'copies_lost', 'blame', 'next_match', 'copy_of',
    'action_mark', 'signal_key', 'requeue_mark', 'waiting_since',
    'continue_after_failure', 'earlier_failures', 'late', 'late_stop', 'whole_errors',
    'is_cut', 'limits', 'costs', 'line_priority', 'line_function', 'slot',
    'keeps_place', 'unique', 'unique_for', 'unique_since', 'sought_by', 'free_failures',
    'passed_under', 'turn_in_line', 'on_duplicate', 'renew_at', 'batch', 'counted',
    'watch', 'zone_was_missing', 'module', 'recent_runs', 'succeeded_at', 'owed_since',
    'continued_since', 'stops_run', 'dropped_due', 'given_up_fence', 'owner',
    'arrives_from', 'move_generation', 'leaves_for', 'pending', 'first_failure',
    'was_failing', 'failed_trials', 'woke', 'former_slot', 'times_held', 'is_unbooked',
    'has_taken', 'step_has_held', 'wanted', 'wanted_costs', 'wanted_by', 'wanted_since',
    'wanted_until', 'own_limits', 'own_costs', 'unsent_since', 'refused_rows',
    'emitted', 'result_bytes', 'values_bytes'
}

-- The keys of the fields that task/simple.lua and fast/ can handle.
fields.SIMPLE = {
    begin = true, expire = true, queued = true, retry = true, delay = true,
    backoff = true, cap = true, level = true, ttl = true, fttl = true, turn = true,
    discard = true, crashes = true, inherit = true, unbound = true, retain = true,
    plural = true, seal = true, parents = true, kids = true, caller = true,
    callrest = true, detached = true, unique = true, hold = true, since = true,
    dup = true, batch = true
}

-- The name of each field that a client may pass to queue_task, by its key.
fields.RULES = {
    begin = 'start_time', repeats = 'repeats', period = 'period',
    drift = 'prevent_drift', retry = 'retry_failed', delay = 'retry_delay',
    backoff = 'retry_backoff', cap = 'retry_max_delay', level = 'priority',
    disabled = 'disabled', ttl = 'result_ttl', fttl = 'failed_ttl', missed = 'missed',
    discard = 'discard_results', crashes = 'max_crashes', inherit = 'inherits',
    unbound = 'declines_limits', retain = 'declines_discarding',
    plural = 'declines_unique', cron = 'has_cronline', anyway = 'run_if_parent_failed',
    cast = 'broadcast', seal = 'seal', detached = 'detached',
    onward = 'continue_after_failure', hold = 'unique_for', dup = 'on_duplicate'
}

-- The keys of the rules that do not affect whether and where the first run begins.
fields.HANDED = {
    period = true, drift = true, retry = true, delay = true, backoff = true, cap = true,
    level = true, ttl = true, fttl = true, discard = true, inherit = true,
    unbound = true, retain = true, plural = true, onward = true
}

-- The names of the fields that an edit or a new declaration sets anew.
fields.EDITABLE = {
    'stop_time', 'repeats', 'period', 'prevent_drift', 'retry_failed', 'retry_delay',
    'retry_backoff', 'retry_max_delay', 'priority', 'missed', 'has_cronline',
    'continue_after_failure'
}

-- The names of the fields that only a new declaration sets anew.
fields.DECLARED = {
    'result_ttl', 'failed_ttl', 'discard_results', 'max_crashes'
}

-- The stored default of each field that a task has even if it names only that default.
fields.DEFAULTS = {
    period = '60000', retry_failed = '0', retry_backoff = '1',
    retry_max_delay = '3600000', result_ttl = '86400000', max_crashes = '3',
    failed_ttl = '1209600000'
}

-- The keys of the rules that a task may have from its function.
fields.INHERITED = {
    period = true, retry = true, delay = true, backoff = true, cap = true, ttl = true,
    discard = true, crashes = true, unique = true, hold = true, dup = true, fttl = true
}

return fields
