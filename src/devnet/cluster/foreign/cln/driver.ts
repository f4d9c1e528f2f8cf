/** Drives Core Lightning. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { sumOf, toSatFloor, type Msat } from '../../../../../protocols/units.ts';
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
import { CLN, type ClnCall } from './socket.ts';

/** `close` answers only when the closing transaction is broadcast. A refusal comes within this time. */
const CLOSE_WAIT_MS = 2_000;

const { msat } = answers;

export class ClnDriver implements Driver {
  readonly setsCltvDelta = false;
  readonly #call: ClnCall;

  constructor(call: ClnCall) {
    this.#call = call;
  }

  async info(): Promise<Info> {
    const schema = z.object({
      id: z.string(),
      color: z.string(),
      version: z.string(),
      blockheight: z.int(),
      warning_lightningd_sync: z.string().optional(),
    });
    const { id, color, version, blockheight, warning_lightningd_sync } = await this.#ask('getinfo', {}, schema);
    return {
      nodeId: id,
      color: `#${color}`,
      version: version.replace(/^v/, ''),
      blockHeight: blockheight,
      isSynced: warning_lightningd_sync === undefined,
    };
  }

  async newAddress() {
    return (await this.#ask('newaddr', { addresstype: 'p2tr' }, z.object({ p2tr: z.string() }))).p2tr;
  }

  async onchain() {
    const output = z.object({ amount_msat: msat, status: z.string(), reserved: z.boolean() });
    const { outputs } = await this.#ask('listfunds', {}, z.object({ outputs: z.array(output) }));
    // A coin that a transaction in the mempool spends is listed as reserved, beside that transaction's change.
    const total = (status: string) =>
      toSatFloor(
        sumOf(outputs.filter((each) => each.status === status && !each.reserved).map((each) => each.amount_msat)),
      );
    return { confirmedSat: total('confirmed'), unconfirmedSat: total('unconfirmed') };
  }

  async peers() {
    const peer = z.object({ id: z.string(), connected: z.boolean(), netaddr: z.array(z.string()).default([]) });
    const { peers } = await this.#ask('listpeers', {}, z.object({ peers: z.array(peer) }));
    return peers.filter(({ connected }) => connected).map(({ id, netaddr }) => ({ nodeId: id, address: netaddr[0] }));
  }

  async connect(nodeId: string, address: string) {
    await this.#call('connect', { id: `${nodeId}@${address}` });
  }

  async disconnect(nodeId: string) {
    await this.#call('disconnect', { id: nodeId, force: true });
  }

  async open({ nodeId, fundingSat, pushMsat, isPrivate = false }: Opening) {
    const asked = { id: nodeId, amount: `${fundingSat}sat`, push_msat: `${pushMsat}msat`, announce: !isPrivate };
    return (await this.#ask('fundchannel', asked, z.object({ txid: z.string() }))).txid;
  }

  async channels() {
    return (await this.#ask('listpeerchannels', {}, z.object({ channels: answers.channels }))).channels;
  }

  async close({ channelId }: Pick<Channel, 'channelId'>, { force }: { readonly force: boolean }) {
    // `close` has no way to force at once: it agrees with a peer that answers within the timeout.
    if (force) await this.#call('dev-fail', { id: await this.#peerOf(channelId) });
    else await Promise.race([this.#call('close', { id: channelId, unilateraltimeout: 0 }), sleep(CLOSE_WAIT_MS)]);
  }

  async policy({ nodeId, channelId }: Channel) {
    const channel = z.object({ channel_id: z.string(), updates: z.object({ local: answers.ownPolicy }).optional() });
    const { channels } = await this.#ask('listpeerchannels', { id: nodeId }, z.object({ channels: z.array(channel) }));
    const own = channels.find(({ channel_id }) => channel_id === channelId)?.updates?.local;
    if (own === undefined) throw new ForeignRefusal(CLN, 'the channel has no policy yet');
    return own;
  }

  async setPolicy(channel: Channel, { feeBaseMsat, feeProportionalMillionths }: Policy) {
    // By default it goes on taking the former fees for ten minutes.
    const fees = { feebase: `${feeBaseMsat}msat`, feeppm: feeProportionalMillionths, enforcedelay: 0 };
    await this.#call('setchannel', { id: channel.channelId, ...fees });
  }

  async graph() {
    const { nodes } = await this.#ask('listnodes', {}, z.object({ nodes: z.array(answers.node) }));
    const { channels } = await this.#ask('listchannels', {}, z.object({ channels: answers.edges }));
    return { nodes, channels };
  }

  async createInvoice({ amountMsat, description, expirySeconds }: InvoiceTerms) {
    const amount = amountMsat === undefined ? 'any' : `${amountMsat}msat`;
    const asked = { amount_msat: amount, label: randomUUID(), description, expiry: expirySeconds };
    return (await this.#ask('invoice', asked, z.object({ bolt11: z.string() }))).bolt11;
  }

  async invoices(paymentHash?: string) {
    const schema = z.object({ invoices: z.array(answers.invoice) });
    return (await this.#ask('listinvoices', { payment_hash: paymentHash }, schema)).invoices;
  }

  pay(invoice: string, amountMsat: Msat | undefined, limits: PaymentLimits) {
    const amount = amountMsat === undefined ? {} : { amount_msat: `${amountMsat}msat` };
    return this.#send('pay', { bolt11: invoice, ...amount }, limits);
  }

  keysend(nodeId: string, amountMsat: Msat, limits: PaymentLimits) {
    return this.#send('keysend', { destination: nodeId, amount_msat: `${amountMsat}msat` }, limits);
  }

  async payments(paymentHash?: string) {
    const schema = z.object({ pays: z.array(answers.payment) });
    const { pays } = await this.#ask('listpays', { payment_hash: paymentHash }, schema);
    return pays.flatMap((payment) => payment ?? []).sort((a, b) => a.createdAt - b.createdAt);
  }

  async forwards() {
    const schema = z.object({ forwards: z.array(z.object({ fee_msat: msat, received_time: z.number() })) });
    const { forwards } = await this.#ask('listforwards', { status: 'settled' }, schema);
    return forwards.map(({ fee_msat, received_time }) => ({ feeMsat: fee_msat, timeMs: received_time * 1_000 }));
  }

  /** `dev-fail` takes a peer, and refuses one that has more than one open channel. */
  async #peerOf(channelId: string): Promise<string | undefined> {
    return (await this.channels()).find((channel) => channel.channelId === channelId)?.nodeId;
  }

  /** A payment that fails is a refusal to Core Lightning. */
  async #send(method: string, payment: object, { maxFeeMsat, timeoutSeconds }: PaymentLimits): Promise<Payment> {
    const asked = { ...payment, maxfee: `${maxFeeMsat}msat`, retry_for: timeoutSeconds };
    const { payment_hash } = await this.#ask(method, asked, z.object({ payment_hash: z.string() }));
    const tries = await this.payments(payment_hash);
    const sent = tries.find(({ status }) => status === 'succeeded') ?? tries.at(-1);
    if (sent === undefined) throw new ForeignRefusal(CLN, `it does not list its payment ${payment_hash}`);
    return sent;
  }

  async #ask<T>(method: string, params: object, schema: z.core.$ZodType<T>): Promise<T> {
    return readAnswer(CLN, method, schema, await this.#call(method, params));
  }
}
