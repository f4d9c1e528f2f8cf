/** Runs one end's real actor. Each state of an end takes each event only once, and the explorer remembers the outcome. */
import assert from 'node:assert/strict';
import {
  channelAt,
  restoreChannel,
  snapshotOf,
  type ChannelActor,
  type ChannelSnapshot,
} from '../../machines/channel/channel.ts';
import type { ChannelEnvironment } from '../../machines/channel/context.ts';
import type { ChannelData } from '../../machines/channel/data.ts';
import type { ChannelEffect } from '../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../machines/channel/events.ts';
import { decodeJson, encodeJson } from '../../protocols/json.ts';
import { decodeMessage, encodeMessage } from '../../protocols/wire/messages.ts';
import { signedClosing, signedSimpleClose, wireMessage } from '../../src/lightning/channels/channel-wire.ts';
import { FUNDING_TXID, type Party } from '../harness/channel/pair.ts';
import type { Deed } from './chain.ts';
import { Commitments, expectPaidOut, expectSoundStep, type Held } from './checks.ts';
import type { Values } from './tables.ts';

/** One state of one end. */
export interface End {
  readonly number: number;
  readonly snapshot: ChannelSnapshot;
  /** The end is within a turn, which it will end with a signature. */
  readonly isSigning: boolean;
  readonly held: readonly Held[];
}

export interface Outcome {
  readonly next: End;
  /** These are the events that the peer will get. */
  readonly sent: readonly number[];
  readonly deeds: readonly Deed[];
}

export const fromDisk = <T>(value: T): T => decodeJson(encodeJson(value)) as T;

export class Ends {
  readonly party: Party;
  readonly all: End[] = [];
  readonly #values: Values;
  readonly #commitments: Commitments;
  readonly #bySnapshot = new Map<ChannelSnapshot, End>();
  readonly #signed = new Map<number, number>();
  readonly #read = new Map<unknown, unknown>();
  readonly #points: Uint8Array[] = [];

  /** The first state is the party's present one. */
  constructor(party: Party, values: Values) {
    this.party = party;
    this.#values = values;
    this.#commitments = new Commitments(party.name, values);
    this.#endOf(party.actor);
  }

  /** Throws if the chart throws, or breaks a rule that one end alone can break. */
  take({ snapshot }: End, event: ExternalChannelEvent): Outcome {
    const effects: ChannelEffect[] = [];
    const environment: ChannelEnvironment = {
      policy: this.party.policy,
      localPoint: (n) => (this.#points[n] ??= this.#values.shared(this.party.keys.channel.perCommitmentPoint(n))),
      emit: (effect) => void effects.push(effect),
    };
    const actor =
      event.type === 'restored'
        ? restoreChannel(this.#fromDisk(snapshot), environment)
        : channelAt(snapshot, environment);
    actor.subscribe({ error: () => {} });
    actor.send(event);
    const { error } = actor.getSnapshot();
    if (error instanceof Error) {
      const place = /machines\/[^:]+:\d+/.exec(error.stack ?? '')?.[0] ?? 'an unknown place';
      assert.fail(
        `the chart of ${this.party.name} throws in ${place}, so its file lacks the last step: ${error.message.slice(0, 200)}`,
      );
    }
    assert.ifError(error);
    const next = this.#endOf(actor);
    const { data } = next.snapshot;
    expectSoundStep(this.party.name, snapshot, event, effects, next.snapshot);
    return {
      next,
      sent: effects.flatMap((effect) => this.#messageOf(effect, data) ?? []),
      deeds: effects.flatMap((effect) => this.#deedOf(effect, data) ?? []),
    };
  }

  /** Many states share their parts, so each part goes through its JSON once. */
  #fromDisk({ value, data, htlcs }: ChannelSnapshot): ChannelSnapshot {
    const read = <T>(part: T): T => {
      if (!this.#read.has(part)) this.#read.set(part, this.#values.shared(fromDisk(part)));
      return this.#read.get(part) as T;
    };
    const fields = Object.entries(data).map(([name, field]) => [name, read(field)]);
    return { value: read(value), data: Object.fromEntries(fields) as ChannelData, htlcs: htlcs.map(read) };
  }

  #endOf(actor: ChannelActor): End {
    const { htlcs, ...rest } = snapshotOf(actor);
    // The HTLCs are in the order that they have after a restart, so that the order of their arrival makes no new state.
    const sorted = htlcs.toSorted(({ details: a }, { details: b }) =>
      a.direction === b.direction ? Number(a.id - b.id) : a.direction < b.direction ? -1 : 1,
    );
    const snapshot = this.#values.shared({ ...rest, htlcs: sorted });
    let end = this.#bySnapshot.get(snapshot);
    if (end === undefined) {
      const isSigning = snapshot.value.remoteCommitment === 'readyToSign' && snapshot.value.connection === 'online';
      end = { number: this.all.length, snapshot, isSigning, held: this.#commitments.of(actor, snapshot) };
      this.#bySnapshot.set(snapshot, end);
      this.all.push(end);
    }
    return end;
  }

  /** Signatures and secrets are the real ones, and each is made once. Every message goes through its bytes. */
  #messageOf(effect: ChannelEffect, data: ChannelData): number | undefined {
    if (!effect.type.startsWith('send')) return undefined;
    const isCostly = effect.type === 'sendSigned' || effect.type === 'sendRevocation' || effect.type === 'send';
    const id = this.#values.idOf(effect);
    if (isCostly && this.#signed.has(id)) return this.#signed.get(id);
    const message = decodeMessage(encodeMessage(wireMessage(effect, data, this.party.keys)!));
    const event = this.#values.idOf({ type: 'message', message });
    this.#signed.set(id, event);
    return event;
  }

  #deedOf(effect: ChannelEffect, data: ChannelData): Deed | undefined {
    const { keys, name } = this.party;
    switch (effect.type) {
      case 'broadcastFunding':
        return { kind: 'funding', txid: FUNDING_TXID };
      case 'sendSpliceSignatures':
        return { kind: 'signed', txid: effect.signing.splice.funding.txid, by: name };
      case 'broadcastSplice':
        return { kind: effect.signing.spent ? 'splice' : 'dual funding', txid: effect.signing.splice.funding.txid };
      case 'broadcastClosing':
      case 'broadcastSimpleClose': {
        const close =
          effect.type === 'broadcastClosing'
            ? signedClosing(effect.closing, effect.remoteSignature, keys)
            : signedSimpleClose(data, effect.close, keys);
        const paysFee = effect.type === 'broadcastClosing' ? data.isOpener : effect.close.terms.closer === 'local';
        expectPaidOut(data, close, paysFee);
        return { kind: 'close', txid: close.getHash(), transaction: close.toBuffer() };
      }
      default:
        return undefined;
    }
  }
}
