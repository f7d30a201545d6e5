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
    'lacks', 'patch', 'unclean', 'named', 'kept', 'caller', 'callrest', 'detached',
    'called', 'freed', 'disowned', 'gone', 'blame', 'match', 'of', 'acted', 'sigkey',
    'again', 'born', 'onward', 'past', 'late', 'latestop', 'errors', 'brief', 'limits',
    'costs', 'rank', 'for', 'slot', 'keeps', 'unique', 'hold', 'since', 'sought',
    'spared', 'under', 'stood', 'dup', 'renew', 'batch', 'counted', 'watch', 'zoned',
    'module', 'recent', 'good', 'owed', 'continued', 'skip', 'dropped', 'spent',
    'owner', 'arrives', 'move', 'leaves', 'pending', 'began', 'failing', 'trials',
    'woke', 'wasat', 'held', 'unbooked', 'took', 'stepheld', 'want', 'wantcost',
    'wantby', 'wantsince', 'wanttill', 'ownlimits', 'owncosts', 'unsent', 'refused',
    'emitted', 'result', 'values', 'putoff', 'sessions', 'blocks'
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
    'is_waived', 'lets_step_end', 'undo_fence', 'undo_lacks', 'lacked_patch',
    'unclean_child', 'named_sent', 'named_kept', 'caller', 'caller_rest', 'detached',
    'called_at', 'is_released', 'is_dropped', 'copies_lost', 'blame', 'next_match',
    'copy_of', 'action_mark', 'signal_key', 'requeue_mark', 'waiting_since',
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
    'emitted', 'result_bytes', 'values_bytes', 'first_due', 'sessions', 'blocks'
}

