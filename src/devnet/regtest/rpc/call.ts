import { ChainRpcError } from '../../../bitcoin/chain/errors.ts';
import { ChainBrokenError, type EmbeddedChain } from '../embedded-chain.ts';
import { blockchainMethods } from './blockchain.ts';
import { controlMethods } from './control.ts';
import { mempoolMethods } from './mempool.ts';
import type { Method } from './methods.ts';
import { miningMethods } from './mining.ts';
import { Arguments, RpcCode, optional } from './params.ts';
import { transactionMethods } from './transactions.ts';

const METHODS: ReadonlyMap<string, Method> = new Map(
  Object.entries({
    ...blockchainMethods,
    ...transactionMethods,
    ...mempoolMethods,
    ...miningMethods,
    ...controlMethods,
  }),
);

/** These calls take options in Bitcoin Core 32. The chain ignores them, since it has no spender index and one estimate. */
const GAINED_OPTIONS: ReadonlySet<string> = new Set(['gettxspendingprevout', 'estimatesmartfee']);

/**
 * Answers one of bitcoind's JSON-RPC calls from an embedded chain, in the form of bitcoind 29. `params` is an array, or
 * an object with named parameters. Throws `ChainRpcError` with bitcoind's code and message.
 */
export function callEmbedded(chain: EmbeddedChain, method: string, params: unknown): unknown {
  const found = METHODS.get(method);
  if (found === undefined) throw new ChainRpcError(RpcCode.methodNotFound, 'Method not found');
  const hasOptions = chain.mempool.kind === 'cluster' && GAINED_OPTIONS.has(method);
  const parameters = hasOptions ? [...found.parameters, optional('options', 'object')] : found.parameters;
  const given = new Arguments(method, parameters, params);
  try {
    chain.assertUsable();
    return found.run(chain, given);
  } catch (error) {
    if (error instanceof ChainBrokenError) throw new ChainRpcError(RpcCode.database, error.message);
    throw error;
  }
}
