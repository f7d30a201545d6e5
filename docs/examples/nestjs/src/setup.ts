// What the web process and the worker share. Modules with tasks import it first.
import {AsyncLocalStorage} from 'node:async_hooks';

import pino from 'pino';
import {around, configure, logFields, onQueue} from 'stint';

configure({names: 'module'});

export const requestIds = new AsyncLocalStorage<string>();
onQueue(() => ({request_id: requestIds.getStore()}));
around((run, next) => requestIds.run(run.context.request_id, next));

export const log = pino({mixin: () => ({...logFields(), request_id: requestIds.getStore()})});
