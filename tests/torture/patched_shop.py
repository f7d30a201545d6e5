# SPDX-License-Identifier: MIT
"""The application of patches.py, in its old and its new release. Each payment
appends a line to the file SHOP_NOTES. patched_shop.mjs does the same."""
import asyncio
import json
import os
import time

import stint

IS_NEW = os.environ["SHOP_RELEASE"] == "new"


def note(number: int, step: str) -> None:
    with open(os.environ["SHOP_NOTES"], "a") as file:
        file.write(json.dumps([number, step, os.environ["SHOP_WORKER"]]) + "\n")


def pay(number: int, step: str) -> None:
    note(number, step)
    time.sleep(0.02)  # so that some kills hit a payment


@stint.task(name="order")
def order(number: int) -> None:
    run = stint.current_run()
    run.step("reserve", int)
    run.sleep("check", 0.05)
    if IS_NEW and run.patched("provider", before="pay"):
        run.step("pay2", pay, number, "pay2")
    else:
        run.step("pay", pay, number, "pay")
    run.wait_for("packed")
    run.step("ship", int)


@stint.task(name="branched_order")
async def branched_order(number: int) -> None:
    """The other branch stores steps between the marker and the payment."""
    run = stint.current_run()

    async def payment() -> None:
        if IS_NEW and await run.patched("provider", before="pay"):
            await asyncio.sleep(0.02)
            await run.step("pay2", asyncio.to_thread, pay, number, "pay2")
        else:
            await run.step("pay", asyncio.to_thread, pay, number, "pay")

    async def stock() -> None:
        await run.step("reserve", int)
        await run.sleep("check", 0.05)
        await run.step("label", int)

    await asyncio.gather(payment(), stock())
    await run.wait_for("packed")
    await run.step("ship", int)
