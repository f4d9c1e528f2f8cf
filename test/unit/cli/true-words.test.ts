// @module-tag long
/** The command line before a whole simulated node: what it prints must be what happened. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { encodeInvoiceError } from '../../../protocols/offer/invoice-error.ts';
import { CONTENT_TYPES } from '../../../protocols/onion/message-payload.ts';
import { FeeEstimateUnavailableError } from '../../../src/bitcoin/chain/errors.ts';
import { Mesh, type MeshOptions } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import type { Api } from '../../../src/features/all/contract.ts';
import { makeFolder, runnel, start, stop } from '../../harness/cli/in-process.ts';
import { walletSat } from '../../harness/endings/books.ts';
import { channelOf, isClosed, openBetween, tell } from '../../harness/endings/endings.ts';
import { copyCommitment } from '../../harness/endings/revoked.ts';
import { mineOnly, mineUntil } from '../../harness/mesh/adversity.ts';
import { apiOf } from '../../harness/opening/trio.ts';

let mesh: Mesh;
let [alice, bob, carol] = [] as unknown as [MeshNode, MeshNode, MeshNode];

beforeEach(makeFolder);
afterEach(stop);

/** The command line speaks to Alice. */
async function gather(more: Partial<MeshOptions> = {}): Promise<void> {
  mesh = await Mesh.create({ seed: 'words', nodes: ['alice', 'bob', 'carol'], ...more });
  [alice, bob, carol] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
  const methods = Object.entries(apiOf(alice)) as [string, (...given: unknown[]) => Promise<unknown>][];
  const paced = methods.map(([name, method]) => [name, async (...given: unknown[]) => mesh.outcome(method(...given))]);
  await start(Object.fromEntries(paced) as Partial<Api>);
  await mesh.outcome(mesh.connect(alice, bob));
}

/** Returns all that a command prints, on one line. */
async function said(...args: string[]): Promise<string> {
  const { stdout, stderr } = await runnel(...args);
  return `${stdout} ${stderr}`.replaceAll(/\s+/g, ' ').trim();
}

it('shows a channel as paused while a reorg has its funding out of the chain, and advises to wait', async () => {
  await gather();
  await openBetween(mesh, alice, bob, 700_000n, 0n);
  await mesh.mine(5);
  await mesh.reorg(6);
  await mesh.runFor(1_000);
  expect(await said('channels')).toContain(
    'normal (funding unconfirmed) awaiting funding 700 000 sat 700 000 sat 0 sat 0 sat 0 sat 0',
  );
  expect(await said('channel', bob.nodeId)).toContain('connection awaiting funding');
  expect(await said('keysend', bob.nodeId, '5')).toContain('a reorg has removed the funding transaction');
  const pending = await said('pending');
  expect(pending).toContain('What to do: wait: the channel resumes once its funding transaction confirms again');
  expect(pending).not.toContain('no other channel');
  await mesh.mine(1);
  await mesh.runFor(1_000);
  expect(await said('channels')).toMatch(/normal online 700 000 sat 700 000 sat 0 sat 6\d\d \d{3} sat /);
});

it("quotes a peer's refusal of a channel as the peer's", async () => {
  await gather({ policyOf: (name) => (name === 'bob' ? { minFundingSatoshis: 500_000n } : {}) });
  const errors: unknown[] = [];
  alice.node.options.events.subscribe((event) => void errors.push(event.type === 'channel' && event.error));
  expect(await said('open', bob.nodeId, '100000')).toMatch(/^runnel: the peer says: “expected funding of 500000 .*”/);
  expect(errors).toContainEqual(expect.stringMatching(/^the peer says: “/));
  expect(await said('open', bob.nodeId, '10000', '--yes')).toMatch(/^runnel: expected funding of 20000/);
});

