/** Gives bob a row in every table, by using all of his features, and starts any number of meshes from that state. */
import type { Transaction } from 'bitcoinjs-lib';
import { expect, onTestFinished } from 'vitest';
import { hexOf } from '../../../protocols/hex.ts';
import { decodeInvoice } from '../../../protocols/invoice/decode.ts';
import { imageOf, restoreImage } from '../../../src/adapters/sqlite/database-image.ts';
import { outputJson } from '../../../src/api/output-json.ts';
import type { Database } from '../../../src/common/storage/database.ts';
import { meshRates } from '../../../src/devnet/testing/mesh-rates.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import { MeshTower } from '../../../src/devnet/testing/simulated/tower.ts';
import { contract, type Input, type MethodName, type Output } from '../../../src/features/all/contract.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { defaultBuying } from '../../../src/features/buying/settings.ts';
import { archiveBefore } from '../../../src/features/history/archiver.ts';
import { defaultSelling } from '../../../src/features/selling/settings.ts';
// A node loads this module only when it needs it, which would take real time.
import '../../../src/features/nwc/service.ts';
import { MemoryArchive } from '../books/archive.ts';
import { descriptorOf, draftOf, outsideCoin } from '../cold/cold-wallet.ts';
import { fake } from '../fakes.ts';
import { ORDER } from '../liquidity/market.ts';
import { ampSetOf, sendAmp } from '../payments/amp.ts';

export const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
const NAMES = ['alice', 'bob', 'carol'];
const selling = { ...defaultSelling, capitalSat: 5_000_000n };

/** bob has channels with alice and carol. */
export class BusyMesh {
  readonly mesh: Mesh;
  readonly alice: MeshNode;
  readonly bob: MeshNode;
  readonly carol: MeshNode;
  /** The bodies that bob's webhook has delivered. */
  readonly posted: string[] = [];
  isReceiverDown = false;

  constructor(mesh: Mesh) {
    this.mesh = mesh;
    [this.alice, this.bob, this.carol] = [mesh.named('alice'), mesh.named('bob'), mesh.named('carol')];
    this.alice.options = { selling };
    this.carol.options = { buying: defaultBuying };
    this.bob.options = {
      selling,
      buying: defaultBuying,
      rates: meshRates({ sources: ['fixed:100000usd'] }),
      cold: { descriptor: descriptorOf('wpkh'), gapLimit: 2, firstIndex: 0 },
      journalLimits: { checkpointEntries: 40, keepEntries: 40 },
      nostr: { clock: mesh.clock, defaultRelays: async () => [], open: () => ({ send() {}, close() {} }) },
      archiveFiles: new MemoryArchive(),
      sendWebhook: async (_target, { body }) => {
        if (this.isReceiverDown) return { error: 'the receiver is down' };
        this.posted.push(body);
        return { status: 200 };
      },
    };
  }

  /** Calls a method, and checks its response as the server does. Long reads give way to other work many times. */
  async call<Name extends MethodName>(self: MeshNode, name: Name, input: Input<Name>): Promise<Output<Name>> {
    const output = await this.finished(fake(nodeApi(self.node))[name](input), name);
    // The daemon adds fields to `getinfo`.
    if (name !== 'getinfo') outputJson(contract[name].output, output);
    return output as Output<Name>;
  }

  async finished<T>(work: Promise<T>, what: string): Promise<T> {
    const pending = Symbol('pending');
    for (let step = 0; (await Promise.race([work, pending])) === pending; step++) {
      if (step === 3_000) throw new Error(`${what} never ends`);
      await this.mesh.runFor(step < 500 ? 2 : 50);
    }
    return work;
  }

  /** Pays an invoice, and returns the payment's status once the nodes are at rest. */
  async pay(payer: MeshNode, invoice: string | undefined, more: Partial<Input<'pay'>> = {}): Promise<string> {
    const { paymentHash } = await this.call(payer, 'pay', { invoice: invoice!, ...more });
    await this.mesh.runFor(1_000);
    return (await this.call(payer, 'payment', { paymentHash })).status;
  }

  async invoice(payee: MeshNode, more: Partial<Input<'invoice'>> = {}): Promise<Output<'invoice'>> {
    return this.call(payee, 'invoice', { ...(more.price === undefined && { amountMsat: 2_000_000n }), ...more });
  }

  archive(): Promise<number> {
    return this.finished(archiveBefore(this.bob.node, new MemoryArchive(), this.mesh.clock.now()), 'archiving');
  }

