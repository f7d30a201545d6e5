// SPDX-License-Identifier: MIT
import {readFileSync} from 'node:fs';

export const connection = {url: process.env.REDIS_URL};
export const total = (job) =>
    JSON.parse(readFileSync(job.data)).reduce((a, b) => a + b);
