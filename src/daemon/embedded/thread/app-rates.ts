import type { MessagePort } from 'node:worker_threads';
import type { RateSource } from '../../../lightning/rates/rate.ts';
import { functionSources } from '../../config/rate-functions.ts';
import type { RateReply, ToApp, ToThread } from '../messages.ts';

/** Makes the sources that ask the app's functions for exchange rates. Those run in the app's thread. */
export function appRateSources(port: MessagePort, count: number): RateSource[] {
  const waiting = new Map<number, (reply: RateReply) => void>();
  let nextId = 0;
  if (count > 0)
    port.on('message', (message: ToThread) => message.type === 'rate' && waiting.get(message.id)?.(message));
  return functionSources(count, async (index, currency, signal) => {
    const id = nextId++;
    signal.addEventListener('abort', () => waiting.delete(id));
    port.postMessage({ type: 'askRate', id, index, currency } satisfies ToApp, []);
    const { answer } = await new Promise<RateReply>((resolve) => waiting.set(id, resolve));
    if (typeof answer === 'string') throw new Error(answer);
    return answer;
  });
}
