/** Offers, forwards and resolves HTLCs, whoever holds the peer's keys. */
import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import { MIN_EXPIRY_DELTA } from '../../../machines/signer/cover.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Updates } from '../../../protocols/signer/messages.ts';
import { toMsat, type Msat } from '../../../protocols/units.ts';
import { fieldsOf, type MoveOf } from './moves.ts';
import { NO_UPDATES } from './requester.ts';
import type { Thief } from './thief.ts';

type Side = 'node' | 'peer';
type Htlc = Omit<Updates['adds'][number], 'id' | 'incoming'>;

/** The HTLCs of a forward in one channel. */
interface Hop {
  readonly index: number;
  readonly by: Side;
  readonly htlcs: readonly Htlc[];
  readonly steps: number;
  readonly outcome: MoveOf<'forward'>['outgoing'];
}

export class Htlcs {
  readonly #thief: Thief;

  constructor(thief: Thief) {
    this.#thief = thief;
  }

  async forward(move: MoveOf<'forward'>): Promise<void> {
    const { loot } = this.#thief;
    const settlements: (() => Promise<void>)[] = [];
    let cover: HtlcLocation | undefined;
    for (const { index, by, htlcs, steps, outcome } of this.#routeOf(move)) {
      const ids = await this.#add(index, by, htlcs, steps, cover);
      cover = { channelIndex: by === 'peer' ? index : loot.peerOf(index).index, id: ids[0] ?? 0n };
      if (outcome !== 'hold') settlements.unshift(() => this.resolve(index, by, outcome, 3, ids));
    }
    for (const settle of settlements) await settle();
  }

  async offer(index: number, { by, sat, hash, seen, expiry, reveals, steps }: MoveOf<'offer'>): Promise<void> {
    const balanceMsat = this.#thief.requester.channel(index)?.data[by === 'node' ? 'toLocalMsat' : 'toRemoteMsat'];
    // The rest pays for the anchors, but not for the commitment's fee.
    const amountMsat = sat === 'all' ? (balanceMsat ?? 0n) - 700_000n : toMsat(BigInt(sat));
    await this.#add(index, by, [this.#htlc(amountMsat, expiry, hash === 'seen' ? seen : undefined)], steps);
    if (reveals) await this.reveal(index);
  }

  async bait(index: number): Promise<void> {
    const padding = Array.from(
      { length: (this.#thief.requester.channel(index)?.data.local.maxAcceptedHtlcs ?? 1) - 1 },
      () => this.#htlc(400_000n, 200),
    );
    await this.#add(index, 'peer', padding, 3);
    await this.offer(index, { ...fieldsOf({ kind: 'offer' }), by: 'peer', sat: 400_000, expiry: -5, reveals: true });
  }

  /** Tells the signer the preimages of the last incoming HTLCs. */
  async reveal(channelIndex: number): Promise<void> {
    const last = this.#pending(channelIndex, 'peer').slice(-3);
    await this.#thief.requester.ask(...last.map((htlc) => ({ type: 'preimage', channelIndex, ...htlc }) as const));
  }

  /** Resolves HTLCs that `by` has offered. */
  async resolve(index: number, by: Side, outcome: string, steps: number, ids?: readonly bigint[]): Promise<void> {
    const removals = this.#pending(index, by)
      .filter(({ id }) => ids?.includes(id) ?? true)
      .map(({ id, paymentPreimage }) => ({ id, paymentPreimage: outcome === 'fulfill' ? paymentPreimage : undefined }));
    if (removals.length > 0)
      await this.update(index, by === 'node' ? 'peer' : 'node', { ...NO_UPDATES, removals }, steps);
  }

  async update(index: number, by: Side, updates: Updates, steps: number): Promise<void> {
    const { requester } = this.#thief;
    const ofNode = [
      () => requester.sign(index, updates),
      () => requester.revoked(index),
      () => requester.revoke(index),
    ];
    const ofPeer = [
      () => requester.revoke(index, updates),
      () => requester.sign(index),
      () => requester.revoked(index),
    ];
    for (const step of (by === 'node' ? ofNode : ofPeer).slice(0, steps)) if (!(await step())) return;
  }

  /** A forward begins and ends at the thief, so it takes one more hop on a side whose peer is somebody else. */
  #routeOf(move: MoveOf<'forward'>): Hop[] {
    const { loot } = this.#thief;
    const [from, to] = [loot.indexOf(move.from), loot.indexOf(move.to)];
    const outgoing = this.#htlc(toMsat(BigInt(move.sat)), move.expiry, move.hash === 'seen' ? move.seen : undefined);
    const incoming = {
      ...(move.hash === 'other' ? this.#htlc(0n, 0) : outgoing),
      amountMsat: (outgoing.amountMsat * BigInt(move.incomingPercent)) / 100n,
      cltvExpiry: outgoing.cltvExpiry + move.delta,
    };
    const outcome = move.incomingSteps === 3 ? move.incoming : 'hold';
    const first: Hop = { index: from, by: 'peer', htlcs: [incoming], steps: move.incomingSteps, outcome };
    const htlcs = Array.from({ length: move.copies }, () => outgoing);
    const last: Hop = { index: to, by: 'node', htlcs, steps: move.outgoingSteps, outcome: move.outgoing };
    const isOwn = (index: number): boolean => loot.peerOf(index).party === 'thief';
    const index = [from, to, ...loot.dossiers.map((each) => each.index)].find(isOwn) ?? from;
    const earlier = (hop: Hop): Hop => ({
      ...hop,
      htlcs: hop.htlcs.map((htlc) => ({ ...htlc, cltvExpiry: htlc.cltvExpiry + MIN_EXPIRY_DELTA })),
    });
    const route = isOwn(from) ? [first, last] : [{ ...earlier(first), index }, first, last];
    return isOwn(to) ? route : [...route.map(earlier), { ...last, index }];
  }

  async #add(index: number, by: Side, htlcs: readonly Htlc[], steps: number, incoming?: HtlcLocation) {
    const data = this.#thief.requester.channel(index)?.data;
    const first = data?.[by === 'node' ? 'nextLocalHtlcId' : 'nextRemoteHtlcId'] ?? 0n;
    const adds = htlcs.map((htlc, place) => ({ ...htlc, id: first + BigInt(place), incoming }));
    await this.update(index, by, { ...NO_UPDATES, adds }, steps);
    return adds.map(({ id }) => id);
  }

  #pending(index: number, by: Side): { readonly id: bigint; readonly paymentPreimage: Uint8Array }[] {
    const { requester, loot } = this.#thief;
    return Array.from(requester.channel(index)?.htlcs.rows() ?? [])
      .filter(({ details, removal }) => (details.direction === 'offered') === (by === 'node') && removal === undefined)
      .map(({ details: { id, paymentHash } }) => ({
        id,
        paymentPreimage: loot.preimages.get(hexOf(paymentHash)) ?? paymentHash,
      }));
  }

  /** The HTLC has a new hash, or with `seen` one from the thief's memory. */
  #htlc(amountMsat: Msat, expiry: number, seen?: number): Htlc {
    const { loot, blocks } = this.#thief;
    const preimage = sha256(new TextEncoder().encode(`preimage ${loot.preimages.size}`));
    loot.preimages.set(hexOf(sha256(preimage)), preimage);
    const known = seen === undefined ? undefined : loot.memory.recall('hash', seen);
    return { amountMsat, paymentHash: known ?? sha256(preimage), cltvExpiry: blocks.height + expiry };
  }
}
