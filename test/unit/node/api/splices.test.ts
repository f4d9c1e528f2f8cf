// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { formatSat } from '../../../../src/common/amounts.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { render } from '../../../harness/cli/render.ts';

const address = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
const start = () => startMesh({ seed: 'splices', channels: [['alice', 'bob', 1_000_000n]] });
let mesh: Awaited<ReturnType<typeof start>>;
let opened: Awaited<ReturnType<typeof mesh.snapshot>>;
beforeAll(async () => {
  mesh = await start();
  opened = await mesh.snapshot();
});
beforeEach(() => mesh.revert(opened));
afterAll(() => mesh.stop());

const channel = 'bob';
const detail = () => mesh.alice.channel({ channel });
const walletSat = async () => (await mesh.alice.balance()).onchain.confirmedSat;

async function lock(): Promise<void> {
  await mesh.wait(1_000);
  await mesh.mine(3);
  await mesh.wait(1_000);
}

describe('a splice in', () => {
  it('costs what was estimated, and is shown at both ends until its lock', async () => {
    const [before, fundsSat] = [await detail(), await walletSat()];
    const asked = { channel, amountSat: 500_000n, feeratePerKw: 1_000 };
    const { feeSat } = await mesh.alice.estimatefee({ action: 'spliceIn', ...asked });
    const { txid, ...begun } = await mesh.alice.spliceIn(asked);
    expect(begun).toMatchObject({ feeSat, capacitySat: 1_500_000n, spentOutpoint: before.fundingOutpoint });
    await mesh.wait(1_000);
    const attempts = [{ txid, feeratePerKw: 1_000, feeSat }];
    expect(await detail()).toMatchObject({
      capacitySat: 1_000_000n,
      splice: { state: 'unconfirmed', initiator: 'local', localChangeSat: 500_000n, ownFeeSat: feeSat, attempts },
    });
    const { splices: [theirs] = [] } = await mesh.bob.pending();
    expect(theirs).toMatchObject({ alias: 'alice', initiator: 'remote', remoteChangeSat: 500_000n, ownFeeSat: 0n });
    expect(theirs).not.toHaveProperty('leastFeeratePerKw');
    expect(theirs?.text).toContain('receives at most 250\u202f000 sat at a time');
    expect((await mesh.bob.channel({ channel: before.channelId })).receivableMsat).toBe(250_000_000n);
    expect((await mesh.bob.search({ query: txid })).matches).toMatchObject([{ text: /^would resize the channel/ }]);

    await lock();
    const after = await detail();
    expect([after.splice, after.capacitySat]).toEqual([undefined, 1_500_000n]);
    expect(await walletSat()).toBe(fundsSat - 500_000n - feeSat);
    const { fundingOutpoint = '', shortChannelId = '', channelId } = before;
    expect(after.formerFundings).toEqual([
      {
        fundingOutpoint,
        shortChannelId,
        capacitySat: 1_000_000n,
        spliceTxid: txid,
        localChangeSat: 500_000n,
        remoteChangeSat: 0n,
        ownFeeSat: feeSat,
      },
    ]);
    for (const former of [shortChannelId, fundingOutpoint]) {
      expect((await mesh.bob.channel({ channel: former })).channelId).toBe(channelId);
      const { matches } = await mesh.bob.search({ query: former });
      expect(matches.map((match) => match.channelId ?? match.id)).toContain(channelId);
    }
    expect(render('channel', after, true)).toMatch(/max in flight +no limit +no limit/);
  });

  it('takes all but the fee reserve, which is the most that its refusal names', async () => {
    const asked = { channel, feeratePerKw: 2_000 };
    const { amountSat } = await mesh.alice.estimatefee({ action: 'spliceIn', all: true, ...asked });
    await expect(mesh.alice.spliceIn({ amountSat: amountSat + 1_000n, ...asked })).rejects.toMatchObject({
      code: 'insufficient_funds',
      message: expect.stringContaining(`can add at most ${formatSat(amountSat)}`),
    });
    expect(await mesh.alice.spliceIn({ all: true, ...asked })).toMatchObject({ amountSat });
    await lock();
    const { confirmedSat, reservedForFeesSat } = (await mesh.alice.balance()).onchain;
    expect(confirmedSat).toBe(reservedForFeesSat);
  });
});

