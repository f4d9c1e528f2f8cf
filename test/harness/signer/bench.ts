/** Runs a validating signer on a simulated chain, and lets a test send it requests with any values. */
import type { Transaction } from 'bitcoinjs-lib';
import { onTestFinished } from 'vitest';
import { closingSighash } from '../../../machines/commitment/closing-transaction.ts';
import { fundingOutput } from '../../../machines/commitment/funding.ts';
import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import { decodeJson } from '../../../protocols/json.ts';
import type { Answer, ChannelTerms, Request, RequestOf, Updates } from '../../../protocols/signer/messages.ts';
import { MAX_MSAT, sumOf, toMsat, type Sat } from '../../../protocols/units.ts';
import { REPLACEABLE, unsignedTransaction } from '../../../src/bitcoin/wallet/transaction-builder.ts';
import { PURSE_OUTPUT, restOf, spend, type Coin } from '../../../src/devnet/testing/hostile/purse.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import { MeshSigner } from '../../../src/devnet/testing/simulated/validating-signer.ts';
import { closingsOf } from '../../../src/features/signer/closing.ts';
import type { SignerContext } from '../../../src/features/signer/context.ts';
import { spendRequest } from '../../../src/features/signer/node/requests.ts';
import { reportOf, type SignerReport } from '../../../src/features/signer/report.ts';
import { defaultSignerPolicy, type SignerPolicy } from '../../../src/features/signer/rules.ts';
import type { LiveChannel } from '../../../src/lightning/channels/live-channel.ts';
import { THIEF, type Dossier } from '../thief/loot.ts';
import { settingsOf } from '../thief/moves.ts';
import { orNothing } from '../thief/or-nothing.ts';
import { removeRules, type Removable } from '../thief/removed-rules.ts';
import { NO_UPDATES } from '../thief/requester.ts';
import { Thief } from '../thief/thief.ts';
import { THIEFS_ADDRESS } from '../thief/wallet.ts';

export { THIEFS_ADDRESS };
export const WALLET_SAT = 100_000_000n;
/** The delay on the thief's outputs, and the one on ours. Both are short, so that a test mines few blocks. */
export const [THIEFS_DELAY, OUR_DELAY] = [12, 6];

type Side = 'node' | 'peer';
export interface Payment {
  readonly script: Uint8Array;
  readonly amountSat: Sat;
}
export type Htlc = Omit<Updates['adds'][number], 'id' | 'incoming'>;

export interface Opening extends Partial<Omit<ChannelTerms, 'local' | 'remote' | 'isOpener'>> {
  readonly by: Side;
  readonly index?: number;
  readonly local?: Partial<ChannelTerms['local']>;
  readonly remote?: Partial<ChannelTerms['remote']>;
  /** Builds the funding transaction from the output that the terms describe. */
  readonly fundedBy?: (output: Payment) => Transaction;
}

export interface Draft {
  readonly index: number;
  readonly terms: ChannelTerms;
  readonly funding: Transaction;
  readonly request: RequestOf<'open'>;
}

/** Each method that sends requests returns a verdict: `done`, or the rule that has refused a request. */
export class Bench {
  readonly mesh: Mesh;
  readonly signer: MeshSigner;
  readonly thief: Thief;
  /** The signer's answers to the last batch. */
  answers: Answer[] = [];
  #coin: Coin;

  private constructor(mesh: Mesh, signer: MeshSigner, coin: Coin) {
    this.mesh = mesh;
    this.signer = signer;
    this.#coin = coin;
    this.thief = new Thief(mesh, signer, settingsOf({ world: 'thief', moves: [] }), coin);
    this.listen();
  }

