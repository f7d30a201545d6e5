// stint worker --node dist/worker.js
import {NestFactory} from '@nestjs/core';
import {serveNest} from 'stint/nestjs';

import {AppModule} from './app.module';

serveNest(() => NestFactory.createApplicationContext(AppModule, {logger: ['error', 'warn']}));