-- The name for each key. A script for EVALSHA would spend much of its time on making
-- this table and the next.
fields.NAME_BY_KEY = {
    ['begin'] = 'start_time', ['expire'] = 'stop_time', ['queued'] = 'queued_time',
    ['repeats'] = 'repeats', ['period'] = 'period', ['drift'] = 'prevent_drift',
    ['retry'] = 'retry_failed', ['delay'] = 'retry_delay',
    ['backoff'] = 'retry_backoff', ['cap'] = 'retry_max_delay', ['level'] = 'priority',
    ['disabled'] = 'disabled', ['ttl'] = 'result_ttl', ['fttl'] = 'failed_ttl',
    ['missed'] = 'missed', ['planned'] = 'planned', ['trial'] = 'trial',
    ['from'] = 'declared_start', ['till'] = 'declared_stop',
    ['off'] = 'declared_disabled', ['moved'] = 'moved_due', ['edited'] = 'edit_mark',
    ['redo'] = 'restart_at', ['meaning'] = 'meaning', ['prior'] = 'prior_declaration',
    ['outdated'] = 'has_outdated_state', ['origin'] = 'origin',
    ['doomed'] = 'doomed_until', ['lenient'] = 'batch_requeue_mark',
    ['apart'] = 'runs_alone', ['unshared'] = 'runs_unshared',
    ['asked'] = 'key_was_missing', ['turn'] = 'turn', ['many'] = 'has_many_parents',
    ['discard'] = 'discard_results', ['crashes'] = 'max_crashes',
    ['inherit'] = 'inherits', ['taken'] = 'inherited', ['lent'] = 'inherited_limits',
    ['unbound'] = 'declines_limits', ['retain'] = 'declines_discarding',
    ['plural'] = 'declines_unique', ['cron'] = 'has_cronline',
    ['anyway'] = 'run_if_parent_failed', ['cast'] = 'broadcast', ['seal'] = 'seal',
    ['run'] = 'times_run', ['failed'] = 'times_failed', ['lost'] = 'suspect_losses',
    ['away'] = 'losses', ['released'] = 'was_cut_off', ['calm'] = 'blameless_losses',
    ['parked'] = 'parked', ['parents'] = 'parents', ['wait'] = 'open_parents',
    ['kids'] = 'has_children', ['stopping'] = 'stopping', ['live'] = 'has_live_output',
    ['stuck'] = 'run_waits', ['inside'] = 'open_step', ['shown'] = 'keeps_progress',
    ['parts'] = 'copies', ['open'] = 'open_copies', ['ran'] = 'copies_run',
    ['bad'] = 'copies_failed', ['unreached'] = 'copy_was_missed',
    ['absent'] = 'workers_absent', ['cutoff'] = 'lost_copy_began',
    ['saved'] = 'has_state', ['sent'] = 'signals_sent', ['heard'] = 'signals_heard',
    ['woken'] = 'woken', ['awaits'] = 'awaits', ['steps'] = 'step_count',
    ['gen'] = 'generation', ['unsched'] = 'began_unscheduled',
    ['bytes'] = 'journal_bytes', ['stepkey'] = 'journal_key', ['at'] = 'waits_at',
    ['until'] = 'wait_until', ['broke'] = 'failed_step', ['retryat'] = 'retry_at',
    ['hurried'] = 'hurried', ['replay'] = 'must_replay', ['waking'] = 'is_waking',
    ['unmet'] = 'open_failure', ['met'] = 'kept_failure', ['round'] = 'round',
    ['reround'] = 'requeued_round', ['redone'] = 'requeues', ['joins'] = 'joins',
    ['forks'] = 'has_branches', ['listens'] = 'listens', ['life'] = 'life',
    ['cuts'] = 'cuts', ['cut'] = 'cut_index', ['calldue'] = 'call_deadline',
    ['clears'] = 'clears', ['ending'] = 'ending', ['undos'] = 'undos',
    ['undone'] = 'has_undone', ['waived'] = 'is_waived', ['gentle'] = 'lets_step_end',
    ['undoer'] = 'undo_fence', ['lacks'] = 'undo_lacks', ['patch'] = 'lacked_patch',
    ['unclean'] = 'unclean_child', ['named'] = 'named_sent', ['kept'] = 'named_kept',
    ['caller'] = 'caller', ['callrest'] = 'caller_rest', ['detached'] = 'detached',
    ['called'] = 'called_at', ['freed'] = 'is_released', ['disowned'] = 'is_dropped',
    ['gone'] = 'copies_lost', ['blame'] = 'blame', ['match'] = 'next_match',
    ['of'] = 'copy_of', ['acted'] = 'action_mark', ['sigkey'] = 'signal_key',
    ['again'] = 'requeue_mark', ['born'] = 'waiting_since',
    ['onward'] = 'continue_after_failure', ['past'] = 'earlier_failures',
    ['late'] = 'late', ['latestop'] = 'late_stop', ['errors'] = 'whole_errors',
    ['brief'] = 'is_cut', ['limits'] = 'limits', ['costs'] = 'costs',
    ['rank'] = 'line_priority', ['for'] = 'line_function', ['slot'] = 'slot',
    ['keeps'] = 'keeps_place', ['unique'] = 'unique', ['hold'] = 'unique_for',
    ['since'] = 'unique_since', ['sought'] = 'sought_by', ['spared'] = 'free_failures',
    ['under'] = 'passed_under', ['stood'] = 'turn_in_line', ['dup'] = 'on_duplicate',
    ['renew'] = 'renew_at', ['batch'] = 'batch', ['counted'] = 'counted',
    ['watch'] = 'watch', ['zoned'] = 'zone_was_missing', ['module'] = 'module',
    ['recent'] = 'recent_runs', ['good'] = 'succeeded_at', ['owed'] = 'owed_since',
    ['continued'] = 'continued_since', ['skip'] = 'stops_run',
    ['dropped'] = 'dropped_due', ['spent'] = 'given_up_fence', ['owner'] = 'owner',
    ['arrives'] = 'arrives_from', ['move'] = 'move_generation',
    ['leaves'] = 'leaves_for', ['pending'] = 'pending', ['began'] = 'first_failure',
    ['failing'] = 'was_failing', ['trials'] = 'failed_trials', ['woke'] = 'woke',
    ['wasat'] = 'former_slot', ['held'] = 'times_held', ['unbooked'] = 'is_unbooked',
    ['took'] = 'has_taken', ['stepheld'] = 'step_has_held', ['want'] = 'wanted',
    ['wantcost'] = 'wanted_costs', ['wantby'] = 'wanted_by',
    ['wantsince'] = 'wanted_since', ['wanttill'] = 'wanted_until',
    ['ownlimits'] = 'own_limits', ['owncosts'] = 'own_costs',
    ['unsent'] = 'unsent_since', ['refused'] = 'refused_rows', ['emitted'] = 'emitted',
    ['result'] = 'result_bytes', ['values'] = 'values_bytes', ['putoff'] = 'first_due',
    ['sessions'] = 'sessions', ['blocks'] = 'blocks'
}

