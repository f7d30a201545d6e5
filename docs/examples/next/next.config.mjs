// SPDX-License-Identifier: MIT
// Next 15 or later: one route queues a task, another shows its result.
//
//     export NEXT_TELEMETRY_DISABLED=1
//     stint worker --node ./tasks.mjs &
//     npx next build && npx next start --hostname 127.0.0.1

// Stint reads files of its package, so Next must not bundle it.
export default {serverExternalPackages: ['stint']};
