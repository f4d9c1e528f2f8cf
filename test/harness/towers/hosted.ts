import type { Transaction } from 'bitcoinjs-lib';
import { localCommitment } from '../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import { buildCommitment } from '../../../machines/commitment/commitment-transaction.ts';
import { completeJustice } from '../../../machines/tower/lnd-justice.ts';
import { BlobError, decryptKit } from '../../../protocols/watchtower/lnd-blob.ts';
import {
  BLOB_TYPES,
  decodeLndMessage,
  encodeLndMessage,
  type LndMessage,
} from '../../../protocols/watchtower/lnd-messages.ts';
import { coverOf } from '../../../src/api/answers/cover-view.ts';
import type { MeshTower } from '../../../src/devnet/testing/simulated/tower.ts';
import type { TowerStanding } from '../../../src/lightning/towers/towers.ts';
import { channelOf, settled, usable } from '../endings/endings.ts';
import { Guarded } from './guarded.ts';

/** The same cast as in `Guarded`, but `attic` is somebody else's tower, and bob is a guest there. */
export class Hosted {
  readonly guarded: Guarded;
  /** mallory has had these commitments, by their ids. All but the last are revoked. */
  readonly #commitments = new Map<string, Transaction>();

  private constructor(guarded: Guarded) {
    this.guarded = guarded;
    const keep = (): void => {
      const { data, htlcs, keys } = channelOf(guarded.mallory, guarded.bob);
      const latest = localCommitment(negotiated(data), htlcs, (n) => keys.channel.perCommitmentPoint(n), 'latest');
      const { transaction } = buildCommitment(latest.parameters, latest.commitmentNumber, latest.keys, latest.spec);
      this.#commitments.set(transaction.getId(), transaction);
    };
    keep();
    guarded.mallory.loses = (type) => {
      if (type === 'revoke_and_ack') keep();
      return false;
    };
  }

  /** bob has not added the tower yet. */
  static async open(seed: string, zeroFee = false): Promise<Hosted> {
    return new Hosted(await Guarded.open(seed, undefined, zeroFee));
  }

  static async watched(seed: string, updates?: number): Promise<Hosted> {
    const hosted = await Hosted.open(seed);
    await hosted.add(hosted.guarded.attic, updates);
    return hosted;
  }

  /** bob's first tower, as it stands now. */
  get standing(): TowerStanding {
    return this.guarded.bob.node.towers.list()[0]!;
  }

  /** bob's overview says this about his towers. */
  get line(): string {
    return coverOf(this.guarded.bob.node).text;
  }

  get alarms(): string[] {
    return this.guarded.bob.node.alarms.list().map(({ code }) => code);
  }

  get revoked(): Transaction[] {
    return [...this.#commitments.values()].slice(0, -1);
  }

  /** bob's database has so many rows in this table. */
  rows(table: string): number {
    return this.guarded.bob.database.get<{ count: number }>(`SELECT count(*) AS count FROM ${table}`)!.count;
  }

  async add(at: MeshTower, updates = 100_000): Promise<TowerStanding> {
    const { mesh, bob } = this.guarded;
    const address = await at.invite('bob', { updates, days: 365 });
    return mesh.outcome(bob.node.towers.add({ address, isOwn: false, name: at.name }));
  }

  /** mallory pays bob, and a tower that works has time to hear of it. */
  async pay(amountMsat = 1_000_000n): Promise<void> {
    await this.guarded.pay(amountMsat);
    await this.guarded.mesh.runFor(500);
  }

  /** Resolves when bob has no state left to send. */
  async caughtUp(): Promise<void> {
    await this.guarded.mesh.until('the towers have all states', () => this.rows('revoked_states') === 0);
  }

  /** Ends bob if he runs, starts him, and resolves when his channel is at rest. */
  async restart(): Promise<void> {
    const { mesh, bob, mallory } = this.guarded;
    bob.crash();
    bob.start();
    await mesh.until('bob is back', () => this.guarded.channel.isUsable);
    await usable(mesh);
    await settled(mesh, mallory, bob);
  }

  /** Changes the messages between bob and his towers. What `change` answers with undefined is lost. */
  meddle(change: (message: LndMessage) => LndMessage | undefined = (message) => message): void {
    this.guarded.mesh.world.towers.alter = (bytes) => {
      const changed = change(decodeLndMessage(bytes));
      return changed && encodeLndMessage(changed);
    };
  }

  /** Returns for each revoked commitment the feerate of a valid penalty on the tower's disk, or undefined. */
  feerates({ database }: MeshTower = this.guarded.attic): (number | undefined)[] {
    const blobs = database.all<{ blob: Uint8Array; feeratePerKw: number }>(
      'SELECT blob, feerate_per_kw AS feeratePerKw FROM guest_blobs JOIN guest_sessions s ON s.id = session_id',
    );
    return this.revoked.map((commitment) => blobs.find((each) => punishes(each, commitment))?.feeratePerKw);
  }

  /** Returns the numbers of the revoked commitments that the tower could not punish. */
  lacking(tower?: MeshTower): number[] {
    return this.feerates(tower).flatMap((feerate, number) => (feerate === undefined ? number : []));
  }
}

/** Returns how many updates each session of a tower has, the oldest first. */
export const sessionsAt = ({ database }: MeshTower): number[] =>
  database.all<{ n: number }>('SELECT last_applied AS n FROM guest_sessions ORDER BY id').map(({ n }) => n);

/** Throws if the blob is for the commitment, and its signature is wrong. */
function punishes(
  { blob, feeratePerKw }: { blob: Uint8Array; feeratePerKw: number },
  commitment: Transaction,
): boolean {
  try {
    completeJustice({ blobType: BLOB_TYPES.anchors, feeratePerKw }, decryptKit(blob, commitment.getHash()), commitment);
    return true;
  } catch (error) {
    if (error instanceof BlobError) return false;
    throw error;
  }
}