  async mine(blocks: number): Promise<void> {
    await this.mesh.runFor(500);
    this.mesh.chain.mine(blocks);
    await this.mesh.runFor(2_500);
  }
}

/** Starts a mesh in which bob has only his two channels. It ends with the test. */
export async function meshOf(zeroFee = false): Promise<BusyMesh> {
  const mesh = await Mesh.create({ seed: 'rows', nodes: ['alice', 'bob', 'carol'], isStrict: false, zeroFee });
  onTestFinished(() => mesh.end());
  const busy = new BusyMesh(mesh);
  await restart(busy);
  for (const peer of [busy.alice, busy.carol])
    await mesh.outcome(mesh.openChannel(busy.bob, peer, 1_000_000n, { pushMsat: 500_000_000n }));
  await busy.mine(6);
  await mesh.runFor(5_000);
  return busy;
}

/** Restarts bob. Each statement must change exactly one of his rows. */
export async function restart({ mesh, bob }: BusyMesh, ...statements: readonly string[]): Promise<void> {
  await mesh.outcome(bob.stop());
  for (const sql of statements) expect(bob.database.run(sql).changes, sql).toBe(1);
  // These tests are about damage that no checksum corrects.
  bob.database.run('DELETE FROM row_checksums WHERE rtrim(list, ?) IN (SELECT list FROM changed_rows)', '*');
  bob.start();
  await mesh.runFor(5_000);
}

export type BusyImage = Awaited<ReturnType<typeof busyImage>>;

/** Starts all nodes but bob, whose database a test may change first. */
export async function meshFrom(image: BusyImage): Promise<BusyMesh> {
  const mesh = new Mesh({ seed: 'later', nodes: NAMES, isStrict: false, startMs: image.timeMs, chain: image.chain });
  const busy = new BusyMesh(mesh);
  for (const [place, node] of mesh.nodes.entries()) node.database = mesh.world.databases.take(image.databases[place]);
  for (const { name, database } of image.towers) {
    const tower = await MeshTower.create(mesh, name);
    tower.crash();
    restoreImage(tower.database, database);
    tower.start();
  }
  for (const node of [busy.alice, busy.carol]) node.start();
  return busy;
}

export async function busyImage() {
  const mesh = await Mesh.create({ seed: 'busy', nodes: NAMES, isStrict: false });
  const busy = new BusyMesh(mesh);
  const { alice, bob, carol } = busy;
  for (const node of mesh.nodes) await mesh.outcome(node.stop()).then(() => node.start());
  const coin = await outsideCoin(mesh);
  const tower = await MeshTower.create(mesh, 'attic');
  await tower.watchFor(bob);
  const hosted = await MeshTower.create(mesh, 'hosted');
  await mesh.outcome(bob.node.towers.add({ address: await hosted.invite('bob'), isOwn: false, name: 'hosted' }));
  for (const peer of [alice, carol, carol])
    await mesh.outcome(mesh.openChannel(bob, peer, 1_000_000n, { pushMsat: 400_000_000n }));
  await busy.mine(6);
  await mesh.runFor(10_000);

  await trade(busy, 'early');
  await busy.archive();
  await busy.call(bob, 'createwebhook', {
    url: 'https://shop.example/hook',
    types: ['invoice.paid', 'payment.failed'],
  });
  await trade(busy, 'late');
  await useFeatures(busy);
  await useChain(busy, coin);
  // The states of the last payments stay queued for this tower.
  await mesh.outcome(hosted.stop());
  const pending = await leaveUnfinished(busy);
  for (const program of [...mesh.nodes, tower]) await mesh.outcome(program.stop());
  addRareRows(bob.database, alice.nodeId, mesh.clock.now());
  const image = {
    timeMs: mesh.clock.now(),
    chain: mesh.chain.image(),
    databases: mesh.nodes.map(({ database }) => imageOf(database)),
    towers: [tower, hosted].map(({ name, database }) => ({ name, database: imageOf(database) })),
    pending,
  };
  mesh.end();
  return image;
}

