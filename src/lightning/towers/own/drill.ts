import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { negotiated } from '../../../../machines/channel/context.ts';
import { DRILL_SAT, madeUpCommitment } from '../../../../machines/tower/drill.ts';
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import type { OwnMessageOf } from '../../../../protocols/watchtower/own-messages.ts';
import { printableText } from '../../../../protocols/wire/text.ts';
import { STANDARD_FLAGS } from '../../../bitcoin/script/flags.ts';
import { feerateOf, MAX_FEERATE_PER_KW } from '../../../bitcoin/sweep/fee-policy.ts';
import { perVbyte } from '../../../common/feerates.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import type { TowerClientOptions } from '../client-options.ts';

/**
 * How many blocks the tower may be behind us before it counts as lagging. A small difference is normal while new blocks
 * propagate.
 */
export const LAG_BLOCKS = 2;

type DrillOptions = Pick<TowerClientOptions, 'randomBytes' | 'wallet' | 'blockHeight' | 'loadScriptVerifier'>;

/**
 * Builds a dummy revoked commitment for testing the tower. The commitment number is random, and less than
 * `revocations`.
 */
export function drillCommitment(
  { data }: LiveChannel,
  revocations: number,
  { randomBytes }: DrillOptions,
): Transaction {
  const random = randomBytes(6).reduce((value, byte) => value * 256 + byte, 0);
  return madeUpCommitment(negotiated(data), random % revocations);
}

/**
 * Validates the penalty transaction that the tower built for a test commitment. Returns a description of the problem,
 * or undefined if the penalty is valid.
 */
export async function drillFailure(
  commitment: Transaction,
  { height, penalty: bytes, problem }: OwnMessageOf<'drilled'>,
  { wallet, blockHeight, loadScriptVerifier }: DrillOptions,
): Promise<string | undefined> {
  if (bytes.length === 0) return `it says “${printableText(problem)}”`;
  if (height < blockHeight() - LAG_BLOCKS)
    return `its chain backend is at block ${height}, and this node at ${blockHeight()}`;
  const penalty = readTransaction(bytes);
  const [input] = penalty?.ins ?? [];
  const [output] = penalty?.outs ?? [];
  if (penalty?.ins.length !== 1 || penalty.outs.length !== 1 || input === undefined || output === undefined)
    return 'its penalty is not a transaction with one input and one output';
  if (!equals(input.hash, commitment.getHash()) || input.index !== 0) return 'its penalty spends the wrong output';
  if (!wallet.owns(output.script)) return "its penalty does not pay to this node's wallet";
  const feerate = feerateOf(DRILL_SAT - output.value, penalty.weight());
  // Allow some margin above the maximum feerate. The tower computes its fee for the longest possible signature, so a
  // shorter signature raises the actual feerate slightly.
  if (feerate < FLOOR_FEERATE_PER_KW || feerate > 2 * MAX_FEERATE_PER_KW)
    return `its penalty pays ${perVbyte(feerate)}, which is below the relay minimum or unreasonably high`;
  const verifyScript = await loadScriptVerifier();
  const script = commitment.outs[0]?.script ?? new Uint8Array();
  const error = verifyScript(script, STANDARD_FLAGS, { transaction: penalty, index: 0, amountSat: DRILL_SAT });
  return error === undefined ? undefined : `its penalty does not satisfy the script (${error})`;
}

function readTransaction(bytes: Uint8Array): Transaction | undefined {
  try {
    return Transaction.fromBuffer(bytes);
  } catch {
    return undefined;
  }
}
