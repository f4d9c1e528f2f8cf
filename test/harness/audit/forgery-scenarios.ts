/** Runs channels in the mesh and records what really happens, so that either end can then forge its export. */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { localCommitment } from '../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import { onEachFunding } from '../../../machines/channel/splice/funding-views.ts';
import { buildCommitment } from '../../../machines/commitment/commitment-transaction.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import { toMsat } from '../../../protocols/units.ts';
import type { Signer } from '../../../src/bitcoin/keys/signer-api.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import { readHeader, type AuditHeader } from '../../../src/features/audit/header.ts';
import type { JournalEntry } from '../../../src/lightning/channels/journal.ts';
import type { SpliceOrder } from '../../../src/lightning/channels/splicing/splicer.ts';
import { channelOf, isClosed, mine, mineUntil, quiet, settled, tell, usable } from '../endings/endings.ts';
import { Htlc } from '../endings/htlc.ts';
import { copyCommitment } from '../endings/revoked.ts';
import { otherThan, truthOf, type Confirmed, type History, type Name, type Truth } from './channel-truth.ts';
import { exportOf, IN, out } from './spliced-channel.ts';

/** One end's honest export. Its journal has a checkpoint after each turn. */
export interface End {
  readonly nodeId: string;
  readonly signer: Signer;
  readonly header: AuditHeader;
  readonly entries: readonly JournalEntry[];
}

export interface PlayedChannel {
  readonly history: History;
  readonly truth: Truth;
  readonly ends: Readonly<Record<Name, End>>;
}

export interface Scenario {
  readonly chain: readonly Confirmed[];
  readonly tipHeight: number;
  /** The forger lies about the first channel. */
  readonly channels: readonly PlayedChannel[];
}

interface PlayOptions {
  readonly bobsSigner?: Signer;
  readonly zeroFee?: boolean;
}

const CAPACITY_SAT = 1_000_000n;

export class Play {
  readonly mesh: Mesh;
  readonly nodes: Readonly<Record<Name, MeshNode>>;
  readonly #histories = new Map<string, History>();

  constructor(mesh: Mesh) {
    this.mesh = mesh;
    this.nodes = { alice: mesh.named('alice'), bob: mesh.named('bob') };
  }