async function trade(busy: BusyMesh, label: string): Promise<void> {
  const { alice, bob, carol } = busy;
  const sale = await busy.invoice(bob, { price: '2 USD', description: 'tea', label });
  await busy.pay(alice, sale.invoice);
  await busy.pay(alice, (await busy.invoice(bob, { blind: true, descriptionHash: '07'.repeat(32) })).invoice);
  await busy.pay(bob, (await busy.invoice(carol, { description: 'milk' })).invoice, { label, idempotencyKey: label });
  await busy.pay(alice, (await busy.invoice(carol)).invoice);
  await busy.pay(alice, (await busy.invoice(carol, { blind: true })).invoice);
  for (const payer of [alice, bob]) {
    const { invoice, paymentHash } = await busy.invoice(carol);
    await busy.call(carol, 'cancelinvoice', { paymentHash });
    await busy.pay(payer, invoice);
  }
  await busy.call(alice, 'keysend', { nodeId: bob.nodeId, amountMsat: 5_000n, records: ['70001=c0ffee'] });
  await busy.call(bob, 'keysend', { nodeId: alice.nodeId, amountMsat: 6_000n, amp: true });
  await busy.pay(bob, (await busy.invoice(bob)).invoice, {
    circular: true,
    lastHop: carol.nodeId,
    avoidNodes: [alice.nodeId],
  });
  const refund = await busy.invoice(alice, { amountMsat: 100_000n });
  await busy.call(bob, 'refund', { paymentHash: sale.paymentHash, invoice: refund.invoice! });
  await busy.mesh.runFor(1_000);
}

async function useFeatures(busy: BusyMesh): Promise<void> {
  const { mesh, alice, bob, carol } = busy;
  const limits = { budgetSat: 100_000n, per: 'day', expirySeconds: 86_400 } as const;
  const { id } = await busy.call(bob, 'createtoken', {
    name: 'agent',
    can: ['pay', 'message'],
    topics: ['a'],
    ...limits,
  });
  await busy.call(bob, 'createtoken', { name: 'former', can: ['read'] });
  await busy.call(bob, 'revoketoken', { token: 'former' });
  await busy.call(bob, 'createtoken', { name: 'wallet app', can: ['pay'], ...limits });
  const purchase = { url: 'https://api.example/quote', challenge: 'L402 macaroon="AA"' };
  const { invoice, paymentHash } = await busy.invoice(alice);
  await mesh.outcome(nodeApi(bob.node).pay({ invoice: invoice!, purchase }, bob.node.tokens.get(id)));
  await mesh.runFor(1_000);
  await busy.call(bob, 'updatepurchase', { paymentHash, requests: 2, spentMsat: 3_000n, leftMsat: 7_000n });
  const allowance = { id: 'a1', url: purchase.url, amountMsat: 50_000n, perDayMsat: 10_000_000n };
  await mesh.outcome(nodeApi(bob.node).allowance(allowance, bob.node.tokens.get(id)));
  const rows = [{ route: 'GET /quote', minute: Math.floor(mesh.clock.now() / 60_000), requests: 12, msat: 3_000n }];
  await busy.call(bob, 'reportsales', { shop: 'quotes', sequence: 5, rows });
  const offer = await busy.call(bob, 'offer', {
    amountMsat: 3_000n,
    description: 'bun',
    label: 'b',
    expirySeconds: 999,
  });
  await busy.pay(alice, offer.offer);
  const payout = { amountMsat: 4_000n, description: 'prize', label: 'p', expirySeconds: 999 };
  await busy.call(bob, 'payout', payout);
  await busy.call(alice, 'sendinvoice', { request: (await busy.call(bob, 'payout', payout)).request! });
  const servedAt = { url: 'https://bob.example', path: '/lnurlw' };
  const { linkId } = await busy.call(bob, 'createwithdrawlink', { ...payout, uses: 2, servedAt });
  const secret = bob.node.features.lnurl.links.store.get(linkId)!.text.slice(-32);
  const claim = await busy.call(alice, 'invoice', { amountMsat: payout.amountMsat });
  await busy.call(bob, 'paywithdrawlink', { secret, invoice: claim.invoice });
  await busy.call(bob, 'probe', { target: carol.nodeId, amountMsat: 1_000n });
  await busy.call(alice, 'message', { recipient: bob.nodeId, text: 'Lunch at noon?' });
  await busy.call(bob, 'order', { amountMsat: 1_000n, description: 'late', expirySeconds: 60 });
  const htlcs = { htlcMinimumMsat: 1n, htlcMaximumMsat: 9_000_000n };
  await busy.call(bob, 'setpolicy', { ...htlcs, inboundFeeBaseMsat: -5n, inboundFeeProportionalMillionths: -5 });
  await busy.call(bob, 'setpolicy', { feeBaseMsat: 500n, followBalance: true, minPpm: 10, maxPpm: 900 });
  await busy.call(bob, 'tip', {
    amountMsat: 100_000n,
    to: [hexOf(signerOf('nobody').node.nodeId)],
    podcast: 'Bits',
    ts: 4,
  });
  await busy.call(bob, 'liquidityBuy', { amountSat: 200_000n, maxPriceSat: 9_000n, provider: alice.nodeId });
  await mesh.outcome(carol.node.lsps.call(bob.nodeId, 'lsps1.create_order', ORDER));
  await busy.call(carol, 'liquidityBuy', { amountSat: 200_000n, maxPriceSat: 9_000n, provider: bob.nodeId });
  const [params] = (await mesh.outcome(carol.node.lsps.call(bob.nodeId, 'lsps2.get_info', {}))).opening_fee_params_menu;
  const jit = { opening_fee_params: params!, payment_size_msat: 90_000_000n };
  await mesh.outcome(carol.node.lsps.call(bob.nodeId, 'lsps2.buy', jit));
  await mesh.runFor(70_000);
}

