# SPDX-License-Identifier: MIT
# The linters, and our own checks of the source.

foreach(name format tidy shell actions)
  stint_add_test(lint/${name} COMMAND ${tests_dir}/lint/tool ${name} ${PROJECT_BINARY_DIR})
endforeach()
foreach(name node python)
  stint_add_test(lint/${name} COMMAND ${tests_dir}/lint/${name})
endforeach()
foreach(name layers limits links luacheck questions rooms rules)
  stint_add_test(lint/${name}
    COMMAND ${python} -B ${tests_dir}/lint/${name}.py ${PROJECT_SOURCE_DIR})
endforeach()
stint_add_test(lint/site COMMAND ${PROJECT_SOURCE_DIR}/tools/site)
stint_add_test(lint/dashboard COMMAND bash ${tests_dir}/browser/lint.sh)
stint_add_test(lint/generated
  COMMAND ${python} -B ${PROJECT_SOURCE_DIR}/tools/generate --check)
stint_add_test(generate/test_keys
  COMMAND ${python} -B ${tests_dir}/generate/test_keys.py)
stint_add_test(generate/test_options
  COMMAND ${python} -B ${tests_dir}/generate/test_options.py)
