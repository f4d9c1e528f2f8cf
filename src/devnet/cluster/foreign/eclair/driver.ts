/** Drives eclair. */
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { toSatFloor, type Msat } from '../../../../../protocols/units.ts';
import {
  ForeignRefusal,
  readAnswer,
  type Channel,
  type Driver,
  type Info,
  type InvoiceTerms,
  type Opening,
  type Payment,
  type PaymentLimits,
  type Policy,
} from '../driver.ts';
import * as answers from './answers.ts';
import type { EclairCall } from './http.ts';

/** eclair is asked at this interval whether a payment has ended. */
const PAYMENT_POLL_MS = 100;
const LOOKS_AT_FAILURE = 10;
const SUCCESS = /^(ok|closed channel [0-9a-f]{64})$/;

const { amount } = answers;
type Form = Readonly<Record<string, string>>;

export class EclairDriver implements Driver {
  readonly setsCltvDelta = false;
  readonly #call: EclairCall;

  constructor(call: EclairCall) {
    this.#call = call;
  }

  async info(): Promise<Info> {
    const schema = z.object({ nodeId: z.string(), color: z.string(), version: z.string(), blockHeight: z.int() });
    const { version, ...told } = await this.#ask('getinfo', {}, schema);
    // eclair has no blocks to work through: it asks bitcoind for what concerns it.
    return { ...told, version: version.replace(/-.*/, ''), isSynced: true };
  }

  newAddress() {
    return this.#ask('getnewaddress', {}, z.string());
  }

  async onchain() {
    const told = await this.#ask('onchainbalance', {}, z.object({ confirmed: amount, unconfirmed: amount }));
    return { confirmedSat: told.confirmed, unconfirmedSat: told.unconfirmed };
  }

  async peers() {
    const peer = z.object({ nodeId: z.string(), state: z.string(), address: z.string().optional() });
    const peers = await this.#ask('peers', {}, z.array(peer));
    return peers.filter(({ state }) => state === 'CONNECTED').map(({ nodeId, address }) => ({ nodeId, address }));
  }

  async connect(nodeId: string, address: string) {
    await this.#call('connect', { uri: `${nodeId}@${address}` });
  }

  async disconnect(nodeId: string) {
    await this.#call('disconnect', { nodeId });
  }

  /** eclair asks for gossip only when it connects to a peer that it has a channel with (`Switchboard.scala`). */
  onFirstChannel(nodeId: string) {
    return this.disconnect(nodeId);
  }

  async open({ nodeId, fundingSat, pushMsat, isPrivate = false }: Opening) {
    const asked = {
      nodeId,
      fundingSatoshis: `${fundingSat}`,
      pushMsat: `${pushMsat}`,
      fundingFeerateSatByte: '2',
      // By default eclair spends at most 0.1 % of the capacity on fees, which small channels exceed.
      fundingFeeBudgetSatoshis: `${fundingSat}`,
      announceChannel: `${!isPrivate}`,
    };
    const answer = await this.#ask('open', asked, z.string());
    const txid = /fundingTxId=([0-9a-f]{64})/.exec(answer)?.[1];
    if (txid === undefined) throw new ForeignRefusal('eclair', answer);
    return txid;
  }

  async channels() {
    const balance = z.object({ realScid: z.string().optional(), canSend: amount, canReceive: amount });
    const list = () => this.#ask('channels', {}, answers.channels);
    // eclair asks each of its channels, and waits in vain for one that it removes at that moment (`Eclair.scala`).
    const channels = await list().catch((error: unknown) => {
      if (error instanceof ForeignRefusal && error.message.includes('Ask timed out')) return list();
      throw error;
    });
    const balances = await this.#ask('channelbalances', {}, z.array(balance));
    return channels.map((channel) => {
      const own = balances.find(({ realScid }) => realScid !== undefined && realScid === channel.shortChannelId);
      return { spendableMsat: own?.canSend ?? 0n, receivableMsat: own?.canReceive ?? 0n, ...channel };
    });
  }

  async close({ channelId }: Pick<Channel, 'channelId'>, { force }: { readonly force: boolean }) {
    await this.#command(force ? 'forceclose' : 'close', { channelId });
  }

