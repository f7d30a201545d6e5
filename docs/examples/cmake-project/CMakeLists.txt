# A project that uses Stint by CMake's find_package.
cmake_minimum_required(VERSION 4.4)
project(queue C)
find_package(stint 0.1 REQUIRED)
add_executable(queue queue.c)
target_link_libraries(queue PRIVATE stint::stint)