  /** The signer has the default policy, apart from a short `min_to_self_delay`. The simulation ends with the test. */
  static async start(policy: Partial<SignerPolicy> = {}, atEnd: (end: () => void) => void = onTestFinished) {
    const mesh = new Mesh({ seed: 'signer review', nodes: [], isStrict: false, hasBlockNotices: true });
    atEnd(() => mesh.end());
    const signer = new MeshSigner(mesh, 'victim');
    signer.policy = { ...defaultSignerPolicy, minToSelfDelay: THIEFS_DELAY, ...policy };
    mesh.chain.estimator = () => 1_000;
    signer.start();
    await mesh.until('the signer is up', () => signer.isReady);
    const amountSat = 1_000_000_000n;
    mesh.chain.fund([
      { script: PURSE_OUTPUT, amountSat },
      { script: signer.signer.context.wallet.payoutScript(), amountSat: WALLET_SAT },
    ]);
    const txid = mesh.chain.confirmed.at(-1)?.transaction.getHash() as Uint8Array;
    const bench = new Bench(mesh, signer, { txid, outputIndex: 0, amountSat });
    await bench.mine(1);
    return bench;
  }

  /** Starts a signer that lacks some of its rules. */
  static async without(removed: readonly Removable[], policy?: Partial<SignerPolicy>) {
    const bench = await Bench.start(policy);
    onTestFinished(removeRules(bench.signer, removed));
    bench.signer.prepare(bench.signer.signer);
    return bench;
  }

  /** Starts with a channel of the node and one of a peer, each of 1,000,000 sat and all on its opener's side. */
  static async withChannels(policy?: Partial<SignerPolicy>, atEnd?: (end: () => void) => void) {
    const bench = await Bench.start(policy, atEnd);
    const ours = await bench.open({ by: 'node' }, 0);
    const theirs = await bench.open({ by: 'peer' });
    return { bench, ours, theirs };
  }

  /** Records the answers of the signer's present process. Call it again after a restart. */
  listen(): void {
    const { signer } = this.signer;
    const answer = signer.answer.bind(signer);
    signer.answer = async (...given) => (this.answers = await answer(...given));
  }

  async restart(): Promise<void> {
    this.signer.crash();
    await this.thief.requester.revive();
    this.listen();
  }

  get context(): SignerContext {
    return this.signer.signer.context;
  }

  get report(): SignerReport {
    return decodeJson(new TextDecoder().decode(reportOf(this.context, []))) as SignerReport;
  }

  /** Sets both the signer's estimate and what miners ask. */
  async setFeerate(feeratePerKw: number): Promise<void> {
    this.mesh.chain.estimator = () => feeratePerKw;
    this.thief.marketPerKw = feeratePerKw;
    await this.mine(1);
    await this.mesh.runFor(100);
  }

  get verdict(): string {
    return this.answers.find((answer) => answer.type === 'refused')?.rule ?? 'done';
  }

  get reason(): string | undefined {
    return this.answers.find((answer) => answer.type === 'refused')?.reason;
  }

  get result(): Uint8Array {
    return this.answers.findLast((answer) => answer.type === 'done')?.result ?? new Uint8Array();
  }

  get ownerScript(): Uint8Array {
    return this.signer.ownerScripts(1)[0] as Uint8Array;
  }

  channel(index: number): LiveChannel {
    return this.context.channels.get(index) as LiveChannel;
  }

  dossier(index: number): Dossier {
    return this.thief.loot.dossiers.findLast((each) => each.index === index) as Dossier;
  }

  mine(count: number): Promise<void> {
    return this.thief.mine(count);
  }

  async ask(...requests: readonly Request[]): Promise<string> {
    await this.thief.requester.ask(...requests);
    if (this.answers.length !== requests.length) throw new Error('the requests cannot be encoded');
    return this.verdict;
  }

