// @module-tag long
/** What a node tells its owner about its validating signer. */
import { afterEach, describe, expect, it } from 'vitest';
import { bytesOf } from '../../protocols/hex.ts';
import { signerText } from '../../src/api/contract/signer-text.ts';
import { hintOf } from '../../src/api/errors.ts';
import { renderBalance, renderTransactions, renderUtxos } from '../../src/cli/render/wallet.ts';
import { ChainAlarms } from '../../src/common/alarms/chain-alarms.ts';
import { firstAlarms } from '../../src/common/alarms/first-alarms.ts';
import { examine } from '../../src/daemon/doctor/examine.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { MeshSigner } from '../../src/devnet/testing/simulated/validating-signer.ts';
import { nodeApi } from '../../src/node/node-api.ts';
import { quiet, usable } from '../harness/endings/endings.ts';
import { apiOf, paid } from '../harness/offers/offer-mesh.ts';

const ELSEWHERE = 'bcrt1qqurswpc8qurswpc8qurswpc8qurswpc8dxm0gk';
const SIGNERS_ADDRESS = "an address from `runnel signer status` on the signer's machine";
const HEARTBEAT_MS = 6_000;
let mesh: Mesh;
afterEach(() => mesh.end());

/** Only bob has a signer. With `hasChannel`, he has opened a channel to alice, and has paid her 1,000 sat. */
async function pair(hasChannel = true) {
  let signer!: MeshSigner;
  mesh = await Mesh.create(
    { seed: 'signer status', nodes: ['alice', 'bob'], isStrict: false },
    (made) => void (signer = MeshSigner.of(made, made.named('bob'), { dailyLimitSat: 10_000n })),
  );
  const [alice, bob] = mesh.nodes as [MeshNode, MeshNode];
  const api = apiOf(mesh, bob);
  const invoiceOf = async (sat: bigint): Promise<string> =>
    (await apiOf(mesh, alice).invoice({ amountMsat: sat * 1_000n, description: 'a test' })).invoice;
  if (hasChannel) {
    await mesh.outcome(mesh.openChannel(bob, alice, 1_000_000n));
    await quiet(mesh);
    await mesh.mine(6);
    await usable(mesh);
    await paid(mesh, bob, { invoice: await invoiceOf(1_000n) });
  }
  await mesh.runFor(HEARTBEAT_MS);
  const doctor = async (): Promise<Record<string, string>> => {
    const checks = await mesh.outcome(examine({ api: nodeApi(bob.node), startup: async () => undefined } as never));
    return Object.fromEntries(checks.map((each) => [each.name, `${each.status}: ${each.message} → ${each.advice}`]));
  };
  /** Expects that every view agrees: breaches are covered, or they are not for this reason. */
  const expectCover = async (reason?: RegExp): Promise<void> => {
    const covered = reason === undefined;
    const { cover } = await api.towers({});
    expect(cover).toEqual({
      covered,
      uncovered: covered ? { numChannels: 0, balanceSat: 0n } : { numChannels: 1, balanceSat: 999_000n },
      text: expect.stringMatching(reason ?? /while it is reachable and in sync/),
    });
    expect((await api.overview({})).cover).toEqual(cover);
    const [{ channelId = '' } = {}] = (await api.channels({})).channels;
    expect((await api.channel({ channel: channelId })).cover).toEqual({ covered, towers: [], text: cover.text });
    expect(signerText((await api.getinfo({})).signer!).includes(' signs;')).toBe(covered);
    const checks = await doctor();
    expect(checks.signer).toMatch(covered ? /^ok.* signs;/ : /^failed/);
    expect(checks.towers).toMatch(covered ? /^ok.*reachable and in sync/ : /^warning: breaches are not covered/);
  };
  return { alice, bob, signer, api, invoiceOf, doctor, expectCover };
}

const hintOfCall = (call: Promise<unknown>): Promise<string | undefined> => call.then(() => 'no error', hintOf);

describe('breach cover with a validating signer', () => {
  it('ends while the signer is unreachable', async () => {
    const { signer, doctor, expectCover } = await pair();
    await expectCover();
    signer.crash();
    await mesh.runFor(30_000);
    await expectCover(/unreachable.*runnel signer run/);
    expect((await doctor()).signer?.match(/is unreachable/g)).toHaveLength(1);
    signer.start();
    await mesh.runFor(HEARTBEAT_MS);
    await expectCover();
  });

  it.each(['away', 'old', 'cannotBroadcast'] as const)('ends while the signer reports its chain as %s', async (how) => {
    const { signer, expectCover } = await pair();
    const alarms = new ChainAlarms(signer.signer.alarms, 'signer');
    alarms[how]('the cause');
    await mesh.runFor(HEARTBEAT_MS);
    await expectCover(/out of sync: the signer[^:]*\. What to do.*bitcoind/);
    alarms[how](undefined);
    await mesh.runFor(HEARTBEAT_MS);
    await expectCover();
  });

  it('ends when the signer is three blocks behind', async () => {
    const { signer, expectCover } = await pair();
    mesh.watchers.splice(mesh.watchers.indexOf(signer), 1);
    signer.isChainAway = true;
    await mesh.mine(2);
    await mesh.runFor(HEARTBEAT_MS);
    await expectCover();
    await mesh.mine(1);
    await expectCover(/3 blocks behind.*bitcoind/);
  });

  it('does not rest on the status of an earlier connection', async () => {
    const { api } = await pair(false);
    const { signer } = await api.getinfo({});
    expect(signerText({ ...signer!, state: 'catchingUp' })).toMatch(/is catching up$/);
  });
});

