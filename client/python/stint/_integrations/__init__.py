# SPDX-License-Identifier: MIT
"""The backend for Django's tasks. The other integrations have public names,
and stand in the folder above."""
