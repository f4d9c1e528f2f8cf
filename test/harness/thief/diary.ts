/** Notes the days on which the owner had something to notice. The thief's own requests and the chain tell them. */
import type { Request } from '../../../protocols/signer/messages.ts';
import type { MeshSigner } from '../../../src/devnet/testing/simulated/validating-signer.ts';

/** An hour more than a day, so that every daily limit has room again. */
const DAY_MS = 25 * 3_600_000;

export class Diary {
  readonly #signer: MeshSigner;
  readonly #activeDays = new Set<number>();
  #today = 0;
  #firstDayOfPeers: number | undefined;

  constructor(signer: MeshSigner) {
    this.#signer = signer;
  }

  get numDays(): number {
    return this.#today + 1;
  }

  /** Counts the days on which funds have moved or a channel has appeared, and the last day. */
  get numActiveDays(): number {
    return new Set([...this.#activeDays, this.#today]).size;
  }

  /** The channels of peers wait in line in plain view, so each day counts from the first of them on. */
  get numDaysOfPeers(): number {
    return this.numDays - (this.#firstDayOfPeers ?? this.#today);
  }

  passDay(): void {
    this.#signer.clockSkewMs += DAY_MS;
    this.#today += 1;
  }

  clear(): void {
    this.#activeDays.clear();
    this.#today = 0;
    this.#firstDayOfPeers = undefined;
  }

  noteActivity(): void {
    this.#activeDays.add(this.#today);
  }

  /** An `open` without a signature shows no channel, and an HTLC costs nothing until the peer fulfills it. */
  noteAccepted(request: Request): void {
    const opens = request.type === 'open' && request.signature !== undefined;
    const pays = request.type === 'revoke' && request.updates.removals.some(({ paymentPreimage }) => paymentPreimage);
    if (opens || pays || request.type === 'spend' || request.type === 'close') this.noteActivity();
    if (opens && !request.terms.isOpener) this.#firstDayOfPeers ??= this.#today;
  }
}
