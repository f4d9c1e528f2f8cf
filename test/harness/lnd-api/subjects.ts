/** A valid request for each call, and the values at lnd's limits, which the descriptors do not tell. */
import { toJson, type DescMethod, type JsonObject, type JsonValue } from '@bufbuild/protobuf';
import { ChainNotifier } from 'lightning/generated/chainnotifier_pb.js';
import { Invoices } from 'lightning/generated/invoices_pb.js';
import * as pb from 'lightning/generated/lightning_pb.js';
import { Router } from 'lightning/generated/router_pb.js';
import { Signer } from 'lightning/generated/signer_pb.js';
import { WalletKit } from 'lightning/generated/walletkit_pb.js';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import type { Stage } from './stage.ts';
import { base64 } from './variations.ts';

export interface Subject {
  readonly method: DescMethod;
  /** Tells apart the subjects of one call. */
  readonly title?: string;
  /** A function is called again once its request is used up. */
  readonly request?: JsonObject | (() => Promise<JsonObject>);
  /** The paths of the fields that are not varied. */
  readonly kept?: readonly string[];
  /** Further fields, by a name that begins with the field in question. */
  readonly more?: Readonly<Record<string, JsonObject>>;
  /** Judges the last response of a call that reports its failures there. */
  readonly hasSucceeded?: (response: never) => boolean;
  readonly isSilent?: true;
  /** Runs after each accepted request. */
  readonly afterwards?: () => Promise<unknown>;
}

const [L, R, I, W] = [pb.Lightning.method, Router.method, Invoices.method, WalletKit.method];

const REMOVED = 'lnd 0.21 has removed it, and it reads its request through the code of its successor';

/** The calls that have fields but no subject. */
export const EXCLUDED: Readonly<Record<string, string>> = {
  'lnrpc.Lightning.OpenChannel': 'it reads its request as OpenChannelSync does',
  'lnrpc.Lightning.DisconnectPeer': 'its only field names the peer',
  'lnrpc.Lightning.SendPaymentSync': REMOVED,
  'lnrpc.Lightning.SendPayment': REMOVED,
  'lnrpc.Lightning.SendToRouteSync': REMOVED,
  'lnrpc.Lightning.SendToRoute': REMOVED,
  'routerrpc.Router.SendToRoute': REMOVED,
  'lnrpc.Lightning.ChannelAcceptor': 'its requests are decisions about what the node asks',
  'routerrpc.Router.HtlcInterceptor': 'its requests are decisions about what the node asks',
  'wtclientrpc.WatchtowerClient.ListTowers': 'it fails without a tower',
};

const KEYSEND = '5482373484';
/** The generator of secp256k1 is a valid key of no node, and this is its address. */
const UNKNOWN_NODE = '0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798';
const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
const CHANNEL_SAT = 100_000;

const keyOf = (nodeId: string): string => base64(bytesOf(nodeId));
const text = (length: number): string => 'x'.repeat(length);
const filler = (size: number): string => base64(new Uint8Array(size).fill(7));
const at = (field: string, ...values: JsonValue[]): Record<string, JsonObject> =>
  Object.fromEntries(values.map((value) => [`${field}=${value}`, { [field]: value }]));
const lengths = (field: string, ...sizes: number[]): Record<string, JsonObject> =>
  Object.fromEntries(sizes.map((size) => [`${field} of ${size} bytes`, { [field]: text(size) }]));
const hints = (count: number, hops = 1): JsonObject => ({
  route_hints: Array.from({ length: count }, (_, hint) => ({
    hop_hints: Array.from({ length: hops }, (_, hop) => ({
      node_id: UNKNOWN_NODE,
      chan_id: 1 + 100 * hint + hop,
      cltv_expiry_delta: 40,
    })),
  })),
});
const HINTS = {
  'route_hints, 10 of them': hints(10),
  'route_hints, 20 of them': hints(20),
  'route_hints, 21 of them': hints(21),
  'route_hints of 12 hops': hints(1, 12),
};

