# SPDX-License-Identifier: MIT
"""The transactional outbox: docs/guides/outbox.md."""
