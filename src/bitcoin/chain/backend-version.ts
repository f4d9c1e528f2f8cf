import type { Clock } from '../../common/runtime/clock.ts';
import { answers, ask } from './answers.ts';
import type { ChainRpc } from './chain.ts';
import { ChainUnavailableError } from './errors.ts';

/** Bitcoin Core 31 has the cluster mempool, `-privatebroadcast` and `-txospenderindex`. */
export const CORE_31 = 310_000;
/** Bitcoin Core 32 has a second fee estimator. */
export const CORE_32 = 320_000;

/** The operator can replace bitcoind while the node runs, so we ask for the version again after this time. */
const MAX_AGE_MS = 60_000;

/**
 * Returns a function that gives bitcoind's version, and rejects if bitcoind is unavailable. If the response is unusable,
 * the version is 0, so that the caller uses only calls that every version supports.
 */
export function backendVersion(rpc: ChainRpc, clock: Clock): () => Promise<number> {
  let last: { readonly version: Promise<number>; readonly askedMs: number } | undefined;
  const failed = (error: unknown): number => {
    last = undefined;
    if (error instanceof ChainUnavailableError) throw error;
    return 0;
  };
  return () => {
    if (last === undefined || Math.abs(clock.now() - last.askedMs) >= MAX_AGE_MS) {
      const version = ask(rpc, answers.networkInfo, 'getnetworkinfo').then((info) => info.version, failed);
      last = { version, askedMs: clock.now() };
    }
    return last.version;
  };
}
