# SPDX-License-Identifier: MIT
# These tests of the rules run once more as NAME_both, with the memory server beside
# Redis: see both.c. test_commands compares the two, and so has no other form.
set(both_tests
  test_alike test_assign test_await_children test_await_signal test_batches
  test_broadcast test_close_breaker test_close_offer test_commands test_complete_step
  test_declared test_delete_task test_depends test_disable_task test_edit_task
  test_enable_task test_events test_expire test_fail_step test_family
  test_fleet_command test_fleet_list test_fleet_notice test_fleet_owner
  test_fsck test_lines
  test_heartbeat test_limits test_list test_load_steps test_measures test_offer
  test_offer_modules test_limit_home test_take_slots
  test_open_call test_order test_parts test_patch_waits test_pause_group test_change_tasks
  test_progress test_prune test_queue_task test_random test_recover test_release
  test_report test_requeue_task test_resume_task test_retire_schedule test_rewind
  test_run_now test_save_state test_schedule_orders test_schedules test_search test_sessions
  test_set_breaker test_set_limit test_set_priority test_shares test_signal_task test_sleep_step
  test_stand_back test_start test_stats test_stop_run test_stop_task test_store_part test_trim test_retention
  test_unique test_why test_workflows)
