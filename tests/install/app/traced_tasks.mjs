// SPDX-License-Identifier: MIT
// The tasks of an application that uses OpenTelemetry.
import {task} from 'stint'; // first: in esbuild's ES module, OpenTelemetry needs its `require`
import {trace} from '@opentelemetry/api';
import {NodeTracerProvider} from '@opentelemetry/sdk-trace-node';

export * from './tasks.mjs';

new NodeTracerProvider().register();

const traceId = task('trace_id', () => trace.getActiveSpan()?.spanContext().traceId);

// Returns true if a run belongs to the trace in which its task was queued.
export const keepsTrace = () => trace.getTracer('app').startActiveSpan('request', async (span) => {
    const job = await traceId.delay();
    return await job.result({timeout: 120}) === span.spanContext().traceId;
});