describe('a splice out', () => {
  it('pays the wallet unless it names an address', async () => {
    const fundsSat = await walletSat();
    const begun = await mesh.alice.spliceOut({ channel, amountSat: 100_000n });
    await lock();
    expect(await walletSat()).toBe(fundsSat + 100_000n);
    expect((await mesh.alice.utxos()).utxos).toContainEqual(expect.objectContaining({ address: begun.address }));
    const { feeSat } = await mesh.alice.spliceOut({ channel, amountSat: 200_000n, address });
    await lock();
    expect(await walletSat()).toBe(fundsSat + 100_000n);
    expect((await detail()).capacitySat).toBe(700_000n - begun.feeSat - feeSat);
  });

  it('names the most that can be spliced out, and takes that as all', async () => {
    const { amountSat } = await mesh.alice.estimatefee({ action: 'spliceOut', channel, all: true });
    await expect(mesh.alice.spliceOut({ channel, amountSat: amountSat + 1n })).rejects.toMatchObject({
      code: 'splice_refused',
      message: expect.stringContaining(`at most ${formatSat(amountSat)} can be spliced out`),
      details: { sendableSat: String(amountSat) },
    });
    expect(await mesh.alice.spliceOut({ channel, all: true })).toMatchObject({ amountSat });
    await lock();
    await expect(mesh.alice.spliceOut({ channel, all: true })).rejects.toThrow('nothing can be spliced out');
  });
});

describe('a splice is refused with the next step', () => {
  it.each([
    ['spliceIn', { amountSat: 0n }, 'expected at least 330 sat', undefined],
    ['spliceOut', { amountSat: 100n }, 'expected at least 354 sat', 'no money has moved'],
    [
      'spliceIn',
      { amountSat: 5_000n, maxTotalSat: 5_000n },
      'more than the 5\u202f000 sat allowed',
      'estimate the fee',
    ],
    ['spliceOut', { amountSat: 5_000n, address: '1BoatSLRHtKNngkdXEeobR76b53LETtpyT' }, 'of this network', undefined],
  ] as const)('%s with %o', async (name, input, message, hint) => {
    await expect(mesh.alice[name]({ channel, ...input })).rejects.toMatchObject({
      message: expect.stringContaining(message),
      hint: hint && expect.stringContaining(hint),
    });
    expect([(await detail()).splice, (await mesh.alice.balance()).onchain.reservedSat]).toEqual([undefined, 0n]);
  });

  it('if the channel would be too large, has a pending splice, or lacks its peer', async () => {
    const hintOf = (call: Promise<unknown>) => call.catch(({ hint }: { hint: string }) => hint);
    await mesh.faucet('alice', 20_000_000n);
    expect(await hintOf(mesh.alice.spliceIn({ channel, amountSat: 16_000_000n }))).toContain('max_funding_sat');
    await mesh.alice.spliceIn({ channel, amountSat: 50_000n });
    expect(await hintOf(mesh.alice.spliceOut({ channel, all: true }))).toContain('`runnel pending`');
    await mesh.shutDown('bob');
    await mesh.wait(1_000);
    expect(await hintOf(mesh.alice.spliceIn({ channel, amountSat: 50_000n }))).toContain('`runnel connect`');
  });
});

it('an idempotency key splices once, and only in its direction', async () => {
  const asked = { channel, amountSat: 50_000n, idempotencyKey: 'k' };
  const [first, second] = await Promise.all([mesh.alice.spliceOut(asked), mesh.alice.spliceOut(asked)]);
  await lock();
  await mesh.restart('alice');
  expect([second, await mesh.alice.spliceOut(asked)]).toEqual([first, first]);
  await expect(mesh.alice.spliceIn(asked)).rejects.toMatchObject({ code: 'idempotency_key_taken' });
  expect(await detail()).toMatchObject({ capacitySat: first.capacitySat, formerFundings: [{}] });
});

