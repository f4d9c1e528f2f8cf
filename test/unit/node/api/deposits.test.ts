import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { hintOf } from '../../../../src/api/errors.ts';
import { heardBy } from '../../../../src/api/events.ts';
import type { Token } from '../../../../src/api/tokens/token.ts';
import { ChainForbiddenError, ChainUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import { Deposits, MAX_DEPOSIT_BYTES, MAX_DEPOSIT_OUTPUTS } from '../../../../src/bitcoin/wallet/deposits.ts';
import { ungrouped } from '../../../../src/common/amounts.ts';
import { Mesh, type MeshOptions } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { packageFeerate, paymentFrom, SENDER_SCRIPT, sent } from '../../../harness/chain/sender.ts';
import { signerLine } from '../../../harness/signer/line.ts';

/** The wallet of `owner` is empty. */
async function setUp({ numCoins = 1, ...options }: Partial<MeshOptions> & { numCoins?: number } = {}) {
  const mesh = await Mesh.create({ seed: 'deposits', nodes: ['bob'], isStrict: false, ...options });
  onTestFinished(() => mesh.end());
  const [owner, bob] = [mesh.add('owner'), mesh.named('bob')];
  owner.start();
  mesh.chain.fund(Array.from({ length: numCoins }, () => ({ script: SENDER_SCRIPT, amountSat: 2_000_000n })));
  const coins = mesh.chain.transactions.at(-1)!.transaction;
  await mesh.everybodySees();
  await mesh.outcome(mesh.connect(owner, bob));
  const events: string[] = [];
  owner.node.options.events.subscribe((event) => {
    if (event.type === 'deposit') events.push(`${event.status} ${event.amountSat}`);
  });
  const api = () => nodeApi(owner.node);
  const later = () => mesh.runFor(5_000);
  const { script } = owner.node.wallet.newAddress();
  async function send(transaction: Transaction) {
    await sent(mesh.chain.rpc, transaction);
    await later();
    return transaction;
  }
  const deposit = (amountSat: bigint, terms = {}) => send(paymentFrom(coins, [{ script, amountSat }], terms));
  const onchain = async () => (await api().balance({})).onchain;
  const listed = async () => (await mesh.outcome(api().transactions({}))).transactions;
  const failure = (call: Promise<unknown>) =>
    mesh.outcome(
      call.then(
        () => expect.unreachable(),
        (error) => ({
          ...error,
          message: error.message,
          hint: ungrouped(hintOf(error) ?? ''),
        }),
      ),
    );
  const bump = (txid: string, feeratePerKw: number) => mesh.outcome(api().bumpfee({ txid, feeratePerKw }));
  return { mesh, owner, bob, api, coins, script, events, later, send, deposit, onchain, listed, failure, bump };
}

describe('an unconfirmed deposit', () => {
  it('is shown everywhere, and once only after it confirms', async () => {
    const { mesh, api, deposit, onchain, listed, events } = await setUp();
    const txid = (await deposit(900_000n)).getId();
    expect(await onchain()).toMatchObject({
      confirmedSat: 0n,
      unconfirmedSat: 900_000n,
      unconfirmedDepositsSat: 900_000n,
    });
    expect((await api().pending({})).transactions).toEqual([{ txid, kind: 'deposit', amountSat: 900_000n }]);
    expect(await listed()).toMatchObject([{ txid, kind: 'deposit', inSat: 900_000n, confirmations: 0 }]);
    expect((await api().utxos({})).utxos).toMatchObject([{ outpoint: `${txid}:1`, confirmations: 0 }]);
    await mesh.mine(1);
    expect(await onchain()).toMatchObject({ confirmedSat: 900_000n, unconfirmedSat: 0n });
    expect(await listed()).toMatchObject([{ txid, confirmations: 1 }]);
    expect(events).toEqual(['unconfirmed 900000', 'confirmed 900000']);
  });

  it('is not spendable, no fee reserve and no income', async () => {
    const { mesh, owner, bob, api, deposit, failure } = await setUp();
    const txid = (await deposit(900_000n)).getId();
    const { address } = bob.node.wallet.newAddress();
    expect(await failure(api().withdraw({ address, amountSat: 1_000n }))).toMatchObject({
      code: 'insufficient_funds',
      hint: expect.stringMatching(/^wait: 900000 sat is an unconfirmed deposit/),
    });
    expect(await failure(api().withdraw({ address, all: true, utxos: [`${txid}:1`] }))).toMatchObject({
      details: { problem: 'unconfirmed' },
    });
    expect(owner.node.wallet.availableForFeesSat()).toBe(0n);
    expect(owner.node.wallet.history.page({ limit: 9, offset: 0 }).total).toBe(0);
    expect((await mesh.outcome(api().feed({ after: 0 }))).events).toEqual([]);
  });

  it('leaves when it is replaced, by another deposit or by a payment to somebody else', async () => {
    const { coins, send, deposit, onchain, listed, events } = await setUp();
    await deposit(900_000n);
    const second = await deposit(800_000n, { feeSat: 1_000n });
    expect(await listed()).toMatchObject([{ txid: second.getId() }]);
    await send(paymentFrom(coins, [], { feeSat: 2_000n }));
    expect([(await onchain()).unconfirmedSat, await listed()]).toEqual([0n, []]);
    expect(events).toEqual(['unconfirmed 900000', 'dropped 900000', 'unconfirmed 800000', 'dropped 800000']);
  });

  it('leaves when it is evicted, and comes back when it is sent again', async () => {
    const { mesh, send, deposit, onchain, later } = await setUp();
    const transaction = await deposit(900_000n);
    const { mempool } = mesh.chain.embedded;
    mempool.removeWithDescendants([mempool.get(transaction.getId())!]);
    await mesh.mine(1);
    await later();
    expect((await onchain()).unconfirmedSat).toBe(0n);
    await send(transaction);
    expect((await onchain()).unconfirmedSat).toBe(900_000n);
  });

  it('is never counted beside a replacement that a block confirms first', async () => {
    const { mesh, owner, coins, script, deposit } = await setUp({ hasBlockNotices: true });
    await deposit(900_000n);
    const shownSat: bigint[] = [];
    const { wallet, options } = owner.node;
    options.events.subscribe(({ type }) => type === 'block' && shownSat.push(wallet.deposits.totalSat()));
    await sent(mesh.chain.rpc, paymentFrom(coins, [{ script, amountSat: 800_000n }], { feeSat: 3_000n }));
    await mesh.mine(1);
    expect(shownSat).toEqual([0n]);
  });

  it('is not reported as dropped while the node has yet to read the block that confirms it', async () => {
    const { mesh, owner, deposit, events } = await setUp();
    await deposit(900_000n);
    const { call } = mesh.chain.rpc;
    mesh.chain.rpc.call = (method, params) =>
      method === 'getblock' ? Promise.reject(new ChainUnavailableError('busy')) : call(method, params);
    mesh.chain.mine(1);
    await mesh.runFor(10_000);
    mesh.chain.rpc.call = call;
    await mesh.everybodySees();
    expect([owner.node.wallet.balance().confirmedSat, events]).toEqual([
      900_000n,
      ['unconfirmed 900000', 'confirmed 900000'],
    ]);
  });

  it('is found after a restart, and is not counted twice after a reorg', async () => {
    const { mesh, owner, deposit, onchain, later } = await setUp();
    await deposit(900_000n);
    owner.crash();
    owner.start();
    await later();
    expect((await onchain()).unconfirmedSat).toBe(900_000n);
    await mesh.mine(1);
    await mesh.reorg(1);
    await later();
    expect((await onchain()).unconfirmedSat).toBe(900_000n);
    await deposit(900_000n, { feeSat: 1_000n });
    expect((await onchain()).unconfirmedSat).toBe(900_000n);
  });

  it('is not a close or a withdrawal that pays a receiving address', async () => {
    const { mesh, owner, bob, api, deposit, later, events } = await setUp();
    await deposit(900_000n);
    await mesh.mine(1);
    await mesh.outcome(api().open({ nodeId: bob.nodeId, amountSat: 500_000n }));
    await mesh.mine(6);
    const { address } = await api().newaddress({});
    await mesh.outcome(api().withdraw({ address, amountSat: 100_000n }));
    await mesh.outcome(api().close({ channel: bob.nodeId, address }));
    await later();
    expect(mesh.chain.embedded.mempool.size).toBe(2);
    expect([owner.node.wallet.deposits.all(), events.length]).toEqual([[], 2]);
  });

  it('cannot be labelled yet, and is in no list of the past', async () => {
    const { mesh, api, deposit, failure } = await setUp();
    const txid = (await deposit(900_000n)).getId();
    expect((await failure(api().labeltx({ txid, label: 'rent' }))).hint).toContain('once it confirms');
    expect((await mesh.outcome(api().transactions({ until: mesh.clock.now() - 1_000 }))).total).toBe(0);
  });

  it('is unknown to a token without the `read` permission', async () => {
    const { mesh, owner, bob, api, deposit } = await setUp();
    await mesh.outcome(nodeApi(bob.node).open({ nodeId: owner.nodeId, amountSat: 900_000n }));
    await mesh.mine(6);
    await deposit(50_000n);
    const { id } = await api().createtoken({ name: 'shop', can: ['invoice'] });
    const warningFor = async (caller?: Token) =>
      (await mesh.outcome(api().invoice({ amountMsat: 800_000_000n }, caller))).reserveWarning;
    expect([await warningFor(), await warningFor(owner.node.tokens.valid(id)), heardBy.deposit]).toEqual([
      expect.stringContaining('unconfirmed deposit'),
      expect.not.stringContaining('unconfirmed deposit'),
      ['read'],
    ]);
  });

  it('takes at most the stated memory', () => {
    const deposits = new Deposits(
      ({ length }) => length === 22,
      () => false,
    );
    const large = Array.from({ length: 12 }, (_, index) => {
      const transaction = new Transaction();
      transaction.setWitness(transaction.addInput(new Uint8Array(32), index), [
        new Uint8Array(MAX_DEPOSIT_BYTES / 10 - 100),
      ]);
      transaction.addOutput(new Uint8Array(22), 1_000n);
      return transaction;
    });
    deposits.add(large);
    expect(deposits.all()).toHaveLength(10);
  });

  it('comes first in the pages of the history, by cursor and by offset', async () => {
    const { mesh, api, deposit, listed } = await setUp({ numCoins: 5 });
    for (let index = 0; index < 5; index++) {
      await deposit(1_000n + BigInt(index), { index });
      if (index < 2) await mesh.mine(1);
    }
    const all = await listed();
    expect(all.map(({ inSat }) => inSat)).toEqual([1_004n, 1_003n, 1_002n, 1_001n, 1_000n]);
    for (const limit of [1, 2, 3, 4, 5]) {
      const byCursor = [];
      for (let cursor: string | undefined, offset = 0; offset === 0 || cursor !== undefined; offset += limit) {
        const page = await api().transactions({ limit, cursor });
        expect(page).toMatchObject({
          total: 5,
          transactions: (await api().transactions({ limit, offset })).transactions,
        });
        byCursor.push(...page.transactions);
        cursor = page.next;
      }
      expect(byCursor).toEqual(all);
    }
  });

  it('stays visible among thousands of dust deposits, which stay within the limit', { tags: ['long'] }, async () => {
    const { mesh, api, coins, script, deposit, later, onchain } = await setUp({ numCoins: 102 });
    const dust = { script, amountSat: 294n };
    await sent(
      mesh.chain.rpc,
      paymentFrom(
        coins,
        Array.from({ length: MAX_DEPOSIT_OUTPUTS }, () => dust),
        { index: 101, feeSat: 20_000n },
      ),
    );
    for (let index = 1; index <= 100; index++)
      for (let [parent, depth] = [coins, 0]; depth < 20; depth++)
        parent = await sent(mesh.chain.rpc, paymentFrom(parent, [dust], { index: depth === 0 ? index : 0 }));
    await later();
    const txid = (await deposit(10_000n)).getId();
    const { utxos } = await api().utxos({});
    expect(utxos.length).toBeLessThanOrEqual(MAX_DEPOSIT_OUTPUTS);
    expect(utxos).toContainEqual(expect.objectContaining({ outpoint: `${txid}:1` }));
    await mesh.mine(1);
    expect(await onchain()).toMatchObject({ confirmedSat: 10_000n + 2_500n * 294n, unconfirmedSat: 0n });
  });
});

describe('advice that asks for a deposit', () => {
  it('says to wait if the deposit is enough, and else names only the rest', async () => {
    const { mesh, bob, api, deposit, failure } = await setUp({ numCoins: 2 });
    await deposit(900_000n);
    const open = (amountSat: bigint) => api().open({ nodeId: bob.nodeId, amountSat });
    expect((await failure(open(500_000n))).hint).toMatch(
      /^use `runnel open --wait`: 900000 sat is an unconfirmed deposit/,
    );
    const restSat = BigInt(/^deposit (\d+) sat more/.exec((await failure(open(1_000_000n))).hint)![1]!);
    expect(restSat).toBeLessThan(115_000n);
    const estimate = () => failure(api().estimatefee({ action: 'open', amountSat: 1_000_000n }));
    expect((await estimate()).details.awaitsDeposit).toBeUndefined();
    await deposit(restSat + 500n, { index: 1 });
    expect((await estimate()).details.awaitsDeposit).toBe(true);
    await mesh.mine(1);
    await mesh.outcome(open(1_000_000n));
  });

  it('counts it in an alarm', async () => {
    const { mesh, owner, bob, api, deposit } = await setUp();
    await mesh.outcome(nodeApi(bob.node).open({ nodeId: owner.nodeId, amountSat: 500_000n }));
    await mesh.mine(6);
    await deposit(50_000n);
    const { advice } = (await api().pending({})).alarms.find(({ code }) => code === 'fee_reserve_low')!;
    expect(ungrouped(advice)).toContain('50000 sat is an unconfirmed deposit');
  });

  it.each(['p2p', 'rpcwhitelist'] as const)('says that deposits appear once confirmed, with %s', async (why) => {
    const { mesh, bob, api, deposit, failure } = await setUp(why === 'p2p' ? { chainBackend: why } : {});
    if (why === 'rpcwhitelist') {
      expect(await api().newaddress({})).not.toHaveProperty('depositNote');
      const { call } = mesh.chain.rpc;
      mesh.chain.rpc.call = (method, params) =>
        method === 'getrawmempool' ? Promise.reject(new ChainForbiddenError('rpcwhitelist')) : call(method, params);
    }
    await deposit(900_000n);
    const note = expect.stringContaining('deposits appear after their first confirmation');
    const { onchain } = await api().balance({});
    const outputs = [
      api().newaddress({}),
      api().utxos({}),
      api().transactions({}),
      api().receive({ amountMsat: 1_000n }),
    ];
    for (const output of [onchain, ...(await mesh.outcome(Promise.all(outputs)))])
      expect(output.depositNote).toEqual(note);
    expect((await failure(api().open({ nodeId: bob.nodeId, amountSat: 500_000n }))).hint).toEqual(note);
  });
});

describe('bumpfee of a deposit', () => {
  it.each([
    ['p2wpkh', 2],
    ['p2tr', 2],
    ['p2wpkh', 3],
  ] as const)('raises a %s deposit of version %i with its ancestor, and again by RBF', async (type, version) => {
    const { mesh, owner, api, coins, send, bump, later, onchain, listed, events } = await setUp();
    const parent = version === 3 ? coins : await send(paymentFrom(coins, []));
    const { script } = owner.node.wallet.newAddress(type);
    const txid = (await send(paymentFrom(parent, [{ script, amountSat: 900_000n }], { version }))).getId();
    const estimate = await api().estimatefee({ action: 'bumpfee', txid, feeratePerKw: 5_000 });
    const first = await bump(txid.slice(0, 8), 5_000);
    expect(first).toMatchObject({ kind: 'child', bumpedTxid: txid, feeSat: estimate.feeSat });
    expect(await packageFeerate(mesh.chain.rpc, first.txid)).toBeCloseTo(20, 0);
    const second = await bump(first.txid, 10_000);
    expect(second).toMatchObject({ kind: 'replacement', bumpedTxid: first.txid });
    await later();
    const shown = [
      { txid: second.txid, kind: 'fee', outSat: second.feeSat },
      { txid, kind: 'deposit', inSat: 900_000n },
    ];
    expect([await listed(), (await onchain()).unconfirmedSat]).toMatchObject([shown, 900_000n - second.feeSat]);
    await mesh.mine(1);
    expect([await listed(), (await onchain()).confirmedSat]).toMatchObject([shown, 900_000n - second.feeSat]);
    expect(events).toEqual(['unconfirmed 900000', 'confirmed 900000']);
  });

  it('pays for the deposit itself, even if its ancestor has paid more than enough', async () => {
    const { coins, script, send, bump } = await setUp();
    const parent = await send(paymentFrom(coins, [], { feeSat: 50_000n }));
    const deposit = await send(paymentFrom(parent, [{ script, amountSat: 900_000n }]));
    const { feeSat, rawTransaction } = await bump(deposit.getId(), 5_000);
    expect(
      Number(feeSat + 200n) / (deposit.virtualSize() + Transaction.fromHex(rawTransaction).virtualSize()),
    ).toBeCloseTo(20, 0);
  });

  it('is refused with a validating signer, whose deposits are shown all the same', { tags: ['long'] }, async () => {
    const { mesh, alice, bob } = await signerLine();
    const address = bob.node.wallet.addressOf(bob.node.wallet.payoutScript());
    const { txid } = await mesh.outcome(nodeApi(alice.node).withdraw({ address, amountSat: 50_000n }));
    await mesh.runFor(5_000);
    expect(bob.node.wallet.deposits.totalSat()).toBe(50_000n);
    await expect(mesh.outcome(nodeApi(bob.node).bumpfee({ txid, feeratePerKw: 5_000 }))).rejects.toThrow(
      'ask its sender',
    );
  });

  it('names the lowest feerate that works', async () => {
    const { api, deposit, bump, failure } = await setUp();
    const txid = (await deposit(900_000n, { feeSat: 1_000n })).getId();
    for (const feeratePerKw of [1_000, 1_000]) {
      const { code, details } = await failure(api().bumpfee({ txid, feeratePerKw }));
      expect(code).toBe('fee_too_low');
      await bump(txid, details.leastFeeratePerKw);
    }
  });

  it('spends no other UTXO, and at most half of the deposit', async () => {
    const { mesh, api, deposit, failure } = await setUp({ numCoins: 2 });
    await deposit(900_000n);
    await mesh.mine(1);
    const txid = (await deposit(9_000n, { index: 1 })).getId();
    expect(ungrouped((await failure(api().bumpfee({ txid, feeratePerKw: 5_000 }))).message)).toMatch(
      /^CPFP would cost \d+ sat, and may take at most half of the deposit of 9000 sat/,
    );
  });

  it('leaves nothing behind if the sender then replaces the deposit', async () => {
    const { mesh, coins, send, deposit, bump, onchain, listed } = await setUp();
    await bump((await deposit(900_000n)).getId(), 5_000);
    await send(paymentFrom(coins, [], { feeSat: 9_000n }));
    expect([(await onchain()).unconfirmedSat, await listed()]).toEqual([0n, []]);
    await mesh.mine(1);
    expect(await listed()).toEqual([]);
  });

  it('keeps the UTXO spent if a miner takes the deposit alone while the node is down', async () => {
    const { mesh, owner, deposit, bump, onchain, later } = await setUp();
    const transaction = await deposit(900_000n);
    const { txid, feeSat } = await bump(transaction.getId(), 5_000);
    owner.crash();
    mesh.chain.mineOnly([transaction]);
    owner.start();
    await later();
    expect(await onchain()).toMatchObject({ confirmedSat: 0n, unconfirmedSat: 900_000n - feeSat });
    expect(await bump(txid, 20_000)).toMatchObject({ kind: 'replacement', bumpedTxid: txid });
  });

  it('forgets a CPFP transaction that the mempool refuses', async () => {
    const { mesh, api, coins, send, script, failure, onchain } = await setUp();
    const transaction = await send(paymentFrom(coins, [{ script, amountSat: 900_000n }]));
    const { call } = mesh.chain.rpc;
    mesh.chain.rpc.call = (method, params) =>
      call(method, method === 'sendrawtransaction' ? [unsigned(params![0] as string)] : params);
    expect((await failure(api().bumpfee({ txid: transaction.getId(), feeratePerKw: 5_000 }))).code).toBe(
      'broadcast_rejected',
    );
    await mesh.mine(1);
    expect(await onchain()).toMatchObject({ confirmedSat: 900_000n, unconfirmedSat: 0n });
  });
});

function unsigned(hex: string): string {
  const transaction = Transaction.fromHex(hex);
  transaction.stripWitnesses();
  return transaction.toHex();
}
