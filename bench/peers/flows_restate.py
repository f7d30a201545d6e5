# SPDX-License-Identifier: MIT
"""Restate's workflows for flows_pairs.py, which Granian serves. They are
handlers of a plain service, since Restate's own workflows store more."""

import restate

service = restate.Service("flows")


async def nothing() -> None:
    pass


@service.handler()
async def child(_: restate.Context, number: int) -> int:
    return number


@service.handler()
async def steps(context: restate.Context, count: int) -> int:
    for _ in range(count):
        await context.run_typed("nothing", nothing)
    return count


@service.handler()
async def call(context: restate.Context, number: int) -> int:
    return await context.service_call(child, number)


@service.handler()
async def fan(context: restate.Context, count: int) -> int:
    calls = [context.service_call(child, 1) for _ in range(count)]
    return sum([await one for one in calls])


app = restate.app([service], protocol="bidi")
