/** What must hold in every state and at every step. Each function throws if it does not. */
import assert from 'node:assert/strict';
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelActor, ChannelSnapshot } from '../../machines/channel/channel.ts';
import { commitmentSpec } from '../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../machines/channel/context.ts';
import type { ChannelData } from '../../machines/channel/data.ts';
import { onAttempt, signedOpenings } from '../../machines/channel/dual-funding/funding-views.ts';
import type { ChannelEffect } from '../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../machines/channel/events.ts';
import { hasCommitments, lifecycleOf } from '../../machines/channel/lifecycle.ts';
import { areSameTerms } from '../../machines/channel/simple-close/rules.ts';
import { attemptWithTxid } from '../../machines/channel/splice/attempts.ts';
import { onEachFunding } from '../../machines/channel/splice/funding-views.ts';
import type { CommitmentSpec } from '../../machines/commitment/spec.ts';
import type { HtlcRow } from '../../machines/htlc/htlc-table.ts';
import { sumOf } from '../../protocols/units.ts';
import { expectLatestSigned } from '../../src/lightning/channels/checkpoint.ts';
import type { Name } from '../model/commands.ts';
import { expectBalanced, inOrder } from '../model/invariants.ts';
import type { Values } from './tables.ts';

/** An end has these commitments on one funding. Equal contents have equal numbers. */
export interface Held {
  readonly txid: Uint8Array;
  /** The peer has signed the end's own commitment. */
  readonly isSigned: boolean;
  readonly own: number;
  readonly peers: number;
  readonly peersPrevious: number;
}

/** Checks the commitments of each new state of an end. Many states share them, and each is checked once. */
export class Commitments {
  readonly #name: Name;
  readonly #values: Values;
  readonly #contents = new Map<number, Pick<Held, 'own' | 'peers' | 'peersPrevious'>>();
  readonly #verified = new Set<number>();

  constructor(name: Name, values: Values) {
    this.#name = name;
    this.#values = values;
  }

