// SPDX-License-Identifier: MIT
// The routes of Next.js: /test, /run and /trace.
import {testing} from 'stint';

import {add, keepsTrace} from '../../traced_tasks.mjs';

const verbs = {
    run: async () => (await add.delay(1, 2)).result({timeout: 120}),
    async test() {
        const test = await testing();
        return verbs.run().finally(() => test.close());
    },
    trace: keepsTrace};

export async function GET(request, {params}) {
    return Response.json(await verbs[(await params).verb]());
}
