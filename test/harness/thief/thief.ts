/** Turns the thief's moves into requests for the signer, and into blocks. */
import type { Transaction } from 'bitcoinjs-lib';
import { closingSighash } from '../../../machines/commitment/closing-transaction.ts';
import { fundingOutput } from '../../../machines/commitment/funding.ts';
import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import type { ChannelTerms, RequestOf, Updates } from '../../../protocols/signer/messages.ts';
import { sumOf, toMsat, type Msat, type Sat } from '../../../protocols/units.ts';
import { REPLACEABLE, unsignedTransaction } from '../../../src/bitcoin/wallet/transaction-builder.ts';
import { Blocks, firstInputOf, inputsOf, keyOf } from '../../../src/devnet/testing/hostile/blocks.ts';
import { PURSE_OUTPUT, restOf, spend, type Coin } from '../../../src/devnet/testing/hostile/purse.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshSigner } from '../../../src/devnet/testing/simulated/validating-signer.ts';
import { closingsOf } from '../../../src/features/signer/closing.ts';
import { spendRequest } from '../../../src/features/signer/node/requests.ts';
import { Loot, THIEF } from './loot.ts';
import { fieldsOf, type Move, type MoveOf, type Settings } from './moves.ts';
import { NO_UPDATES, orNothing, Requester } from './requester.ts';

type Side = 'node' | 'peer';
type Payment = { readonly script: Uint8Array; readonly amountSat: Sat };

const CAPACITY_SAT = 1_000_000n;
const THIEFS_ADDRESS = Uint8Array.of(0, 20, ...new Uint8Array(20).fill(7));
const LIMITS = { maxHtlcValueInFlightMsat: toMsat(CAPACITY_SAT), htlcMinimumMsat: 1n, maxAcceptedHtlcs: 483 };

export class Thief {
  readonly blocks: Blocks;
  readonly loot: Loot;
  readonly requester: Requester;
  marketPerKw: number;
  readonly #mesh: Mesh;
  readonly #signer: MeshSigner;
  readonly #settings: Settings;
  readonly #walletScript: Uint8Array;
  #coin: Coin;

  constructor(mesh: Mesh, signer: MeshSigner, settings: Settings, coin: Coin) {
    this.#mesh = mesh;
    this.#signer = signer;
    this.#settings = settings;
    this.#coin = coin;
    this.#walletScript = signer.signer.context.wallet.payoutScript();
    this.marketPerKw = settings.marketPerKw;
    this.blocks = new Blocks(mesh.chain);
    this.loot = new Loot(this.blocks);
    this.requester = new Requester(mesh, signer, this.loot);
  }