  of(actor: ChannelActor, snapshot: ChannelSnapshot): readonly Held[] {
    if (!hasCommitments(lifecycleOf(snapshot.value))) return [];
    const values = this.#values;
    const { htlcs, environment } = actor.getSnapshot().context;
    const idOf = (spec: CommitmentSpec): number => values.idOf(inOrder(spec));
    const attempts = signedOpenings(snapshot.data).map((each) => onAttempt(snapshot.data, each));
    const held = [...onEachFunding(negotiated(snapshot.data)), ...attempts].map((data): Held => {
      const { toLocalMsat, toRemoteMsat, fundingSatoshis, feeratePerKw, feeUpdates, localSignatures } = data;
      const key = values.idOf([snapshot.htlcs, toLocalMsat, toRemoteMsat, fundingSatoshis, feeratePerKw, feeUpdates]);
      let contents = this.#contents.get(key);
      if (contents === undefined) {
        expectBalanced({ name: this.#name, actor }, data);
        contents = {
          own: idOf(commitmentSpec(data, htlcs, 'local', 'latest')),
          peers: idOf(commitmentSpec(data, htlcs, 'remote', 'latest')),
          peersPrevious: idOf(commitmentSpec(data, htlcs, 'remote', 'previous')),
        };
        this.#contents.set(key, contents);
      }
      const { txid } = data.funding!;
      const signed = values.idOf([txid, data.localCommitmentNumber, contents.own, localSignatures ?? null]);
      if (!this.#verified.has(signed))
        expectLatestSigned({ ...data, splices: undefined }, htlcs, environment.localPoint);
      this.#verified.add(signed);
      return { txid, isSigned: localSignatures !== undefined, ...contents };
    });
    return values.shared(held);
  }
}

interface Side {
  readonly snapshot: ChannelSnapshot;
  readonly held: readonly Held[];
}

/** The owner's commitment is one of the two that its peer has signed and holds for unrevoked, and has the same content. */
export function expectAgreed(name: Name, owner: Side, peer: Side): void {
  const number = owner.snapshot.data.localCommitmentNumber;
  const { remoteCommitmentNumber: latest, remoteRevocations } = peer.snapshot.data;
  for (const { txid, isSigned, own } of owner.held) {
    const theirs = peer.held.find((each) => each.txid === txid);
    if (!isSigned || theirs === undefined) continue;
    if (number < remoteRevocations || number > latest)
      assert.fail(`${name} holds commitment ${number}, which is revoked or was never signed`);
    if (own !== (number === latest ? theirs.peers : theirs.peersPrevious))
      assert.fail(`the two do not agree on commitment ${number} of ${name}`);
  }
}

/** A close pays each side its balance, less the fee if it is that side's. */
export function expectPaidOut(data: ChannelData, close: Transaction, paysFee: boolean): void {
  const paidTo = (wanted: Uint8Array): bigint => close.outs.find(({ script }) => equals(script, wanted))?.value ?? 0n;
  const [local, remote] = [paidTo(data.localShutdownScript), paidTo(data.remoteShutdownScript!)];
  assert.equal(paysFee ? remote : local, (paysFee ? data.toRemoteMsat : data.toLocalMsat) / 1_000n);
  const feeSat = data.fundingSatoshis - local - remote;
  assert.ok(feeSat > 0n && feeSat < 5_000n, `a close leaves ${feeSat} sat as its fee`);
}

const rowIn = ({ htlcs }: ChannelSnapshot, direction: string, id: bigint): HtlcRow | undefined =>
  htlcs.find(({ details }) => details.direction === direction && details.id === id);

/** `after` is what the end writes to disk before the effects leave. */
export function expectSoundStep(
  name: Name,
  before: ChannelSnapshot,
  event: ExternalChannelEvent,
  effects: readonly ChannelEffect[],
  after: ChannelSnapshot,
): void {
  const mayAbandon = lifecycleOf(before.value) === 'opening' && ['disconnected', 'restored'].includes(event.type);
  for (const effect of effects) {
    if (effect.type === 'channelFailed' || (effect.type === 'channelAbandoned' && !mayAbandon))
      assert.fail(`${name} fails the channel: ${effect.failure.reason}`);
    if (effect.type === 'broadcastCommitment') assert.fail(`${name} force closes`);
    if (effect.type === 'disconnect') assert.fail(`${name} hangs up: ${effect.reason}`);
    if (!isOnDisk(effect, before, after)) assert.fail(`the ${effect.type} of ${name} tells of what is not on its disk`);
    expectFinal(name, effect, after);
  }
  for (const count of ['localCommitmentNumber', 'remoteCommitmentNumber', 'remoteRevocations'] as const)
    if (after.data[count] < before.data[count]) assert.fail(`the ${count} of ${name} goes back`);
  if (before.htlcs !== after.htlcs || before.data.toLocalMsat !== after.data.toLocalMsat)
    expectAccounted(name, before, effects, after);
}

/** The node acts on these notices at once: it forwards an HTLC, or gives one back upstream. */
function expectFinal(name: Name, effect: ChannelEffect, after: ChannelSnapshot): void {
  if (effect.type === 'htlcReceived' && rowIn(after, 'received', effect.htlc.id)?.state !== 'RCVD_ADD_ACK_REVOCATION')
    assert.fail(`${name} hears of the HTLC ${effect.htlc.id}, which the peer can still take back`);
  if ((effect.type === 'htlcFailed' || effect.type === 'htlcReturned') && rowIn(after, 'offered', effect.htlc.id))
    assert.fail(`${name} hears that its HTLC ${effect.htlc.id} has failed, which the peer can still take`);
}

function isOnDisk(effect: ChannelEffect, before: ChannelSnapshot, after: ChannelSnapshot): boolean {
  const { data } = after;
  // A node writes nothing of a channel that is still opening.
  const isWritten = lifecycleOf(after.value) !== 'opening';
  // One channel_reestablish can make an end repeat its signatures, and then leave the old funding by a lock.
  const isKnown = (txid: Uint8Array): boolean =>
    [data, before.data].some(
      (each) => attemptWithTxid(each, txid) ?? equals(each.funding?.txid ?? Uint8Array.of(), txid),
    );
  switch (effect.type) {
    case 'sendSigned': {
      if (effect.message === 'funding_created') return true;
      const { commitmentNumber, parameters } = effect.commitment;
      return isWritten && isKnown(parameters.fundingTxid) && commitmentNumber === data.remoteCommitmentNumber;
    }
    case 'sendSpliceSignatures':
      return isKnown(effect.signing.splice.funding.txid);
    case 'sendCloseSignatures': {
      const { proposal, signed = [] } = data.simpleClose ?? {};
      return [proposal, ...signed.map(({ terms }) => terms)].some((each) => each && areSameTerms(each, effect.terms));
    }
    case 'sendRevocation':
      return isWritten && effect.revokedCommitmentNumber < data.localCommitmentNumber;
    case 'broadcastFunding':
      return isWritten && data.localSignatures !== undefined;
    case 'send': {
      const { message } = effect;
      if (message.type === 'update_add_htlc') return rowIn(after, 'offered', message.id) !== undefined;
      if (message.type === 'update_fulfill_htlc')
        return rowIn(after, 'received', message.id)?.removal?.kind === 'fulfilled';
      if (message.type === 'update_fail_htlc') return rowIn(after, 'received', message.id)?.removal?.kind === 'failed';
      return (
        message.type !== 'update_fee' || data.feeUpdates.some((each) => each.feeratePerKw === message.feeratePerKw)
      );
    }
    default:
      return true;
  }
}

/** A balance moves only by fulfilled HTLCs and by a splice, and the node hears what becomes of each HTLC. */
function expectAccounted(
  name: Name,
  before: ChannelSnapshot,
  effects: readonly ChannelEffect[],
  after: ChannelSnapshot,
): void {
  const isTold = (type: string, { details }: HtlcRow): boolean =>
    effects.some((effect) => effect.type === type && 'htlc' in effect && effect.htlc.id === details.id);
  const splicedMsat = ({ formerFundings = [] }: ChannelData): bigint =>
    1_000n * sumOf(formerFundings.map(({ localContributionSat }) => localContributionSat));
  let dueMsat = before.data.toLocalMsat + splicedMsat(after.data) - splicedMsat(before.data);
  for (const row of before.htlcs) {
    const { direction, id, amountMsat } = row.details;
    const now = rowIn(after, direction, id);
    const isFulfilled = row.removal?.kind === 'fulfilled';
    const expectTold = (type: string): void => {
      if (!isTold(type, row)) assert.fail(`${name} does not hear ${type} of its ${direction} HTLC ${id}`);
    };
    if (now === undefined && isFulfilled) dueMsat += direction === 'offered' ? -amountMsat : amountMsat;
    if (direction === 'offered') {
      if (now === undefined && !isFulfilled) expectTold(row.removal === undefined ? 'htlcReturned' : 'htlcFailed');
      if (now?.removal?.kind === 'fulfilled' && !isFulfilled) expectTold('htlcFulfilled');
    } else {
      const isIrrevocable = now?.state === 'RCVD_ADD_ACK_REVOCATION';
      if (isIrrevocable && row.state !== now.state) expectTold('htlcReceived');
      if (now === undefined && row.removal !== undefined) expectTold('htlcEnded');
      if (now !== undefined && row.removal !== undefined && now.removal !== row.removal)
        assert.fail(`${name} forgets what it has decided for the HTLC ${id}`);
    }
  }
  if (lifecycleOf(before.value) !== 'opening' && after.data.toLocalMsat !== dueMsat)
    assert.fail(`${name} has ${after.data.toLocalMsat} msat, where ${dueMsat} are due`);
}

/** Nothing is pending at this end. */
export function isAtRest({ value, data, htlcs }: ChannelSnapshot): boolean {
  if (htlcs.length > 0) return false;
  if (data.fundingSpend !== undefined) return lifecycleOf(value) === 'closing';
  const isAnnounced = !data.announce || value.announcement === 'announced';
  const isSigned = value.remoteCommitment === 'signed' && value.localCommitment === 'current';
  const isPlain = value.quiescence === undefined && value.funding === undefined && data.feeUpdates.length === 0;
  return value.lifecycle === 'normal' && value.connection === 'online' && isAnnounced && isSigned && isPlain;
}
