import { sumOf, type Msat } from '../../../protocols/units.ts';
import type { Ledger } from './ledger.ts';

/** An honest node funds a channel or gives it up within this time. */
const OPENING_MS = 10 * 60_000;

/**
 * Tells an honest node early that the limits have no room for a channel, before its peer has signed anything. Only the
 * funding transaction is charged, so this needs no disk, and a thief gains nothing from an opening that it leaves waiting.
 */
export class Openings {
  readonly #ledger: Ledger;
  readonly #now: () => number;
  readonly #unfunded = new Map<number, { readonly pushMsat: Msat; readonly timeMs: number }>();

  constructor(ledger: Ledger, now: () => number) {
    this.#ledger = ledger;
    this.#now = now;
  }

  expectRoom(pushMsat: Msat): void {
    for (const [channelIndex, { timeMs }] of this.#unfunded)
      if (Math.abs(this.#now() - timeMs) > OPENING_MS) this.#unfunded.delete(channelIndex);
    const pushesMsat = sumOf(Array.from(this.#unfunded.values(), (each) => each.pushMsat));
    this.#ledger.expectRoom('channels', BigInt(this.#unfunded.size + 1), 'this channel cannot be opened');
    if (pushMsat > 0n) this.#ledger.expectRoom('payments', pushesMsat + pushMsat, 'the amount pushed to the peer');
  }

  begun(channelIndex: number, pushMsat: Msat): void {
    this.#unfunded.set(channelIndex, { pushMsat, timeMs: this.#now() });
  }

  funded(channelIndex: number): void {
    this.#unfunded.delete(channelIndex);
  }
}
