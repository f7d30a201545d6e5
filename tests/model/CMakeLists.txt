# SPDX-License-Identifier: MIT
# The models; skipped where spin is not installed. Longer ones: ./run --long

add_test(NAME model/spin COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run)
set_tests_properties(model/spin PROPERTIES
  LABELS "model;plain;long" SKIP_RETURN_CODE 77 COST 50)