async function useChain(busy: BusyMesh, coin: Transaction): Promise<void> {
  const { mesh, alice, bob } = busy;
  const streams = [];
  for (const [payer, payee] of [
    [bob, alice],
    [bob, alice],
    [alice, bob],
  ] as const) {
    streams.push(await busy.call(payer, 'openstream', { nodeId: payee.nodeId, capacitySat: 50_000n }));
    await busy.mine(1);
  }
  await busy.mine(3);
  await busy.call(bob, 'paystream', { channel: streams[0]!.channel, amountMsat: 10_000_000n });
  await busy.call(bob, 'closestream', { channel: streams[0]!.channel });
  const { channels } = await busy.call(bob, 'channels', {});
  await busy.call(bob, 'close', { channel: channels[2]!.channelId, force: true });
  await busy.mine(2);
  const withdrawal = { address: ADDRESS, amountSat: 20_000n, label: 'rent', idempotencyKey: 'rent' };
  const { txid } = await busy.call(bob, 'withdraw', withdrawal);
  await busy.call(bob, 'bumpfee', { txid, feeratePerKw: 5_000 });
  const draft = draftOf(coin, [{ amountSat: 600_000n, script: bob.node.wallet.newAddress().script }]);
  await busy.call(bob, 'psbtOpen', {
    psbt: draft.toBase64(),
    channels: [{ nodeId: alice.nodeId, amountSat: 600_000n }],
  });
  await busy.call(bob, 'books', {});
  await mesh.runFor(1_000);
}

/** Leaves a payment, a forward and a receipt in flight, an invoice open, and a webhook's event undelivered. */
async function leaveUnfinished(busy: BusyMesh) {
  const { alice, bob, carol } = busy;
  const held: { payee: string; paymentHash: string }[] = [];
  for (const [payer, payee] of [
    [bob, alice],
    [alice, carol],
    [alice, bob],
  ] as const) {
    const { invoice, paymentHash } = await busy.call(payee, 'holdinvoice', { amountMsat: 3_000_000n });
    await busy.pay(payer, invoice);
    held.push({ payee: payee.name, paymentHash });
  }
  busy.isReceiverDown = true;
  await busy.pay(alice, (await busy.invoice(bob)).invoice);
  const urls = { returnUrl: 'https://shop.example/thanks', cancelUrl: 'https://shop.example/cart' };
  const order = await busy.call(bob, 'order', { amountMsat: 1_000n, description: 'open', ...urls });
  await busy.invoice(bob, { expirySeconds: 5, temporary: true });
  const reusable = await busy.invoice(bob, { amp: true, routeHints: [`${alice.nodeId}:104x1x0:1000:100:40`] });
  const { paymentSecret } = decodeInvoice(reusable.invoice);
  for (const flaw of ['none', 'incomplete'] as const)
    await sendAmp(busy, ampSetOf(busy, { flaw, count: 1, amountMsat: 2_000_000n, paymentSecret: paymentSecret! }));
  return { held, order };
}