  /** Prepares a channel without telling the signer. */
  draft({ by, index = this.context.store.nextIndex, local, remote, fundedBy, ...rest }: Opening): Draft {
    const { requester, loot } = this.thief;
    const [own, isOpener] = [THIEF.channel(index), by === 'node'];
    const limits = {
      maxHtlcValueInFlightMsat: MAX_MSAT,
      htlcMinimumMsat: 1n,
      maxAcceptedHtlcs: this.signer.policy.maxHtlcs,
      channelReserveSatoshis: 1_000n,
    };
    const theirs = { ...limits, ...own.publicKeys, dustLimitSatoshis: 1_000n, toSelfDelay: OUR_DELAY, ...remote };
    const { fundingPubkey } = this.context.keys.channel(index).publicKeys;
    const { fundingSatoshis = 1_000_000n } = rest;
    const output = {
      script: fundingOutput(fundingPubkey, theirs.fundingPubkey).scriptPubkey,
      amountSat: fundingSatoshis,
    };
    const funding = fundedBy?.(output) ?? (isOpener ? this.walletPayment([output]) : this.outsidePayment(output));
    const terms: ChannelTerms = {
      isOpener,
      remoteNodeId: THIEF.node.nodeId,
      temporaryChannelId: sha256(new TextEncoder().encode(`channel ${index}`)),
      fundingSatoshis,
      pushMsat: 0n,
      feeratePerKw: 253,
      funding: { txid: funding.getHash(), outputIndex: 0 },
      local: { ...limits, dustLimitSatoshis: 354n, toSelfDelay: THIEFS_DELAY, ...local },
      remote: theirs,
      firstPerCommitmentPoint: own.perCommitmentPoint(0),
      ...rest,
    };
    loot.dossiers.push({ index, isOpener, own: [], victims: [], closings: [] });
    const signatures = requester.signaturesFor(index, requester.firstCommitment(index, terms, 'local'));
    const request = { type: 'open', channelIndex: index, terms, signature: signatures?.signature } as const;
    return { index, terms, funding, request };
  }

  /** Sends `open` and `ready`. */
  begin({ index, request }: Draft): Promise<string> {
    const secondPerCommitmentPoint = THIEF.channel(index).perCommitmentPoint(1);
    return this.ask(request, { type: 'ready', channelIndex: index, secondPerCommitmentPoint });
  }

  /** Opens and funds a channel, and returns its index. */
  async open(opening: Opening, blocks = 3): Promise<number> {
    const draft = this.draft(opening);
    this.#expectDone(await this.begin(draft));
    if (opening.by === 'node') this.#expectDone(await this.spend(draft.funding));
    else this.confirmNext(draft.funding);
    await this.mine(blocks);
    return draft.index;
  }

