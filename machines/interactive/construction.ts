import { Transaction } from 'bitcoinjs-lib';
import { concat } from 'uint8arrays/concat';
import { equals } from 'uint8arrays/equals';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { sumOf, type Sat, type Txid } from '../../protocols/units.ts';
import type { MessageOf } from '../../protocols/wire/messages.ts';
import type { PeerText } from '../../protocols/wire/peer-text.ts';
import type { Side } from '../htlc/htlc-states.ts';
import { REPLACEABLE } from '../onchain/claim.ts';

/** The previous output that an input spends. */
export interface SpentOutput {
  readonly txid: Txid;
  readonly outputIndex: number;
  readonly amountSat: Sat;
  readonly script: Uint8Array;
}

export interface Output {
  readonly amountSat: Sat;
  readonly script: Uint8Array;
}

/**
 * An input or output with a `serial_id`. The transaction's inputs and outputs are sorted by this id. The initiator uses
 * even ids.
 */
export interface Numbered {
  readonly serialId: bigint;
}

export type AddedInput = SpentOutput & Numbered & { readonly sequence: number };
export type AddedOutput = Output & Numbered;
export type Addition = MessageOf<'tx_add_input' | 'tx_add_output'>;
export type Change = Addition | MessageOf<'tx_remove_input' | 'tx_remove_output'>;

/** The terms that both sides agree on before construction starts (BOLT 2, "Set-Up and Vocabulary"). */
export interface ConstructionTerms {
  readonly channelId: Uint8Array;
  readonly isInitiator: boolean;
  readonly feeratePerKw: number;
  readonly locktime: number;
  readonly dustLimitSatoshis: Sat;
  /** The current funding output, which a splice transaction spends. Undefined when opening a dual-funded channel. */
  readonly sharedInput: SpentOutput | undefined;
  readonly sharedOutput: Output;
  /** The amount that the peer adds to the shared output. Negative if the peer withdraws funds. */
  readonly remoteContributionSat: Sat;
}

/** The current state of an interactive transaction construction. */
export interface Construction extends ConstructionTerms {
  /** The inputs and outputs that we have not sent yet. */
  readonly unsent: readonly Addition[];
  readonly inputs: readonly AddedInput[];
  readonly outputs: readonly AddedOutput[];
  /**
   * How many tx_add_input and tx_add_output messages the peer has sent, and the total size of their `prevtx` fields.
   */
  readonly received: { readonly inputs: number; readonly outputs: number; readonly prevtxBytes: number };
  readonly failure: PeerText | undefined;
}

/** An input that we contribute, with the full previous transaction. */
export interface OfferedInput {
  readonly prevtx: Uint8Array;
  readonly outputIndex: number;
}

/**
 * Returns the initial state of the transaction construction. If we are the initiator, we also contribute the shared
 * output and any shared input.
 */
export function newConstruction(
  terms: ConstructionTerms,
  inputs: readonly OfferedInput[],
  outputs: readonly Output[],
): Construction {
  const { channelId, isInitiator, sharedInput, sharedOutput } = terms;
  const shared =
    isInitiator && sharedInput !== undefined
      ? [{ prevtx: new Uint8Array(), prevtxVout: sharedInput.outputIndex, sharedInputTxid: sharedInput.txid }]
      : [];
  const spent = [...shared, ...inputs.map(({ prevtx, outputIndex }) => ({ prevtx, prevtxVout: outputIndex }))];
  const unsent = [
    ...spent.map((input) => ({ type: 'tx_add_input', sequence: REPLACEABLE, ...input }) as const),
    ...[...(isInitiator ? [sharedOutput] : []), ...outputs].map(
      ({ amountSat, script }) => ({ type: 'tx_add_output', sats: amountSat, script }) as const,
    ),
  ].map((addition, place) => ({ ...addition, channelId, serialId: serialIdAt(terms, place) }));
  const received = { inputs: 0, outputs: 0, prevtxBytes: 0 };
  return { ...terms, unsent, inputs: [], outputs: [], received, failure: undefined };
}

