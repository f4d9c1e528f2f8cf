/**
 * Checks the peer's part of an interactive transaction. A failed check returns a `Fault`: the reason to send in
 * `tx_abort`. A fault aborts the construction without force closing the channel.
 */
import { equals } from 'uint8arrays/equals';
import { MAX_SATOSHIS, maxOf } from '../../protocols/units.ts';
import type { MessageOf } from '../../protocols/wire/messages.ts';
import { peerText, type PeerText } from '../../protocols/wire/peer-text.ts';
import { REPLACEABLE } from '../onchain/claim.ts';
import {
  addedBy,
  isSameOutpoint,
  senderOf,
  spentBy,
  totalSat,
  type AddedInput,
  type Change,
  type Construction,
  type Numbered,
} from './construction.ts';
import { BARE_INPUT_WEIGHT, COMMON_WEIGHT, outputWeight, SHARED_INPUT_WEIGHT } from './weights.ts';

export type Fault = PeerText | undefined;

/**
 * The maximum number of inputs in the transaction. The same limit applies to outputs
 * (BOLT 2, "The tx_complete Message"). This limit keeps the transaction far below the maximum weight.
 */
export const MAX_COUNT = 252;
/**
 * Limits how many tx_add_input messages the peer may send. The same limit applies separately to tx_add_output messages
 * (BOLT 2, "The tx_add_input Message" and "The tx_add_output Message").
 */
const MAX_MESSAGES = 4_096;
/**
 * The maximum total size of the peer's `prevtx` fields. We limit the size because the journal stores these fields. The
 * limit leaves about 4 kB per input if the peer adds the maximum of 252 inputs.
 */
const MAX_PREVTX_BYTES = 1_000_000;
/**
 * The highest dust threshold of any script type. An output of at least this amount is never dust
 * (BOLT 3, "Dust Limits").
 */
export const LEGACY_DUST_SAT = 546n;

/** Returns whether `script` is a witness program: a version byte followed by one push of 2 to 40 bytes (BIP 141). */
export function isWitnessProgram(script: Uint8Array): boolean {
  const [version = -1, length = 0] = script;
  const isVersion = version === 0 || (version >= 0x51 && version <= 0x60);
  return isVersion && length >= 2 && length <= 40 && script.length === length + 2;
}

/** Returns whether `script` is standard, meaning that Bitcoin Core relays transactions that pay to it. */
function isStandard(script: Uint8Array): boolean {
  const isFramed = (head: readonly number[], tail: readonly number[]): boolean =>
    equals(script, Uint8Array.of(...head, ...script.subarray(head.length, head.length + 20), ...tail)) &&
    script.length === head.length + 20 + tail.length;
  if (isWitnessProgram(script)) return script[0] !== 0 || script.length === 22 || script.length === 34;
  return isFramed([0x76, 0xa9, 20], [0x88, 0xac]) || isFramed([0xa9, 20], [0x87]);
}

/** Validates the peer's tx_add_input, tx_add_output, tx_remove_input or tx_remove_output. */
export function changeFault(construction: Construction, message: Change): Fault {
  const { type, serialId } = message;
  if (senderOf(construction, message) === 'local')
    return peerText`the serial_id ${serialId} of ${type} has the wrong parity`;
  const isInput = type === 'tx_add_input' || type === 'tx_remove_input';
  const present: readonly Numbered[] = isInput ? construction.inputs : construction.outputs;
  const isPresent = present.some((each) => each.serialId === serialId);
  // BOLT 2, "The tx_remove_input and tx_remove_output Messages".
  if (message.type === 'tx_remove_input' || message.type === 'tx_remove_output')
    return isPresent ? undefined : peerText`${type} names the serial_id ${serialId}, which is not in the transaction`;
  const kind = isInput ? 'inputs' : 'outputs';
  if (isPresent) return peerText`${type} repeats the serial_id ${serialId}`;
  if (construction.received[kind] + 1 >= MAX_MESSAGES) return peerText`expected fewer than ${MAX_MESSAGES} of ${type}`;
  if (present.length >= MAX_COUNT) return peerText`expected at most ${MAX_COUNT} ${kind}`;
  return message.type === 'tx_add_input' ? inputFault(construction, message) : outputFault(construction, message);
}

/**
 * Validates an input from the peer. The rules are in BOLT 2, "The tx_add_input Message", under both "Interactive
 * Transaction Construction" and "Channel Splicing".
 */
