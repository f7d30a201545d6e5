# SPDX-License-Identifier: MIT
"""The app for Django's INSTALLED_APPS whose migration creates the table of the
outbox. It is apart from stint.django, so that only its users get the table."""
