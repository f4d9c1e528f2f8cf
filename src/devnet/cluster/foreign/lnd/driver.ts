/** Drives lnd. */
import { createHash, randomBytes } from 'node:crypto';
import { z } from 'zod';
import { parseScid } from '../../../../../protocols/gossip/short-channel-id.ts';
import { displayTxid, hexOf } from '../../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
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
import type { LndCall } from './rest.ts';

/** A spontaneous payment carries its preimage in this custom record. */
const KEYSEND_RECORD = '5482373484';
/** lnd lists only 100 entries unless it is asked for more. It takes no larger number for forwards. */
const ALL = 50_000;

const { amount } = answers;
export const base64 = (hex: string): string => Buffer.from(hex, 'hex').toString('base64');

export class LndDriver implements Driver {
  readonly setsCltvDelta = true;
  readonly #call: LndCall;

  constructor(call: LndCall) {
    this.#call = call;
  }

  async info(): Promise<Info> {
    // lnd answers `getinfo` before it takes peers.
    const { state } = await this.#get('/v1/state', z.object({ state: z.string() }));
    if (state !== 'SERVER_ACTIVE') throw new ForeignRefusal('lnd', `its state is ${state}`);
    const schema = z.object({
      identity_pubkey: z.string(),
      color: z.string(),
      version: z.string(),
      block_height: z.int(),
      synced_to_chain: z.boolean(),
    });
    const { identity_pubkey, color, version, block_height, synced_to_chain } = await this.#get('/v1/getinfo', schema);
    return {
      nodeId: identity_pubkey,
      color,
      version: version.replace(/ .*/, ''),
      blockHeight: block_height,
      isSynced: synced_to_chain,
    };
  }

