/** The inputs of Runnel's methods. A method that is not listed gets `{}`, or else the input of its example. */
import { towerAddressText } from '../../../protocols/watchtower/tower-address.ts';
import { draftOf, OUTSIDE_SCRIPT, signed } from '../../../src/devnet/testing/simulated/outside-wallet.ts';
import { MeshTower } from '../../../src/devnet/testing/simulated/tower.ts';
import type { MethodName } from '../../../src/features/all/contract.ts';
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

const TERMS = { ...AMOUNT, description: 'coffee' };
const COIN_SAT = 1_000_001n;
const NO_TOWER = 'only a daemon with a tower has it';
const NO_RELAY = 'it needs a Nostr relay';
const NO_WEB = "it asks somebody else's web server";
const NO_PAYWALL = 'it needs the stream channel of a paywall';

const channel = async (scene: Scene) => ({ channel: (await channelOf(scene)).channelId });
const entry = async (scene: Scene) => {
  const input = await channel(scene);
  return { ...input, sequence: (await scene.ask('journal', input)).total - 1 };
};
const invoice = async (scene: Scene) => ({ invoice: (await partnersInvoice(scene)).invoice });
const partnersOffer = async (scene: Scene) => (await scene.ask('offer', TERMS, scene.site.partner)).offer;
const toPartner = (scene: Scene) => ({ nodeId: partnerId(scene), ...AMOUNT });
const named = (scene: Scene) => ({ name: `name ${scene.next()}`, budgetSat: 1_000n, per: 'day' as const });
const sent = { address: ADDRESS, amountSat: 20_000n };
const webhook = async (scene: Scene) => {
  const { id } = await scene.ask('createwebhook', { url: `https://shop.example/${scene.next()}` });
  return { id };
};

async function utxos(scene: Scene): Promise<{ utxos: string[] }> {
  const utxo = scene.site.self.node.wallet.listUnspent('available')[0];
  return { utxos: [`${utxo?.txid}:${utxo?.outputIndex}`] };
}

async function tower(scene: Scene): Promise<{ address: string; name: string }> {
  const name = `tower${scene.next()}`;
  return { address: towerAddressText(await (await MeshTower.create(scene.site.mesh, name)).invite('self')), name };
}

async function stream(scene: Scene): Promise<{ channel: string }> {
  const { channel } = await scene.ask('openstream', { nodeId: partnerId(scene), capacitySat: 50_000n });
  await scene.site.mine(4);
  return { channel };
}

async function psbtOpening(scene: Scene) {
  const { mesh, self } = scene.site;
  mesh.chain.fund([{ script: OUTSIDE_SCRIPT, amountSat: COIN_SAT }]);
  await mesh.everybodySees();
  const coin = mesh.chain.confirmed.findLast(({ transaction }) => transaction.outs[0]?.value === COIN_SAT)?.transaction;
  if (coin === undefined) throw new Error('the chain is empty');
  const draft = draftOf(coin, [{ amountSat: 600_000n, script: self.node.wallet.newAddress().script }]);
  return { psbt: draft.toBase64(), channels: [{ nodeId: await newPeer(scene, true), amountSat: 600_000n }] };
}
const psbtOpened = async (scene: Scene) => scene.ask('psbtOpen', await psbtOpening(scene));

async function link(scene: Scene): Promise<{ link: string; secret: string }> {
  const servedAt = { url: 'https://shop.example', path: '/lnurlw' };
  const { linkId } = await scene.ask('createwithdrawlink', { ...TERMS, servedAt });
  return { link: linkId, secret: scene.site.self.node.features.lnurl.links.store.get(linkId)?.text.slice(-32) ?? '' };
}

async function purchase(scene: Scene): Promise<{ paymentHash: string }> {
  const bought = { url: 'https://shop.example/quote', challenge: 'L402 macaroon="AA"' };
  const { paymentHash } = await scene.ask('pay', { invoice: (await invoice(scene)).invoice ?? '', purchase: bought });
  await scene.site.mesh.runFor(1_000);
  return { paymentHash };
}