interface Scene {
  readonly stage: Stage;
  readonly random: Seeded;
  readonly bobId: string;
  readonly chanId: string;
  readonly channelPoint: string;
}

/** Yields each subject once the nodes are ready for it. Those that disturb others come last. */
export async function* subjectsOf(stage: Stage): AsyncIterable<Subject> {
  const { alice, bob, pair } = stage;
  const { identityPubkey: bobId, uris } = await bob.call(L.getInfo);
  const addr = { pubkey: bobId, host: uris[0]!.split('@')[1]! };
  async function disconnected(): Promise<JsonObject> {
    await alice.call(L.disconnectPeer, { pubKey: bobId }).catch(() => {});
    for (const node of [alice, bob]) await stage.shows(node, L.listPeers, ({ peers }) => peers.length === 0);
    return { addr };
  }
  const connected = () => stage.shows(alice, L.listPeers, ({ peers }) => peers.length === 1);
  // Another address would make the node dial a host that is not the test's.
  yield { method: L.connectPeer, request: disconnected, kept: ['addr'], afterwards: connected };

  await alice.call(L.connectPeer, { addr });
  await pair.fund((await bob.call(L.newAddress)).address, 5_000_000n);
  await stage.refill(1);
  const terms = { nodePubkey: bytesOf(bobId), localFundingAmount: 2_000_000n, pushSat: 500_000n };
  await stage.until(() => alice.call(L.openChannelSync, terms));
  await stage.refill(6);
  for (const node of [alice, bob]) {
    await stage.shows(node, L.describeGraph, ({ edges: [edge] }) => !!edge?.node1Policy && !!edge.node2Policy);
    await stage.shows(node, L.listChannels, ({ channels }) => channels[0]?.active === true);
  }
  const { chanId, channelPoint } = (await alice.call(L.listChannels)).channels[0]!;
  const scene = { stage, random: new Seeded('subjects'), bobId, chanId: `${chanId}`, channelPoint };
  for (const subjects of [invoices, payments, reads, policies, wallet, channels]) yield* subjects(scene);
}

async function* invoices({ stage: { alice }, random, bobId }: Scene): AsyncIterable<Subject> {
  const more = {
    ...lengths('memo', 639, 640),
    'memo of 1024 bytes beside a description hash': { memo: text(1_024), description_hash: filler(32) },
    ...at('expiry', 31_536_000, 31_536_001),
    ...at('cltv_expiry', 23, 24, 1_032, 1_033, 65_535, 65_536),
    ...at('value', 10 ** 13, 10 ** 13 + 1),
    ...at('fallback_addr', ADDRESS),
    ...HINTS,
  };
  const blinded = { is_blinded: true, value: 1_000 };
  yield {
    method: L.addInvoice,
    kept: ['blinded_path_config'],
    more: {
      ...more,
      'blinded_path_config.num_hops=0': { ...blinded, blinded_path_config: { num_hops: 0, min_num_real_hops: 0 } },
      'blinded_path_config that is empty': { ...blinded, blinded_path_config: {} },
    },
  };
  async function held(): Promise<Uint8Array> {
    const preimage = random.bytes(32);
    await alice.call(I.addHoldInvoice, { hash: sha256(preimage), value: 10n });
    return preimage;
  }
  yield { method: I.addHoldInvoice, request: async () => ({ hash: base64(random.bytes(32)) }), more };
  yield { method: I.cancelInvoice, request: async () => ({ payment_hash: base64(sha256(await held())) }) };
  const { rHash, paymentAddr, paymentRequest } = await alice.call(L.addInvoice, { value: 10n });
  yield { method: L.lookupInvoice, request: { r_hash_str: hexOf(rHash) } };
  yield {
    method: I.lookupInvoiceV2,
    request: { payment_hash: base64(rHash) },
    more: { 'payment_addr of an ordinary invoice': { payment_hash: null, payment_addr: base64(paymentAddr) } },
  };
  yield { method: I.subscribeSingleInvoice, request: { r_hash: base64(rHash) }, isSilent: true };
  yield { method: L.subscribeInvoices, isSilent: true };
  yield {
    method: L.decodePayReq,
    request: { pay_req: paymentRequest },
    more: { 'pay_req in upper case': { pay_req: paymentRequest.toUpperCase() } },
  };
  yield { method: L.getNodeInfo, request: { pub_key: bobId, include_channels: true } };
}