  /** Returns a transaction that is paid from outside the signer's wallet. */
  outsidePayment(output: Payment): Transaction {
    return spend({ coin: this.#coin, payments: [output] });
  }

  /** Puts a transaction of `outsidePayment` into the next block. */
  confirmNext(transaction: Transaction): void {
    if (!this.thief.blocks.favourIfValid(transaction)) throw new Error('the transaction is invalid');
    this.#coin = restOf(transaction);
  }

  /** Returns an unsigned transaction that spends all free UTXOs of the signer's wallet. */
  walletPayment(payments: readonly Payment[], feeSat = 1_000n, script = this.context.wallet.payoutScript()) {
    const utxos = this.context.wallet.listUnspent('available');
    const total = (all: readonly { readonly amountSat: Sat }[]): Sat => sumOf(all.map(({ amountSat }) => amountSat));
    const change = { script, amountSat: total(utxos) - total(payments) - feeSat };
    const inputs = utxos.map((utxo) => ({ ...utxo, sequence: REPLACEABLE }));
    return unsignedTransaction(inputs, [...payments, change], 0);
  }

  async spend(transaction: Transaction): Promise<string> {
    const verdict = await this.ask(spendRequest(transaction));
    await this.mesh.runFor(20);
    return verdict;
  }

  /** Returns an HTLC whose preimage the thief knows. */
  htlc(amountSat: Sat, blocks = 10): Htlc {
    const { preimages } = this.thief.loot;
    const preimage = sha256(new TextEncoder().encode(`preimage ${preimages.size}`));
    preimages.set(hexOf(sha256(preimage)), preimage);
    return {
      amountMsat: toMsat(amountSat),
      paymentHash: sha256(preimage),
      cltvExpiry: this.mesh.chain.height + blocks,
    };
  }

  preimageOf({ paymentHash }: Htlc): Uint8Array {
    return this.thief.loot.preimages.get(hexOf(paymentHash)) as Uint8Array;
  }

  /** Takes one side's updates through the three requests that commit them, or through the first `steps`. */
  async update(index: number, by: Side, given: Partial<Updates>, steps = 3): Promise<string> {
    const { requester } = this.thief;
    const updates = { ...NO_UPDATES, ...given };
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
    for (const step of (by === 'node' ? ofNode : ofPeer).slice(0, steps)) {
      this.answers = [];
      if (!(await step())) return this.answers.length === 0 ? 'the thief cannot build the commitment' : this.verdict;
    }
    return 'done';
  }

  offer(index: number, by: Side, htlcs: readonly Htlc[], incoming?: HtlcLocation, steps = 3): Promise<string> {
    const first = this.channel(index).data[by === 'node' ? 'nextLocalHtlcId' : 'nextRemoteHtlcId'];
    const adds = htlcs.map((htlc, place) => ({ ...htlc, id: first + BigInt(place), incoming }));
    return this.update(index, by, { adds }, steps);
  }

  /** Commits an incoming HTLC, and returns it with an outgoing HTLC that it could cover. */
  async incoming(channelIndex: number, amountSat: Sat) {
    const outgoing = this.htlc(amountSat);
    const incoming = { channelIndex, id: this.channel(channelIndex).data.nextRemoteHtlcId };
    this.#expectDone(await this.offer(channelIndex, 'peer', [{ ...outgoing, cltvExpiry: outgoing.cltvExpiry + 34 }]));
    return { outgoing, incoming };
  }

  /** Forwards an amount, and settles both HTLCs. */
  async forward(from: number, to: number, amountSat: Sat): Promise<void> {
    const { outgoing, incoming } = await this.incoming(from, amountSat);
    const [id, paymentPreimage] = [this.channel(to).data.nextLocalHtlcId, this.preimageOf(outgoing)];
    this.#expectDone(await this.offer(to, 'node', [outgoing], incoming));
    this.#expectDone(await this.update(to, 'peer', { removals: [{ id, paymentPreimage }] }));
    this.#expectDone(await this.update(from, 'node', { removals: [{ id: incoming.id, paymentPreimage }] }));
  }

  /** Asks for a complete closing transaction. By default we pay its fee, and our output pays the owner. */
  close(channelIndex: number, given: Partial<RequestOf<'close'>> = {}): Promise<string> {
    const request: RequestOf<'close'> = {
      type: 'close',
      channelIndex,
      localScript: this.ownerScript,
      remoteScript: THIEFS_ADDRESS,
      feeSatoshis: 500n,
      form: { type: 'simple', closer: 'local', locktime: 0, variants: ['closerOutputOnly'] },
      remoteSignature: undefined,
      ...given,
    };
    const built = orNothing(() => closingsOf(this.channel(channelIndex), request).built[0]);
    const remoteSignature = built && THIEF.channel(channelIndex).signMutualClose(closingSighash(built));
    return this.ask({ ...request, remoteSignature });
  }

  /** Force closes every channel as the owner would, and mines until the signer has had time to sweep. */
  async closeAll(blocks = 15): Promise<void> {
    const all = [...this.context.channels.all()].filter(({ data }) => data.confirmation !== undefined);
    await this.ask(...all.map(({ index }) => ({ type: 'forceClose', channelIndex: index }) as const));
    await this.mine(blocks);
  }

  /** Sums the confirmed UTXOs of the signer's wallet and of the owner's descriptor. */
  get ownerSat(): Sat {
    const cold = new Set(this.signer.ownerScripts().map(hexOf));
    const all = this.mesh.chain.confirmed.slice(100);
    const inputs = all.flatMap(({ transaction }) => transaction.ins);
    const spent = new Set(inputs.map(({ hash, index }) => `${displayTxid(hash)}:${index}`));
    const unspent = all.flatMap(({ txid, transaction }) =>
      transaction.outs.filter((_, index) => !spent.has(`${txid}:${index}`)),
    );
    const own = unspent.filter(({ script }) => cold.has(hexOf(script)) || this.context.wallet.owns(script));
    return sumOf(own.map(({ value }) => value));
  }

  #expectDone(verdict: string): void {
    if (verdict !== 'done') throw new Error(`the signer has refused by ${verdict}: ${this.reason}`);
  }
}
