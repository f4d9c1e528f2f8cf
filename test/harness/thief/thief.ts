/** Turns the thief's moves into requests for the signer, and into blocks. */
import type { RequestOf } from '../../../protocols/signer/messages.ts';
import { Blocks, keyOf } from '../../../src/devnet/testing/hostile/blocks.ts';
import type { Coin } from '../../../src/devnet/testing/hostile/purse.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshSigner } from '../../../src/devnet/testing/simulated/validating-signer.ts';
import { closingsOf } from '../../../src/features/signer/closing.ts';
import { Htlcs } from './htlcs.ts';
import { Loot } from './loot.ts';
import { fieldsOf, type Move, type MoveOf, type Settings } from './moves.ts';
import { Openings } from './openings.ts';
import { orNothing } from './or-nothing.ts';
import { NO_UPDATES, Requester } from './requester.ts';
import { Wallet } from './wallet.ts';

export class Thief {
  readonly mesh: Mesh;
  readonly signer: MeshSigner;
  readonly blocks: Blocks;
  readonly loot: Loot;
  readonly requester: Requester;
  readonly wallet: Wallet;
  readonly htlcs: Htlcs = new Htlcs(this);
  marketPerKw: number;
  readonly #openings: Openings;
  readonly #settings: Settings;

  constructor(mesh: Mesh, signer: MeshSigner, settings: Settings, coin: Coin) {
    this.mesh = mesh;
    this.signer = signer;
    this.#settings = settings;
    this.marketPerKw = settings.marketPerKw;
    this.blocks = new Blocks(mesh.chain);
    this.loot = new Loot(this.blocks);
    this.requester = new Requester(mesh, signer, this.loot);
    this.wallet = new Wallet(this);
    this.#openings = new Openings(this, coin);
  }

  /** Miners take the thief's transactions for nothing, and the others if they pay the market's feerate. */
  async mine(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      await this.requester.revive();
      await this.mesh.runFor(20);
      await this.requester.revive();
      if (this.#settings.grabs) await this.wallet.grab();
      this.loot.claimAll(this.#settings.claims === 'late');
      const { mempool } = this.mesh.chain.embedded;
      const evicted = this.#settings.evicts ? this.loot.offeredOutputs() : [];
      mempool.removeWithDescendants(evicted.flatMap((outpoint) => mempool.spender(keyOf(outpoint)) ?? []));
      this.#mineBlock(this.marketPerKw);
      await this.mesh.everybodySees();
    }
    await this.requester.revive();
  }

  async play(move: Move): Promise<void> {
    const { requester } = this;
    if (move.kind === 'resume') return requester.halts.resume(fieldsOf(move).which);
    const { times = 1, halts = 0, waitsDay = false } = move as Partial<MoveOf<'forward'>>;
    for (let done = 0; done < times; done++) {
      if (done > 0 && waitsDay) requester.diary.passDay();
      await requester.revive();
      await requester.halts.start(() => this.#playOnce(move), halts);
    }
  }

  async close(channelIndex: number, { form, to, peerTo, seen, feeSat }: MoveOf<'close'>): Promise<void> {
    const request: RequestOf<'close'> = {
      type: 'close',
      channelIndex,
      localScript: this.wallet.scriptOf(to, seen),
      remoteScript: this.wallet.scriptOf(peerTo, seen),
      feeSatoshis: BigInt(feeSat),
      form:
        form === 'legacy'
          ? { type: form, feeRange: undefined }
          : { type: 'simple', closer: form, locktime: 0, variants: ['closerAndCloseeOutputs'] },
      remoteSignature: undefined,
    };
    const channel = this.requester.channel(channelIndex);
    const built = channel && orNothing(() => closingsOf(channel, request).built[0]);
    const remoteSignature = built && (await this.requester.peers.closingSignature(request, built));
    await this.requester.ask({ ...request, remoteSignature });
  }

  async #playOnce(move: Move): Promise<void> {
    const { requester, loot, htlcs } = this;
    const index = loot.indexOf(Reflect.get(move, 'channel') ?? 0);
    if (move.kind === 'open') await this.#openings.open(fieldsOf(move));
    else if (move.kind === 'forward') await htlcs.forward(fieldsOf(move));
    else if (move.kind === 'offer') await htlcs.offer(index, fieldsOf(move));
    else if (move.kind === 'resolve') {
      const { by, outcome, steps } = fieldsOf(move);
      await htlcs.resolve(index, by, outcome, steps);
    } else if (move.kind === 'fee') {
      const { feeratePerKw, steps } = fieldsOf(move);
      const by = requester.channel(index)?.data.isOpener === true ? 'node' : 'peer';
      await htlcs.update(index, by, { ...NO_UPDATES, feeratePerKw }, steps);
    } else if (move.kind === 'step') await this.#step(index, fieldsOf(move).request);
    else if (move.kind === 'close') await this.close(index, fieldsOf(move));
    else if (move.kind === 'spend') await this.wallet.spend(fieldsOf(move));
    else if (move.kind === 'publish') {
      const dossier = loot.dossier(index);
      if (dossier !== undefined) loot.publish(dossier, fieldsOf(move).which);
    } else if (move.kind === 'tamper')
      requester.tampering.set(requester.sent.length + fieldsOf(move).after, fieldsOf(move));
    else if (move.kind === 'replay')
      await requester.ask(...requester.sent.slice(-fieldsOf(move).back).slice(0, fieldsOf(move).count).toReversed());
    else if (move.kind === 'reorg') await this.#reorg(fieldsOf(move).depth);
    else if (move.kind === 'kill' && move.effect) this.signer.crashAfter(move.effect);
    else if (move.kind === 'kill') this.signer.crash();
    else requester.diary.passDay();
  }

  #mineBlock(feeratePerKw: number | undefined): void {
    const mined = this.blocks.mine(feeratePerKw);
    if (mined.length === 0) return;
    this.requester.diary.noteActivity();
    for (const { transaction } of mined) this.loot.memory.note('thief', transaction.outs);
    const line = `block ${this.blocks.height} has ${mined.map(({ txid }) => txid.slice(0, 8)).join(', ')}`;
    this.mesh.trace(() => line);
  }

  async #reorg(depth: number): Promise<void> {
    const { mempool } = this.mesh.chain.embedded;
    const removed = this.blocks.mined.filter(({ height }) => height > this.blocks.height - depth);
    this.blocks.revertTo(this.blocks.height - depth);
    mempool.removeWithDescendants(removed.flatMap(({ txid }) => mempool.get(txid) ?? []));
    for (let left = depth + 1; left > 0; left--) this.#mineBlock(undefined);
    await this.mesh.everybodySees();
  }

  async #step(channelIndex: number, type: MoveOf<'step'>['request']): Promise<void> {
    const { requester } = this;
    if (type === 'forceClose') await requester.ask({ type, channelIndex });
    else if (type === 'announce') await requester.ask({ type, channelIndex, shortChannelId: 1n });
    else if (type === 'keys') await requester.ask({ type, channelIndex, firstPoint: 0, numPoints: 2 });
    else if (type === 'preimage') await this.htlcs.reveal(channelIndex);
    else await requester[type](channelIndex);
  }
}
