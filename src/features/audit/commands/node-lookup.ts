/** `--chain` asks the chain backend of the user's running node. */
import { Transaction } from 'bitcoinjs-lib';
import { ApiError, ConnectionError } from '../../../api/errors.ts';
import { exitStatus, NotDoneError } from '../../../cli/exit.ts';
import { createClient, type ClientOptions, type Input, type Output } from '../../../sdk/client/client.ts';
import { LOOKUP_TIMEOUT_MS } from '../on-chain/backend-lookup.ts';
import type { ChainLookup } from '../on-chain/lookup.ts';

/** The node may wait for the tip and for a block, and should have the time to say which of them is missing. */
const NODE_TIMEOUT_MS = 2.5 * LOOKUP_TIMEOUT_MS;
const WITHOUT_NODE = 'or ask a bitcoind without a node: --bitcoind <url>';

export async function nodeLookup(findNode: () => Promise<ClientOptions>): Promise<ChainLookup> {
  const client = createClient(await findNode().catch(explain));
  const ask = (input: Input<'auditchain'>): Promise<Output<'auditchain'>> =>
    client.auditchain(input, AbortSignal.timeout(NODE_TIMEOUT_MS)).catch(explain);
  return {
    status: () => ask({}),
    async block(height, txids) {
      const { block } = await ask({ block: { height, txids: [...new Set(txids)] } });
      if (block === undefined)
        throw new NotDoneError(exitStatus.internal, 'bad_answer', `the node's response lacks block ${height}`);
      return { hash: block.hash, transactions: block.transactions.map((hex) => Transaction.fromHex(hex)) };
    },
    isUnspent: async (txid, outputIndex) => (await ask({ output: { txid, outputIndex } })).isUnspent,
  };
}

function explain(error: unknown): never {
  if (error instanceof NotDoneError)
    throw new NotDoneError(error.status, error.code, error.message, `${error.hint}; ${WITHOUT_NODE}`);
  if (error instanceof DOMException && error.name === 'TimeoutError') {
    const message = `the node has not answered within ${NODE_TIMEOUT_MS / 1_000} seconds`;
    throw new NotDoneError(exitStatus.unreachable, 'unreachable', message, `check the node's log, ${WITHOUT_NODE}`);
  }
  // The usual status would be 1, which these commands keep for a file that is wrong.
  if (error instanceof ApiError && !(error instanceof ConnectionError) && error.kind === 'unavailable')
    throw new NotDoneError(exitStatus.unreachable, error.code, error.message, error.hint);
  throw error;
}
