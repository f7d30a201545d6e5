# SPDX-License-Identifier: MIT
# The packages of pip and npm. install/build makes them for the tests that
# sizes.cmake lists in packaged_tests.

stint_add_test(install/build COMMAND bash ${tests_dir}/install/build.sh)
set_property(TEST install/build PROPERTY FIXTURES_SETUP packages)
foreach(name test_pip test_npm test_tools test_musl test_image test_bare_root)
  stint_add_test(install/${name} COMMAND bash ${tests_dir}/install/${name}.sh)
endforeach()
foreach(name test_pip test_npm)
  stint_add_test(install/${name}_all COMMAND bash ${tests_dir}/install/${name}.sh all)
endforeach()
foreach(language python node)
  system_test(install/tutorial_${language} test_tutorial ARGS ${language} packages)
endforeach()
