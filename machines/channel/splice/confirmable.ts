/**
 * This node signs only a splice of which it can tell that it will confirm. A signed splice cannot be taken back, and
 * while it waits for a block it limits the channel's payments and stands in the way of a close.
 *
 * No rule here can bind the peer's witnesses. It shows them only when it has our signature (BOLT 2, "The tx_signatures
 * Message"), and may give the miners other ones, padded or invalid. The limit on HTLCs during a splice is for that case.
 */
import { addedBy, isSameOutpoint, type AddedInput, type Construction } from '../../interactive/construction.ts';
import type { Fault } from '../../interactive/rules.ts';
import { BARE_INPUT_WEIGHT, COMMON_WEIGHT, outputWeight, SHARED_INPUT_WEIGHT } from '../../interactive/weights.ts';
import type { ChannelData } from '../data.ts';
import { COINBASE_MATURITY } from '../opening/maturity.ts';
import { isBeforeEdition, type ChannelPolicy } from '../policy.ts';
import type { SpliceCheck } from './splice-data.ts';

/** This is 7,500 vB, enough for a splice in of 100 coins. */
export const MAX_PEER_SPLICE_WEIGHT = 30_000;
/** All implementations take their best block as the lock time, or a lower one. Ours may be behind theirs. */
export const MAX_LOCKTIME_BLOCKS = 6;
/** The feerate is compared with our estimate for a day. Estimates differ, and an owner may choose to wait longer. */
export const PLAUSIBLE_TARGET_BLOCKS = 144;
const PLAUSIBLE_PART = 1 / 4;

/** A signature and a key have this weight. The key path of taproot needs less. */
const KEY_WITNESS_WEIGHT = 108;
/** BIP 68: a sequence with this bit is no lock. Otherwise these bits give its unit and its length. */
const NO_RELATIVE_LOCK = 0x8000_0000;
const RELATIVE_LOCK_MASK = 0x0040_ffff;

/** Journals of the first three editions replay without the rules of this file, and without some others for splices. */
export const checksSplices = (policy: ChannelPolicy): boolean => !isBeforeEdition(4, policy);

/** Returns what speaks against the transaction as far as it is built. */
export function transactionFault(built: Construction): Fault {
  if (built.isInitiator && built.sharedInput !== undefined) return additionFault(built);
  const theirs = addedBy(built, 'remote');
  return sizeFault(theirs, built.sharedInput === undefined ? 'contribution' : 'splice') ?? relativeLockFault(theirs);
}

type Part = Pick<Construction, 'inputs' | 'outputs'>;

/** With an input the peer could keep our splice out of every block, and with an output it could pin it. */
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

/** An input that spends a script counts as much as the one that spends the funding output. */
const signedWeight = ({ script }: AddedInput): number =>
  script[0] === 0 && script.length === 34 ? SHARED_INPUT_WEIGHT : BARE_INPUT_WEIGHT + KEY_WITNESS_WEIGHT;

/**
 * A lock of one block delays no confirmed input. Core Lightning gives the shared input the sequence 0, and a coin from
 * the peer's commitment the sequence 1.
 */
function relativeLockFault({ inputs }: Part): Fault {
  const locked = inputs.find(({ sequence }) => sequence < NO_RELATIVE_LOCK && (sequence & RELATIVE_LOCK_MASK) > 1);
  return locked && `expected no relative lock time, got an input with the sequence ${locked.sequence}`;
}

/** The node's backend says this of the chain. A node may have no estimate. */
export interface ChainView {
  readonly blockHeight: number;
  readonly floorFeeratePerKw: number;
  readonly estimatePerKw: number | undefined;
}

/** Returns what the chain says against the lock time and the feerate of the peer's splice. */
export function termsFault({ locktime, feeratePerKw }: SpliceCheck, chain: ChainView): Fault {
  const lastHeight = chain.blockHeight + MAX_LOCKTIME_BLOCKS;
  if (locktime > lastHeight) return `expected a locktime of at most block ${lastHeight}, got ${locktime}`;
  const least = Math.max(chain.floorFeeratePerKw, Math.floor((chain.estimatePerKw ?? 0) * PLAUSIBLE_PART));
  if (feeratePerKw >= least) return undefined;
  // Owners name feerates in sat/vB, and one of these is 250 sat/kw.
  const advice = `the transaction might never confirm, so offer ${Math.ceil(least / 250)} sat/vB or more`;
  return `expected a feerate of at least ${least} sat/kw, got ${feeratePerKw}: ${advice}`;
}

/** Returns what speaks against an input of the peer. `output` is undefined if the chain has no such unspent output. */
export function coinFault(name: string, output: { confirmations: number; isCoinbase?: true } | undefined): Fault {
  if (output === undefined) return `expected confirmed inputs, but ${name} is unknown or spent`;
  const least = output.isCoinbase === true ? COINBASE_MATURITY : 1;
  if (output.confirmations >= least) return undefined;
  return `expected confirmed inputs, but ${name} has ${output.confirmations} of ${least} confirmations: try again later`;
}

/** Returns what the node has to compare with the chain before the channel answers the peer. */
export function dueCheck({ spliceConstruction }: ChannelData): SpliceCheck | undefined {
  if (spliceConstruction === undefined) return undefined;
  const { coin, data: built } = spliceConstruction;
  return { feeratePerKw: built.feeratePerKw, locktime: built.locktime, ...(coin && { coin }) };
}

/** Tells whether an approval is for the check that is due, and not for one of an attempt that has ended. */
export function isDue(data: ChannelData, { feeratePerKw, locktime, coin }: SpliceCheck): boolean {
  const due = dueCheck(data);
  const isSameCoin = coin === undefined ? due?.coin === undefined : isSameOutpoint(coin, due?.coin);
  return due?.feeratePerKw === feeratePerKw && due.locktime === locktime && isSameCoin;
}