async function* payments({ stage, random, bobId, chanId }: Scene): AsyncIterable<Subject> {
  const { alice, bob } = stage;
  const invoice = () => bob.call(L.addInvoice, { value: 10n });
  const hasSucceeded = ({ status }: pb.Payment): boolean => status === pb.Payment_PaymentStatus.SUCCEEDED;
  const { paymentHash } = await stage.until(async () => {
    const payment = await alice.call(R.sendPaymentV2, { paymentRequest: (await invoice()).paymentRequest });
    return hasSucceeded(payment) && payment;
  });
  yield { method: R.trackPaymentV2, request: { payment_hash: keyOf(paymentHash) } };
  yield { method: R.trackPayments, isSilent: true };
  const records = (size: number) => ({ dest_custom_records: { 65_537: filler(size) } });
  const steering = {
    'outgoing_chan_ids with an unknown one': { outgoing_chan_ids: [7, chanId] },
    ...at('cltv_limit', 83, 84, 2_016, 2_017),
    'dest_custom_records of 1063 bytes': records(1_063),
    'dest_custom_records of 1200 bytes': records(1_200),
    'dest_custom_records of 1300 bytes': records(1_300),
    ...HINTS,
  };
  yield {
    method: R.sendPaymentV2,
    title: 'of an invoice',
    request: async () => ({ payment_request: (await invoice()).paymentRequest }),
    // With so small a part, lnd waits for the payee's timeout.
    kept: ['max_shard_size_msat', 'dest_features'],
    more: { ...steering, ...at('max_shard_size_msat', 5_000, 10_000), 'dest_features=99': { dest_features: [99] } },
    hasSucceeded,
  };
  const onlyThese = (method: DescMethod, ...varied: string[]): string[] =>
    method.input.fields.map(({ name }) => name).filter((name) => !varied.includes(name));
  yield {
    method: R.sendPaymentV2,
    title: 'by keysend',
    async request() {
      const preimage = random.bytes(32);
      const dest_custom_records = { [KEYSEND]: base64(preimage) };
      return { dest: keyOf(bobId), amt: 10, payment_hash: base64(sha256(preimage)), dest_custom_records };
    },
    kept: onlyThese(R.sendPaymentV2, 'amp', 'amt', 'final_cltv_delta', 'payment_addr', 'payment_hash'),
    more: {
      ...at('final_cltv_delta', 144, 2_000),
      'payment_addr with amp': { amp: true, payment_addr: filler(32), dest_custom_records: {} },
      'dest_features of an AMP payee': { dest_features: [9, 15, 17, 31] },
    },
    hasSucceeded,
  };
  yield {
    method: I.settleInvoice,
    async request() {
      const preimage = random.bytes(32);
      const { paymentRequest } = await alice.call(L.addInvoice, { rPreimage: preimage, value: 10n });
      await stage.until(async () => hasSucceeded(await bob.call(R.sendPaymentV2, { paymentRequest })));
      return { preimage: base64(preimage) };
    },
  };
  yield {
    method: L.queryRoutes,
    request: { pub_key: bobId, amt: 10 },
    more: {
      ...steering,
      ...at('amt', 0),
      'source_pub_key of the peer': { source_pub_key: bobId, pub_key: (await alice.call(L.getInfo)).identityPubkey },
      'ignored_nodes with an unknown one': { ignored_nodes: [keyOf(UNKNOWN_NODE)] },
      'ignored_pairs with an unknown one': { ignored_pairs: [{ from: keyOf(UNKNOWN_NODE), to: keyOf(bobId) }] },
      'ignored_edges with an unknown one': { ignored_edges: [{ channel_id: 7 }] },
    },
    kept: ['dest_features'],
  };
  yield { method: R.estimateRouteFee, request: { dest: keyOf(bobId), amt_sat: 10 } };
  yield {
    method: R.estimateRouteFee,
    title: 'of an invoice',
    request: { payment_request: (await invoice()).paymentRequest },
    kept: onlyThese(R.estimateRouteFee, 'amt_sat', 'timeout'),
  };
  const hopPubkeys = [bytesOf(bobId)];
  yield {
    method: R.buildRoute,
    request: { amt_msat: 10_000, hop_pubkeys: [keyOf(bobId)] },
    more: { ...at('amt_msat', 0), ...at('final_cltv_delta', 2_016) },
  };
  yield {
    method: R.sendToRouteV2,
    async request() {
      const { rHash, paymentAddr } = await invoice();
      const { route } = await alice.call(R.buildRoute, {
        amtMsat: 10_000n,
        finalCltvDelta: 90,
        hopPubkeys,
        paymentAddr,
      });
      return { payment_hash: base64(rHash), route: toJson(pb.RouteSchema, route!, { useProtoFieldName: true }) };
    },
    // With a greater total, the payee would wait for further parts.
    kept: ['route.hops.mpp_record', 'route.hops.amp_record'],
    hasSucceeded: ({ status }: pb.HTLCAttempt) => status === pb.HTLCAttempt_HTLCStatus.SUCCEEDED,
  };
}

