# SPDX-License-Identifier: MIT
# The forms of a task: its options, its record, its JSON and its encryption.
target_sources(stintcore PRIVATE
  audit_entry.c
  changes.c
  durability.c
  function_options.c
  limit_settings.c
  journal.c
  keyed_digest.c
  keyring.c
  large.c
  option_table.c
  run_frame.c
  seal.c
  step_value.c
  task.c
  task_edit.c
  task_encode.c
  task_fields.c
  task_kind.c
  task_meaning.c
  task_run_text.c
  task_shown.c
  task_state.c
  unique_key.c)
