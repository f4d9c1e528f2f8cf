import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { deriveCommitmentKeys } from '../../commitment/keys.ts';
import { toLocalScript } from '../../commitment/scripts.ts';
import type { HtlcRow } from '../../htlc/htlc-table.ts';
import type { HtlcRemoval } from '../../htlc/htlc.machine.ts';
import { secondStage } from '../../onchain/commitment-outputs.ts';
import type { OutputEffect, OutputEvent, OutputRow } from '../../onchain/output.ts';
import { resolve } from '../../onchain/resolver.ts';
import { inputSpending, isOpenOffer, preimageIn, spenderOf } from '../../onchain/spend.ts';
import { stageIn } from '../commitments/balances.ts';
import { negotiated, type ChannelContext, type Step } from '../context.ts';
import type { ChannelData, ConfirmedCommitment } from '../data.ts';
import type { ChannelEffect } from '../effects.ts';
import type { BlockConnected, FundingSpent } from '../events.ts';
import { formatOf } from '../opening/channel-type.ts';
import { confirmedCommitmentOf } from './spending.ts';
import { awaitsUnexplained, followsForgottenHtlcs, revealedBy } from './unexplained.ts';

/**
 * Starts watching the outputs of the transaction that closed the channel. If the same transaction confirms again after
 * a reorg, we keep the state that we already have for each output.
 */
export function watchOutputs(context: ChannelContext, event: FundingSpent): Step {
  const found = confirmedCommitmentOf(context, event);
  if (found === undefined) return { data: { ending: undefined, outputs: [] } };
  const { ending, outputs } = context.data;
  if (ending === undefined || !equals(ending.txid, found.ending.txid)) return { data: found };
  const confirmed: OutputEvent = { type: 'confirmed', height: event.blockHeight };
  return takeAll(context, outputs, (row) => (isOf(row, ending) ? confirmed : undefined));
}

/**
 * Returns whether connecting or disconnecting a block changes any watched output. If no output changes, the event is
 * not written to the journal.
 */
export const concernsOutputs = (
  context: ChannelContext,
  event: BlockConnected | { type: 'blockDisconnected'; height: number },
): boolean => stepOutputs(context, event).data !== undefined;

/**
 * Updates the watched outputs when a block is connected or disconnected. For a connected block, we first process the
 * spends in the block, and then tell each output the new height.
 */
export function stepOutputs(
  context: ChannelContext,
  event: BlockConnected | { type: 'blockDisconnected'; height: number },
): Step {
  if (event.type === 'blockDisconnected') return takeAll(context, context.data.outputs, () => event);
  const effects: ChannelEffect[] = [];
  let { outputs } = context.data;
  for (const bytes of event.transactions) {
    const step = takeTransaction(context, outputs, Transaction.fromBuffer(bytes), event.height);
    outputs = step.outputs;
    effects.push(...step.effects);
  }
  const deeper: OutputEvent = { type: 'blockConnected', height: event.height };
  const last = takeAll(context, outputs, () => deeper);
  const after = last.data?.outputs ?? outputs;
  if (after === context.data.outputs) return {};
  return { data: { outputs: after }, effects: [...effects, ...(last.effects ?? [])] };
}

/**
 * Handles a preimage that we learn after the channel has closed. Makes the output of the received HTLC `id` claimable.
 */
export function tellPreimage(context: ChannelContext, id: bigint, paymentPreimage: Uint8Array): Step {
  const isIt = ({ kind, htlc }: OutputRow): boolean =>
    kind === 'htlc' && htlc?.direction === 'received' && htlc.id === id;
  return takeAll(context, context.data.outputs, (row) =>
    isIt(row) ? { type: 'preimageKnown', paymentPreimage } : undefined,
  );
}

/**
 * Records the preimage of an offered HTLC when an unconfirmed transaction reveals the preimage. We cannot wait for a
 * confirmation, since the peer could keep that transaction unconfirmed until the upstream HTLC has expired
 * (BOLT 5, "HTLC Output Handling").
 */
export function learnPreimage(context: ChannelContext, paymentPreimage: Uint8Array): Step {
  const isIt = (row: OutputRow): boolean =>
    isOpenOffer(row) && row.paymentPreimage === undefined && preimageIn(row, [paymentPreimage]) !== undefined;
  return takeAll(context, context.data.outputs, (row) =>
    isIt(row) ? { type: 'preimageSeen', paymentPreimage } : undefined,
  );
}