  async policy({ channelId }: Channel) {
    const schema = z.object({ data: z.object({ channelUpdate: answers.update }) });
    return (await this.#ask('channel', { channelId }, schema)).data.channelUpdate.policy;
  }

  /** eclair has the same fees for all channels with a peer. */
  async setPolicy(channel: Channel, { feeBaseMsat, feeProportionalMillionths }: Policy) {
    const fees = { feeBaseMsat: `${feeBaseMsat}`, feeProportionalMillionths: `${feeProportionalMillionths}` };
    await this.#command('updaterelayfee', { nodeId: channel.nodeId, ...fees });
  }

  async graph() {
    const edge = z.object({ shortChannelId: z.string(), a: z.string(), b: z.string() });
    const nodes = await this.#ask('nodes', {}, z.array(answers.node));
    const edges = await this.#ask('allchannels', {}, z.array(edge));
    const updates = await this.#ask('allupdates', {}, z.array(answers.update));
    const policies = new Map(updates.map((each) => [`${each.shortChannelId} ${each.isOfNode1}`, each.policy]));
    const channels = edges.map(({ shortChannelId, a, b }) => ({
      shortChannelId,
      node1: a,
      node2: b,
      policy1: policies.get(`${shortChannelId} true`),
      policy2: policies.get(`${shortChannelId} false`),
    }));
    return { nodes, channels };
  }

  async createInvoice({ amountMsat, description, expirySeconds }: InvoiceTerms) {
    // eclair adds hints only for the unannounced channels that are named.
    const hidden = (await this.channels()).filter(({ state, isAnnounced }) => state === 'normal' && !isAnnounced);
    const asked = {
      description,
      expireIn: `${expirySeconds}`,
      ...(amountMsat !== undefined && { amountMsat: `${amountMsat}` }),
      ...(hidden.length > 0 && { privateChannelIds: hidden.map(({ channelId }) => channelId).join(',') }),
    };
    return (await this.#ask('createinvoice', asked, z.object({ serialized: z.string() }))).serialized;
  }

  async invoices(paymentHash?: string) {
    if (paymentHash === undefined) {
      const paid = await this.#ask('listreceivedpayments', {}, z.array(answers.received));
      const open = await this.#ask('listpendinginvoices', {}, z.array(answers.openInvoice));
      return [...paid, ...open].sort((a, b) => a.createdAt - b.createdAt);
    }
    try {
      return [await this.#ask('getreceivedinfo', { paymentHash }, answers.received)];
    } catch (error) {
      if (error instanceof ForeignRefusal && /not found/i.test(error.message)) return [];
      throw error;
    }
  }

  async pay(invoice: string, amountMsat: Msat | undefined, limits: PaymentLimits) {
    const asked = { invoice, ...feeLimit(limits), ...(amountMsat !== undefined && { amountMsat: `${amountMsat}` }) };
    return this.#outcome(await this.#ask('payinvoice', asked, z.string()), limits);
  }

  async keysend(nodeId: string, amountMsat: Msat, limits: PaymentLimits) {
    const asked = { nodeId, amountMsat: `${amountMsat}`, ...feeLimit(limits) };
    return this.#outcome(await this.#ask('sendtonode', asked, z.string()), limits);
  }

  async payments() {
    return (await this.#ask('audit', {}, z.object({ sent: z.array(answers.sent) }))).sent;
  }

  async forwards() {
    return (await this.#ask('audit', {}, z.object({ relayed: z.array(answers.relayed) }))).relayed;
  }

  /**
   * Follows a payment until it has ended or its time is up. All its parts have failed also while eclair looks for
   * another route, so a failure counts only once it has lasted.
   */
  async #outcome(id: string, { timeoutSeconds }: PaymentLimits): Promise<Payment> {
    const deadline = performance.now() + timeoutSeconds * 1_000;
    let failures = 0;
    for (;;) {
      const payment = await this.#ask('getsentinfo', { id }, answers.payment);
      const isLate = performance.now() > deadline;
      failures = payment?.status === 'failed' ? failures + 1 : 0;
      if (payment !== undefined && (payment.status === 'succeeded' || failures > LOOKS_AT_FAILURE || isLate)) {
        return payment;
      }
      if (isLate) throw new ForeignRefusal('eclair', `it has not begun the payment ${id}`);
      await sleep(PAYMENT_POLL_MS);
    }
  }

  /** A command to channels answers for each with a failure, or else with `ok` or `closed channel <id>`. */
  async #command(method: string, form: Form): Promise<void> {
    const results = await this.#ask(method, form, z.record(z.string(), z.unknown()));
    const failure = Object.values(results).find((result) => typeof result === 'string' && !SUCCESS.test(result));
    if (typeof failure === 'string') throw new ForeignRefusal('eclair', failure);
  }

  async #ask<T>(method: string, form: Form, schema: z.core.$ZodType<T>): Promise<T> {
    return readAnswer('eclair', method, schema, await this.#call(method, form));
  }
}

/** eclair allows the larger of a flat fee and a percentage. */
const feeLimit = ({ maxFeeMsat }: PaymentLimits): Form => ({
  maxFeeFlatSat: `${toSatFloor(maxFeeMsat)}`,
  maxFeePct: '0',
});
