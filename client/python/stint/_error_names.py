# SPDX-License-Identifier: MIT
"""Gives the exceptions their full names, such as stint._errors.StepFailed.

Redis stores these as `error_class`, pickles hold them, and applications compare
them. So they must not depend on the file in which a class stands."""
import sys

from ._base import errors
from ._functions import signature
from ._runs import run

_MODULES = {"stint._errors": errors, "stint._run": run,
            "stint._signature": signature}


def name_errors() -> None:
    for name, module in _MODULES.items():
        sys.modules[name] = module  # pickle and stored_error.py look there
        for kind in vars(module).values():
            if (isinstance(kind, type) and issubclass(kind, BaseException)
                    and kind.__module__ == module.__name__):
                kind.__module__ = name