  async newAddress() {
    return (await this.#get('/v1/newaddress', z.object({ address: z.string() }))).address;
  }

  async onchain() {
    const schema = z.object({ confirmed_balance: amount, unconfirmed_balance: amount });
    const { confirmed_balance, unconfirmed_balance } = await this.#get('/v1/balance/blockchain', schema);
    return { confirmedSat: confirmed_balance, unconfirmedSat: unconfirmed_balance };
  }

  async peers() {
    const schema = z.object({ peers: z.array(z.object({ pub_key: z.string(), address: z.string() })) });
    return (await this.#get('/v1/peers', schema)).peers.map(({ pub_key, address }) => ({ nodeId: pub_key, address }));
  }

  async connect(nodeId: string, address: string) {
    await this.#call('POST', '/v1/peers', { addr: { pubkey: nodeId, host: address }, timeout: '10' });
  }

  async disconnect(nodeId: string) {
    await this.#call('DELETE', `/v1/peers/${nodeId}`);
  }

  async open({ nodeId, fundingSat, pushMsat, isPrivate = false }: Opening) {
    if (pushMsat % 1_000n !== 0n) throw new ForeignRefusal('lnd', 'it can push only whole satoshis');
    const asked = {
      node_pubkey: base64(nodeId),
      local_funding_amount: `${fundingSat}`,
      push_sat: `${toSatFloor(pushMsat)}`,
      private: isPrivate,
      sat_per_vbyte: '2',
    };
    const opened = await this.#post('/v1/channels', asked, z.object({ funding_txid_bytes: z.string() }));
    return displayTxid(Buffer.from(opened.funding_txid_bytes, 'base64'));
  }

  async channels() {
    const pending = await this.#get('/v1/channels/pending', answers.pendingChannels);
    const { channels } = await this.#get('/v1/channels', z.object({ channels: z.array(answers.openChannel) }));
    // A channel that confirms between the two calls is in both lists.
    return [...channels, ...pending.filter((each) => !channels.some(({ channelId }) => channelId === each.channelId))];
  }

  async close({ fundingOutpoint }: Pick<Channel, 'fundingOutpoint'>, { force }: { readonly force: boolean }) {
    // With pending HTLCs lnd begins a mutual close only if nobody waits for the end.
    await this.#call('DELETE', `/v1/channels/${fundingOutpoint.replace(':', '/')}?${force ? 'force' : 'no_wait'}=true`);
  }

  async policy({ shortChannelId = '', nodeId }: Channel) {
    const { node1, policy1, policy2 } = await this.#get(`/v1/graph/edge/${parseScid(shortChannelId)}`, answers.edge);
    const own = node1 === nodeId ? policy2 : policy1;
    if (own === undefined) throw new ForeignRefusal('lnd', 'the channel has no policy yet');
    return own;
  }

  async setPolicy({ fundingOutpoint }: Channel, policy: Policy) {
    const [txid, index] = fundingOutpoint.split(':');
    const asked = {
      chan_point: { funding_txid_str: txid, output_index: Number(index) },
      base_fee_msat: `${policy.feeBaseMsat}`,
      fee_rate_ppm: policy.feeProportionalMillionths,
      time_lock_delta: policy.cltvExpiryDelta,
    };
    const schema = z.object({ failed_updates: z.array(z.object({ update_error: z.string() })) });
    const [failed] = (await this.#post('/v1/chanpolicy', asked, schema)).failed_updates;
    if (failed !== undefined) throw new ForeignRefusal('lnd', failed.update_error);
  }

  async graph() {
    const schema = z.object({ nodes: z.array(answers.node), edges: z.array(answers.edge) });
    const { nodes, edges } = await this.#get('/v1/graph', schema);
    return { nodes, channels: edges };
  }

  async createInvoice({ amountMsat = 0n, description, expirySeconds }: InvoiceTerms) {
    // `private` adds hints for unannounced channels, as Runnel does.
    const asked = { value_msat: `${amountMsat}`, memo: description, expiry: `${expirySeconds}`, private: true };
    return (await this.#post('/v1/invoices', asked, z.object({ payment_request: z.string() }))).payment_request;
  }

  async invoices(paymentHash?: string) {
    if (paymentHash === undefined) {
      const schema = z.object({ invoices: z.array(answers.invoice) });
      return (await this.#get(`/v1/invoices?reversed=true&num_max_invoices=${ALL}`, schema)).invoices;
    }
    try {
      return [await this.#get(`/v1/invoice/${paymentHash}`, answers.invoice)];
    } catch (error) {
      if (error instanceof ForeignRefusal && /unable to locate|no existing/.test(error.message)) return [];
      throw error;
    }
  }

  pay(invoice: string, amountMsat: Msat | undefined, limits: PaymentLimits) {
    const asked = { payment_request: invoice, amt_msat: `${amountMsat ?? 0n}` };
    return this.#send(hexOf(decodeInvoice(invoice).payeeNodeId), asked, limits);
  }

  keysend(nodeId: string, amountMsat: Msat, limits: PaymentLimits) {
    return this.#send(nodeId, keysendOf(nodeId, amountMsat), limits);
  }

  async payments() {
    const schema = z.object({ payments: z.array(answers.payment) });
    const path = `/v1/payments?include_incomplete=true&reversed=true&max_payments=${ALL}`;
    return (await this.#get(path, schema)).payments.flatMap(({ destination, ...payment }) =>
      destination === undefined ? [] : [{ destination, ...payment }],
    );
  }

  async forwards() {
    const schema = z.object({ forwarding_events: z.array(z.object({ fee_msat: amount, timestamp_ns: amount })) });
    // Without an end, lnd leaves out the present second.
    const asked = { start_time: '1', end_time: `${2 ** 32 - 1}`, num_max_events: ALL };
    return (await this.#post('/v1/switch', asked, schema)).forwarding_events.map(({ fee_msat, timestamp_ns }) => ({
      feeMsat: fee_msat,
      timeMs: Number(timestamp_ns / 1_000_000n),
    }));
  }

  async #send(destination: string, payment: object, { maxFeeMsat, timeoutSeconds }: PaymentLimits): Promise<Payment> {
    const limits = { timeout_seconds: timeoutSeconds, fee_limit_msat: `${maxFeeMsat}`, no_inflight_updates: true };
    return { ...(await this.#post('/v2/router/send', { ...payment, ...limits }, answers.payment)), destination };
  }

  async #get<T>(path: string, schema: z.core.$ZodType<T>): Promise<T> {
    return readAnswer('lnd', path, schema, await this.#call('GET', path));
  }

  async #post<T>(path: string, body: object, schema: z.core.$ZodType<T>): Promise<T> {
    return readAnswer('lnd', path, schema, await this.#call('POST', path, body));
  }
}

/** Returns the fields of a keysend with a new preimage. */
export function keysendOf(nodeId: string, amountMsat: Msat) {
  const preimage = randomBytes(32);
  return {
    dest: base64(nodeId),
    amt_msat: `${amountMsat}`,
    payment_hash: createHash('sha256').update(preimage).digest('base64'),
    dest_custom_records: { [KEYSEND_RECORD]: preimage.toString('base64') },
  };
}
