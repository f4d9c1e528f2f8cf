/** A review of unconfirmed deposits, and of the advice about funds that cannot be spent. */
// @module-tag long
import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ApiError, hintOf } from '../../src/api/errors.ts';
import { ChainForbiddenError, ChainUnavailableError } from '../../src/bitcoin/chain/errors.ts';
import { awaitDeposit } from '../../src/cli/await-deposit.ts';
import { ungrouped } from '../../src/common/amounts.ts';
import { checkLiquidity } from '../../src/daemon/doctor/node-checks.ts';
import { Mesh, type MeshOptions } from '../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { paymentFrom, SENDER_SCRIPT, sent } from '../harness/chain/sender.ts';
import { channelOf } from '../harness/endings/endings.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { signerLine } from '../harness/signer/line.ts';
import { CAPACITY_SAT, Guarded } from '../harness/towers/guarded.ts';

/** The wallet of `owner` is empty. */
async function setUp(options: Partial<MeshOptions> = {}) {
  const mesh = await Mesh.create({ seed: 'deposits review', nodes: ['bob'], isStrict: false, ...options });
  onTestFinished(() => mesh.end());
  const [owner, bob] = [mesh.add('owner'), mesh.named('bob')];
  owner.start();
  mesh.chain.fund(Array.from({ length: 3 }, () => ({ script: SENDER_SCRIPT, amountSat: 2_000_000n })));
  const coins = mesh.chain.transactions.at(-1)!.transaction;
  await mesh.everybodySees();
  await mesh.outcome(mesh.connect(owner, bob));
  const api = () => nodeApi(owner.node);
  const later = () => mesh.runFor(5_000);
  const { script } = owner.node.wallet.newAddress();
  const { address } = bob.node.wallet.newAddress();
  async function send(transaction: Transaction) {
    await sent(mesh.chain.rpc, transaction);
    await later();
    return transaction;
  }
  const deposit = (amountSat: bigint, terms = {}) => send(paymentFrom(coins, [{ script, amountSat }], terms));
  const outputs = (length: number, amountSat: bigint) => Array.from({ length }, () => ({ script, amountSat }));
  const dust = (count: number) => send(paymentFrom(coins, outputs(count, 294n), { index: 2, feeSat: 20_000n }));
  const onchain = async () => (await api().balance({})).onchain;
  const totalSat = () => onchain().then(({ confirmedSat, unconfirmedSat }) => confirmedSat + unconfirmedSat);
  const failure = (call: Promise<unknown>) =>
    mesh.outcome(
      call.then(
        () => expect.unreachable('the call succeeded'),
        (error) => ({ ...error, message: ungrouped(error.message), hint: ungrouped(hintOf(error) ?? '') }),
      ),
    );
  const bump = (txid: string, feeratePerKw: number) => mesh.outcome(api().bumpfee({ txid, feeratePerKw }));
  const open = (terms: object) => api().open({ nodeId: bob.nodeId, ...terms });
  /** Fails the backend's calls of one method, until the returned function is called. */
  function failing(name: string, error: Error = new ChainUnavailableError('busy')) {
    const { call } = mesh.chain.rpc;
    mesh.chain.rpc.call = (method, params) => (method === name ? Promise.reject(error) : call(method, params));
    return () => void (mesh.chain.rpc.call = call);
  }
  const parts = { mesh, owner, bob, api, coins, script, address, later, send, deposit, dust, onchain, totalSat };
  return { ...parts, outputs, failure, bump, open, failing };
}

/** Mines a block that takes 15 seconds to reach the running nodes. The program that `start` starts gets it at once. */
async function withSlowBlock(mesh: Mesh, transaction: Transaction, start: () => unknown) {
  const { call } = mesh.chain.rpc;
  const arrival = Promise.withResolvers<void>();
  mesh.chain.rpc.call = (method, params) =>
    method === 'getblock' ? arrival.promise.then(() => call(method, params)) : call(method, params);
  mesh.chain.mineOnly([transaction]);
  await mesh.runFor(10_000);
  mesh.chain.rpc.call = call;
  start();
  await mesh.runFor(5_000);
  arrival.resolve();
  await mesh.everybodySees();
  await mesh.runFor(60_000);
}

