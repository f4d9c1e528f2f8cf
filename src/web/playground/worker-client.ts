/** Starts the worker, and gives it the place of the dashboard's server. */
import { batch, signal } from '@preact/signals';
import type { PlaygroundAnswer, Progress } from '../../devnet/playground/contract.ts';
import { connection, dispatch } from '../dashboard/api/events.ts';
import { setTransport } from '../dashboard/api/request.ts';
import { keepInAddress } from './address.ts';
import type { Situation } from './situation.ts';
import type { FromWorker, ToWorker } from './worker-messages.ts';

export const progress = signal<Progress>({ text: 'Loading the nodes', done: 0, total: 0 });
export const warning = signal<string | undefined>(undefined);
/** The reason why the playground cannot go on. */
export const failure = signal<string | undefined>(undefined);

export function startWorker(situation: Situation): void {
  const source = document.getElementById('worker')?.textContent;
  if (!source) throw new Error('This file is incomplete. Download it again.');
  const worker = new Worker(URL.createObjectURL(new Blob([source], { type: 'text/javascript' })));
  const post = (message: ToWorker): void => worker.postMessage(message, []);
  const waiting = new Map<number, (answer: PlaygroundAnswer) => void>();
  let lastId = 0;

  const fail = (text: string): void => {
    worker.terminate();
    failure.value ??= text;
  };
  const receive = (message: FromWorker): void => {
    if (message.type === 'answer') waiting.get(message.id)?.(message.answer);
    else if (message.type === 'steps') keepInAddress({ seed: situation.seed, steps: message.steps });
    else if (message.type === 'progress') progress.value = message.progress;
    else if (message.type === 'ready') connection.value = 'live';
    else if (message.type === 'event') dispatch(message.text);
    else if (message.type === 'warning') warning.value = message.text;
    else fail(message.text);
  };
  worker.addEventListener('message', ({ data }: MessageEvent<FromWorker[]>) => batch(() => data.forEach(receive)));
  worker.addEventListener('error', ({ message }) =>
    fail(`The worker that runs the nodes has failed: ${message || 'the browser did not start it'}`),
  );
  post({ type: 'start', situation });

  setTransport(async (request, abort) => {
    abort?.throwIfAborted();
    const id = ++lastId;
    const { promise, resolve, reject } = Promise.withResolvers<PlaygroundAnswer>();
    const giveUp = (): void => {
      post({ type: 'abort', id });
      reject(abort?.reason);
    };
    waiting.set(id, resolve);
    abort?.addEventListener('abort', giveUp);
    post({ type: 'request', id, request });
    try {
      return await promise;
    } finally {
      waiting.delete(id);
      abort?.removeEventListener('abort', giveUp);
    }
  });
}
