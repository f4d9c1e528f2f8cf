/** The script of the differential test. It knows nothing of the implementation that it runs on. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { ChainNotifier } from 'lightning/generated/chainnotifier_pb.js';
import { Invoices } from 'lightning/generated/invoices_pb.js';
import {
  Invoice_InvoiceState as InvoiceState,
  Lightning,
  type ChannelPoint,
} from 'lightning/generated/lightning_pb.js';
import { ChanStatusAction, Router } from 'lightning/generated/router_pb.js';
import { State } from 'lightning/generated/stateservice_pb.js';
import { WalletKit } from 'lightning/generated/walletkit_pb.js';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { bytesOf, displayHash, hexOf } from '../../../protocols/hex.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import type { LndClient } from './client.ts';
import type { Pair } from './pairs.ts';
import { Transcript, type Steps } from './transcript.ts';

const [L, R, I] = [Lightning.method, Router.method, Invoices.method];
const PATIENCE_MS = 90_000;

export async function runScript(pair: Pair): Promise<Steps> {
  const script = new Script(pair);
  await script.meet();
  await script.fund();
  await script.open();
  await script.invoices();
  await script.pay();
  await script.hold();
  await script.resume();
  await script.refusals();
  await script.routes();
  await script.lists();
  await script.close();
  return script.log.finished();
}

class Script {
  readonly log = new Transcript();
  readonly #pair: Pair;
  readonly #random = new Seeded('differential');
  readonly #alice: LndClient;
  readonly #bob: LndClient;
  #ids = { alice: '', bob: '' };
  #point!: ChannelPoint;
  #chanId = 0n;

  constructor(pair: Pair) {
    [this.#pair, this.#alice, this.#bob] = [pair, pair.alice, pair.bob];
  }

  async meet(): Promise<void> {
    const [log, alice, bob] = [this.log, this.#alice, this.#bob];
    const [own, other] = [await alice.call(L.getInfo), await bob.call(L.getInfo)];
    this.#ids = { alice: own.identityPubkey, bob: other.identityPubkey };
    log.baseHeight = own.blockHeight;
    for (const { identityPubkey, alias, uris } of [own, other]) {
      log.name(identityPubkey, alias);
      log.name(uris[0]!.split('@')[1]!, `host of ${alias}`);
    }
    await log.call(alice, State.method.getState, 'when up');
    const addr = { pubkey: other.identityPubkey, host: other.uris[0]!.split('@')[1]! };
    await log.call(alice, L.disconnectPeer, 'not connected', { pubKey: addr.pubkey });
    await log.call(alice, L.connectPeer, 'to itself', { addr: { ...addr, pubkey: own.identityPubkey } });
    await log.call(alice, L.connectPeer, 'new', { addr });
    await this.#until(alice, L.listPeers, {}, ({ peers }) => peers.length === 1);
    await log.call(alice, L.connectPeer, 'again', { addr });
    const msg = new TextEncoder().encode('hello');
    const { signature } = await alice.call(L.signMessage, { msg });
    await log.call(bob, L.verifyMessage, 'of a node without channels', { msg, signature });
  }

  async fund(): Promise<void> {
    const [log, alice] = [this.log, this.#alice];
    const transactions = this.#listen(alice, L.subscribeTransactions);
    const { address } = await log.call(alice, L.newAddress, 'P2WPKH');
    await this.#pair.fund(address, 5_000_000n);
    await this.#pair.fund((await this.#bob.call(L.newAddress)).address, 1_000_000n);
    await this.#pair.wait(3_000);
    await log.call(alice, L.walletBalance, 'unconfirmed');
    const blocks = this.#listen(alice, ChainNotifier.method.registerBlockEpochNtfn);
    await blocks.has(1);
    await this.#mine(1);
    await this.#until(alice, L.walletBalance, {}, ({ confirmedBalance }) => confirmedBalance > 0n);
    await log.call(alice, L.walletBalance, 'confirmed');
    const { utxos } = await alice.call(WalletKit.method.listUnspent, { maxConfs: 100 });
    log.name(utxos[0]!.outpoint!.txidStr, 'deposit');
    await log.call(alice, WalletKit.method.listUnspent, 'a deposit', { maxConfs: 100 });
    await log.call(alice, WalletKit.method.estimateFee, 'for six blocks', { confTarget: 6 });
    await blocks.record('the tip and a new block', 2);
    const summary = transactions.messages.map(({ amount, numConfirmations, txHash }) => ({
      amount: `${amount}`,
      numConfirmations,
      txHash,
    }));
    log.add('SubscribeTransactions: a deposit', { messages: summary });
  }

  async open(): Promise<void> {
    const [log, alice, bob] = [this.log, this.#alice, this.#bob];
    const events = this.#listen(alice, L.subscribeChannelEvents);
    const terms = {
      nodePubkey: bytesOf(this.#ids.bob),
      localFundingAmount: 1_000_000n,
      pushSat: 300_000n,
      satPerVbyte: 4n,
    };
    await log.call(alice, L.openChannelSync, 'pushing more than the capacity', { ...terms, pushSat: 2_000_000n });
    await log.call(alice, L.openChannelSync, 'to itself', { ...terms, nodePubkey: bytesOf(this.#ids.alice) });
    const opening = this.#listen(alice, L.openChannel, terms);
    await opening.has(1);
    const { txid, outputIndex } = opening.messages[0]!.update.value as { txid: Uint8Array; outputIndex: number };
    log.name(displayHash(txid), 'funding');
    this.#point = {
      $typeName: 'lnrpc.ChannelPoint',
      fundingTxid: { case: 'fundingTxidBytes', value: txid },
      outputIndex,
    };
    await this.#until(bob, L.pendingChannels, {}, ({ pendingOpenChannels }) => pendingOpenChannels.length === 1);
    await log.call(alice, L.pendingChannels, 'an opening');
    await log.call(alice, L.channelBalance, 'an opening');
    await this.#mine(6);
    await opening.record('pending, then open', 2);
    for (const node of [alice, bob])
      await this.#until(
        node,
        L.describeGraph,
        {},
        ({ edges: [edge], nodes }) =>
          !!edge?.node1Policy && !!edge.node2Policy && nodes.every(({ alias }) => alias !== ''),
      );
    const { channels } = await this.#until(
      alice,
      L.listChannels,
      { activeOnly: true },
      (all) => all.channels.length === 1,
    );
    log.name((this.#chanId = channels[0]!.chanId), 'channel');
    await log.call(alice, L.listChannels, 'of the opener', { peerAliasLookup: true });
    await log.call(bob, L.listChannels, 'of the accepter');
    await log.call(alice, L.channelBalance, 'of the opener');
    await log.call(alice, L.getInfo, 'with a channel');
    await log.call(alice, L.listPeers, 'one');
    log.add('SubscribeChannelEvents: an opening', { order: events.messages.map(({ channel }) => channel.case) });
  }

  async invoices(): Promise<void> {
    const [log, alice, bob] = [this.log, this.#alice, this.#bob];
    const { rHash, paymentRequest, preimage } = await this.#invoice('open', { memo: 'café', valueMsat: 1_234n });
    await log.call(bob, L.lookupInvoice, 'open', { rHash });
    await log.call(bob, I.lookupInvoiceV2, 'open', { invoiceRef: { case: 'paymentHash', value: rHash } });
    await log.call(alice, L.decodePayReq, 'plain', { payReq: paymentRequest });
    log.add('LookupInvoice: over REST', await this.#rest(bob, `GET /v1/invoice/${hexOf(rHash)}`));
    await log.call(bob, L.addInvoice, 'with a used preimage', { rPreimage: preimage });
    await log.call(bob, I.cancelInvoice, 'open', { paymentHash: rHash });
    await log.call(bob, I.cancelInvoice, 'again', { paymentHash: rHash });
    await log.call(bob, L.lookupInvoice, 'canceled', { rHash });
    await this.#pay('a canceled invoice', { paymentRequest });

    const hashed = await this.#invoice('hashed', { descriptionHash: sha256(preimage), expiry: 600n, cltvExpiry: 144n });
    await log.call(alice, L.decodePayReq, 'with a description hash', { payReq: hashed.paymentRequest });
    await this.#pay('without an amount', { paymentRequest: hashed.paymentRequest });
    await this.#pay('with the amount of the payer', { paymentRequest: hashed.paymentRequest, amt: 77n });
    await log.call(bob, L.lookupInvoice, 'paid without an amount', { rHash: hashed.rHash });

    const brief = await this.#invoice('brief', { value: 5n, expiry: 1n });
    await this.#pair.wait(2_500);
    await this.#until(bob, L.lookupInvoice, { rHash: brief.rHash }, ({ state }) => state === InvoiceState.CANCELED);
    await this.#pay('an expired invoice', { paymentRequest: brief.paymentRequest });
  }

  async pay(): Promise<void> {
    const [log, alice, bob] = [this.log, this.#alice, this.#bob];
    const [invoices, payments] = [
      this.#listen(bob, L.subscribeInvoices),
      this.#listen(alice, R.trackPayments, { noInflightUpdates: true }),
    ];
    const [sent, received] = [this.#listen(alice, R.subscribeHtlcEvents), this.#listen(bob, R.subscribeHtlcEvents)];
    await Promise.all([sent.has(1), received.has(1)]);
    const { rHash, paymentRequest } = await this.#invoice('tea', { valueMsat: BigInt(this.#random.between(1e6, 9e6)) });
    const single = this.#listen(bob, I.subscribeSingleInvoice, { rHash });
    await single.has(1);
    const updates = await alice.stream(R.sendPaymentV2, { paymentRequest }).all();
    log.add('SendPaymentV2: its updates', {
      updates: updates.map(({ status, htlcs }) => `${status} ${htlcs.map((htlc) => htlc.status)}`),
    });
    log.note(R.sendPaymentV2, 'its last update', updates.slice(-1));
    await this.#quiet();
    await invoices.record('added, then settled', 2);
    await single.record('open, then settled', 2);
    await payments.record('only the end', 1);
    await sent.record('of a payer', 3);
    await received.record('of a payee', 3);
    await log.call(alice, R.trackPaymentV2, 'succeeded', { paymentHash: rHash });
    await this.#pay('a paid invoice', { paymentRequest });
    await log.call(bob, I.cancelInvoice, 'paid', { paymentHash: rHash });
    log.add(
      'SendPaymentV2: a paid invoice, over REST',
      await this.#rest(alice, 'POST /v2/router/send', { payment_request: paymentRequest }),
    );

    const { preimage, hash } = this.#secret('keysend');
    const destCustomRecords = { 5482373484: preimage, 696969: Uint8Array.of(0xbe, 0xef) };
    await this.#pay('keysend', {
      dest: bytesOf(this.#ids.bob),
      amt: 55n,
      paymentHash: hash,
      destCustomRecords,
      finalCltvDelta: 80,
    });
    await log.call(bob, L.lookupInvoice, 'of a keysend', { rHash: hash });
    const large = await this.#invoice('large', { value: 900_000n });
    await this.#pay('more than the balance', { paymentRequest: large.paymentRequest });
  }

  async hold(): Promise<void> {
    const [log, alice, bob] = [this.log, this.#alice, this.#bob];
    for (const end of ['settled', 'canceled']) {
      const { preimage, hash } = this.#secret(`hold ${end}`);
      const { paymentRequest } = await log.call(bob, I.addHoldInvoice, `to be ${end}`, {
        hash,
        value: 3_000n,
        cltvExpiry: 80n,
      });
      const single = this.#listen(bob, I.subscribeSingleInvoice, { rHash: hash });
      await single.has(1);
      await log.call(bob, I.settleInvoice, `before it is paid and ${end}`, { preimage });
      const paying = log.call(alice, R.sendPaymentV2, `held and ${end}`, { paymentRequest, noInflightUpdates: true });
      await single.has(2);
      if (end === 'settled') {
        await this.#pay('while it is in flight', { paymentRequest });
        await log.call(alice, L.listChannels, 'with an HTLC');
        await log.call(alice, L.channelBalance, 'with an HTLC');
        await log.call(bob, I.settleInvoice, 'accepted', { preimage });
      } else await log.call(bob, I.cancelInvoice, 'accepted', { paymentHash: hash });
      await paying;
      await single.record(`held and ${end}`, 3);
      await this.#quiet();
    }
  }

  /** A subscriber loses its stream in a restart, and resumes from its indexes. */
  async resume(): Promise<void> {
    const [log, alice, bob] = [this.log, this.#alice, this.#bob];
    const made = [await this.#invoice('first', { value: 21n }), await this.#invoice('second', { value: 22n })];
    await alice.call(R.sendPaymentV2, { paymentRequest: made[1]!.paymentRequest });
    await this.#quiet();
    const { addIndex, settleIndex } = await bob.call(L.lookupInvoice, { rHash: made[1]!.rHash });
    const lost = bob
      .stream(L.subscribeInvoices)
      .all()
      .catch(() => {});
    await bob.call(L.getInfo);
    await this.#pair.restartBob();
    await lost;
    for (const node of [alice, bob])
      await this.#until(node, L.listChannels, { activeOnly: true }, ({ channels }) => channels.length === 1);
    await alice.call(R.sendPaymentV2, { paymentRequest: made[0]!.paymentRequest });
    await this.#invoice('third', { value: 23n });
    await this.#quiet();
    await this.#listen(bob, L.subscribeInvoices, { addIndex, settleIndex }).record('resumed after a restart', 2);
    await log.call(bob, L.listChannels, 'after payments and a restart');
  }

  async refusals(): Promise<void> {
    const [log, alice] = [this.log, this.#alice];
    const { preimage, hash } = this.#secret('unknown');
    const stranger = '0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798';
    await log.call(alice, R.trackPaymentV2, 'unknown', { paymentHash: hash });
    await log.call(alice, R.trackPaymentV2, 'a short hash', { paymentHash: hash.subarray(1) });
    await log.call(this.#bob, L.lookupInvoice, 'unknown', { rHash: hash });
    await log.call(this.#bob, I.settleInvoice, 'unknown', { preimage });
    await log.call(this.#bob, I.cancelInvoice, 'unknown', { paymentHash: hash });
    await log.call(alice, L.addInvoice, 'in both units', { value: 1n, valueMsat: 1n });
    await log.call(alice, L.addInvoice, 'negative', { value: -1n });
    await log.call(alice, L.getNodeInfo, 'unknown', { pubKey: stranger });
    await log.call(alice, L.getChanInfo, 'unknown', { chanId: 1n << 40n });
    await log.call(alice, L.queryRoutes, 'unknown', { pubKey: stranger, amt: 1n });
    await log.call(alice, L.listChannels, 'contradicting filters', { activeOnly: true, inactiveOnly: true });
    await this.#pay('to an unknown node', { dest: bytesOf(stranger), amt: 1n, paymentHash: hash });
    await this.#pay('to itself', { paymentRequest: (await alice.call(L.addInvoice, { value: 1n })).paymentRequest });
    await this.#pay('nothing', {});
    const permissions = [{ entity: 'invoices', action: 'read' }];
    const reader = alice.with((await alice.call(L.bakeMacaroon, { permissions })).macaroon);
    await log.call(reader, L.addInvoice, 'without the permission');
    await log.call(alice.with(''), L.getInfo, 'without a macaroon');
    await log.call(alice.with(this.#bob.access.macaroon), L.getInfo, "with another node's macaroon");
    log.add('LookupInvoice: unknown, over REST', await this.#rest(this.#bob, `GET /v1/invoice/${hexOf(hash)}`));
    log.add('GetInfo: without a macaroon, over REST', await this.#rest(alice.with(''), 'GET /v1/getinfo'));
  }

  async routes(): Promise<void> {
    const [log, alice, bob] = [this.log, this.#alice, this.#bob];
    const scope = { case: 'chanPoint', value: this.#point } as const;
    const policy = { baseFeeMsat: 1_500n, feeRatePpm: 250, timeLockDelta: 72, maxHtlcMsat: 500_000_000n };
    await log.call(alice, L.updateChannelPolicy, 'of one channel', {
      scope,
      ...policy,
      minHtlcMsat: 2_000n,
      minHtlcMsatSpecified: true,
    });
    await log.call(alice, L.feeReport, 'after an update');
    await log.call(alice, R.updateChanStatus, 'disable', { chanPoint: this.#point, action: ChanStatusAction.DISABLE });
    // Which node is the first of a channel depends on the keys.
    const own = this.#ids.alice < this.#ids.bob ? 'node1Policy' : 'node2Policy';
    const edge = await this.#until(
      alice,
      L.getChanInfo,
      { chanId: this.#chanId },
      (each) => each[own]?.disabled === true,
    );
    const { node1Pub: _1, node2Pub: _2, node2Policy: _3, ...rest } = { ...edge, node1Policy: edge[own] };
    log.note(L.getChanInfo, 'our policy', [{ ...rest, node1Pub: '', node2Pub: '' } as never]);
    await alice.call(R.updateChanStatus, { chanPoint: this.#point, action: ChanStatusAction.ENABLE });
    await log.call(alice, L.getNodeInfo, 'of the peer', { pubKey: this.#ids.bob });
    await log.call(alice, L.getNetworkInfo, 'of one channel');
    await log.call(alice, L.queryRoutes, 'to the peer', { pubKey: this.#ids.bob, amt: 100n, finalCltvDelta: 80 });

    const { rHash, paymentAddr } = await this.#invoice('routed', { value: 100n });
    const hops = { amtMsat: 100_000n, finalCltvDelta: 83, hopPubkeys: [bytesOf(this.#ids.bob)], paymentAddr };
    const { route } = await log.call(alice, R.buildRoute, 'to the peer', hops);
    await log.call(alice, R.sendToRouteV2, 'with an unknown hash', {
      paymentHash: this.#secret('probe').hash,
      route: route!,
    });
    await log.call(alice, R.sendToRouteV2, 'for an invoice', { paymentHash: rHash, route: route! });
    await log.call(alice, R.sendToRouteV2, 'again', { paymentHash: rHash, route: route! });
    await this.#quiet();
    await log.call(bob, L.forwardingHistory, 'empty');
  }

  async lists(): Promise<void> {
    const all = { includeIncomplete: true, countTotalPayments: true };
    // lnd skips a payment index for each refused payment, so the pages are named by places in the whole list.
    const indexes = [0n, ...(await this.#alice.call(L.listPayments, all)).payments.map((each) => each.paymentIndex)];
    const pages = { all: [0, 0n, false], 'a page': [2, 3n, false], reversed: [6, 3n, true] } as const;
    for (const [title, [offset, max, reversed]] of Object.entries(pages)) {
      const invoices = await this.#bob.call(L.listInvoices, {
        indexOffset: BigInt(offset),
        reversed,
        numMaxInvoices: max,
      });
      this.log.add(`ListInvoices: ${title}`, {
        listed: invoices.invoices.map(
          (each) => `${hexOf(each.rHash)} ${each.state} ${each.addIndex} ${each.settleIndex}`,
        ),
        offsets: `${invoices.firstIndexOffset} ${invoices.lastIndexOffset}`,
      });
      const page = { ...all, includeIncomplete: max > 0n, indexOffset: indexes[offset]!, reversed, maxPayments: max };
      const { payments, firstIndexOffset, lastIndexOffset, totalNumPayments } = await this.#alice.call(
        L.listPayments,
        page,
      );
      this.log.add(`ListPayments: ${title}`, {
        listed: payments.map(({ paymentHash, status }) => `${paymentHash} ${status}`),
        offsets: `${indexes.indexOf(firstIndexOffset)} ${indexes.indexOf(lastIndexOffset)} of ${totalNumPayments}`,
      });
    }
    await this.log.call(this.#alice, L.listPayments, 'the last', { reversed: true, maxPayments: 1n });
    await this.log.call(this.#bob, L.listInvoices, 'pending', {
      pendingOnly: true,
      reversed: true,
      numMaxInvoices: 1n,
    });
  }

  async close(): Promise<void> {
    const [log, alice, bob] = [this.log, this.#alice, this.#bob];
    const events = this.#listen(bob, L.subscribeChannelEvents);
    await log.call(alice, L.closeChannel, 'unknown', { channelPoint: { ...this.#point, outputIndex: 9 } });
    const closing = this.#listen(alice, L.closeChannel, { channelPoint: this.#point, satPerVbyte: 4n });
    await closing.has(1);
    log.name(displayHash((closing.messages[0]!.update.value as { txid: Uint8Array }).txid), 'closing');
    await this.#until(bob, L.pendingChannels, {}, ({ waitingCloseChannels: [channel] }) => !!channel?.closingTxid);
    await log.call(bob, L.pendingChannels, 'a cooperative close');
    await this.#mine(6);
    await closing.record('pending, then closed', 2);
    await this.#until(bob, L.closedChannels, {}, ({ channels }) => channels.length === 1);
    await log.call(bob, L.closedChannels, 'closed by the peer');
    await this.#until(bob, L.walletBalance, {}, ({ confirmedBalance }) => confirmedBalance > 1_000_000n);
    await log.call(bob, L.walletBalance, 'after the close');
    log.add('SubscribeChannelEvents: a close', { order: events.messages.map(({ channel }) => channel.case) });

    await this.#mine(100);
    const { address } = await alice.call(L.newAddress);
    const { txid } = await log.call(bob, L.sendCoins, 'all', {
      addr: address,
      sendAll: true,
      satPerVbyte: 5n,
      label: 'rent',
    });
    log.name(txid, 'withdrawal');
    await this.#mine(1);
    const { transactions } = await this.#until(alice, L.getTransactions, {}, (all) =>
      all.transactions.some((each) => each.txHash === txid && each.numConfirmations === 1),
    );
    log.note(L.getTransactions, 'a receipt', [
      {
        $typeName: 'lnrpc.TransactionDetails',
        lastIndex: 0n,
        firstIndex: 0n,
        transactions: transactions.filter(({ txHash }) => txHash === txid),
      } as never,
    ]);
  }

  #secret(name: string): { preimage: Uint8Array; hash: Uint8Array } {
    const preimage = Uint8Array.from({ length: 32 }, () => this.#random.below(256));
    this.log.name(preimage, `preimage of ${name}`);
    this.log.name(sha256(preimage), `hash of ${name}`);
    return { preimage, hash: sha256(preimage) };
  }

  async #invoice(name: string, terms: object) {
    const { preimage } = this.#secret(name);
    const added = await this.log.call(this.#bob, L.addInvoice, name, { rPreimage: preimage, ...terms });
    this.log.name(added.paymentAddr, `secret of ${name}`);
    return { ...added, preimage };
  }

  async #pay(title: string, request: object): Promise<void> {
    await this.log.call(this.#alice, R.sendPaymentV2, title, {
      noInflightUpdates: true,
      timeoutSeconds: 30,
      ...request,
    });
    if (title !== 'while it is in flight') await this.#quiet();
  }

  /** Every key counts here, also those with default values. */
  async #rest(client: LndClient, route: string, body?: object): Promise<unknown> {
    const { status, json } = await client.rest(route, body);
    return {
      status,
      json,
      keys: Object.entries(json)
        .map(([key, value]) => `${key} ${value === null ? null : typeof value}`)
        .sort(),
    };
  }

  async #quiet(): Promise<void> {
    for (const node of [this.#alice, this.#bob])
      await this.#until(node, L.listChannels, {}, ({ channels }) =>
        channels.every(({ pendingHtlcs }) => pendingHtlcs.length === 0),
      );
    await this.#pair.wait(300);
  }

  async #mine(blocks: number): Promise<void> {
    const height = (await this.#alice.call(L.getInfo)).blockHeight + blocks;
    await this.#pair.mine(blocks);
    for (const node of [this.#alice, this.#bob])
      await this.#until(
        node,
        L.getInfo,
        {},
        ({ blockHeight, syncedToChain }) => blockHeight === height && syncedToChain,
      );
  }

  async #until<Method extends DescMethod>(
    client: LndClient,
    method: Method,
    request: MessageInitShape<Method['input']>,
    isDone: (response: MessageShape<Method['output']>) => boolean,
  ): Promise<MessageShape<Method['output']>> {
    for (const endMs = Date.now() + PATIENCE_MS; Date.now() < endMs; await this.#pair.wait(200)) {
      const response = await client.call(method, request).catch(() => undefined);
      if (response !== undefined && isDone(response)) return response;
    }
    throw new Error(`${method.name} never gave ${isDone}, after the step ${Object.keys(this.log.steps).at(-1)}`);
  }

  /** Gathers the messages of a stream. */
  #listen<Method extends DescMethod>(client: LndClient, method: Method, request?: MessageInitShape<Method['input']>) {
    const [stream, messages] = [client.stream(method, request), [] as MessageShape<Method['output']>[]];
    let end: unknown;
    void (async () => {
      for await (const message of stream) messages.push(message);
    })().catch((error: unknown) => (end = error));
    const has = async (count: number): Promise<void> => {
      for (const endMs = Date.now() + PATIENCE_MS; messages.length < count; await sleep(10))
        if (end !== undefined || Date.now() > endMs)
          throw new Error(`${method.name} has sent ${messages.length} of ${count} messages: ${end}`);
    };
    const record = async (title: string, count: number): Promise<void> => {
      await has(count);
      // A message too many is a difference too.
      await this.#pair.wait(300);
      this.log.note(method, title, messages, end);
      stream.cancel();
    };
    return { messages, has, record };
  }
}
