/** The requests of lnd's calls. A call that is not listed gets an empty request. */
import { fromString } from 'uint8arrays';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { parseScid } from '../../../protocols/gossip/short-channel-id.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import {
  ADDRESS,
  AMOUNT,
  channelOf,
  FAR_ID,
  newPeer,
  paid,
  partnerId,
  partnersInvoice,
  withdrawal,
  type Plan,
} from './fixtures.ts';
import type { Scene } from './scene.ts';

const newSecret = (scene: Scene): Uint8Array => sha256(fromString(`secret ${scene.next()}`));
const ownHash = async (scene: Scene) => bytesOf((await scene.ask('invoice', AMOUNT)).paymentHash);
const scidOf = async (scene: Scene) => parseScid((await channelOf(scene)).shortChannelId ?? '');
const payment = async (scene: Scene) => ({ paymentRequest: (await partnersInvoice(scene)).invoice });
const opening = async (scene: Scene) => ({
  nodePubkey: bytesOf(await newPeer(scene, true)),
  localFundingAmount: 200_000n,
});
const payees = () => ({ AddrToAmount: { [ADDRESS]: 20_000n } });

async function pointOf(scene: Scene, channel?: string): Promise<object> {
  channel ??= (await channelOf(scene)).channelId;
  const [value, index] = (await scene.ask('channel', { channel })).fundingOutpoint?.split(':') ?? [];
  return { fundingTxid: { case: 'fundingTxidStr', value }, outputIndex: Number(index) };
}

/** The partner fails this payment, since it does not know the hash. */
async function routed(scene: Scene): Promise<object> {
  const expiry = scene.site.mesh.chain.height + 100;
  const hop = { chanId: await scidOf(scene), pubKey: partnerId(scene), amtToForwardMsat: 100_000n, expiry };
  return { paymentHash: newSecret(scene), route: { totalTimeLock: expiry, totalAmtMsat: 100_000n, hops: [hop] } };
}

export const LND_INPUTS: Readonly<Record<string, Plan>> = {
  'Lightning.BakeMacaroon': () => ({ permissions: [{ entity: 'info', action: 'read' }] }),
  'Lightning.LookupInvoice': async (scene) => ({ rHash: await ownHash(scene) }),
  'Invoices.LookupInvoiceV2': async (scene) => ({ invoiceRef: { case: 'paymentHash', value: await ownHash(scene) } }),
  'Invoices.SubscribeSingleInvoice': async (scene) => ({ rHash: await ownHash(scene) }),
  'Lightning.AddInvoice': () => ({ value: 100n, private: true }),
  'Invoices.AddHoldInvoice': (scene) => ({ value: 100n, hash: newSecret(scene) }),
  async 'Invoices.SettleInvoice'(scene) {
    const preimage = newSecret(scene);
    const { invoice } = await scene.ask('holdinvoice', { ...AMOUNT, paymentHash: hexOf(sha256(preimage)) });
    await paid(scene, invoice, true);
    return { preimage };
  },
  'Invoices.CancelInvoice': async (scene) => ({ paymentHash: await ownHash(scene) }),
  'Lightning.DecodePayReq': async (scene) => ({ payReq: (await partnersInvoice(scene)).invoice }),
  'Router.SendPaymentV2': payment,
  'Router.SendToRouteV2': routed,
  'Router.TrackPaymentV2': async (scene) => ({ paymentHash: bytesOf((await paid(scene)).paymentHash) }),
  'Lightning.ListPayments': () => ({ countTotalPayments: true }),
  'Lightning.SendPaymentSync': payment,
  'Lightning.SendPayment': payment,
  'Lightning.SendToRouteSync': routed,
  'Lightning.SendToRoute': routed,
  'Router.SendToRoute': routed,
  'Router.EstimateRouteFee': () => ({ dest: bytesOf(FAR_ID), amtSat: 100n }),
  'Lightning.OpenChannelSync': opening,
  'Lightning.OpenChannel': opening,
  'Lightning.CloseChannel': async (scene) => ({ channelPoint: await pointOf(scene, scene.spareChannel()) }),
  'Lightning.ConnectPeer': async (scene) => ({ addr: { pubkey: await newPeer(scene, false) } }),
  'Lightning.DisconnectPeer': async (scene) => ({ pubKey: await newPeer(scene, true) }),
  'Lightning.SendCoins': () => ({ addr: ADDRESS, amount: 20_000n }),
  'Lightning.SendMany': payees,
  'Lightning.ListUnspent': () => ({ maxConfs: 1_000_000 }),
  'Lightning.EstimateFee': payees,
  'WalletKit.EstimateFee': () => ({ confTarget: 6 }),
  'Lightning.SignMessage': () => ({ msg: fromString('hi') }),
  'Lightning.VerifyMessage': async (scene) => ({
    msg: fromString('hi'),
    signature: (await scene.ask('signmessage', { message: 'hi' })).signature,
  }),
  'WalletKit.GetTransaction': withdrawal,
  'Signer.DeriveSharedKey': () => ({ ephemeralPubkey: bytesOf(FAR_ID) }),
  'Lightning.ExportChannelBackup': async (scene) => ({ chanPoint: await pointOf(scene) }),
  'Lightning.VerifyChanBackup': async (scene) => ({
    multiChanBackup: { multiChanBackup: fromString((await scene.ask('exportbackup', {})).backup) },
  }),
  'Lightning.GetNodeInfo': (scene) => ({ pubKey: scene.site.self.nodeId, includeChannels: true }),
  'Lightning.GetChanInfo': async (scene) => ({ chanId: await scidOf(scene) }),
  'Lightning.QueryRoutes': () => ({ pubKey: FAR_ID, amt: 100n }),
  'Router.BuildRoute': (scene) => ({ amtMsat: 100_000n, finalCltvDelta: 40, hopPubkeys: [bytesOf(partnerId(scene))] }),
  'Lightning.UpdateChannelPolicy': (scene) => ({
    scope: { case: 'global', value: true },
    feeRatePpm: 100 + scene.next(),
    timeLockDelta: 80,
  }),
  'Router.UpdateChanStatus': async (scene) => ({ chanPoint: await pointOf(scene) }),
  'Lightning.ForwardingHistory': () => ({ startTime: 1n }),
  'Router.HtlcInterceptor': () => undefined,
  'Lightning.ChannelAcceptor': () => undefined,
};
