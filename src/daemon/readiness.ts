/** Tells load balancers and clients whether this daemon is the one to call. */
import type { Answerer } from '../api/answerer.ts';
import { Hangup } from '../common/hangup.ts';
import type { Contract } from '../features/all/contract.ts';
import type { RunningNode } from './facade.ts';

/** HAProxy checks with OPTIONS unless it is told otherwise. */
export const READY_METHODS: readonly string[] = ['GET', 'HEAD', 'OPTIONS'];

export interface Readiness {
  readonly status: 200 | 503;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Anybody may ask, so the answer says yes or no, and never why. */
export async function readinessOf(startup: RunningNode['startup']): Promise<Readiness> {
  const ready = await startup().then(
    (doing) => doing === undefined,
    () => false,
  );
  return {
    status: ready ? 200 : 503,
    headers: {
      'content-type': 'application/json',
      'cache-control': 'no-store',
      // Behind a load balancer for TCP, only a new connection can reach another machine.
      ...(!ready && { connection: 'close' }),
    },
    body: JSON.stringify({ ready }),
  };
}

/** Reads `startup` from `getinfo`, for a server that has only the API of its node. */
export const startupByApi =
  (answerer: Pick<Answerer<Contract>, 'answer'>): RunningNode['startup'] =>
  async () => {
    const info = await answerer.answer({ name: 'getinfo', json: {}, caller: undefined, hangup: new Hangup() });
    return (info as { readonly startup?: string }).startup;
  };