describe('money is shown once', () => {
  it.each(['before', 'after'])(
    "if the node lists a tower's penalty %s it has the block with the breach",
    async (when) => {
      const guarded = await Guarded.watched('deposits review');
      const { mesh, bob, mallory, attic } = guarded;
      onTestFinished(() => mesh.end());
      const { commitment } = await guarded.keepAndPay();
      const beforeSat = bob.node.wallet.balance().confirmedSat;
      mallory.crash();
      if (when === 'before') {
        attic.crash();
        await withSlowBlock(mesh, commitment, () => attic.start());
      } else {
        mesh.chain.mineOnly([commitment]);
        await mesh.runFor(60_000);
      }
      const { onchain, channels } = await nodeApi(bob.node).balance({});
      expect(
        onchain.confirmedSat + onchain.unconfirmedSat + channels.closingMsat / 1_000n - beforeSat,
      ).toBeLessThanOrEqual(CAPACITY_SAT);
    },
  );

  it.each(['before', 'after'])(
    "if the node lists its signer's sweep %s it has the block with the close",
    async (when) => {
      const { mesh, alice, bob, signer } = await signerLine();
      const { commitment } = copyCommitment(channelOf(alice, bob), alice.keys, () => undefined);
      const shownSat = async () => {
        const { onchain, channels } = await nodeApi(bob.node).balance({});
        return onchain.confirmedSat + onchain.unconfirmedSat + (channels.localMsat + channels.closingMsat) / 1_000n;
      };
      const beforeSat = await shownSat();
      alice.crash();
      if (when === 'before') {
        signer.crash();
        await withSlowBlock(mesh, commitment, () => signer.start());
      } else {
        mesh.chain.mineOnly([commitment]);
        await mesh.runFor(60_000);
      }
      expect(mesh.chain.embedded.mempool.size).toBe(1);
      expect(await shownSat()).toBeLessThanOrEqual(beforeSat);
    },
  );

  it('if a node that was restored from a copy finds two of its own withdrawals in the mempool', async () => {
    const { mesh, owner, api, address, deposit, later, totalSat } = await setUp();
    await deposit(900_000n);
    await mesh.mine(1);
    const copy = owner.copyDatabase();
    for (const amountSat of [10_000n, 20_000n]) await mesh.outcome(api().withdraw({ address, amountSat }));
    owner.crash();
    owner.database = copy;
    owner.start();
    await later();
    expect(await totalSat()).toBeLessThanOrEqual(900_000n);
  });

  it('if the sender replaces the parent of a deposit in the mempool', async () => {
    const { owner, coins, script, send } = await setUp();
    const parent = await send(paymentFrom(coins, []));
    await send(paymentFrom(parent, [{ script, amountSat: 900_000n }]));
    const shownSat: bigint[] = [];
    const { options, wallet } = owner.node;
    options.events.subscribe(({ type }) => type === 'deposit' && shownSat.push(wallet.deposits.totalSat()));
    await send(paymentFrom(coins, [{ script, amountSat: 900_000n }], { feeSat: 3_000n }));
    expect(shownSat).not.toContain(1_800_000n);
  });

  it('if a peer deposits by a splice-out of the channel with us', async () => {
    const { mesh, owner, bob, api, onchain, later } = await setUp();
    await mesh.outcome(nodeApi(bob.node).open({ nodeId: owner.nodeId, amountSat: 500_000n }));
    await mesh.mine(6);
    await later();
    const { address } = await api().newaddress({});
    await mesh.outcome(nodeApi(bob.node).spliceOut({ channel: owner.nodeId, amountSat: 100_000n, address }));
    await later();
    expect(mesh.chain.embedded.mempool.size).toBe(1);
    const { unconfirmedSat } = await onchain();
    await mesh.mine(1);
    expect([unconfirmedSat, (await onchain()).confirmedSat]).toEqual([100_000n, 100_000n]);
  });

  it('in the feed, after a bump', async () => {
    const { mesh, api, deposit, bump } = await setUp();
    await bump((await deposit(900_000n)).getId(), 5_000);
    await mesh.mine(7);
    const { events } = await mesh.outcome(api().feed({ after: 0 }));
    expect(events.filter(({ type }) => type === 'onchain.received')).toHaveLength(1);
  });
});