/** Adds rows that only a crash, a restore, an earlier version or a real socket would leave. */
function addRareRows(database: Database, peer: string, nowMs: number): void {
  const tip = 'height, hash, checksum FROM chain_tip';
  const paid = "FROM payments WHERE state = 'succeeded' ORDER BY rowid DESC LIMIT 1";
  const coin = 'FROM wallet_coins ORDER BY txid LIMIT 1';
  database.execute(`
    INSERT INTO missed_blocks SELECT 99, height, 0 FROM chain_tip;
    INSERT INTO partial_block SELECT ${tip};
    INSERT INTO doubted_channels VALUES (99, 'crashed', 100);
    INSERT INTO subsidies SELECT txid || ':0', 500, 100 ${coin};
    INSERT INTO seen_commitments SELECT txid || ':0', txid, raw FROM wallet_parents LIMIT 1;
    INSERT INTO replaced_inputs SELECT txid || ':0', txid, output_index ${coin};
    INSERT INTO missed_htlcs SELECT '99/0', 500, 100, 1, txid, 101 ${coin};
    INSERT OR REPLACE INTO reserve_feerate VALUES (1, 3000);
    INSERT INTO wallet_deposit_bumps SELECT hex(zeroblob(32)), 0, txid, raw FROM wallet_parents LIMIT 1;
    INSERT INTO wallet_chosen SELECT txid ${coin};
    INSERT INTO wallet_frozen SELECT txid, output_index ${coin};
    INSERT INTO wallet_reservations SELECT txid, output_index, 'withdrawal', 3 ${coin};
    INSERT INTO wallet_cold_outputs SELECT txid, 0, (SELECT min(script) FROM wallet_cold_addresses), 700, 100 ${coin};
    INSERT INTO htlc_attributions SELECT channel_index, direction, id_u64, zeroblob(920) FROM htlcs LIMIT 1;
    INSERT INTO peers_said VALUES (unhex('${peer}'), '/memory/alice');
    INSERT INTO peers_named VALUES (unhex('${peer}'));
    INSERT INTO gossip_changed_channels SELECT min(short_channel_id_u64) FROM gossip_channels;
    INSERT INTO peer_aliases VALUES ('${peer}', zeroblob(32));
    INSERT INTO gossip_changed_nodes VALUES ('${peer}');
    INSERT INTO liquidity SELECT min(short_channel_id_u64), 1, 5000, ${nowMs}, 900000, ${nowMs}, ${nowMs}, 60000
      FROM gossip_channels;
    INSERT INTO liquidity_nodes VALUES ('${peer}', ${nowMs}, 60000);
    INSERT INTO invoice_channels SELECT 0, created_ms, payment_hash FROM invoices WHERE state = 'paid' LIMIT 1;
    INSERT INTO success_actions SELECT 1, payment_hash, '{"tag":"message","message":"thanks"}' ${paid};
    INSERT INTO payment_alternatives SELECT payment_hash, payment_hash, payment_hash ${paid};
    INSERT INTO archived_orders SELECT substr(payment_hash, 1, 16), payment_hash ${paid};
    INSERT INTO archived_invoices (hash_start, hash_end, paid_msat, amp_set_id, amp_invoice)
      SELECT substr(amp_set_id, 1, 16), substr(amp_set_id, 17), 1000, amp_set_id, amp_invoice FROM invoices
      WHERE amp_invoice IS NOT NULL;
    INSERT INTO archive_outbox VALUES (1, '2023-11', '{"type":"entry","id":"1.0","data":{}}' || char(10));
    INSERT INTO contributions VALUES ('any', 0, ${nowMs});
    INSERT INTO held_states SELECT channel_index, 9000, commitment_number, txid, output_index, amount_sat, feerate_per_kw,
      checksum FROM revoked_states LIMIT 1;
    INSERT INTO tower_gaps VALUES (2, 0, 3, 1);
    INSERT INTO found_copies SELECT '${peer}', 1, ${nowMs}, NULL;
    INSERT INTO noted_shares VALUES (${nowMs}, '[[0,"600000000"]]');
    INSERT INTO archived_gaps VALUES (1, 2, 'payments/00');
    INSERT INTO zaps SELECT payment_hash, 0, 1, ${nowMs}, '["wss://relay.example"]', '{}' FROM invoices
      WHERE state = 'open' ORDER BY rowid LIMIT 1;
    INSERT INTO nwc_connections VALUES (3, '${peer.slice(2)}', '${peer.slice(2)}', '["wss://relay.example"]', 5,
      'alice@example.com');
    INSERT INTO nwc_requests SELECT hex(payment_hash), 3, ${Math.floor(nowMs / 1_000)}, 'pay_invoice', 'nip04',
      lower(hex(payment_hash)), '{"result":{}}' ${paid};
    INSERT INTO nwc_transactions SELECT 3, 'outgoing', payment_hash, '{"comment":"hello"}' ${paid};
  `);
}
