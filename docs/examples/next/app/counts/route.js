// SPDX-License-Identifier: MIT
import {countWords} from '../../tasks.mjs';

export async function POST(request) {
    const {text} = await request.json();
    const job = await countWords.delay(text);
    return Response.json({id: job.id}, {status: 202});
}
