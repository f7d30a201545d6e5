# SPDX-License-Identifier: MIT
# The HTTP server of stint broker.
add_subdirectory(api)
add_subdirectory(auth)
add_subdirectory(http)
add_subdirectory(metrics)
add_subdirectory(server)
add_subdirectory(webhook)
