# SPDX-License-Identifier: MIT
"""Reaches Redis, and calls the verbs there."""