async function* reads({ stage: { alice }, chanId, channelPoint }: Scene): AsyncIterable<Subject> {
  const lists = [L.listInvoices, L.listPayments, L.listChannels, L.pendingChannels, L.closedChannels, L.listPeers];
  for (const method of [...lists, L.describeGraph, L.forwardingHistory, L.getInfo]) yield { method };
  yield { method: L.getChanInfo, request: { chan_id: chanId } };
  yield { method: ChainNotifier.method.registerBlockEpochNtfn };
  const chan_point = pointOf(channelPoint);
  yield { method: L.exportChannelBackup, request: { chan_point }, kept: ['chan_point.output_index'] };
  const { multiChanBackup } = (await alice.call(L.exportAllChannelBackups)).multiChanBackup!;
  yield { method: L.verifyChanBackup, request: { multi_chan_backup: { multi_chan_backup: base64(multiChanBackup) } } };
  yield {
    method: Signer.method.deriveSharedKey,
    request: { ephemeral_pubkey: keyOf(UNKNOWN_NODE) },
    more: { 'key_loc of the node key': { key_loc: { key_family: 6 } } },
  };
  const msg = base64(new TextEncoder().encode('hello'));
  const { signature } = await alice.call(L.signMessage, { msg: new TextEncoder().encode('hello') });
  yield { method: L.signMessage, request: { msg } };
  yield { method: L.verifyMessage, request: { msg, signature } };
  const permission = { entity: 'info', action: 'read' };
  yield {
    method: L.bakeMacaroon,
    request: { permissions: [permission] },
    more: {
      'permissions, 101 of them': { permissions: Array.from({ length: 101 }, () => permission) },
      'permissions of another program': {
        permissions: [{ entity: 'loop', action: 'out' }],
        allow_external_permissions: true,
      },
    },
  };
}

function pointOf(channelPoint: string): JsonObject {
  const [txid, index] = channelPoint.split(':');
  return { funding_txid_str: txid!, output_index: Number(index) };
}

async function* policies({ channelPoint }: Scene): AsyncIterable<Subject> {
  const chan_point = pointOf(channelPoint);
  // The index of the funding output differs from run to run.
  const kept = ['chan_point.output_index'];
  yield {
    method: L.updateChannelPolicy,
    request: { chan_point, time_lock_delta: 80 },
    kept,
    more: { ...at('time_lock_delta', 23, 24, 34, 2_016, 2_017), ...at('base_fee_msat', 2 ** 32 - 1) },
    hasSucceeded: ({ failedUpdates }: pb.PolicyUpdateResponse) => failedUpdates.length === 0,
  };
  yield { method: R.updateChanStatus, request: { chan_point }, kept };
}