-- The position of each name.
fields.INDEX_BY_NAME = {
    start_time = 1, stop_time = 2, queued_time = 3, repeats = 4, period = 5,
    prevent_drift = 6, retry_failed = 7, retry_delay = 8, retry_backoff = 9,
    retry_max_delay = 10, priority = 11, disabled = 12, result_ttl = 13,
    failed_ttl = 14, missed = 15, planned = 16, trial = 17, declared_start = 18,
    declared_stop = 19, declared_disabled = 20, moved_due = 21, edit_mark = 22,
    restart_at = 23, meaning = 24, prior_declaration = 25, has_outdated_state = 26,
    origin = 27, doomed_until = 28, batch_requeue_mark = 29, runs_alone = 30,
    runs_unshared = 31, key_was_missing = 32, turn = 33, has_many_parents = 34,
    discard_results = 35, max_crashes = 36, inherits = 37, inherited = 38,
    inherited_limits = 39, declines_limits = 40, declines_discarding = 41,
    declines_unique = 42, has_cronline = 43, run_if_parent_failed = 44, broadcast = 45,
    seal = 46, times_run = 47, times_failed = 48, suspect_losses = 49, losses = 50,
    was_cut_off = 51, blameless_losses = 52, parked = 53, parents = 54,
    open_parents = 55, has_children = 56, stopping = 57, has_live_output = 58,
    run_waits = 59, open_step = 60, keeps_progress = 61, copies = 62, open_copies = 63,
    copies_run = 64, copies_failed = 65, copy_was_missed = 66, workers_absent = 67,
    lost_copy_began = 68, has_state = 69, signals_sent = 70, signals_heard = 71,
    woken = 72, awaits = 73, step_count = 74, generation = 75, began_unscheduled = 76,
    journal_bytes = 77, journal_key = 78, waits_at = 79, wait_until = 80,
    failed_step = 81, retry_at = 82, hurried = 83, must_replay = 84, is_waking = 85,
    open_failure = 86, kept_failure = 87, round = 88, requeued_round = 89,
    requeues = 90, joins = 91, has_branches = 92, listens = 93, life = 94, cuts = 95,
    cut_index = 96, call_deadline = 97, clears = 98, ending = 99, undos = 100,
    has_undone = 101, is_waived = 102, lets_step_end = 103, undo_fence = 104,
    undo_lacks = 105, lacked_patch = 106, unclean_child = 107, named_sent = 108,
    named_kept = 109, caller = 110, caller_rest = 111, detached = 112, called_at = 113,
    is_released = 114, is_dropped = 115, copies_lost = 116, blame = 117,
    next_match = 118, copy_of = 119, action_mark = 120, signal_key = 121,
    requeue_mark = 122, waiting_since = 123, continue_after_failure = 124,
    earlier_failures = 125, late = 126, late_stop = 127, whole_errors = 128,
    is_cut = 129, limits = 130, costs = 131, line_priority = 132, line_function = 133,
    slot = 134, keeps_place = 135, unique = 136, unique_for = 137, unique_since = 138,
    sought_by = 139, free_failures = 140, passed_under = 141, turn_in_line = 142,
    on_duplicate = 143, renew_at = 144, batch = 145, counted = 146, watch = 147,
    zone_was_missing = 148, module = 149, recent_runs = 150, succeeded_at = 151,
    owed_since = 152, continued_since = 153, stops_run = 154, dropped_due = 155,
    given_up_fence = 156, owner = 157, arrives_from = 158, move_generation = 159,
    leaves_for = 160, pending = 161, first_failure = 162, was_failing = 163,
    failed_trials = 164, woke = 165, former_slot = 166, times_held = 167,
    is_unbooked = 168, has_taken = 169, step_has_held = 170, wanted = 171,
    wanted_costs = 172, wanted_by = 173, wanted_since = 174, wanted_until = 175,
    own_limits = 176, own_costs = 177, unsent_since = 178, refused_rows = 179,
    emitted = 180, result_bytes = 181, values_bytes = 182, first_due = 183,
    sessions = 184, blocks = 185
}

-- The keys of the fields that task/simple.lua and fast/ can handle.
fields.SIMPLE = {
    begin = true, expire = true, queued = true, retry = true, delay = true,
    backoff = true, cap = true, level = true, ttl = true, fttl = true, turn = true,
    discard = true, crashes = true, inherit = true, taken = true, unbound = true,
    retain = true, plural = true, seal = true, parents = true, kids = true,
    caller = true, callrest = true, detached = true, unique = true, hold = true,
    since = true, dup = true, batch = true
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