/** Returns whether every output is irrevocably resolved (BOLT 5, "General Nomenclature"). */
export function isIrrevocablyResolved(context: ChannelContext, event: BlockConnected): boolean {
  const { data, environment } = context;
  const depth = data.fundingSpend === undefined ? 0 : event.height - data.fundingSpend.blockHeight + 1;
  if (depth < environment.policy.irrevocableDepth || awaitsUnexplained(context, depth)) return false;
  const outputs = stepOutputs(context, event).data?.outputs ?? data.outputs;
  return outputs.every(({ state }) => state === 'resolved');
}

/**
 * After a restart, notifies the other actors again of each HTLC's on-chain outcome, in case they missed the first
 * notification. Duplicates are harmless.
 */
export function repeatOutcomes(context: ChannelContext): Step {
  const effects = context.data.outputs.flatMap((row): ChannelEffect[] => {
    const { state, htlc, paymentPreimage, kind } = row;
    if (htlc === undefined || kind === 'second_stage' || kind.startsWith('revoked')) return [];
    const learnt = htlc.direction === 'offered' && paymentPreimage !== undefined;
    return [
      ...(learnt ? noticesOf(context, row, { type: 'fulfilled', paymentPreimage }) : []),
      ...(isOver(row) ? noticesOf(context, row, { type: 'ended', to: state === 'claimBuried' ? 'us' : 'peer' }) : []),
    ];
  });
  return { effects };
}

/** Returns whether the output's HTLC is resolved on chain, with enough confirmations for us to act on the result. */
const isOver = ({ state }: OutputRow): boolean =>
  state === 'claimBuried' || state === 'takeBuried' || state === 'buried';

function takeTransaction(
  context: ChannelContext,
  outputs: readonly OutputRow[],
  transaction: Transaction,
  blockHeight: number,
): { readonly outputs: readonly OutputRow[]; readonly effects: readonly ChannelEffect[] } {
  const { ending } = context.data;
  const effects: ChannelEffect[] = [];
  if (ending === undefined) return { outputs, effects };
  const txid = transaction.getHash();
  const revealed = revealedBy({ ...context, data: { ...context.data, outputs } }, transaction);
  const watched = revealed.length === 0 ? outputs : [...outputs, ...revealed];
  let after = watched;
  for (const row of watched) {
    const inputIndex = inputSpending(row, transaction);
    if (inputIndex === undefined) continue;
    const witness = transaction.ins[inputIndex]?.witness ?? [];
    const by = spenderOf(row, ending.owner, witness);
    const step = resolve(
      row,
      { type: 'spent', spend: { txid, blockHeight, by }, paymentPreimage: preimageIn(row, witness) },
      context.environment.policy,
    );
    // A different HTLC transaction may have spent this output before a reorg. If so, stop watching the output of that
    // earlier transaction.
    after = after
      .map((other) => (other === row ? step.row : other))
      .filter(({ parent, outpoint }) => !isSame(parent, row.outpoint) || equals(outpoint?.txid ?? txid, txid));
    effects.push(...step.effects.flatMap((effect) => noticesOf(context, row, effect)));
    after = withSecondStage(context, after, row, by, transaction, inputIndex, blockHeight);
    const shared = sharePreimage(context, after, row, witness);
    after = shared.data?.outputs ?? after;
    effects.push(...(shared.effects ?? []));
  }
  return { outputs: after, effects };
}

/**
 * Nobody waits for an HTLC of a revoked commitment that has since been removed. But its preimage also fulfills a pending
 * HTLC with the same payment hash, such as a retry.
 */
function sharePreimage(
  context: ChannelContext,
  outputs: readonly OutputRow[],
  { kind, htlc }: OutputRow,
  witness: readonly Uint8Array[],
): Step {
  const isPending = htlc !== undefined && context.htlcs.get(htlc.direction, htlc.id) !== undefined;
  if (kind !== 'revoked_htlc' || isPending || !followsForgottenHtlcs(context.environment.policy)) return {};
  return takeAll(context, outputs, (row) => {
    const isOffer = row.kind === 'no_output' && row.htlc?.direction === 'offered';
    const paymentPreimage = isOffer ? preimageIn(row, witness) : undefined;
    return paymentPreimage && { type: 'preimageSeen', paymentPreimage };
  });
}

/**
 * If `transaction` is a second-stage HTLC transaction, starts watching its output. This applies to our own HTLC
 * transactions, and to the peer's HTLC transactions on a revoked commitment (BOLT 5, "HTLC Output Handling").
 */
