-- SPDX-License-Identifier: MIT
-- Generated from schema/ by tools/generate. Do not edit.
-- The words that filters take.
local names = {}

names.STATUSES = {['QUEUED'] = true, ['ASSIGNED'] = true, ['RUNNING'] = true,
            ['COMPLETED'] = true, ['FAILED'] = true, ['TIMEOUT'] = true, ['STOPPED'] = true,
            ['EXPIRED'] = true}
names.KINDS = {['due'] = true, ['later'] = true, ['waiting'] = true, ['paused'] = true,
            ['retrying'] = true, ['schedule'] = true, ['disabled'] = true}
names.WAITS = {['limit'] = true, ['parent'] = true, ['signal'] = true, ['breaker'] = true,
            ['function'] = true, ['worker'] = true}

return names
