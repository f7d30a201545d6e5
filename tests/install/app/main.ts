// SPDX-License-Identifier: MIT
// Prints the result of a task under testing(), and then that of a worker.
import {testing} from 'stint';

import {add} from './tasks';

async function sum(): Promise<number> {
    return (await add.delay(1, 2)).result({timeout: 120});
}

testing().then(async (test) => {
    const tested = await sum();
    test.close();
    console.log(tested, await sum());
});
