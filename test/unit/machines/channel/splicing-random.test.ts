import { expect, it } from 'vitest';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { addHtlc, preimageOf, type ChannelPair, type Party } from '../../../harness/channel/pair.ts';
import {
  askToReplace,
  askToSplice,
  commitmentsOf,
  complaintsOf,
  fundingsOf,
  SPLICING,
  splicingPair,
} from '../../../harness/channel/splices.ts';

const SEEDS = Number(process.env.RUNNEL_SPLICE_SEEDS ?? 60);

/** Two honest parties act in a random order. Each sees the chain at its own pace, and links and processes fail. */
class Life {
  readonly pair: ChannelPair;
  readonly story: string[] = [];
  readonly #random: Seeded;
  /** A block holds this splice, which has not been locked by both. */
  #mined: Uint8Array | undefined;

  constructor(seed: number) {
    this.#random = new Seeded(`splices ${seed}`);
    this.pair = splicingPair({ announce: seed % 2 === 0 });
  }

  get parties(): Party[] {
    return [this.pair.alice, this.pair.bob];
  }

  step(): void {
    const random = this.#random;
    const party = random.pick(this.parties);
    const moves: [number, string, () => void][] = [
      [60, 'delivers', () => void this.pair.deliverOne(party)],
      [12, 'signs', () => party.send({ type: 'turnEnded' })],
      [4, 'pays', () => void addHtlc(party, BigInt(random.between(1, 9_000_000)))],
      [4, 'settles', () => this.settleOne(party)],
      [4, 'splices', () => this.#splice(party)],
      [1, 'mines', () => this.#mine(party)],
      [3, 'looks', () => this.look(party, random.between(1, 7))],
      [1, 'is cut off', () => this.#reconnect(() => this.pair.disconnect())],
      [1, 'restarts', () => this.#reconnect(() => (this.pair.disconnect(), party.restart()))],
    ];
    const [, name, move] = random.pick(moves.flatMap((each) => Array.from({ length: each[0] }, () => each)));
    move();
    const states = this.parties.map((each) => `${each.state('funding')} ${each.state('quiescence')}`);
    this.story.push(`${party.name} ${name}: ${states.join(', ')}`);
  }

  settleOne(party: Party): void {
    const { htlcs } = party.actor.getSnapshot().context;
    for (const { details } of htlcs.inState('RCVD_ADD_ACK_REVOCATION').slice(0, 2))
      party.send({
        type: 'removeHtlc',
        id: details.id,
        removal: { kind: 'fulfilled', paymentPreimage: preimageOf(1) },
      });
  }

  look(party: Party, depth: number): void {
    const { confirmation, splices } = party.data;
    const mined = splices?.find(({ funding }) => this.#mined && Buffer.from(funding.txid).equals(this.#mined));
    if (mined !== undefined) {
      const blockHeight = 200 + 10 * (party.data.formerFundings?.length ?? 0);
      const deeper = Math.max(depth, mined.confirmation?.depth ?? 0);
      party.send({ type: 'spliceDepth', txid: mined.funding.txid, depth: deeper, blockHeight, transactionIndex: 1 });
    } else if (confirmation!.depth < depth) party.send({ ...confirmation!, type: 'fundingDepth', depth });
  }

  #splice(party: Party): void {
    const last = party.data.splices?.at(-1);
    if (last === undefined)
      askToSplice(party, BigInt(this.#random.between(1_000, 30_000) * this.#random.pick([1, -1])));
    else if (last.isInitiator) askToReplace(party, last.feeratePerKw + 300);
  }

  #mine(party: Party): void {
    const isOpen = (txid: Uint8Array) =>
      this.parties.some(({ data }) => data.splices?.some(({ funding }) => Buffer.from(funding.txid).equals(txid)));
    if (this.#mined !== undefined && isOpen(this.#mined)) return;
    const signed = party.data.splices?.filter(({ remoteSignatures }) => remoteSignatures !== undefined) ?? [];
    this.#mined = this.#random.pickIfAny(signed)?.funding.txid;
  }

  #reconnect(end: () => void): void {
    end();
    if (this.#random.chance(30)) this.look(this.#random.pick(this.parties), 3);
    for (const party of this.parties) party.send({ type: 'connected', features: SPLICING });
  }
}

it('keeps the same fundings and balances on both sides, whatever is lost when', { timeout: 600_000 }, () => {
  let locks = 0;
  for (let seed = 0; seed < SEEDS; seed++) {
    const life = new Life(seed);
    const { alice, bob } = life.pair;
    const complaints = () => life.parties.flatMap((party) => complaintsOf(party, ['warning', 'error']));
    const told = () => `seed ${seed}\n${life.story.slice(-40).join('\n')}`;
    for (let step = 0; step < 500 && complaints().length === 0; step++) life.step();
    for (let round = 0; round < 4; round++) {
      life.pair.settle();
      for (const party of life.parties) life.look(party, 6);
    }
    life.pair.settle();
    expect(complaints(), told()).toEqual([]);
    expect(fundingsOf(alice), told()).toEqual(fundingsOf(bob));
    expect(alice.data.toLocalMsat + bob.data.toLocalMsat).toBe(alice.data.fundingSatoshis * 1000n);
    for (const party of life.parties) {
      expect(commitmentsOf(party)).toHaveLength(fundingsOf(party).length);
      expect([party.state('quiescence'), party.state('localCommitment')], told()).toEqual(['active', 'current']);
      expect(party.state('announcement'), told()).toBe(party.data.announce ? 'announced' : 'shallow');
    }
    locks += alice.data.formerFundings?.length ?? 0;
  }
  expect(locks).toBeGreaterThan(SEEDS);
});
