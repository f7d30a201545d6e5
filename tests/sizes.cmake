# SPDX-License-Identifier: MIT
# Which tests run when. Each entry is a regular expression for a whole name.

# ---- Sizes: each test has one, as its label ---------------------------------------

# "quick" is for tests/run. These tests use only what `deploy/packages test` installs
# and tests/pins/runtimes. Together they must fit into eight minutes on two cores, with their build.
set(quick_system
  attach audit batch breaker broadcast broker_auth broker_life broker_limits changes
  children cli control cron declare doctor durability corner_cases embedded errors
  events expire exports files fleet follow fsck golden guard guides hand_over http_doc
  idle keys_doc languages limit log missed orphans pause poison recover redis_restart
  requeue rest schedules shutdown spool stop summary symbols tables testing_doc turns webhooks
  why workflow_steering)
set(quick_python
  aio calling child client control corner_cases gather package queueing readme seal
  threads vectors workflow_threads workflow_timeouts workflow_worker)
set(quick_node
  client context corner_cases doubts gather job json readme reply_order schedules seal
  vectors worker workflow_worker)
list(TRANSFORM quick_system PREPEND system/test_)
list(TRANSFORM quick_python PREPEND python/test_)
list(TRANSFORM quick_node PREPEND node/)
set(quick_tests ${quick_system} ${quick_python} ${quick_node}
  "unit/.*" "script/.*" "library/.*"
  "sim/(fleet|busy|workflows|anew|cycle|rollback|late)"
  "torture/(short_campaign|test_check|test_pieces)")

# "all" is for tests/run --all. It is the size of every test that no list names, and
# of this exception to the list above.
set(all_tests library/test_storm)

# "long" is for tests/run --long. These repeat other tests at a larger size, in more
# combinations or with more versions.
set(long_tests
  "script/.*_both" # tests/run --all runs them with sanitizers
  # These are too slow to be quick, and tests/run --all runs them with sanitizers.
  "unit/test_(cron_oracle|testing)"
  "script/test_(awaited|depends|fleet_list|kept_ids|moves)"
  "library/test_(dependents|find|nomem)"
  "script/test_(random|refused|repair|search|set_breaker|set_limit|wake)"
  library/test_calls
  "system/test_(brevity|generated_client|install_clients|recipes|reproducible|subproject)"
  # These do not fit into the 45 minutes of tests/run --all.
  install/test_tools python/test_celery_move hosted/urls model/spin
  system/test_workflow_requeues "sim/((fleet|busy|workflows)_more|twice|idle|shrink)"
  "system/test_(nestjs|python_apps)" "torture/(busy_day|outbox)"
  "hosted/(aiven|azure|dragonfly|elasticache|elasticache_serverless|heroku|upstash)"
  # Most other tests use these drivers, too.
  python/redis-py-new "node/.*_drivers-new"
  "(sim|torture)/.*_long" ".*_many" "browser/[0-9].*"
  "python/test_celery_(.*_5.3|airflow)" python/django_6.0 python/agents-old
  python/test_agents_guide node/agents_guide-old
  "install/(.*_all|tutorial_.*|test_bare_root|test_image)" "drivers/.*" hiredis-new/build
  fuzzing
  "[^/]+-[^/]+/script/test_(assign|broadcast|delete_task|depends|expire)"
  "[^/]+-[^/]+/script/test_(recover|refused|report|stop_task)" "[^/]+-[^/]+/library/test_settings")

# ---- Further labels ----------------------------------------------------------------

# tests/run --all runs these again with the sanitizers for addresses and undefined
# behaviour. They do their work in one process, which a sanitizer can watch.
set(sanitized_tests "(unit|script|library|fuzz)/.*")
# Only tests/run --long does so with these, which start the program or are slow.
set(sanitized_long_tests "(system|sim|torture)/.*" "library/test_(nomem|wire)")

