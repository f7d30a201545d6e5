# SPDX-License-Identifier: MIT
"""The table of everything that the generator writes."""
import openapi
from output import Output

OUTPUTS: list[Output] = [
    # From options.toml, record.toml and status.toml:

    # From the verbs and the actions:
    Output(openapi.PATH, openapi.write),
]
