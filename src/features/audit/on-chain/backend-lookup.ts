import { RunnelError } from '../../../../protocols/errors.ts';
import { ApiError } from '../../../api/errors.ts';
import type { Chain } from '../../../bitcoin/chain/chain.ts';
import {
  BlockPrunedError,
  ChainRpcError,
  ChainUnavailableError,
  NeedsFullNodeError,
} from '../../../bitcoin/chain/errors.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { answerWithin } from '../../../common/runtime/patience.ts';
import type { ChainLookup } from './lookup.ts';

/** A light node may have to download a block of 4 MB over Tor. */
export const LOOKUP_TIMEOUT_MS = 60_000;

export function backendLookup(chain: Chain, clock: Clock): ChainLookup {
  async function inTime<T extends object>(ask: () => Promise<T>): Promise<T> {
    const answer = await answerWithin(clock, LOOKUP_TIMEOUT_MS, ask());
    if (answer !== undefined) return answer;
    throw new ChainUnavailableError(`the chain backend has not answered within ${LOOKUP_TIMEOUT_MS / 1_000} seconds`);
  }
  return {
    status: () => inTime(async () => ({ network: await chain.network(), tipHeight: (await chain.tip()).height })),
    async block(height, txids) {
      try {
        const { hash, transactions } = await inTime(async () => chain.fetchBlock(await chain.blockAt(height)));
        const wanted = new Set(txids);
        return { hash, transactions: transactions.filter((transaction) => wanted.has(transaction.getId())) };
      } catch (error) {
        throw error instanceof RunnelError ? blockError(error, height) : error;
      }
    },
    async isUnspent(txid, outputIndex) {
      if (chain.light !== undefined) return undefined;
      const { output } = await inTime(async () => ({ output: await chain.unspentOutput(txid, outputIndex) }));
      return output !== undefined;
    },
  };
}

/** The backend's own errors advise the owner of a node that has to follow the chain, which an auditor need not do. */
function blockError(cause: RunnelError, height: number): RunnelError {
  const unavailable = (message: string): ApiError =>
    new ApiError('unavailable', 'audit_block_unavailable', message, {
      details: { height },
      hint: 'ask a bitcoind that has this block, with --bitcoind <url>',
      cause,
    });
  if (cause instanceof BlockPrunedError) return unavailable(`bitcoind has pruned block ${height}`);
  if (cause instanceof NeedsFullNodeError) return unavailable(`block ${height} is below the light node's checkpoint`);
  if (cause instanceof ChainRpcError)
    return unavailable(`the chain backend does not have block ${height}: ${cause.message}`);
  return cause;
}
