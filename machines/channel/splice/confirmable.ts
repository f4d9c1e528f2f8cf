/**
 * Before we sign a splice, we check that it is likely to confirm. A signed splice cannot be canceled. While
 * unconfirmed, it limits the channel's payments and blocks a mutual close.
 *
 * These checks cannot cover the peer's witnesses, because the peer reveals them only after receiving our signature
 * (BOLT 2, "The tx_signatures Message"). The peer could also broadcast the splice with different witnesses that are
 * oversized or invalid. We mitigate that risk by limiting HTLCs while a splice is pending.
 */
import { peerText } from '../../../protocols/wire/peer-text.ts';
import { addedBy, isSameOutpoint, type AddedInput, type Construction } from '../../interactive/construction.ts';
import type { Fault } from '../../interactive/rules.ts';
import { BARE_INPUT_WEIGHT, COMMON_WEIGHT, outputWeight, SHARED_INPUT_WEIGHT } from '../../interactive/weights.ts';
import type { ChannelData, Funding } from '../data.ts';
import { COINBASE_MATURITY } from '../opening/maturity.ts';
import { isBeforeEdition, type ChannelPolicy } from '../policy.ts';
import type { SpliceCheck } from './splice-data.ts';

/**
 * The maximum weight that the peer may add to a splice transaction. The limit equals 7,500 vB, enough for a splice-in
 * with 100 inputs.
 */
export const MAX_PEER_SPLICE_WEIGHT = 30_000;
/**
 * The number of blocks by which the peer's locktime may exceed our block height. No implementation sets a locktime
 * above its own block height, but our view of the chain may lag behind the peer's.
 */
export const MAX_LOCKTIME_BLOCKS = 6;
/**
 * The peer's feerate must be at least a quarter of our estimate for confirmation within one day. We accept such a low
 * feerate because the peer's estimate may differ from ours, and the peer's operator may be willing to wait longer.
 */
export const PLAUSIBLE_TARGET_BLOCKS = 144;
const PLAUSIBLE_PART = 1 / 4;

/** The witness weight of a signature and a public key. A taproot key path spend needs less. */
const KEY_WITNESS_WEIGHT = 108;
/**
 * Bit masks for an input's sequence (BIP 68). `NO_RELATIVE_LOCK` is the disable flag. `RELATIVE_LOCK_MASK` selects the
 * type and value of the relative locktime.
 */
const NO_RELATIVE_LOCK = 0x8000_0000;
const RELATIVE_LOCK_MASK = 0x0040_ffff;

/**
 * Returns whether the checks in this file are enabled. Some splice rules in other files also depend on the result. The
 * result is false only when we replay an old journal, written under editions 1 to 3 of Runnel's channel rules.
 */
export const checksSplices = (policy: ChannelPolicy): boolean => !isBeforeEdition(4, policy);

/** Returns the reason to reject the transaction under construction, or undefined if it is acceptable so far. */
export function transactionFault(built: Construction): Fault {
  if (built.isInitiator && built.sharedInput !== undefined) return additionFault(built);
  const theirs = addedBy(built, 'remote');
  return sizeFault(theirs, built.sharedInput === undefined ? 'contribution' : 'splice') ?? relativeLockFault(theirs);
}

type Part = Pick<Construction, 'inputs' | 'outputs'>;

/**
 * Rejects any input or output that the peer adds to a splice initiated by us. With an input, the peer could prevent the
 * splice from confirming. With an output, the peer could pin the splice in the mempool.
 */
function additionFault(built: Construction): Fault {
  const { inputs, outputs } = addedBy(built, 'remote');
  if (inputs.length + outputs.length === 0) return undefined;
  return peerText`expected no input and no output of yours in a splice of this node: begin one of your own afterwards`;
}

function sizeFault({ inputs, outputs }: Part, name: 'contribution' | 'splice'): Fault {
  const weight = [...inputs.map(signedWeight), ...outputs.map(outputWeight)].reduce((a, b) => a + b, COMMON_WEIGHT);
  if (weight <= MAX_PEER_SPLICE_WEIGHT) return undefined;
  return peerText`expected a ${name} of at most ${MAX_PEER_SPLICE_WEIGHT / 4} vB with its witnesses: use fewer inputs and outputs`;
}