# Both leave out these. Of a test with the form NAME_both, that form is enough, and the
# others show a sanitizer nothing new.
include(script/both.cmake)
list(TRANSFORM both_tests PREPEND script/ OUTPUT_VARIABLE unsanitized_tests)
list(APPEND unsanitized_tests "library/test_(calls|storm)" ".*_(long|many)"
  "sim/.*_more" "torture/(busy_day|outbox|patches|short_campaign|undo|workflows)"
  "system/test_(.*_acl|acl|brevity|clock|combinations|completion|failover|fast_paths|go|golden.*|guard|init)"
  "system/test_(guides|headers|hung_primary|install_clients|linker|lua_json|man|nestjs)"
  "system/test_(node_libraries|operations_doc|packages|python_apps|recipes|redis_disk)"
  "system/test_(redis_life|redis_settings|replica|reproducible|reshard.*|runbooks|sbom)"
  "system/test_(sentinel|subproject|symbols|table_.*|tutorial_.*|upgrade.*|versions)")

# tests/run --long runs these again with the sanitizer for threads.
set(threads_tests "unit/test_(confine|thread)" "library/test_(async|async_threads|embed)")

# tests/run --long runs these again with the newest versions of what they download.
set(newest_tests ".*-new(/.*)?" "hosted/.*" "install/(build|test_pip|test_npm|test_tools)"
  "system/test_(brevity|nestjs|node_libraries|python_apps|recipes)"
  "python/test_agents(_conformance|_differential)?")

# ---- Other servers -----------------------------------------------------------------

# Each of these tests also runs as SERVER/NAME, with each of these sets of tests/pins.
# The system's Redis is the oldest with functions; hosted/redis_6 tries Redis 6.2.
set(other_servers redis-new valkey-8.1 valkey-new)
set(server_tests
  "library/test_(cluster|settings)" "script/test_(fsck|heartbeat|offer|queue_task|watch)"
  "script/test_(assign|broadcast|delete_task|depends|expire)"
  "script/test_(recover|refused|report|stop_task)"
  "system/test_(control_acl|evalsha|sentinel|tls)")

# ---- How ctest runs them: NAME_tests get NAME_properties -----------------------------

set(test_properties alone first browser go network packaged slow)

# These need a quiet machine.
set(alone_tests library/test_store "system/test_(clock|idle_calls|together)" fuzzing)
set(alone_properties RUN_SERIAL ON)

# The longest begin first, so that none is left to run by itself at the end.
set(first_tests "torture/busy_day.*" install/build "lint/(python|shell|tidy)" model/spin
  hosted/urls "torture/.*campaign" system/test_combinations
  "python/test_(celery_.*|child|workflow_(threads|timeouts|worker))"
  "library/test_(calls|nomem|spool)" script/test_random_both
  unit/test_testing "sim/fleet.*"
  "system/test_(acl|broker_auth|cluster|collect|doctor|drain|evalsha|golden|guides)"
  system/test_packages
  "node/(application|child|overlap|workflow_worker)")
set(first_properties COST 100)

# Chromium, a broker and two workers compute where other tests wait, so they count as five
# tests. They begin before all others, because so many places are seldom free later.
set(browser_tests "browser/.*")
set(browser_properties PROCESSORS 5 COST 1000)

# Side by side, each of these would compile Go's libraries.
set(go_tests "system/test_(go|golden_undos|table_go)")
set(go_properties RESOURCE_LOCK go COST 300)

# Chromium drops its requests when a campaign adds or removes a network link.
set(network_tests "browser/.*" "torture/.*campaign")
set(network_properties RESOURCE_LOCK network)

# These install the packages that install/build makes.
set(packaged_tests "install/(test|tutorial)_.*"
  "system/test_(nestjs|node_libraries|python_apps)")
set(packaged_properties FIXTURES_REQUIRED packages COST 200)

# These compile all of Stint, or compute for minutes, while other tests run.
set(slow_tests "install/.*" lint/tidy hiredis-new/build fuzzing "browser/.*"
  "system/test_(go|python_apps|reproducible|table_go)" ".*_many" "sim/.*_long")
set(slow_properties TIMEOUT 2400)
