/** Detects whether bitcoind relays a zero-fee commitment in a package with its CPFP transaction. */
import { Transaction } from 'bitcoinjs-lib';
import type { z } from 'zod';
import { TRUC_VERSION } from '../../../machines/commitment/formats.ts';
import { p2wpkh, SHARED_ANCHOR_SCRIPT } from '../../../machines/commitment/scripts.ts';
import { answers, ask } from './answers.ts';
import type { ChainRpc } from './chain.ts';
import { ChainForbiddenError, ChainRpcError } from './errors.ts';

/** Bitcoin Core 29 is the first version to relay a zero-fee parent with a dust anchor. */
const MIN_VERSION = 290_000;

/**
 * Returns true if the backend relays zero-fee commitments. Bitcoin Knots relays them only when run with `-corepolicy`,
 * so we probe a Knots backend with a test transaction. If the backend forbids the probe's RPC calls, the result is
 * false. Rejects if the backend is unreachable.
 */
export async function takesZeroFee(
  rpc: ChainRpc,
  { version, subversion = '' }: z.infer<typeof answers.networkInfo>,
): Promise<boolean> {
  if (version < MIN_VERSION) return false;
  if (!/knots/i.test(subversion)) return true;
  try {
    if ((await ask(rpc, answers.trucPolicy, 'getmempoolinfo')).truc_policy !== 'enforce') return false;
    const [verdict] = await ask(rpc, answers.verdicts, 'testmempoolaccept', [[withDustAnchor().toHex()]]);
    // bitcoind checks outputs before it looks up inputs, so `missing-inputs` means that the dust anchor was accepted.
    return verdict?.['reject-reason'] === 'missing-inputs';
  } catch (error) {
    if (error instanceof ChainForbiddenError || error instanceof ChainRpcError) return false;
    throw error;
  }
}

/** Returns a test transaction that has an anchor of 1 sat and spends a nonexistent output. */
function withDustAnchor(): Transaction {
  const transaction = new Transaction();
  transaction.version = TRUC_VERSION;
  transaction.addInput(new Uint8Array(32).fill(1), 0);
  transaction.addOutput(SHARED_ANCHOR_SCRIPT, 1n);
  transaction.addOutput(p2wpkh(new Uint8Array(33)), 100_000n);
  return transaction;
}