describe('bumpfee of a deposit', () => {
  it('does not revive an evicted CPFP transaction once the deposit has confirmed without it', async () => {
    const { mesh, deposit, send, bump, onchain, later } = await setUp();
    const transaction = await deposit(900_000n);
    await bump(transaction.getId(), 50_000);
    const { mempool } = mesh.chain.embedded;
    mempool.removeWithDescendants([mempool.get(transaction.getId())!]);
    await mesh.mine(1);
    await later();
    await send(transaction);
    expect((await onchain()).unconfirmedSat).toBe(900_000n);
    await mesh.mine(1);
    await later();
    const first = await onchain();
    await mesh.mine(1);
    await later();
    await mesh.mine(1);
    expect([first.confirmedSat, (await onchain()).confirmedSat]).toEqual([900_000n, 900_000n]);
  });

  it('does not make the deposit unknown to `--utxo`', async () => {
    const { api, deposit, bump, failure } = await setUp();
    const txid = (await deposit(900_000n)).getId();
    await bump(txid, 5_000);
    const { message } = await failure(api().estimatefee({ action: 'open', all: true, utxos: [`${txid}:1`] }));
    expect(message).not.toContain('is not a UTXO of this wallet');
  });
});

describe('advice asks for a deposit only if waiting is not enough', () => {
  it("with a stranger's dust beside a deposit that is enough", async () => {
    const { mesh, deposit, dust, open, failure } = await setUp();
    await deposit(900_000n);
    await dust(400);
    const terms = { amountSat: 500_000n, feeratePerKw: 7_500 };
    const { hint } = await failure(open(terms));
    await mesh.mine(1);
    await mesh.outcome(open(terms));
    expect(hint).toMatch(/^use `runnel open --wait`/);
  });

  it('with a deposit of exactly the amount that the advice asked for', async () => {
    const { mesh, deposit, open, failure } = await setUp();
    const terms = { amountSat: 500_000n };
    await deposit(BigInt(/^deposit (\d+) sat more/.exec((await failure(open(terms))).hint)![1]!));
    const { hint } = await failure(open(terms));
    await mesh.mine(1);
    await mesh.outcome(open(terms));
    expect(hint).toMatch(/^use `runnel open --wait`/);
  });

  it('with a mutual close that waits for a block', async () => {
    const { mesh, bob, api, address, deposit, open, failure, later } = await setUp();
    await deposit(900_000n);
    await mesh.mine(1);
    await mesh.outcome(open({ amountSat: 800_000n }));
    await mesh.mine(6);
    await mesh.outcome(api().close({ channel: bob.nodeId }));
    await later();
    const withdraw = () => api().withdraw({ address, amountSat: 500_000n });
    const { hint } = await failure(withdraw());
    await mesh.mine(1);
    await mesh.outcome(withdraw());
    expect(hint).toMatch(/^wait/);
  });

  it('with a chosen UTXO that is too small, in a full wallet', async () => {
    const { mesh, deposit, open, failure } = await setUp();
    await deposit(900_000n);
    const txid = (await deposit(15_000n, { index: 1 })).getId();
    await mesh.mine(1);
    expect((await failure(open({ all: true, utxos: [`${txid}:1`] }))).hint).not.toMatch(/^deposit more/);
  });
});

describe('advice that asks for a deposit counts the unconfirmed one', () => {
  it('when freezing would take the fee reserve', async () => {
    const { mesh, owner, bob, api, deposit, failure } = await setUp();
    const txid = (await deposit(50_000n)).getId();
    await mesh.outcome(nodeApi(bob.node).open({ nodeId: owner.nodeId, amountSat: 500_000n }));
    await mesh.mine(6);
    await deposit(900_000n, { index: 1 });
    const { message, hint } = await failure(api().freezeutxo({ utxos: [`${txid}:1`] }));
    expect(`${message} ${hint}`).toContain('900000 sat is an unconfirmed deposit');
  });

  it("but not a stranger's dust, in `doctor`", async () => {
    const { api, dust } = await setUp();
    await dust(1);
    const finding = checkLiquidity(await api().overview({}), await api().receivable({}), false);
    expect(JSON.stringify(finding)).not.toContain('wait until your deposit confirms');
  });
});

