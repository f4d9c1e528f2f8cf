/** Makes the moves by which the victim's own disk, backend or code fails. */
import type { Action, Kind } from '../moves.ts';
import type { World } from '../world.ts';
import { FaultyBackend } from './backend.ts';
import { ChannelBug } from './bug.ts';
import { FaultyDisk } from './disk.ts';

export class Faults {
  readonly disk: FaultyDisk;
  readonly backend: FaultyBackend;
  readonly bug: ChannelBug;
  /** The victim could not get a transaction into these blocks, whatever it did. */
  readonly hinderedHeights = new Set<number>();
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
    this.disk = new FaultyDisk(world);
    this.backend = new FaultyBackend(world);
    this.bug = new ChannelBug(world);
  }

  /** Returns how many blocks may come before a fault ends, or 0 if the run need not wait for one. */
  get blocksLeft(): number {
    const { restartHeight } = this.bug;
    if (this.backend.isLagging) return 1;
    return restartHeight === undefined ? 0 : Math.max(restartHeight - this.#world.blocks.height, 1);
  }

  async do(move: Action<Extract<Kind, 'flipBit' | 'freeze' | 'prune' | 'lag' | 'reject'>>): Promise<void> {
    if (move.kind === 'flipBit') return this.disk.flip(move);
    // Each of these faults takes some of an HTLC's last blocks, and nobody could survive any number of them.
    if (move.kind !== 'prune' && this.hinderedHeights.size > 0) return undefined;
    if (move.kind === 'freeze') return this.bug.inject(move);
    if (this.#world.victim.member.isLight === true) return undefined;
    if (move.kind === 'prune') return this.backend.prune();
    if (move.kind === 'reject' && move.what !== 'all') return this.backend.reject(move);
    this.hinder(move.blocks);
    return move.kind === 'lag' ? this.backend.lag(move) : this.backend.reject(move);
  }

  /** Notes that the victim cannot act in time for the next blocks. */
  hinder(blocks: number): void {
    for (let ahead = 0; ahead <= blocks; ahead++) this.hinderedHeights.add(this.#world.blocks.height + ahead);
  }

  /** Must be called when the victim has had time for the last block. */
  async afterBlock(): Promise<void> {
    await this.backend.afterBlock();
    await this.bug.afterBlock();
  }

  /** Ends all faults but the pruning. */
  async end(): Promise<void> {
    this.backend.catchUp();
    this.backend.acceptAll();
    this.disk.check();
    await this.bug.afterBlock(true);
  }
}
