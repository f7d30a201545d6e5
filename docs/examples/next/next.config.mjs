// SPDX-License-Identifier: MIT
// Next 15 or later: one route queues a task, another shows its result.
//
//     export NEXT_TELEMETRY_DISABLED=1
//     stint worker --node ./tasks.mjs &
//     npx next build && npx next start --hostname 127.0.0.1

// Only the embedded Redis needs this: a bundle lacks the program that starts it.
export default {serverExternalPackages: ['stint']};
