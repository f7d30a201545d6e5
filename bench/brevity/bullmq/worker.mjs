// SPDX-License-Identifier: MIT
import {Worker} from 'bullmq';
import {connection, total} from './tasks.mjs';

new Worker('total', total, {connection});
