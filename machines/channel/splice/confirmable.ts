/**
 * We sign a splice only if we can expect it to confirm. A signed splice cannot be canceled, and while unconfirmed it
 * limits the channel's payments and blocks a mutual close.
 *
 * These checks cannot cover the peer's witnesses. The peer reveals them only after it has our signature (BOLT 2, "The
 * tx_signatures Message"), and can broadcast different ones that are padded or invalid. The limit on HTLCs during a
 * splice bounds that risk.
 */
import { addedBy, isSameOutpoint, type AddedInput, type Construction } from '../../interactive/construction.ts';
import type { Fault } from '../../interactive/rules.ts';
import { BARE_INPUT_WEIGHT, COMMON_WEIGHT, outputWeight, SHARED_INPUT_WEIGHT } from '../../interactive/weights.ts';
import type { ChannelData } from '../data.ts';
import { COINBASE_MATURITY } from '../opening/maturity.ts';
import { isBeforeEdition, type ChannelPolicy } from '../policy.ts';
import type { SpliceCheck } from './splice-data.ts';

/** 7,500 vB, which is enough for a splice-in with 100 inputs. */
export const MAX_PEER_SPLICE_WEIGHT = 30_000;
/**
 * How far a locktime may exceed our block height. All implementations use at most their own height, but we may lag
 * behind them.
 */
export const MAX_LOCKTIME_BLOCKS = 6;
/**
 * The peer's feerate must reach a quarter of our one-day estimate. The margin allows for differing estimates, and for
 * operators who are willing to wait longer.
 */
export const PLAUSIBLE_TARGET_BLOCKS = 144;
const PLAUSIBLE_PART = 1 / 4;

/** The witness weight of a signature and a public key. A taproot key path spend needs less. */
const KEY_WITNESS_WEIGHT = 108;
/** BIP 68: the disable flag of a sequence, and the mask for the type and value of its relative locktime. */
const NO_RELATIVE_LOCK = 0x8000_0000;
const RELATIVE_LOCK_MASK = 0x0040_ffff;

/**
 * False when a journal of rule editions 1 to 3 is replayed. Those editions lack the checks in this file, and some other
 * splice rules.
 */
export const checksSplices = (policy: ChannelPolicy): boolean => !isBeforeEdition(4, policy);

/** Returns why the transaction built so far is unacceptable, or undefined. */
export function transactionFault(built: Construction): Fault {
  if (built.isInitiator && built.sharedInput !== undefined) return additionFault(built);
  const theirs = addedBy(built, 'remote');
  return sizeFault(theirs, built.sharedInput === undefined ? 'contribution' : 'splice') ?? relativeLockFault(theirs);
}

type Part = Pick<Construction, 'inputs' | 'outputs'>;

/**
 * The peer may add nothing to a splice that we initiate. An input would let it prevent confirmation, and an output
 * would let it pin the transaction.
 */
function additionFault(built: Construction): Fault {
  const { inputs, outputs } = addedBy(built, 'remote');
  if (inputs.length + outputs.length === 0) return undefined;
  return 'expected no input and no output of yours in a splice of this node: begin one of your own afterwards';
}

function sizeFault({ inputs, outputs }: Part, name: string): Fault {
  const weight = [...inputs.map(signedWeight), ...outputs.map(outputWeight)].reduce((a, b) => a + b, COMMON_WEIGHT);
  if (weight <= MAX_PEER_SPLICE_WEIGHT) return undefined;
  return `expected a ${name} of at most ${MAX_PEER_SPLICE_WEIGHT / 4} vB with its witnesses: use fewer inputs and outputs`;
}

/**
 * Estimates an input's weight including its witness. A P2WSH input is assumed to weigh as much as the shared funding
 * input.
 */
const signedWeight = ({ script }: AddedInput): number =>
  script[0] === 0 && script.length === 34 ? SHARED_INPUT_WEIGHT : BARE_INPUT_WEIGHT + KEY_WITNESS_WEIGHT;

/**
 * Rejects relative locktimes above one block. Shorter ones cannot delay a confirmed input, and Core Lightning uses
 * them: sequence 0 for the shared input, and sequence 1 for a `to_remote` output.
 */
function relativeLockFault({ inputs }: Part): Fault {
  const locked = inputs.find(({ sequence }) => sequence < NO_RELATIVE_LOCK && (sequence & RELATIVE_LOCK_MASK) > 1);
  return locked && `expected no relative lock time, got an input with the sequence ${locked.sequence}`;
}

/** The chain state that the Bitcoin backend reports. The fee estimate may be unavailable. */
export interface ChainView {
  readonly blockHeight: number;
  readonly floorFeeratePerKw: number;
  readonly estimatePerKw: number | undefined;
}

/**
 * Returns why the locktime or feerate of the peer's splice is unacceptable in the current chain state, or undefined.
 */
export function termsFault({ locktime, feeratePerKw }: SpliceCheck, chain: ChainView): Fault {
  const lastHeight = chain.blockHeight + MAX_LOCKTIME_BLOCKS;
  if (locktime > lastHeight) return `expected a locktime of at most block ${lastHeight}, got ${locktime}`;
  const minimum = Math.max(chain.floorFeeratePerKw, Math.floor((chain.estimatePerKw ?? 0) * PLAUSIBLE_PART));
  if (feeratePerKw >= minimum) return undefined;
  // Operators specify feerates in sat/vB, and 1 sat/vB is 250 sat/kw.
  const advice = `the transaction might never confirm, so offer ${Math.ceil(minimum / 250)} sat/vB or more`;
  return `expected a feerate of at least ${minimum} sat/kw, got ${feeratePerKw}: ${advice}`;
}

/**
 * Returns why an input of the peer is unacceptable, if it is. `output` is undefined if the chain has no such unspent
 * output.
 */
export function peerInputFault(name: string, output: { confirmations: number; isCoinbase?: true } | undefined): Fault {
  if (output === undefined) return `expected confirmed inputs, but ${name} is unknown or spent`;
  const minimum = output.isCoinbase === true ? COINBASE_MATURITY : 1;
  if (output.confirmations >= minimum) return undefined;
  return `expected confirmed inputs, but ${name} has ${output.confirmations} of ${minimum} confirmations: try again later`;
}

/**
 * Returns the feerate, locktime and input that the node must check against the chain before the channel responds to the
 * peer.
 */
export function dueCheck({ spliceConstruction }: ChannelData): SpliceCheck | undefined {
  if (spliceConstruction === undefined) return undefined;
  const { coin, data: built } = spliceConstruction;
  return { feeratePerKw: built.feeratePerKw, locktime: built.locktime, ...(coin && { coin }) };
}

/** Returns whether an approval matches the pending check, rather than a check from an aborted attempt. */
export function isDue(data: ChannelData, { feeratePerKw, locktime, coin }: SpliceCheck): boolean {
  const due = dueCheck(data);
  const isSameInput = coin === undefined ? due?.coin === undefined : isSameOutpoint(coin, due?.coin);
  return due?.feeratePerKw === feeratePerKw && due.locktime === locktime && isSameInput;
}
