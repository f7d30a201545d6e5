// SPDX-License-Identifier: MIT
import {countWords} from '../../../tasks.mjs';

export async function GET(request, {params}) {
    try {
        const {status, result} =
            await countWords.job((await params).id).status({output: true});
        return Response.json({status, result});
    } catch (err) {
        if (err.code !== 'NOTFOUND')
            throw err;
        return new Response(null, {status: 404});
    }
}