describe("a signer's alarms", () => {
  it('are not hidden by its older refusals', async () => {
    const { signer, api, doctor } = await pair();
    const { alarms } = signer.signer;
    for (const rule of 'abcdef') alarms.raise('signer_refused', rule, { message: `refusal ${rule}` });
    await mesh.runFor(HEARTBEAT_MS);
    expect((await doctor()).signer).toMatch(/^failed.*refusal a \(and 5 more alarms\).*log.*approve.*lockout/);

    alarms.raise('no_fee_coins', 'sweep', { message: 'no UTXO for a penalty' });
    await mesh.runFor(HEARTBEAT_MS);
    expect((await doctor()).signer).toMatch(/^failed: the signer says: no UTXO for a penalty;.*refusal a/);

    new ChainAlarms(alarms, 'signer').away('connection refused');
    await mesh.runFor(HEARTBEAT_MS);
    expect((await doctor()).signer).toMatch(/^failed.*backend is unavailable.*penalty;.*refusal a.* → .*bitcoind runs/);
    const { shown } = firstAlarms((await api.overview({})).alarms);
    expect(shown.at(-1)).toMatchObject({ signerCode: 'chain_away', advice: expect.stringContaining('bitcoind') });
  });
});

describe('the advice of a node with a validating signer', () => {
  it("names the signer's deposit address, and no purchase of a channel", async () => {
    const { bob, signer, alice, api, doctor } = await pair(false);
    const address = bob.node.wallet.addressOf(signer.ownerScripts(1)[0] as Uint8Array);
    expect(await api.estimatefee({ action: 'withdraw', address, all: true })).toMatchObject({ hasSigner: true });
    await api.withdraw({ address, all: true });
    await quiet(mesh);
    await mesh.mine(1);
    bob.node.alarms.raise('no_fee_coins', 'sweep', { message: 'no UTXO' });
    const balance = await api.balance({});
    const texts = [
      (await doctor()).liquidity,
      (await doctor()).feeReserve,
      await hintOfCall(api.withdraw({ address, amountSat: 5_000n })),
      await hintOfCall(api.open({ nodeId: alice.nodeId, amountSat: 500_000n })),
      renderUtxos(await api.utxos({})),
      renderTransactions({ ...(await api.transactions({})), transactions: [] }),
      renderBalance({ ...balance, onchain: { ...balance.onchain, warning: 'too little' } }),
    ];
    for (const text of texts) expect(text).toContain(SIGNERS_ADDRESS);
    const { inboundWarning, paymentHash } = await api.invoice({ amountMsat: 1_000_000n, description: 'a test' });
    bob.node.slots.inbound.handedOut(bob.node.payments.getInvoice(bytesOf(paymentHash)));
    const low = (await api.getinfo({})).alarms.find(({ code }) => code === 'inbound_low');
    expect(low?.advice).toMatch(/ask a node's operator/);
    expect(inboundWarning).toMatch(/ask a node's operator/);
    const all = [...texts, inboundWarning, await hintOfCall(api.checktowers({}))].join('\n');
    expect(all).not.toMatch(/newaddress|buy|tower add/);
  });

  it("warns of the node's own addresses, which a node without a signer does not", async () => {
    const { alice, api } = await pair();
    expect((await api.newaddress({})).addressWarning).toContain(SIGNERS_ADDRESS);
    expect((await api.receive({ withoutOffer: true })).addressWarning).toContain(SIGNERS_ADDRESS);
    expect(await apiOf(mesh, alice).newaddress({})).toEqual({ address: expect.any(String) });
  });

  it('names the command that approves a payment or a withdrawal above the limit', async () => {
    const { api, invoiceOf } = await pair();
    expect(await hintOfCall(api.pay({ invoice: await invoiceOf(50_000n) }))).toContain('signer approve <invoice');
    expect(await hintOfCall(api.withdraw({ address: ELSEWHERE, amountSat: 50_000n }))).toContain('or address>');
  });

  it('leaves a breach to the signer', async () => {
    const { bob, api } = await pair(false);
    bob.node.alarms.raise('peer_cheated', 'channel', { message: 'a breach' });
    expect((await api.getinfo({})).alarms[0]?.advice).toMatch(/^keep the signer running/);
  });
});
