/** Runs the nodes and their chain beside the page, so that the page stays responsive. */
import type { Playground, PlaygroundRequest } from '../../devnet/playground/contract.ts';
import { startPlayground } from '../../devnet/playground/playground.ts';
import { answerAuditFile } from './audit-file.ts';
import type { Situation } from './situation.ts';
import type { FromWorker, ToWorker } from './worker-messages.ts';

/** Events are collected for so long, and the page draws once for all of them. */
const BATCH_MS = 50;

const outbox: FromWorker[] = [];
const aborts = new Map<number, AbortController>();
let playground: Promise<Playground>;

function flush(): void {
  if (outbox.length > 0) postMessage(outbox.splice(0));
}

/** Whatever is no event leaves at once, behind the events before it. */
function post(message: FromWorker): void {
  outbox.push(message);
  if (message.type !== 'event') flush();
  else if (outbox.length === 1) setTimeout(flush, BATCH_MS);
}

const textOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
const fail = (error: unknown): void => post({ type: 'failure', text: textOf(error) });

function start({ seed, steps }: Situation): void {
  playground = startPlayground({
    seed,
    steps,
    onMessage: (message) => post({ type: 'event', text: JSON.stringify(message) }),
    onSteps: (all) => post({ type: 'steps', steps: all }),
    onProgress: (progress) => post({ type: 'progress', progress }),
    onWarning: (text) => post({ type: 'warning', text }),
  });
  playground.then(() => post({ type: 'ready' }), fail);
}

async function serve(id: number, request: PlaygroundRequest): Promise<void> {
  const abort = new AbortController();
  aborts.set(id, abort);
  const answer = await playground
    .then((started) => answerAuditFile(started, request) ?? started.request(request, abort.signal))
    .catch((error: unknown) => ({ status: 500, text: JSON.stringify({ code: 'failed', message: textOf(error) }) }));
  aborts.delete(id);
  post({ type: 'answer', id, answer });
}

addEventListener('message', ({ data }: MessageEvent<ToWorker>) => {
  if (data.type === 'start') start(data.situation);
  else if (data.type === 'request') void serve(data.id, data.request);
  else aborts.get(data.id)?.abort();
});
addEventListener('unhandledrejection', ({ reason }) => fail(reason));