function withSecondStage(
  context: ChannelContext,
  outputs: readonly OutputRow[],
  row: OutputRow,
  by: 'us' | 'peer',
  transaction: Transaction,
  inputIndex: number,
  blockHeight: number,
): readonly OutputRow[] {
  const { ending } = context.data;
  const isOurs = row.kind === 'htlc' && ending?.owner === 'local' && by === 'us';
  const isCheaters = row.kind === 'revoked_htlc' && by === 'peer';
  if ((!isOurs && !isCheaters) || ending?.perCommitmentPoint === undefined) return outputs;
  const { local, remote } = negotiated(context.data);
  const [owner, other] = isOurs ? [local, remote] : [remote, local];
  const keys = deriveCommitmentKeys(formatOf(context.data), ending.perCommitmentPoint, owner, other);
  const delay = other.toSelfDelay;
  const made = secondStage(row, transaction, inputIndex, toLocalScript(keys, delay), isOurs ? delay : 0, blockHeight);
  if (made === undefined) return outputs;
  const known = outputs.find(({ outpoint }) => isSame(outpoint, made.outpoint));
  if (known === undefined) return [...outputs, made];
  const again = resolve(known, { type: 'confirmed', height: blockHeight }, context.environment.policy).row;
  return outputs.map((other) => (other === known ? again : other));
}

function takeAll(
  context: ChannelContext,
  outputs: readonly OutputRow[],
  eventFor: (row: OutputRow) => OutputEvent | undefined,
): Step {
  const effects: ChannelEffect[] = [];
  const after = outputs.map((row) => {
    const event = eventFor(row);
    if (event === undefined) return row;
    const step = resolve(row, event, context.environment.policy);
    effects.push(...step.effects.flatMap((effect) => noticesOf(context, step.row, effect)));
    return step.row;
  });
  const isSameAsBefore = after.every((row, index) => row === outputs[index]);
  return isSameAsBefore ? {} : { data: { outputs: after }, effects };
}

/** Converts an effect from an output's statechart into notices for the payment, invoice and forwarding actors. */
function noticesOf({ data, htlcs }: ChannelContext, row: OutputRow, effect: OutputEffect): ChannelEffect[] {
  const found = row.htlc && htlcs.get(row.htlc.direction, row.htlc.id);
  if (found === undefined) return [];
  const { details: htlc, removal } = found;
  if (htlc.direction === 'offered') {
    if (effect.type === 'fulfilled') return [{ type: 'htlcFulfilled', htlc, paymentPreimage: effect.paymentPreimage }];
    const isPaid = removal?.kind === 'fulfilled' || row.paymentPreimage !== undefined;
    return isPaid ? [] : [{ type: 'htlcReturned', htlc, code: 'permanent_channel_failure' }];
  }
  if (effect.type === 'fulfilled') return [];
  const isPaid = row.kind === 'no_output' ? isPaidWithoutOutput(data, found) : effect.to === 'us';
  // Knowing the preimage does not mean that we were paid: the peer may have timed out the HTLC on chain.
  const end: HtlcRemoval =
    isPaid && row.paymentPreimage !== undefined
      ? { kind: 'fulfilled', paymentPreimage: row.paymentPreimage }
      : { kind: 'failed', reason: new Uint8Array() };
  return [{ type: 'htlcEnded', htlc, removal: end }];
}

/**
 * Returns whether we were paid for a fulfilled HTLC that has no output in the confirmed commitment
 * (BOLT 5, "HTLC Output Handling"):
 * - If the HTLC was trimmed as dust, we were not paid.
 * - If the HTLC had already been removed from the commitment, we were paid: our balance includes the amount.
 * - If the commitment is revoked, or we cannot rebuild it, we count the HTLC as paid.
 */
function isPaidWithoutOutput({ ending, remoteCommitmentNumber }: ChannelData, { state }: HtlcRow): boolean {
  if (ending?.perCommitmentPoint === undefined || ending.perCommitmentSecret !== undefined) return true;
  const isPrevious = ending.owner === 'remote' && ending.commitmentNumber < remoteCommitmentNumber;
  return stageIn(state, ending.owner, isPrevious ? 'previous' : 'latest') === 'gone';
}

const isOf = ({ outpoint, kind }: OutputRow, { txid }: ConfirmedCommitment): boolean =>
  kind === 'no_output' || (outpoint !== undefined && equals(outpoint.txid, txid));

const isSame = (a: OutputRow['outpoint'], b: OutputRow['outpoint']): boolean =>
  a !== undefined && b !== undefined && a.outputIndex === b.outputIndex && equals(a.txid, b.txid);