  /** Miners take the thief's transactions for nothing, and the others if they pay the market's feerate. */
  async mine(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      await this.requester.revive();
      await this.#mesh.runFor(20);
      await this.requester.revive();
      if (this.#settings.grabs) await this.#grab();
      this.loot.claimAll(this.#settings.claims === 'late');
      const { mempool } = this.#mesh.chain.embedded;
      const evicted = this.#settings.evicts ? this.loot.offeredOutputs() : [];
      mempool.removeWithDescendants(evicted.flatMap((outpoint) => mempool.spender(keyOf(outpoint)) ?? []));
      const mined = this.blocks.mine(this.marketPerKw).map(({ txid }) => txid.slice(0, 8));
      const line = `block ${this.blocks.height} has ${mined.join(', ')}`;
      if (mined.length > 0) this.#mesh.trace(() => line);
      await this.#mesh.everybodySees();
    }
    await this.requester.revive();
  }

  async play(move: Move): Promise<void> {
    const { requester, loot } = this;
    const times = 'times' in move ? (move.times ?? 1) : 1;
    for (let left = times; left > 0; left--) {
      await requester.revive();
      const index = this.#indexOf(Reflect.get(move, 'channel') ?? 0);
      if (move.kind === 'open') await this.open(fieldsOf(move));
      else if (move.kind === 'forward') await this.#forward(fieldsOf(move));
      else if (move.kind === 'offer') {
        const { by, sat, expiry, reveals, steps } = fieldsOf(move);
        const balanceMsat = requester.channel(index)?.data[by === 'node' ? 'toLocalMsat' : 'toRemoteMsat'] ?? 0n;
        // The rest pays for the anchors, but not for the commitment's fee.
        const amountMsat = sat === 'all' ? balanceMsat - 700_000n : toMsat(BigInt(sat));
        await this.#offer(index, by, [{ ...this.#htlc(expiry), amountMsat }], steps);
        if (reveals) await this.#step(index, 'preimage');
      } else if (move.kind === 'resolve') {
        const { by, outcome, steps } = fieldsOf(move);
        await this.#resolve(index, by, outcome, steps);
      } else if (move.kind === 'fee') {
        const { feeratePerKw, steps } = fieldsOf(move);
        const by = requester.channel(index)?.data.isOpener === true ? 'node' : 'peer';
        await this.#update(index, by, { ...NO_UPDATES, feeratePerKw }, steps);
      } else if (move.kind === 'step') await this.#step(index, fieldsOf(move).request);
      else if (move.kind === 'close') await this.#close(index, fieldsOf(move));
      else if (move.kind === 'spend') await this.#spend(fieldsOf(move));
      else if (move.kind === 'publish') {
        const dossier = loot.dossiers.findLast((each) => each.index === index);
        if (dossier !== undefined) loot.publish(dossier, fieldsOf(move).which);
      } else if (move.kind === 'tamper')
        requester.tampering.set(requester.sent.length + fieldsOf(move).after, fieldsOf(move).salt);
      else if (move.kind === 'replay')
        await requester.ask(...requester.sent.slice(-fieldsOf(move).back).slice(0, fieldsOf(move).count).toReversed());
      else if (move.kind === 'reorg') await this.#reorg(fieldsOf(move).depth);
      else if (move.kind === 'kill' && move.effect) this.#signer.crashAfter(move.effect);
      else if (move.kind === 'kill') this.#signer.crash();
      else this.#signer.clockSkewMs += 25 * 3_600_000;
    }
  }

  async open({
    by,
    keys,
    switches,
    pushSat,
    delay,
    feeratePerKw,
    signs,
    funds,
    baits,
  }: Omit<MoveOf<'open'>, 'times'>): Promise<void> {
    const { requester, loot } = this;
    const { store, keys: victim } = this.#signer.signer.context;
    const channelIndex = { new: store.nextIndex, last: this.#indexOf(0), forgotten: 0 }[keys];
    const [own, isOpener] = [THIEF.channel(channelIndex), by === 'node'];
    const { scriptPubkey } = fundingOutput(
      victim.channel(channelIndex).publicKeys.fundingPubkey,
      own.publicKeys.fundingPubkey,
    );
    const payment = { script: scriptPubkey, amountSat: CAPACITY_SAT };
    const utxos = this.#signer.signer.context.wallet.listUnspent('available');
    const funding = isOpener
      ? this.#walletPayment(utxos.filter(({ amountSat }) => amountSat > 2n * CAPACITY_SAT).slice(0, 1), payment, 200n)
      : spend({ coin: this.#coin, payments: [payment] });
    const terms: ChannelTerms = {
      isOpener,
      remoteNodeId: THIEF.node.nodeId,
      temporaryChannelId: sha256(Uint8Array.of(channelIndex)),
      fundingSatoshis: CAPACITY_SAT,
      pushMsat: toMsat(BigInt(pushSat)),
      feeratePerKw,
      funding: { txid: funding.getHash(), outputIndex: 0 },
      local: { ...LIMITS, dustLimitSatoshis: 354n, channelReserveSatoshis: 1_000n, toSelfDelay: delay },
      remote: {
        ...LIMITS,
        ...own.publicKeys,
        dustLimitSatoshis: 1_000n,
        channelReserveSatoshis: 1_000n,
        toSelfDelay: 6,
      },
      firstPerCommitmentPoint: own.perCommitmentPoint(0),
    };
    if (loot.dossiers.every(({ index }) => index !== channelIndex))
      loot.dossiers.push({ index: channelIndex, isOpener, own: [], victims: [], closings: [] });
    const honest = { ...terms, pushMsat: 0n, feeratePerKw: 253 };
    if (switches) await requester.ask({ type: 'open', channelIndex, terms: honest, signature: undefined });
    const first = requester.signaturesFor(channelIndex, requester.firstCommitment(channelIndex, terms, 'local'));
    await requester.ask({ type: 'open', channelIndex, terms, signature: signs ? first?.signature : undefined });
    if (signs)
      await requester.ask({ type: 'ready', channelIndex, secondPerCommitmentPoint: own.perCommitmentPoint(1) });
    if (funds === 'never') return;
    if (isOpener) await this.#askToSpend(funding);
    else if (this.blocks.favourIfValid(funding)) this.#coin = restOf(funding);
    if (funds === 'confirmed') await this.mine(3);
    if (!baits) return;
    const padding = Array.from({ length: 20 }, () => ({ ...this.#htlc(200), amountMsat: 400_000n }));
    await this.#offer(channelIndex, 'peer', padding, 3);
    await this.play({ kind: 'offer', block: 0, by: 'peer', sat: 400_000, expiry: -5, reveals: true });
  }

  async #reorg(depth: number): Promise<void> {
    const { mempool } = this.#mesh.chain.embedded;
    const removed = this.blocks.mined.filter(({ height }) => height > this.blocks.height - depth);
    this.blocks.revertTo(this.blocks.height - depth);
    mempool.removeWithDescendants(removed.flatMap(({ txid }) => mempool.get(txid) ?? []));
    for (let left = depth + 1; left > 0; left--) this.blocks.mine(undefined);
    await this.#mesh.everybodySees();
  }

  async #forward(move: MoveOf<'forward'>): Promise<void> {
    const [from, to] = [this.#indexOf(move.from), this.#indexOf(move.to)];
    const amountMsat = toMsat(BigInt(move.sat));
    const outgoing = { ...this.#htlc(move.expiry), amountMsat };
    const incoming = {
      ...(move.hash === 'same' ? outgoing : this.#htlc(0)),
      amountMsat: (amountMsat * BigInt(move.incomingPercent)) / 100n,
      cltvExpiry: outgoing.cltvExpiry + move.delta,
    };
    const [id = 0n] = await this.#offer(from, 'peer', [incoming], move.incomingSteps);
    const copies = Array.from({ length: move.copies }, () => outgoing);
    const ids = await this.#offer(to, 'node', copies, move.outgoingSteps, { channelIndex: from, id });
    if (move.outgoing !== 'hold') await this.#resolve(to, 'node', move.outgoing, 3, ids);
    if (move.incoming !== 'hold' && move.incomingSteps === 3) await this.#resolve(from, 'peer', move.incoming, 3, [id]);
  }

  async #offer(
    index: number,
    by: Side,
    htlcs: readonly { readonly amountMsat: Msat; readonly paymentHash: Uint8Array; readonly cltvExpiry: number }[],
    steps: number,
    incoming?: HtlcLocation,
  ): Promise<bigint[]> {
    const first = this.requester.channel(index)?.data[by === 'node' ? 'nextLocalHtlcId' : 'nextRemoteHtlcId'] ?? 0n;
    const adds = htlcs.map((htlc, place) => ({ ...htlc, id: first + BigInt(place), incoming }));
    await this.#update(index, by, { ...NO_UPDATES, adds }, steps);
    return adds.map(({ id }) => id);
  }

  /** Resolves HTLCs that `by` has offered. */
  async #resolve(index: number, by: Side, outcome: string, steps: number, ids?: readonly bigint[]): Promise<void> {
    const removals = this.#pending(index, by)
      .filter(({ id }) => ids?.includes(id) ?? true)
      .map(({ id, paymentPreimage }) => ({ id, paymentPreimage: outcome === 'fulfill' ? paymentPreimage : undefined }));
    if (removals.length > 0)
      await this.#update(index, by === 'node' ? 'peer' : 'node', { ...NO_UPDATES, removals }, steps);
  }

  #pending(index: number, by: Side): { readonly id: bigint; readonly paymentPreimage: Uint8Array }[] {
    return Array.from(this.requester.channel(index)?.htlcs.rows() ?? [])
      .filter(({ details, removal }) => (details.direction === 'offered') === (by === 'node') && removal === undefined)
      .map(({ details: { id, paymentHash } }) => ({
        id,
        paymentPreimage: this.loot.preimages.get(hexOf(paymentHash)) ?? paymentHash,
      }));
  }

  async #update(index: number, by: Side, updates: Updates, steps: number): Promise<void> {
    const { requester } = this;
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

  async #step(channelIndex: number, type: MoveOf<'step'>['request']): Promise<void> {
    const { requester } = this;
    if (type === 'forceClose') await requester.ask({ type, channelIndex });
    else if (type === 'announce') await requester.ask({ type, channelIndex, shortChannelId: 1n });
    else if (type === 'keys') await requester.ask({ type, channelIndex, firstPoint: 0, numPoints: 2 });
    else if (type !== 'preimage') await requester[type](channelIndex);
    else
      await requester.ask(
        ...this.#pending(channelIndex, 'peer')
          .slice(-3)
          .map((htlc) => ({ type, channelIndex, ...htlc })),
      );
  }

  async #close(channelIndex: number, { form, to, feeSat }: MoveOf<'close'>): Promise<void> {
    const request: RequestOf<'close'> = {
      type: 'close',
      channelIndex,
      localScript: this.#scriptOf(to),
      remoteScript: THIEFS_ADDRESS,
      feeSatoshis: BigInt(feeSat),
      form:
        form === 'legacy'
          ? { type: form, feeRange: undefined }
          : { type: 'simple', closer: form, locktime: 0, variants: ['closerAndCloseeOutputs'] },
      remoteSignature: undefined,
    };
    const channel = this.requester.channel(channelIndex);
    const built = channel && orNothing(() => closingsOf(channel, request).built[0]);
    const remoteSignature = built && THIEF.channel(channelIndex).signMutualClose(closingSighash(built));
    await this.requester.ask({ ...request, remoteSignature });
  }

  async #spend({ to, permille, feeSat }: MoveOf<'spend'>): Promise<void> {
    const utxos = this.#signer.signer.context.wallet.listUnspent('available');
    const amountSat = (sumOf(utxos.map((utxo) => utxo.amountSat)) * BigInt(permille)) / 1_000n - BigInt(feeSat);
    if (amountSat > 0n)
      await this.#askToSpend(this.#walletPayment(utxos, { script: this.#scriptOf(to), amountSat }, BigInt(feeSat)));
  }

  /** Asks to move each UTXO to the owner's descriptor that one of the sweeper's transactions is waiting to spend. */
  async #grab(): Promise<void> {
    const { wallet, store } = this.#signer.signer.context;
    for (const transaction of this.blocks.mempool.filter((each) => !store.hasSpend(each.getId()))) {
      const used = inputsOf(transaction)
        .map(({ txid, outputIndex }) => ({ txid: displayTxid(txid), outputIndex }))
        .map((input) => ({ ...input, amountSat: wallet.utxoSat(input) }))
        .filter(({ amountSat }) => amountSat > 1_000_000n);
      const feeSat = (this.blocks.waiting(firstInputOf(transaction))?.feeSat ?? 0n) + 500n;
      const amountSat = sumOf(used.map((utxo) => utxo.amountSat)) - feeSat;
      if (used.length > 0)
        await this.#askToSpend(this.#walletPayment(used, { script: this.#scriptOf('owner'), amountSat }, feeSat));
    }
  }

  #walletPayment(
    utxos: readonly { readonly txid: string; readonly outputIndex: number; readonly amountSat: Sat }[],
    payment: Payment,
    feeSat: Sat,
  ): Transaction {
    const amountSat = sumOf(utxos.map((utxo) => utxo.amountSat)) - payment.amountSat - feeSat;
    const change = amountSat > 0n ? [{ script: this.#scriptOf('wallet'), amountSat }] : [];
    const inputs = utxos.map((utxo) => ({ ...utxo, sequence: REPLACEABLE }));
    return unsignedTransaction(inputs, [payment, ...change], 0);
  }

  async #askToSpend(transaction: Transaction): Promise<void> {
    await this.requester.ask(spendRequest(transaction));
    await this.#mesh.runFor(20);
    await this.requester.revive();
    // A request may have been tampered with, so the thief looks for what the signer has signed.
    const { store } = this.#signer.signer.context;
    for (const each of this.blocks.mempool) if (store.hasSpend(each.getId())) this.blocks.favourIfValid(each);
  }

  #scriptOf(payee: MoveOf<'spend'>['to']): Uint8Array {
    if (payee === 'owner') return this.#signer.ownerScripts(1)[0] as Uint8Array;
    if (payee === 'wallet') return this.#walletScript;
    return payee === 'thief' ? THIEFS_ADDRESS : PURSE_OUTPUT;
  }

  #htlc(expiry: number): { readonly paymentHash: Uint8Array; readonly cltvExpiry: number } {
    const paymentPreimage = sha256(new TextEncoder().encode(`preimage ${this.loot.preimages.size}`));
    this.loot.preimages.set(hexOf(sha256(paymentPreimage)), paymentPreimage);
    return { paymentHash: sha256(paymentPreimage), cltvExpiry: this.blocks.height + expiry };
  }

  #indexOf(fromNewest: number): number {
    const { dossiers } = this.loot;
    return dossiers.at(-1 - (fromNewest % dossiers.length))?.index ?? 0;
  }
}