describe('"back in the wallet"', () => {
  const backSat = (text: string): bigint[] =>
    [...text.matchAll(/back in the wallet ([\d ]+) sat/g)].map(([, digits]) => BigInt(digits!.replaceAll(' ', '')));

  it('is what the wallet got from a penalty', async () => {
    await gather();
    await openBetween(mesh, bob, alice, 2_000_000n, 0n);
    const { commitment } = copyCommitment(channelOf(bob, alice), bob.node.options.signer, () => undefined);
    await mesh.outcome(mesh.pay(bob, alice, 500_000_000n));
    await mesh.runFor(1_000);
    const beforeSat = walletSat(alice);
    bob.crash();
    await mineOnly(mesh, [commitment]);
    await mineUntil(
      mesh,
      'the penalty is in a block',
      () => walletSat(alice) > beforeSat && !mesh.chain.hasUnconfirmed,
    );
    const gotSat = walletSat(alice) - beforeSat;
    expect(backSat(await said('pending'))).toEqual([gotSat, gotSat]);
  });

  it('adds up over channels that share a sweep', async () => {
    await gather();
    await openBetween(mesh, alice, bob, 2_000_000n, 0n);
    await openBetween(mesh, alice, carol, 100_000n, 0n);
    const channels = [bob, carol].map((peer) => channelOf(alice, peer).data.shortChannelId!);
    const beforeSat = walletSat(alice);
    for (const peer of [bob, carol]) await tell(mesh, peer, alice, { type: 'forceClose' });
    await mineUntil(mesh, 'both are closed', () => isClosed(alice, bob) && isClosed(alice, carol));
    const { transactions } = await apiOf(alice).transactions({});
    expect(transactions.filter(({ kind }) => kind === 'sweep')).toHaveLength(1);
    const shown = [];
    for (const channel of channels) shown.push(...backSat(await said('channel', formatScid(channel))));
    expect(shown[0]! + shown[1]!).toBe(walletSat(alice) - beforeSat);
  });
});

it('shows the reason at the end of a long refusal of an offer', async () => {
  await gather();
  await openBetween(mesh, alice, bob, 500_000n, 0n);
  const { offer } = await mesh.outcome(apiOf(bob).offer({ description: 'coffee', amountMsat: 1_000n }));
  const error = `Failed invreq lnr1${'q'.repeat(700)}: Offer no longer available`;
  const content = { type: CONTENT_TYPES.invoiceError, value: encodeInvoiceError({ error }) };
  const { messenger } = alice.node;
  const ask = messenger.ask.bind(messenger);
  messenger.ask = (to, request, options) =>
    ask(to, request, { ...options, accept: (reply, from) => options.accept({ ...reply, content }, from) });
  expect(await said('fetchinvoice', offer)).toMatch(/says: "Failed invreq lnr1q+…q+: Offer no longer available"/);
});

it('asks for a shorter description, and not for a complete invoice', async () => {
  await gather();
  expect(await said('invoice', '1', '--description', 'é'.repeat(320))).toMatch(
    /expected at most 639 bytes, got 640 .*shorten the description/,
  );
  const plain = await said('invoice', '1', '--description', 'e'.repeat(640));
  expect(plain).toContain('639');
  expect(plain).not.toContain('complete and unchanged');
});

describe('without an estimate of fees', () => {
  const loseEstimates = (): void => {
    for (const { node } of [alice, bob])
      node.options.chain.feeratePerKw = (blocks) => Promise.reject(new FeeEstimateUnavailableError(blocks));
  };
  const HINT = 'set a feerate with --feerate';

  it('opens, withdraws and closes with --feerate, and asks for it otherwise', async () => {
    await gather();
    loseEstimates();
    const run = async (...args: string[]): Promise<void> => {
      expect(await said(...args)).toContain(HINT);
      expect(await runnel(...args, '--feerate', '500')).toMatchObject({ status: 0 });
      await mesh.runFor(1_000);
      await mesh.mine(1);
      await mesh.runFor(1_000);
    };
    await run('open', bob.nodeId, '500000');
    expect(channelOf(bob, alice)).toMatchObject({ isUsable: true, data: { feeratePerKw: 500 } });
    await run('stream', 'open', bob.nodeId, '50000');
    await run('withdraw', bob.node.wallet.newAddress().address, '50000');
    await mesh.chain.setFees({ mempoolMinimum: 800 });
    await mesh.mine(1);
    await mesh.runFor(1_000);
    expect(channelOf(alice, bob).data).toMatchObject({ feeratePerKw: 1_000, closing: { feeratePerKw: 800 } });
    await mesh.chain.setFees({ mempoolMinimum: 0 });
    await run('close', bob.nodeId);
    expect(channelOf(alice, bob).data.fundingSpend).toBeDefined();
  });

  it('closes a channel whose opener pays for that', async () => {
    await gather({ legacyClose: true });
    await openBetween(mesh, bob, alice, 500_000n, 0n);
    loseEstimates();
    expect(await runnel('close', bob.nodeId)).toMatchObject({ status: 0 });
    await mineUntil(mesh, 'it is closed', () => isClosed(alice, bob));
  });
});
