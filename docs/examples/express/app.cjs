// SPDX-License-Identifier: MIT
// Express 5, in CommonJS: one route queues a task, another shows its result.
//
//     stint worker --node ./tasks.cjs &
//     node app.cjs
const express = require('express');
const {countWords} = require('./tasks.cjs');

const app = express().use(express.json());

app.post('/counts', async (request, response) => {
    const job = await countWords.delay(request.body.text);
    response.status(202).json({id: job.id});
});

app.get('/counts/:id', async (request, response) => {
    try {
        const {status, result} =
            await countWords.job(request.params.id).status({output: true});
        response.json({status, result});
    } catch (err) {
        if (err.code !== 'NOTFOUND')
            throw err;
        response.sendStatus(404);
    }
});

app.listen(process.env.PORT ?? 3000, '127.0.0.1');
