import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { MeshTower } from '../../../src/devnet/testing/simulated/tower.ts';
import type { LiveChannel } from '../../../src/lightning/channels/live-channel.ts';
import { channelOf, openBetween, quiet, settled } from '../endings/endings.ts';
import { copyCommitment, type CommitmentCopy } from '../endings/revoked.ts';

export const CAPACITY_SAT = 1_000_000n;
export const TO_SELF_DELAY = 40;

/** mallory has opened a channel with bob, and will cheat him. The tower `attic` is bob's, but he has not added it yet. */
export class Guarded {
  readonly mesh: Mesh;
  readonly mallory: MeshNode;
  readonly bob: MeshNode;
  readonly attic: MeshTower;

  private constructor(mesh: Mesh, attic: MeshTower) {
    this.mesh = mesh;
    this.mallory = mesh.named('mallory');
    this.bob = mesh.named('bob');
    this.attic = attic;
  }

  static async open(seed: string, irrevocableDepth?: number, zeroFee = false): Promise<Guarded> {
    const mesh = await Mesh.create({
      seed,
      zeroFee,
      nodes: ['mallory', 'bob'],
      policyOf: () => ({ toSelfDelay: TO_SELF_DELAY }),
    });
    const guarded = new Guarded(mesh, await MeshTower.create(mesh, 'attic', irrevocableDepth));
    await openBetween(mesh, guarded.mallory, guarded.bob, CAPACITY_SAT, 100_000_000n);
    return guarded;
  }

  /** The same, and bob has added the tower. */
  static async watched(seed: string, irrevocableDepth?: number): Promise<Guarded> {
    const guarded = await Guarded.open(seed, irrevocableDepth);
    await guarded.attic.watchFor(guarded.bob);
    return guarded;
  }

  /** bob's end of the channel. */
  get channel(): LiveChannel {
    return channelOf(this.bob, this.mallory);
  }

  /** mallory pays bob, and his towers hear of it. */
  async pay(amountMsat = 200_000_000n): Promise<void> {
    const { mesh, mallory, bob } = this;
    const before = this.channel.data.toLocalMsat;
    await mesh.outcome(mesh.keysend(mallory, bob, amountMsat));
    await mesh.until('bob is paid', () => this.channel.data.toLocalMsat > before);
    await settled(mesh, mallory, bob);
  }

  /** mallory keeps her latest commitment. */
  keep(): CommitmentCopy {
    const { mallory, bob } = this;
    return copyCommitment(channelOf(mallory, bob), mallory.node.options.signer, () => undefined);
  }

  /** mallory keeps her commitment, and revokes it by a payment. */
  async keepAndPay(amountMsat?: bigint): Promise<CommitmentCopy> {
    const copy = this.keep();
    await this.pay(amountMsat);
    return copy;
  }

  /** mallory's node ends, and a block holds the commitment that she kept. */
  async cheat({ commitment }: CommitmentCopy): Promise<void> {
    this.mallory.crash();
    this.mesh.chain.mineOnly([commitment]);
    await this.mesh.everybodySees();
    await quiet(this.mesh);
  }

  /** Returns the transaction in a block that spends mallory's own output of the commitment, which is its largest. */
  penaltyOf({
    commitment,
  }: CommitmentCopy): { readonly transaction: Transaction; readonly height: number } | undefined {
    const outputIndex = commitment.outs.findIndex(({ value }) => value === stolenSat({ commitment }));
    return this.mesh.chain.transactions.find(({ transaction }) =>
      transaction.ins.some(({ hash, index }) => index === outputIndex && equals(hash, commitment.getHash())),
    );
  }

  /** The problems of the mesh beside the alarms and errors that any breach causes. */
  get problems(): string[] {
    return this.mesh.problems.filter((problem) => !/breach_found|peer_cheated|sends error/.test(problem));
  }
}

/** mallory would get this much by the commitment. */
export const stolenSat = ({ commitment }: Pick<CommitmentCopy, 'commitment'>): bigint =>
  commitment.outs.reduce((most, { value }) => (value > most ? value : most), 0n);