describe('advice says to wait only if that helps', () => {
  it('with `open all` and a deposit below the smallest channel', async () => {
    const { mesh, deposit, open, failure } = await setUp();
    await deposit(5_000n);
    const { hint } = await failure(open({ all: true }));
    await mesh.mine(1);
    await failure(open({ all: true }));
    expect(hint).not.toMatch(/^wait/);
  });

  it('with dust that costs more to spend than it is worth', async () => {
    const { mesh, api, address, dust, failure } = await setUp();
    await dust(400);
    const withdraw = () => api().withdraw({ address, amountSat: 100_000n, feeratePerKw: 2_500 });
    const { hint } = await failure(withdraw());
    await mesh.mine(1);
    await failure(withdraw());
    expect(hint).not.toMatch(/^wait/);
  });

  it('with a bump that lacks funds, whose own change cannot pay for it', async () => {
    const { mesh, api, address, deposit, failure } = await setUp();
    await deposit(900_000n);
    await mesh.mine(1);
    const { txid } = await mesh.outcome(api().withdraw({ address, amountSat: 894_000n, feeratePerKw: 253 }));
    const { code, hint } = await failure(api().bumpfee({ txid, feeratePerKw: 15_000 }));
    expect([code, hint]).toEqual(['insufficient_funds', expect.not.stringMatching(/^wait: .* unconfirmed change/)]);
  });

  it('with dust beside a mining reward, for which `open --wait` does not wait', async () => {
    const { mesh, script, dust, open, failure } = await setUp();
    mesh.chain.embedded.generate(1, script);
    await mesh.everybodySees();
    await dust(1);
    expect((await failure(open({ amountSat: 500_000n }))).hint).not.toMatch(/^use `runnel open --wait`/);
  });
});

describe('`open --wait`', () => {
  it('keeps waiting if bitcoind fails to answer once', async () => {
    const { mesh, api, deposit, failing } = await setUp();
    await deposit(900_000n);
    let numEvents = 0;
    let mend = () => {};
    const next = async () => {
      mend();
      if (++numEvents === 1) mend = failing('estimatesmartfee');
      else mesh.chain.mine(1);
      await new Promise<void>((resolve) => mesh.clock.setTimer(120_000, resolve));
    };
    const client = {
      // The HTTP client throws nothing but `ApiError`.
      estimatefee: (input: never) =>
        api()
          .estimatefee(input)
          .catch((error) => {
            throw error instanceof ApiError ? error : new ApiError('unavailable', error.code, error.message);
          }),
      events: async () => ({ next, close() {} }),
    };
    const call = { client, progress: { show() {}, clear() {} }, note() {} };
    await mesh.outcome(awaitDeposit(call as never, { action: 'open', amountSat: 500_000n }));
    expect((await api().balance({})).onchain.confirmedSat).toBe(900_000n);
  });
});

describe('programs of the earlier release', () => {
  it('get the amounts in the error of `estimatefee`, also while a deposit is unconfirmed', async () => {
    const { api, deposit, failure } = await setUp();
    const details = async () => (await failure(api().estimatefee({ action: 'open', amountSat: 500_000n }))).details;
    const amounts = { neededSat: expect.any(BigInt), availableSat: 0n };
    expect(await details()).toMatchObject(amounts);
    await deposit(900_000n);
    expect(await details()).toMatchObject(amounts);
  });
});

describe('the limits', () => {
  it('do not end the watch for good after one refusal by a bitcoind that refuses everything for a moment', async () => {
    const { mesh, deposit, onchain, later } = await setUp();
    const { call } = mesh.chain.rpc;
    mesh.chain.rpc.call = () => Promise.reject(new ChainForbiddenError('check rpcallowip'));
    mesh.chain.mine(1);
    await later();
    mesh.chain.rpc.call = call;
    await mesh.everybodySees();
    await deposit(900_000n);
    await mesh.runFor(3_600_000);
    expect((await onchain()).unconfirmedSat).toBe(900_000n);
  });
});
