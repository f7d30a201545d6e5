# SPDX-License-Identifier: MIT
"""The client, and the jobs and schedules that use it."""
