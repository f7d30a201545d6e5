# SPDX-License-Identifier: MIT
# The raw scripts' speed, for `stint bench --ceiling` and bench/run to compare
# with: a program beside stint, as it knows the core.
find_package(Threads REQUIRED)
add_executable(stint-bench-ceiling ceiling.c ceiling_pickup.c ceiling_redis.c)
target_link_libraries(stint-bench-ceiling PRIVATE
  stintcore Threads::Threads stint_build)
install(TARGETS stint-bench-ceiling
        RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/stint
        COMPONENT program)

# Queues, workers and a watch on Redis, for bench/scale to set going.
add_executable(stint-bench-fleet fleet.c)
target_link_libraries(stint-bench-fleet PRIVATE
  stint PkgConfig::hiredis Threads::Threads stint_build)

# A bare loop of posix_spawn, for bench/spawn to compare a worker with.
add_executable(stint-bench-spawn spawn.c)
target_link_libraries(stint-bench-spawn PRIVATE stint_build)

# Stint as one of the peers of bench/compare.
add_executable(stint-bench-peer peers/stint.c peers/wire.c)
target_link_libraries(stint-bench-peer PRIVATE
  stint Threads::Threads stint_build)

# The interface for C in bench/gaps.
add_executable(stint-bench-gaps peers/gaps.c)
target_link_libraries(stint-bench-gaps PRIVATE stint stint_build)