/**
 * Returns a serial id that looks random, so that the order of outputs does not reveal the change output
 * (BOLT 2, "The tx_add_input Message"). Statecharts must be deterministic, so we derive the id from a hash of the
 * agreed terms instead of using real randomness.
 */
function serialIdAt({ channelId, sharedOutput, isInitiator }: ConstructionTerms, place: number): bigint {
  const hash = sha256(concat([channelId, new TextEncoder().encode(`${sharedOutput.amountSat}/${place}`)]));
  const shuffled = BigInt(new DataView(hash.buffer, hash.byteOffset).getUint32(0));
  return (shuffled << 17n) | (BigInt(place) << 1n) | (isInitiator ? 0n : 1n);
}

export const senderOf = ({ isInitiator }: ConstructionTerms, { serialId }: Numbered): Side =>
  (serialId % 2n === 0n) === isInitiator ? 'local' : 'remote';

export const isSameOutpoint = (a: Pick<SpentOutput, 'txid' | 'outputIndex'>, b: typeof a | undefined): boolean =>
  a.outputIndex === b?.outputIndex && equals(a.txid, b.txid);

/** Returns the output that a `tx_add_input` spends, or undefined if the message does not identify a valid output. */
export function spentBy(
  { sharedInput }: ConstructionTerms,
  { prevtx, prevtxVout: outputIndex, sharedInputTxid }: MessageOf<'tx_add_input'>,
): SpentOutput | undefined {
  if (sharedInputTxid !== undefined)
    return isSameOutpoint({ txid: sharedInputTxid, outputIndex }, sharedInput) ? sharedInput : undefined;
  try {
    const earlier = Transaction.fromBuffer(prevtx);
    const output = earlier.outs[outputIndex];
    return output && { txid: earlier.getHash(), outputIndex, amountSat: output.value, script: output.script };
  } catch {
    return undefined;
  }
}

/**
 * Adds or removes an input or output, according to a message from either side. The caller must first validate a peer's
 * message with `changeFault`.
 */
export function changed(construction: Construction, message: Change): Partial<Construction> {
  const { inputs, outputs } = construction;
  const { serialId } = message;
  const isKept = (each: Numbered): boolean => each.serialId !== serialId;
  switch (message.type) {
    case 'tx_add_input': {
      const spent = spentBy(construction, message);
      if (spent === undefined) throw new RangeError(`expected input ${serialId} to spend an output`);
      return { inputs: inOrder([...inputs, { ...spent, serialId, sequence: message.sequence }]) };
    }
    case 'tx_add_output':
      return { outputs: inOrder([...outputs, { serialId, amountSat: message.sats, script: message.script }]) };
    case 'tx_remove_input':
      return { inputs: inputs.filter(isKept) };
    case 'tx_remove_output':
      return { outputs: outputs.filter(isKept) };
  }
}

const inOrder = <T extends Numbered>(all: T[]): T[] => all.sort((a, b) => (a.serialId < b.serialId ? -1 : 1));

/** Returns the transaction without witnesses. Its txid is final, since all inputs are segwit. */
export function unsignedTransaction({ inputs, outputs, locktime }: Construction): Transaction {
  const transaction = new Transaction();
  transaction.version = 2;
  transaction.locktime = locktime;
  for (const { txid, outputIndex, sequence } of inputs) transaction.addInput(txid, outputIndex, sequence);
  for (const { script, amountSat } of outputs) transaction.addOutput(script, amountSat);
  return transaction;
}

export const totalSat = (all: readonly { readonly amountSat: Sat }[]): Sat =>
  sumOf(all.map(({ amountSat }) => amountSat));

/**
 * Returns the inputs and outputs that `side` has added. The shared input and shared output are attributed to the
 * initiator.
 */
export function addedBy(construction: Construction, side: Side): Pick<Construction, 'inputs' | 'outputs'> {
  const isIts = (each: Numbered): boolean => senderOf(construction, each) === side;
  return { inputs: construction.inputs.filter(isIts), outputs: construction.outputs.filter(isIts) };
}
