# SPDX-License-Identifier: MIT
# Listens, and takes each request through the checks to its handler.
target_sources(stinthttp PRIVATE
  access.c
  admit.c
  audit.c
  broker.c
  broker_config.c
  cors.c
  handle_follow.c
  handle_login.c
  handle_result.c
  handle_root.c
  http_call.c
  proxy.c
  request.c
  route_arguments.c
  routes.c
  service_manager.c
  shared_answers.c
  stream.c)
