# SPDX-License-Identifier: MIT
# The tests of the packages for Python and Node.js, which stand in client/. Each file
# is a test that needs only tests/pins/runtimes, unless a line below says otherwise.

set(library STINT_LIBRARY=${PROJECT_BINARY_DIR}/lua/library.lua)
set(databases ${tests_dir}/system/databases.sh)

# ---- Python ---------------------------------------------------------------------

set(python_env ${library} PYTHONPATH=${PROJECT_SOURCE_DIR}/client/python
  PYTHONDONTWRITEBYTECODE=1)

# python_test(NAME [WITH sets] [ENV settings] [PYTHON words] [MODULES modules])
function(python_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "WITH;ENV;PYTHON;MODULES")
  if(NOT arg_PYTHON)
    set(arg_PYTHON ${python} -W error -W ignore::ResourceWarning)
  endif()
  if(NOT arg_MODULES)
    set(arg_MODULES ${name})
  endif()
  if(arg_WITH) # Otherwise each process would compile the downloaded packages.
    list(APPEND arg_ENV PYTHONDONTWRITEBYTECODE=)
  endif()
  stint_add_test(python/${name} WITH ${arg_WITH} ENV ${python_env} ${arg_ENV}
    DIR ${PROJECT_SOURCE_DIR}/client/python/tests
    COMMAND ${arg_PYTHON} -m unittest -v ${arg_MODULES})
endfunction()

set(of_celery test_celery_parts test_celery_tasks test_celery_workers
  test_celery_servers test_celery_launcher)
set(of_testing test_annotations test_children test_event_order test_failed_gathers
  test_generated_defaults test_lost_races test_mocked_tasks test_races
  test_debugging test_inheritance test_limits test_open_branches
  test_large_values test_patches test_refactoring test_remote test_streams test_replay_progress test_replay_warnings test_step_errors
  test_step_names test_step_retries test_step_rounds test_step_rules
  test_step_values test_steps_at_once test_testing test_testing_replay
  test_language test_sessions test_spans test_undo
  test_valid_programs test_wait_names test_warn test_workflow_recipes test_workflows)
# system/test_python_apps runs test_values, test_rows and test_sentry with the built wheel.
stint_find_tests(names ../client/python/tests/test_*.py
  ${of_celery} ${of_testing} test_celery_move test_django test_gevent test_trace test_values test_rows test_sentry
  test_step_closures test_outbox test_celery_addons test_celery_airflow test_agents
  test_agents_conformance test_agents_differential test_agents_guide)
foreach(name IN LISTS names)
  python_test(${name})
endforeach()
foreach(name IN LISTS of_testing)
  python_test(${name} WITH python-testing)
endforeach()
python_test(test_step_closures WITH python-testing django-5.2) # for asgiref
foreach(age old new)
  python_test(redis-py-${age} WITH redis-py-${age} PYTHON ${python}
    MODULES test_client test_waiting)
endforeach()
# test_trace gives every task a span, so test_gather needs a process without it.
python_test(extras WITH python-extras PYTHON ${python}
  MODULES test_aio test_calling test_trace)
python_test(extras_gather WITH python-extras PYTHON ${python} MODULES test_gather)
python_test(test_outbox WITH outbox-python outbox-orm python-testing django-5.2
  PYTHON ${databases} ${python})
python_test(test_gevent WITH gevent PYTHON ${python})
foreach(version 5.3 5.7)
  foreach(module IN LISTS of_celery)
    python_test(${module}_${version} WITH celery-${version} PYTHON ${python}
      MODULES ${module})
  endforeach()
endforeach()
python_test(test_celery_move WITH celery-5.7 celery-django PYTHON ${python})
python_test(test_celery_addons WITH celery-5.7 celery-addons PYTHON ${python})
python_test(test_celery_airflow WITH python-3.14 airflow PYTHON ${python})
python_test(django_5.2 WITH django-5.2 PYTHON ${python}
  MODULES test_django)