/**
 * Estimates an input's weight including its witness. A P2WSH input is assumed to weigh as much as the shared funding
 * input.
 */
const signedWeight = ({ script }: AddedInput): number =>
  script[0] === 0 && script.length === 34 ? SHARED_INPUT_WEIGHT : BARE_INPUT_WEIGHT + KEY_WITNESS_WEIGHT;

/**
 * Rejects an input with a relative locktime of more than one block. We allow 0 or 1 block, since a confirmed input
 * already satisfies such a locktime. Core Lightning uses both values: sequence 0 for the shared input, and sequence 1
 * to spend a `to_remote` output.
 */
function relativeLockFault({ inputs }: Part): Fault {
  const locked = inputs.find(({ sequence }) => sequence < NO_RELATIVE_LOCK && (sequence & RELATIVE_LOCK_MASK) > 1);
  return locked && peerText`expected no relative lock time, got an input with the sequence ${locked.sequence}`;
}

/** The chain state that the Bitcoin backend reports. The fee estimate may be unavailable. */
export interface ChainView {
  readonly blockHeight: number;
  readonly floorFeeratePerKw: number;
  readonly estimatePerKw: number | undefined;
}

/**
 * Checks the locktime and feerate of the peer's splice against the current chain state. Returns the reason to reject
 * the splice, or undefined if both values are acceptable.
 */
export function termsFault({ locktime, feeratePerKw }: SpliceCheck, chain: ChainView): Fault {
  const lastHeight = chain.blockHeight + MAX_LOCKTIME_BLOCKS;
  if (locktime > lastHeight) return peerText`expected a locktime of at most block ${lastHeight}, got ${locktime}`;
  const minimum = Math.max(chain.floorFeeratePerKw, Math.floor((chain.estimatePerKw ?? 0) * PLAUSIBLE_PART));
  if (feeratePerKw >= minimum) return undefined;
  // Operators specify feerates in sat/vB, and 1 sat/vB is 250 sat/kw.
  const advice = peerText`the transaction might never confirm, so offer ${Math.ceil(minimum / 250)} sat/vB or more`;
  return peerText`expected a feerate of at least ${minimum} sat/kw, got ${feeratePerKw}: ${advice}`;
}

/**
 * Returns the reason to reject one of the peer's inputs, or undefined if the input is acceptable. `output` is the UTXO
 * that the input spends, or undefined if no such UTXO exists.
 */
export function peerInputFault(
  { txid, outputIndex }: Funding,
  output: { confirmations: number; isCoinbase?: true } | undefined,
): Fault {
  const name = peerText`${txid.toReversed()}:${outputIndex}`;
  if (output === undefined) return peerText`expected confirmed inputs, but ${name} is unknown or spent`;
  const minimum = output.isCoinbase === true ? COINBASE_MATURITY : 1;
  if (output.confirmations >= minimum) return undefined;
  return peerText`expected confirmed inputs, but ${name} has ${output.confirmations} of ${minimum} confirmations: try again later`;
}

/**
 * Returns the feerate, locktime and peer input that are awaiting approval. The node must check these values against the
 * chain before the channel responds to the peer.
 */
export function dueCheck({ spliceConstruction }: ChannelData): SpliceCheck | undefined {
  if (spliceConstruction === undefined) return undefined;
  const { coin, data: built } = spliceConstruction;
  return { feeratePerKw: built.feeratePerKw, locktime: built.locktime, ...(coin && { coin }) };
}

/**
 * Returns whether the given feerate, locktime and peer input are the values that the channel is waiting for the node to
 * approve (see `dueCheck`). The values can differ if an approval arrives late, for a splice that has since been
 * aborted.
 */
export function isDue(data: ChannelData, { feeratePerKw, locktime, coin }: SpliceCheck): boolean {
  const due = dueCheck(data);
  const isSameInput = coin === undefined ? due?.coin === undefined : isSameOutpoint(coin, due?.coin);
  return due?.feeratePerKw === feeratePerKw && due.locktime === locktime && isSameInput;
}
