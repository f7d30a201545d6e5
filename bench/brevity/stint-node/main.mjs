// SPDX-License-Identifier: MIT
import total from './tasks.mjs';

await total.schedule('nightly', '0 3 * * *', 'sales.json');
const job = await total.delay('sales.json');
console.log(await job.result({timeout: 60}));