describe('bumpfee', () => {
  it.each(['spliceIn', 'spliceOut'] as const)('replaces a %s, whichever attempt it names', async (name) => {
    const { txid } = await mesh.alice[name]({ channel, amountSat: 50_000n, feeratePerKw: 1_000 });
    await expect(mesh.alice.bumpfee({ txid, feeratePerKw: 1_100 })).rejects.toMatchObject({
      code: 'fee_too_low',
      details: { leastFeeratePerKw: (await detail()).splice?.leastFeeratePerKw },
    });
    const asked = { txid: txid.slice(0, 8), feeratePerKw: 2_000 };
    const estimate = await mesh.alice.estimatefee({ action: 'bumpfee', ...asked });
    const second = await mesh.alice.bumpfee(asked);
    expect(second).toMatchObject({ kind: 'replacement', bumpedTxid: txid });
    expect(estimate).toEqual({ feeSat: second.feeSat, amountSat: 50_000n });
    const third = await mesh.alice.bumpfee({ txid, feeratePerKw: 3_000 });
    const signed = Transaction.fromHex(third.rawTransaction);
    expect([third.bumpedTxid, signed.getId(), signed.hasWitnesses()]).toEqual([second.txid, third.txid, true]);
    await mesh.wait(1_000);
    await expect(mesh.bob.bumpfee({ txid, feeratePerKw: 9_000 })).rejects.toThrow('the peer initiated it');
    await mesh.mine(1);
    await expect(mesh.alice.bumpfee({ txid, feeratePerKw: 9_000 })).rejects.toThrow('already confirmed in block');
    await lock();
    expect((await detail()).fundingOutpoint).toContain(third.txid);
    await expect(mesh.alice.bumpfee({ txid: third.txid })).rejects.toThrow('it is already confirmed');
  });
});

it('events follow a splice to its lock', async () => {
  const events = await mesh.bob.events(['channel']);
  await mesh.alice.spliceIn({ channel, amountSat: 50_000n });
  await mesh.wait(1_000);
  for (let block = 0; block < 3; block++) await mesh.mine(1);
  await mesh.wait(1_000);
  const seen = new Set<string>();
  for await (const event of events) {
    if (event.type !== 'channel') continue;
    if (event.splice !== undefined) seen.add(`${event.splice.state} ${event.splice.confirmations}`);
    else if (event.remoteMsat === 550_000_000n) break;
  }
  expect([...seen]).toEqual(['signing 0', 'unconfirmed 0', 'confirming 1', 'confirming 2', 'locking 3']);
});

it('a cooperative close says that it waits for the lock, and then goes on', async () => {
  const { txid } = await mesh.alice.spliceOut({ channel, amountSat: 50_000n });
  expect(render('close', await mesh.alice.close({ channel }))).toContain(
    'The close waits until both sides have locked',
  );
  await expect(mesh.alice.bumpfee({ txid, feeratePerKw: 9_000 })).rejects.toThrow('the channel is being closed');
  await lock();
  expect(await detail()).toMatchObject({ state: 'closing', closing: { kind: 'mutual' } });
});

it('a splice that no block takes raises one alarm at each end, with advice that fits', async () => {
  const { txid } = await mesh.alice.spliceIn({ channel, amountSat: 50_000n, feeratePerKw: 1_000 });
  await mesh.wait(1_000);
  await mesh.withhold(txid, 100);
  await mesh.mine(36);
  const alarmsOf = async (node: typeof mesh.alice) =>
    (await node.pending()).alarms.filter(({ code }) => code === 'unconfirmed').map(({ advice }) => advice);
  expect(await alarmsOf(mesh.alice)).toEqual([expect.stringContaining(`runnel bumpfee ${txid}`)]);
  expect(await alarmsOf(mesh.bob)).toEqual([expect.stringMatching(/only the peer can raise its fee.*--force/)]);
  await mesh.alice.bumpfee({ txid, feeratePerKw: 2_000 });
  await mesh.wait(1_000);
  expect([await alarmsOf(mesh.alice), await alarmsOf(mesh.bob)]).toEqual([[], []]);
});