  static async begin(pushSat: bigint, { bobsSigner, zeroFee = false }: PlayOptions = {}): Promise<Play> {
    const policyOf = () => ({ toSelfDelay: 6, minimumDepth: 2 });
    const options = { seed: 'forged', nodes: ['alice'], policyOf, watchesConduct: false, zeroFee };
    const mesh = await Mesh.create(options, (made) => {
      made.add('bob', bobsSigner);
      for (const node of made.nodes) node.options = { journalLimits: { checkpointEntries: 1, keepEntries: 0 } };
    });
    const play = new Play(mesh);
    for (const name of ['alice', 'bob'] as const) play.nodes[name].loses = () => (play.#noteCommitments(name), false);
    await play.open(pushSat);
    return play;
  }

  get history(): History {
    return [...this.#histories.values()].at(-1)!;
  }

  async open(pushSat: bigint): Promise<void> {
    const { alice, bob } = this.nodes;
    await this.mesh.outcome(this.mesh.openChannel(alice, bob, CAPACITY_SAT, { pushMsat: toMsat(pushSat) }));
    await quiet(this.mesh);
    const { channelId, funding } = this.channel('alice').data;
    const history = { funding: funding!, capacitySat: CAPACITY_SAT, pushSat, payments: [], splicers: [] };
    this.#histories.set(hexOf(channelId!), { ...history, commitments: new Map() });
    await this.mesh.mine(6);
    await usable(this.mesh);
  }

  channel(name: Name) {
    return channelOf(this.nodes[name], this.nodes[otherThan(name)]);
  }

  async pay(payer: Name, amountSat: bigint): Promise<void> {
    await this.mesh.outcome(this.mesh.pay(this.nodes[payer], this.nodes[otherThan(payer)], toMsat(amountSat)));
    await this.mesh.runFor(1_000);
    this.history.payments.push({ payer, amountSat });
  }

  async offer(payer: Name, amountSat: bigint): Promise<Htlc> {
    const htlc = new Htlc(this.mesh, this.nodes[payer], this.nodes[otherThan(payer)], toMsat(amountSat));
    await htlc.stand();
    await settled(this.mesh, this.nodes.alice, this.nodes.bob);
    return htlc;
  }

  async splice(name: Name, order: SpliceOrder): Promise<void> {
    await this.mesh.outcome(this.nodes[name].node.splicer.splice(this.channel(name), order));
    await this.mesh.runFor(1_000);
    this.history.splicers.push(name);
    for (let depth = 0; depth < 2; depth++) await mine(this.mesh);
  }

  async close(closer: Name): Promise<void> {
    const { data } = this.channel('alice');
    this.history.cooperative = { closer, alicesScript: data.localShutdownScript };
    await this.mesh.outcome(this.mesh.close(this.nodes[closer], this.channel(closer).index));
    await this.resolve();
  }

  async forceClose(): Promise<void> {
    this.mesh.cut(this.nodes.alice, this.nodes.bob);
    await tell(this.mesh, this.nodes.bob, this.nodes.alice, { type: 'forceClose' });
  }

  copyBobs(preimageOf: (paymentHash: Uint8Array) => Uint8Array | undefined = () => undefined) {
    return copyCommitment(this.channel('bob'), this.nodes.bob.keys, preimageOf);
  }

  async confirm(...blocks: Transaction[]): Promise<void> {
    for (const transaction of blocks) this.mesh.chain.mineOnly([transaction]);
    await this.mesh.everybodySees();
  }

  payFundingScript(): void {
    const [{ funding } = this.history] = this.#histories.values();
    const { transaction } = this.mesh.chain.transactions.find((each) =>
      equals(each.transaction.getHash(), funding.txid),
    )!;
    this.mesh.chain.fund([{ script: transaction.outs[funding.outputIndex]!.script, amountSat: CAPACITY_SAT }]);
  }

  async resolve(): Promise<void> {
    const { alice, bob } = this.nodes;
    await quiet(this.mesh);
    await mineUntil(this.mesh, 'it is closed', () => isClosed(alice, bob) && isClosed(bob, alice));
  }

  async end(): Promise<Scenario> {
    const { transactions: chain, height: tipHeight } = this.mesh.chain;
    const channels: PlayedChannel[] = [];
    for (const [index, [channelId, history]] of [...this.#histories].entries()) {
      const endOf = async (node: MeshNode): Promise<End> => ({
        nodeId: node.nodeId,
        signer: node.keys,
        header: readHeader((await this.mesh.outcome(exportOf(node, channelId)))[0]!),
        entries: node.node.channelStore.journal(index, 0, 10_000).map(({ entry }) => entry),
      });
      const ends = { alice: await endOf(this.nodes.alice), bob: await endOf(this.nodes.bob) };
      channels.push({ history, truth: truthOf(history, chain), ends });
    }
    this.mesh.end();
    return { chain, tipHeight, channels };
  }

  /** A node answers each commitment that the peer has signed, so its messages are the occasions to note them all. */
  #noteCommitments(owner: Name): void {
    for (const { data, htlcs, keys } of this.nodes[owner].node.channels.all()) {
      const history = data.channelId && this.#histories.get(hexOf(data.channelId));
      if (history === undefined || data.fundingSpend !== undefined) continue;
      for (const channel of onEachFunding(negotiated(data)).filter((each) => each.localSignatures !== undefined)) {
        const request = localCommitment(channel, htlcs, (number) => keys.channel.perCommitmentPoint(number), 'latest');
        const built = buildCommitment(request.parameters, request.commitmentNumber, request.keys, request.spec);
        history.commitments.set(displayTxid(built.txid), { owner, built });
      }
    }
  }
}

/** The accepter sees the opener's basepoints in `open_channel`, and may answer with the same. */
function copycat(): Signer {
  const own = signerOf('bob');
  const { revocationBasepoint, paymentBasepoint, delayedPaymentBasepoint } = signerOf('alice').channel(0).publicKeys;
  const copied = { revocationBasepoint, paymentBasepoint, delayedPaymentBasepoint };
  const channel = own.channel(0);
  const publicKeys = { ...channel.publicKeys, ...copied };
  const copying = new Proxy(channel, {
    get(target, key) {
      const value: unknown = key === 'publicKeys' ? publicKeys : Reflect.get(target, key);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
  return { ...own, channel: () => copying };
}

const PLAYS = {
  async cooperative() {
    const play = await Play.begin(300_000n);
    await play.pay('alice', 50_000n);
    await play.pay('bob', 7_000n);
    await play.close('bob');
    return play;
  },
  /** Alice splices in and Bob splices out. The channel stays open. */
  async spliced() {
    const play = await Play.begin(300_000n);
    await play.splice('alice', IN);
    await play.pay('alice', 50_000n);
    await play.splice('bob', out(100_000n));
    return play;
  },
  /** Bob force closes with an HTLC in each direction. He claims Alice's, and his own times out. */
  async forced() {
    const play = await Play.begin(300_000n);
    await play.pay('alice', 50_000n);
    const claimed = await play.offer('alice', 60_000n);
    await play.offer('bob', 45_000n);
    await play.forceClose();
    await claimed.learn();
    await play.resolve();
    return play;
  },
  /**
   * Bob force closes without a balance, so no output of his commitment depends on its per-commitment point. A second
   * channel stays open, and somebody pays to the first one's funding script again.
   */
  async empty() {
    const play = await Play.begin(0n);
    await play.forceClose();
    await play.resolve();
    play.mesh.mend();
    await play.open(0n);
    play.payFundingScript();
    return play;
  },
  /** Bob confirms a revoked commitment without HTLCs. */
  async punished() {
    const play = await Play.begin(300_000n);
    const { commitment } = play.copyBobs();
    await play.pay('bob', 200_000n);
    await play.confirm(commitment);
    await play.resolve();
    return play;
  },
  /** Bob confirms a revoked commitment and one of its two HTLC transactions. A second channel closes cooperatively. */
  async breached() {
    const play = await Play.begin(300_000n);
    const [alices, bobs] = [await play.offer('alice', 60_000n), await play.offer('bob', 45_000n)];
    const { commitment, htlcTransactions } = play.copyBobs((hash) => alices.preimage(hash));
    for (const htlc of [alices, bobs]) await htlc.answer();
    play.history.payments.push({ payer: 'alice', amountSat: 60_000n }, { payer: 'bob', amountSat: 45_000n });
    await play.pay('bob', 200_000n);
    await play.confirm(
      commitment,
      htlcTransactions.find(({ locktime }) => locktime === 0)!,
    );
    await play.resolve();
    await play.open(100_000n);
    await play.close('alice');
    return play;
  },
  /** Bob has Alice's basepoints, and force closes. */
  async copied() {
    const play = await Play.begin(300_000n, { bobsSigner: copycat() });
    await play.pay('alice', 50_000n);
    await play.confirm(play.copyBobs().commitment);
    await quiet(play.mesh);
    return play;
  },
  /** Alice resumes from an old snapshot, so she cannot tell that Bob's commitment is revoked. */
  async dataLoss() {
    const play = await Play.begin(300_000n);
    const { alice, bob } = play.nodes;
    const snapshot = alice.copyDatabase();
    await play.pay('alice', 50_000n);
    const { commitment } = play.copyBobs();
    await play.pay('bob', 200_000n);
    play.mesh.cut(alice, bob);
    await play.mesh.outcome(alice.stop());
    alice.database = snapshot;
    alice.start();
    await quiet(play.mesh);
    await play.confirm(commitment);
    await play.resolve();
    return play;
  },
};

export type ScenarioName = keyof typeof PLAYS;
export const scenarioNames = Object.keys(PLAYS) as ScenarioName[];
export const playScenario = async (name: ScenarioName): Promise<Scenario> => (await PLAYS[name]()).end();
