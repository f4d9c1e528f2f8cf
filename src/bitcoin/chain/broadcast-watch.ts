/**
 * Checks that bitcoind can broadcast transactions, so that we discover any problem before we need to broadcast a
 * penalty transaction.
 */
import type { Clock } from '../../common/runtime/clock.ts';
import { answers, ask } from './answers.ts';
import { CORE_32 } from './backend-version.ts';
import type { ChainRpc } from './chain.ts';
import { ChainForbiddenError, ChainRpcError } from './errors.ts';

const POLL_INTERVAL_MS = 10_000;
const METHOD_NOT_FOUND = -32_601;
/**
 * We test each broadcast method by calling it with an invalid transaction. If the method is allowed, bitcoind just
 * returns a decoding error.
 */
const TRIALS = { sendrawtransaction: ['00'], submitpackage: [['00']] };

/**
 * Returns the reason why bitcoind cannot broadcast, if any. Rejects if bitcoind is unreachable. Do not use this on
 * regtest: the check requires peers, but a regtest bitcoind mines its own blocks and needs no peers.
 */
export async function broadcastProblemOf(rpc: ChainRpc): Promise<string | undefined> {
  const { connections } = await ask(rpc, answers.connections, 'getnetworkinfo');
  if (connections === 0) return 'bitcoind is connected to no other node';
  for (const [method, params] of Object.entries(TRIALS)) {
    try {
      await rpc.call(method, params);
    } catch (error) {
      if (
        error instanceof ChainForbiddenError ||
        (error instanceof ChainRpcError && error.rpcCode === METHOD_NOT_FOUND)
      )
        return `bitcoind does not allow the call ${method}`;
      if (!(error instanceof ChainRpcError)) throw error;
    }
  }
  return undefined;
}

export const NOT_PRIVATE =
  "bitcoind's -privatebroadcast does not cover this node's transactions, which must enter bitcoind's own mempool";

/** Returns true if bitcoind is known to run with `-privatebroadcast`. Bitcoin Core 31 does not reveal this setting. */
export async function hasPrivateBroadcast(rpc: ChainRpc, version: number): Promise<boolean> {
  if (version < CORE_32) return false;
  // The call fails if the option is off.
  return rpc.call('getprivatebroadcastinfo').then(Boolean, () => false);
}

/**
 * Passes the result of `broadcastProblemOf` to `onCheck`, now and every ten seconds. Resolves after the first check.
 */
export async function watchBroadcasts(
  options: { readonly rpc: ChainRpc; readonly clock: Clock; readonly signal: AbortSignal },
  onCheck: (problem: string | undefined) => void,
): Promise<void> {
  const { rpc, clock, signal } = options;
  let cancel = (): void => {};
  signal.addEventListener('abort', () => cancel(), { once: true });
  const poll = async (): Promise<void> => {
    // Ignore errors, since the chain follower already reports an unreachable backend.
    await broadcastProblemOf(rpc).then(onCheck, () => {});
    if (!signal.aborted) cancel = clock.setTimer(POLL_INTERVAL_MS, () => void poll());
  };
  await poll();
}