foreach(version 6.0 6.1)
  python_test(django_${version} WITH django-${version} PYTHON ${python}
    MODULES test_django)
endforeach()
# test_agents also tests the adapter for Node.js.
set(of_agents PYTHON ${python}
  WITH pydantic-ai-new pydantic-ai-needs)
python_test(test_agents ${of_agents} ai-sdk-new)
python_test(agents-old ${of_agents} ai-sdk-old MODULES test_agents)
python_test(test_agents_many ${of_agents} ai-sdk-new ENV MANY=1
  MODULES test_agents.Python.test_a_crowd test_agents.Node.test_a_crowd)
python_test(test_agents_differential ${of_agents} python-testing anthropic-new)
python_test(test_agents_guide ${of_agents} python-testing python-linters)
stint_add_test(python/test_agents_conformance
  WITH pydantic-ai-new pydantic-ai-needs python-testing
  ENV ${python_env} PYTHONDONTWRITEBYTECODE= DIR ${PROJECT_SOURCE_DIR}/client/python/tests
  COMMAND ${python} -m pytest -p no:cacheprovider test_agents_conformance.py)
python_test(test_warm_many ENV MANY=1 MODULES test_warm.NeverWarm test_warm.AlwaysWarm test_warm.InTurns)
# Workflows with 10,000 steps, and with 10,000 children.
python_test(test_workflow_worker_many ENV MANY=1
  MODULES test_workflow_worker.Workflows.test_many_steps_and_children)

# ---- Node.js --------------------------------------------------------------------

# node_test(NAME FILE [WITH sets] [ENV settings] [UNDER program])
function(node_test name file)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "UNDER" "WITH;ENV")
  stint_add_test(node/${name} WITH ${arg_WITH}
    ENV ${library} ${arg_ENV}
    COMMAND ${arg_UNDER} node --test --test-reporter=tap
            ${PROJECT_SOURCE_DIR}/client/node/test/${file}.test.mjs)
endfunction()

set(of_testing event_order generated_defaults last_attempt mocked_tasks races replay
  inheritance large_values limits open_branches patches
  step_errors step_names step_retries step_rounds step_rules step_values
  sessions spans step_warnings streams
  testing testing_replay undo workflow_recipes workflows)
stint_find_tests(names ../client/node/test/*.test.mjs ${of_testing} outbox trace
  agents_differential agents_guide warm_agents)
foreach(name IN LISTS names)
  node_test(${name} ${name})
endforeach()
foreach(name IN LISTS of_testing)
  node_test(${name} ${name} WITH node-testing)
endforeach()
node_test(trace trace WITH opentelemetry-node outbox-node)
node_test(outbox outbox WITH outbox-node outbox-orm-node node-testing
  UNDER ${databases})
foreach(age old new)
  foreach(name client cluster)
    node_test(${name}_drivers-${age} ${name} WITH node-redis-${age} ioredis-${age})
  endforeach()
  node_test(agents_differential-${age} agents_differential WITH ai-sdk-${age} node-testing)
  node_test(agents_guide-${age} agents_guide WITH ai-sdk-${age} node-testing typescript)
endforeach()
node_test(warm_agents warm_agents WITH ai-sdk-new node-testing)
# The tests of branches and deployments, with workflows that stay warm.
set(warm_modes NODE_OPTIONS=--require=${PROJECT_SOURCE_DIR}/client/node/test/warm_modes.cjs)
foreach(name races patches)
  node_test(warm_turns_${name} ${name} WITH node-testing ENV WARM=turns ${warm_modes})
endforeach()
foreach(mode always turns)
  foreach(name races open_branches patches step_names step_rounds)
    node_test(warm_${mode}_${name}_many ${name} WITH node-testing ENV WARM=${mode} ${warm_modes} MANY=1)
  endforeach()
endforeach()
node_test(warm_many warm ENV MANY=1)
node_test(workflow_worker_many workflow_worker ENV MANY=1)