function inputFault(construction: Construction, message: MessageOf<'tx_add_input'>): Fault {
  const { isInitiator, sharedInput, inputs, received } = construction;
  const { sequence, prevtx, sharedInputTxid } = message;
  const isShared = sharedInputTxid !== undefined;
  if (sequence > REPLACEABLE)
    return peerText`expected an input that signals replaceability, got the sequence ${sequence}`;
  if (isShared && (isInitiator || prevtx.length > 0))
    return peerText`expected the shared input from the initiator only, and without prevtx`;
  if (received.prevtxBytes + prevtx.length > MAX_PREVTX_BYTES)
    return peerText`expected at most ${MAX_PREVTX_BYTES} bytes of earlier transactions`;
  const spent = spentBy(construction, message);
  if (spent === undefined)
    return isShared
      ? peerText`the shared input is not the funding output`
      : peerText`prevtx is no transaction with that output`;
  // The peer must not add the funding output as an ordinary input. If it did, the whole channel capacity would count as
  // the peer's own contribution.
  if (!isShared && isSameOutpoint(spent, sharedInput))
    return peerText`expected the funding output as the shared input only`;
  if (inputs.some((each) => isSameOutpoint(each, spent))) return peerText`the transaction has that input already`;
  if (spent.amountSat < 0n || spent.amountSat > MAX_SATOSHIS)
    return peerText`no output can hold ${spent.amountSat} sat`;
  return isWitnessProgram(spent.script)
    ? undefined
    : peerText`expected a segwit input, since any other can change the txid`;
}

/** Validates an output from the peer (BOLT 2, "The tx_add_output Message"). */
function outputFault({ dustLimitSatoshis }: Construction, { sats, script }: MessageOf<'tx_add_output'>): Fault {
  if (!isStandard(script)) return peerText`expected an output with a standard script`;
  const minSat = isWitnessProgram(script) ? dustLimitSatoshis : maxOf(dustLimitSatoshis, LEGACY_DUST_SAT);
  if (sats < minSat) return peerText`expected an output of at least ${minSat} sat, got ${sats}`;
  return sats > MAX_SATOSHIS ? peerText`no output can hold ${sats} sat` : undefined;
}

/**
 * Validates the completed transaction. The rules are in BOLT 2, "The tx_complete Message", under both "Interactive
 * Transaction Construction" and "Channel Splicing".
 */
export function completionFault(construction: Construction): Fault {
  const { isInitiator, sharedInput, sharedOutput, inputs, outputs } = construction;
  if (Math.max(inputs.length, outputs.length) > MAX_COUNT)
    return peerText`expected at most ${MAX_COUNT} inputs and outputs`;
  if (sharedInput !== undefined && !inputs.some((each) => isSameOutpoint(each, sharedInput)))
    return peerText`the transaction does not spend the funding output`;
  if (inputs.some((each, place) => inputs.findIndex((other) => isSameOutpoint(other, each)) < place))
    return peerText`both sides have added the same input`;
  const [funding, second] = outputs.filter(({ script }) => equals(script, sharedOutput.script));
  if (funding === undefined || second !== undefined || (senderOf(construction, funding) === 'local') !== isInitiator)
    return peerText`expected exactly one funding output, added by the initiator`;
  if (funding.amountSat !== sharedOutput.amountSat)
    return peerText`expected a funding output of ${sharedOutput.amountSat} sat, got ${funding.amountSat}`;
  return feeFault(construction);
}

/**
 * Checks that the peer's inputs cover the sum of:
 * - the peer's contribution to the shared output
 * - the peer's own outputs
 * - the peer's share of the fee, computed from the minimum weight of everything that the peer added
 */
function feeFault(construction: Construction): Fault {
  const { isInitiator, sharedInput, sharedOutput, remoteContributionSat, feeratePerKw } = construction;
  const { inputs, outputs } = addedBy(construction, 'remote');
  const sharedSat = isInitiator ? 0n : sharedOutput.amountSat - (sharedInput?.amountSat ?? 0n);
  const paidSat = totalSat(inputs) - totalSat(outputs) + sharedSat - remoteContributionSat;
  const weights = [...inputs.map((input) => minWeight(construction, input)), ...outputs.map(outputWeight)];
  const weight = weights.reduce((sum, each) => sum + each, isInitiator ? 0 : COMMON_WEIGHT);
  const dueSat = (BigInt(weight) * BigInt(feeratePerKw)) / 1000n;
  return paidSat < dueSat
    ? peerText`expected a fee of at least ${dueSat} sat for your part, got ${paidSat}`
    : undefined;
}

/**
 * Returns a lower bound for the weight of a signed input. We cannot know the exact weight yet: signatures vary in
 * length, and the witness of a script spend may be nearly empty.
 */
function minWeight({ sharedInput }: Construction, input: AddedInput): number {
  if (isSameOutpoint(input, sharedInput)) return SHARED_INPUT_WEIGHT - 4;
  return BARE_INPUT_WEIGHT + (input.script.length === 22 ? 107 : 0);
}
