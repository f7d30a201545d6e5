# SPDX-License-Identifier: MIT
"""Where this package is installed."""
import os

# It ends with a separator.
PACKAGE = os.path.dirname(os.path.dirname(os.path.abspath(__file__))) + os.sep
