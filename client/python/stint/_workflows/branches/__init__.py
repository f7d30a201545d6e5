# SPDX-License-Identifier: MIT
"""What branches that run at once need to replay alike. Add no case here."""
