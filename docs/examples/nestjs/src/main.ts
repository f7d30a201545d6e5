// node dist/main.js
import {NestFactory} from '@nestjs/core';
import {startNestWorker} from 'stint/nestjs';

import {AppModule} from './app.module';

async function main(): Promise<void> {
    const app = await NestFactory.create(AppModule, {logger: ['error', 'warn']});
    app.enableShutdownHooks();
    await app.listen(process.env.PORT ?? 3000, '127.0.0.1');
    if (process.env.WORKER === 'inside')
        await startNestWorker(app, {concurrency: 20});
}

void main();