export const INPUTS: Partial<Record<MethodName, Plan>> = {
  stop: 'it ends the node',
  handover: 'it needs a standby',
  confirmloss: 'it needs a lost database',
  freezeutxo: utxos,
  async unfreezeutxo(scene) {
    const input = await utxos(scene);
    await scene.ask('freezeutxo', input);
    return input;
  },
  withdraw: () => sent,
  consolidate({ site }) {
    const amounts = site.self.node.wallet.listUnspent('available').filter(({ confirmations }) => confirmations > 0);
    return { belowSat: amounts.sort((a, b) => Number(a.amountSat - b.amountSat))[3]?.amountSat };
  },
  bumpfee: async (scene) => ({ ...(await withdrawal(scene)), feeratePerKw: 5_000 }),
  connect: async (scene) => ({ nodeId: await newPeer(scene, false) }),
  disconnect: async (scene) => ({ nodeId: await newPeer(scene, true) }),
  open: async (scene) => ({ nodeId: await newPeer(scene, true), amountSat: 200_000n }),
  openmany: async (scene) => ({ channels: [{ nodeId: await newPeer(scene, true), amountSat: 200_000n }] }),
  channel,
  journal: channel,
  setpolicy: (scene) => ({ feeProportionalMillionths: 100 + scene.next() }),
  close: (scene) => ({ channel: scene.spareChannel() }),
  spliceIn: (scene) => ({ channel: scene.spareChannel(), amountSat: 50_000n }),
  spliceOut: (scene) => ({ channel: scene.spareChannel(), ...sent }),
  quiesce: (scene) => ({ channel: scene.spareChannel() }),
  estimatefee: () => ({ action: 'withdraw', ...sent }),
  estimatewithdrawal: () => ({ recipients: [sent] }),
  moment: entry,
  journaltransitions: channel,
  journalmessages: entry,
  journalstory: channel,
  audit: channel,
  auditchain: () => ({}),
  sequence: (scene) => paid(scene),
  search: async (scene) => ({ query: (await channel(scene)).channel.slice(0, 10) }),
  verifybackup: async (scene) => ({ backup: (await scene.ask('exportbackup', {})).backup }),
  addtower: tower,
  async checktowers({ site }) {
    await site.mesh.runFor(10_000);
    return {};
  },
  removetower: async (scene) => {
    const added = await tower(scene);
    await scene.ask('addtower', added);
    return { tower: added.name };
  },
  invoice: () => TERMS,
  decode: invoice,
  pay: invoice,
  keysend: toPartner,
  payment: (scene) => paid(scene),
  onion: async (scene) => ({ ...(await paid(scene)), attempt: 0 }),
  estimatepayment: invoice,
  payerproof: async (scene) => paid(scene, await partnersOffer(scene)),
  holdinvoice: () => TERMS,
  settleinvoice: async (scene) => paid(scene, (await scene.ask('holdinvoice', TERMS)).invoice, true),
  cancelinvoice: async (scene) => ({ paymentHash: (await scene.ask('invoice', TERMS)).paymentHash }),
  order: () => TERMS,
  showorder: async (scene) => ({ orderId: (await scene.ask('order', TERMS)).orderId }),
  async renewinvoice(scene) {
    const { paymentHash } = await scene.ask('invoice', { price: '2 USD', expirySeconds: 1 });
    await scene.site.mesh.runFor(2_000);
    return { paymentHash };
  },
  offer: () => TERMS,
  disableoffer: async (scene) => ({ offerId: (await scene.ask('offer', TERMS)).offerId }),
  fetchinvoice: async (scene) => ({ offer: await partnersOffer(scene) }),
  cancelpayout: async (scene) => ({ payoutId: (await scene.ask('payout', TERMS)).payoutId }),
  sendinvoice: async (scene) => ({ request: (await scene.ask('payout', TERMS, scene.site.partner)).request }),
  receive: () => TERMS,
  updatepurchase: async (scene) => ({ ...(await purchase(scene)), requests: 2, spentMsat: 3_000n, leftMsat: 7_000n }),
  allowance: 'only a restricted token may call it',
  refund: async (scene) => ({ ...(await paid(scene, undefined, true)), ...(await invoice(scene)) }),
  openstream: (scene) => ({ nodeId: partnerId(scene), capacitySat: 50_000n }),
  paystream: async (scene) => ({ ...(await stream(scene)), amountMsat: 10_000n }),
  closestream: stream,
  streampurse: NO_PAYWALL,
  streamproof: NO_PAYWALL,
  acceptstream: NO_PAYWALL,
  reportstreams: NO_PAYWALL,
  fundstream: NO_PAYWALL,
  tip: (scene) => ({ ...AMOUNT, to: [partnerId(scene)] }),
  canceltips: (scene) => ({ nodeId: partnerId(scene) }),
  label: async (scene) => ({ ...(await paid(scene)), label: `label ${scene.next()}` }),
  labeltx: async (scene) => ({ ...(await withdrawal(scene)), label: 'rent' }),
  probe: (scene) => ({ target: partnerId(scene), ...AMOUNT }),
  payhash: (scene) => ({ ...toPartner(scene), paymentHash: String(scene.next()).padStart(64, '0') }),
  sendroute: async (scene) => ({ target: (await invoice(scene)).invoice, via: [partnerId(scene)] }),
  route: () => ({ nodeId: FAR_ID, ...AMOUNT }),
  async rebalance(scene) {
    const [from, to] = (await scene.ask('channels', { nodeId: partnerId(scene), state: 'normal' })).channels;
    return { ...AMOUNT, from: from?.channelId, to: to?.channelId, maxFeeMsat: 20_000n };
  },
  // The example would stall half of the payments that later calls need.
  keephtlcs: () => ({ share: 0 }),
  pollhook: () => ({ kind: 'channels', hookId: 'f81d4fae', waitSeconds: 0 }),
  decideforward: 'it needs a forward that a hook holds',
  decidechannel: 'it needs a channel that a hook holds',
  verifymessage: async (scene) => ({
    message: 'hi',
    signature: (await scene.ask('signmessage', { message: 'hi' })).signature,
  }),
  createtoken: (scene) => ({ ...named(scene), can: ['pay'] }),
  revoketoken: async (scene) => ({ token: (await scene.ask('createtoken', { ...named(scene), can: ['pay'] })).name }),
  liquidityQuotes: (scene) => ({ amountSat: 200_000n, provider: partnerId(scene) }),
  liquidityBuy: (scene) => ({ amountSat: 200_000n, maxPriceSat: 9_000n, provider: partnerId(scene) }),
  psbtOpen: psbtOpening,
  psbtSend: async (scene) => ({ psbt: signed((await psbtOpened(scene)).psbt).toBase64() }),
  psbtShow: async (scene) => ({ txid: (await psbtOpened(scene)).fundingTxid }),
  psbtCancel: async (scene) => ({ txid: (await psbtOpened(scene)).fundingTxid }),
  createmacaroon: named,
  createwithdrawlink: () => ({ ...TERMS, servedAt: { url: 'https://shop.example', path: '/lnurlw' } }),
  revokewithdrawlink: async (scene) => ({ link: (await link(scene)).link }),
  withdrawlinkterms: async (scene) => ({ secret: (await link(scene)).secret }),
  paywithdrawlink: async (scene) => ({ secret: (await link(scene)).secret, ...(await invoice(scene)) }),
  claim: NO_WEB,
  login: NO_WEB,
  zapinvoice: 'it needs a signed Nostr event',
  message: (scene) => ({ recipient: partnerId(scene), text: 'Lunch at noon?' }),
  async reply(scene) {
    const { mesh, self, partner } = scene.site;
    await scene.ask('message', { recipient: self.nodeId, text: 'Lunch at noon?' }, partner);
    await mesh.runFor(1_000);
    return { number: (await scene.ask('inbox', {})).messages.at(-1)?.number, text: 'See you there' };
  },
  createnwc: NO_RELAY,
  revokenwc: NO_RELAY,
  towerinvite: NO_TOWER,
  towerrenew: NO_TOWER,
  towerguests: NO_TOWER,
  toweruninvite: NO_TOWER,
  createwebhook: (scene) => ({ url: `https://shop.example/${scene.next()}` }),
  testwebhook: webhook,
  async replaywebhook(scene) {
    const input = await webhook(scene);
    await paid(scene, undefined, true);
    return { ...input, event: (await scene.ask('feed', { after: 0 })).events.at(-1)?.id };
  },
  deletewebhook: webhook,
};