async function* wallet({ stage }: Scene): AsyncIterable<Subject> {
  const accounts = at('account', 'default', 'imported');
  for (const method of [L.walletBalance, L.getTransactions, L.newAddress]) yield { method, more: accounts };
  yield { method: W.listUnspent, title: 'of WalletKit', more: accounts };
  yield { method: L.listUnspent, request: { max_confs: 1_000 }, more: accounts };
  yield { method: W.listAccounts, more: at('name', 'default', 'imported') };
  yield { method: W.listAddresses, more: at('account_name', 'default', 'imported') };
  yield { method: W.listSweeps };
  const [transaction] = (await stage.alice.call(L.getTransactions)).transactions;
  yield { method: W.getTransaction, request: { txid: transaction!.txHash } };
  yield { method: L.subscribeTransactions, isSilent: true };
  yield { method: W.estimateFee, title: 'of WalletKit', request: { conf_target: 6 } };
  const AddrToAmount = { [ADDRESS]: 10_000 };
  yield { method: L.estimateFee, request: { AddrToAmount, target_conf: 6 }, more: at('min_confs', 2) };
  const afterwards = () => stage.refill(1);
  yield { method: L.sendMany, request: { AddrToAmount }, more: lengths('label', 500), afterwards };
  const all = { amount: 0, send_all: true };
  yield {
    method: L.sendCoins,
    request: { addr: ADDRESS, amount: 10_000 },
    more: {
      ...lengths('label', 200, 500, 501),
      ...at('amount', 293, 294),
      'coin_selection_strategy with send_all': { ...all, coin_selection_strategy: 2 },
      'spend_unconfirmed with send_all': { ...all, spend_unconfirmed: true },
    },
    afterwards,
  };
}

async function* channels({ stage, bobId }: Scene): AsyncIterable<Subject> {
  const { alice, bob } = stage;
  async function afterwards(): Promise<void> {
    await stage.refill(3);
    await stage.until(async () => {
      const pending = await Promise.all([alice, bob].map((node) => node.call(L.pendingChannels)));
      if (pending.every(({ pendingOpenChannels }) => pendingOpenChannels.length === 0)) return true;
      return stage.refill(1).then(() => false);
    });
  }
  yield {
    method: L.openChannelSync,
    request: { node_pubkey: keyOf(bobId), local_funding_amount: CHANNEL_SAT },
    // A shim makes lnd wait for a transaction from the client.
    kept: ['funding_shim'],
    more: {
      ...at('local_funding_amount', 19_999, 20_000),
      ...at('remote_csv_delay', 200),
      ...at('remote_max_htlcs', 30, 483),
      ...at('max_local_csv', 1_000, 2_016),
      ...at('remote_chan_reserve_sat', 2_000),
      'fee_rate with its flag': { fee_rate: 2 ** 32 - 1, use_fee_rate: true },
      'base_fee with its flag': { base_fee: 2 ** 32, use_base_fee: true },
      'scid_alias with anchors': { scid_alias: true, private: true, commitment_type: 'ANCHORS' },
      'funding_shim that is empty': { funding_shim: {} },
    },
    afterwards,
  };
  const used = new Set<string>();
  yield {
    method: L.closeChannel,
    request: () =>
      stage.until(async () => {
        const { channelPoint } = (await alice.call(L.listChannels, { activeOnly: true })).channels.find(
          (each) =>
            each.capacity === BigInt(CHANNEL_SAT) &&
            each.commitmentType === pb.CommitmentType.ANCHORS &&
            !used.has(each.channelPoint),
        )!;
        used.add(channelPoint);
        return { channel_point: pointOf(channelPoint) };
      }),
    // lnd accepts any feerate, and then never hears from its peer again.
    kept: ['channel_point.output_index', 'sat_per_byte', 'sat_per_vbyte'],
    more: {
      ...at('sat_per_vbyte', 5),
      ...at('max_fee_per_vbyte', 100),
      'delivery_address with force': { force: true, delivery_address: ADDRESS },
      'max_fee_per_vbyte with force': { force: true, max_fee_per_vbyte: 1 },
    },
  };
}
