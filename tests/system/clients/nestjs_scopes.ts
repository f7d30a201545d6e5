// SPDX-License-Identifier: MIT
// For test_nestjs.sh: tasks of providers that are inherited, made by a factory, or
// made for each request.
import assert from 'node:assert/strict';

import {Inject, Injectable, Module, Scope} from '@nestjs/common';
import {NestFactory, REQUEST} from '@nestjs/core';
import {defaultClient, Run} from 'stint';
import {startNestWorker, Task, tasksOf} from 'stint/nestjs';

class Base {
    @Task('named')
    kind(): string {
        return this.constructor.name;
    }
}

@Injectable()
class Heir extends Base {}

class Made {
    constructor(private readonly n: number) {}

    @Task()
    plus(run: Run, n: number): number {
        return this.n + n;
    }

    @Task()
    twice(run: Run, n: number): Promise<number[]> {
        return run.map('both', tasksOf(Made).plus, [n, n]);
    }
}

@Injectable({scope: Scope.REQUEST})
class Scoped {
    private nCalls = 0;

    constructor(@Inject(REQUEST) private readonly run: Run) {}

    @Task()
    own(): [string, number] {
        return [this.run.id, ++this.nCalls];
    }
}

class Unused {
    @Task()
    unused(): void {}
}

@Module({providers: [Heir, Scoped, {provide: 'made', useFactory: () => new Made(40)}]})
class Scopes {}

async function main(): Promise<void> {
    const app = await NestFactory.createApplicationContext(Scopes, {logger: false});
    await startNestWorker(app, {name: 'scopes'});
    assert.equal(await (await tasksOf(Heir).kind.delay()).result(), 'Heir');
    assert.equal(await (await tasksOf(Made).plus.delay(2)).result(), 42);
    assert.deepEqual(await (await tasksOf(Made).twice.delay(2)).result(), [42, 42]);
    for (const id of ['a', 'b'])
        assert.deepEqual(await (await tasksOf(Scoped).own.options({id}).delay()).result(), [id, 1]);
    const worker = (await defaultClient().workers()).find(({shown}) => shown === 'scopes');
    assert.deepEqual(worker?.functions.split(',').sort(), ['named', 'own', 'plus', 'twice'],
                     Unused.name);
    await app.close();
    process.exitCode = 0;
}

process.exitCode = 1; // if Node.js ends while a call is open
void main();
