import { describe, expect, it } from 'vitest';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import { walletApi } from '../../../../src/api/answers/wallet-api.ts';
import { EventHub } from '../../../../src/api/events.ts';
import { BroadcastRejectedError, ChainUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import { RpcChain } from '../../../../src/bitcoin/chain/rpc-chain.ts';
import { embeddedRpc } from '../../../../src/devnet/regtest/in-process.ts';
import { someParts } from '../../../harness/api/some-parts.ts';
import { Key } from '../../../harness/chain/fixtures.ts';
import { render } from '../../../harness/cli/render.ts';
import { silentLog } from '../../../harness/node/node-parts.ts';
import { WalletChain } from '../../../harness/wallet/chain.ts';

const payee = new Key(50);

/** The wallet's part of a node without channels. `fate.broadcast` is what the chain does instead of taking it. */
async function setUp(options: { readonly reserveSat?: () => bigint } = {}) {
  const rig = new WalletChain(options);
  rig.deposit(100_000n);
  const { clock, chain: embedded } = rig.chain;
  const chain = new RpcChain({ rpc: embeddedRpc(embedded), clock });
  const fate: { broadcast: Error | undefined } = { broadcast: undefined };
  const broadcast: typeof chain.broadcast = async (transaction) => {
    if (fate.broadcast !== undefined) throw fate.broadcast;
    await chain.broadcast(transaction);
  };
  const feeratePerKw = async (): Promise<number> => 2_000;
  const node = someParts({
    wallet: rig.wallet,
    height: 0,
    unverifiedChannels: { stateOf: () => 'trusted' },
    channels: { all: () => [].values(), where: () => [], get: () => undefined, isFrozen: () => false },
    channelStore: { indexes: () => [], load: () => undefined, journal: () => [], journalHead: () => undefined },
    gossip: { store: { alias: () => undefined } },
    sweeper: { raiseFee: async () => undefined, status: () => undefined, isPostponed: () => false },
    funding: { broadcast },
    peers: { isUp: () => false, features: () => new Uint8Array() },
    depositWatch: { seesMempool: true },
    reserve: { maxUnbackedSat: 250_000n, parts: () => ({ openSat: 0n, closedSat: 0n, htlcsSat: 0n }) },
    risk: { totalSat: () => 0n, report: () => expect.unreachable() },
    splicer: { splice: () => Promise.reject(new Error('the wallet has no channel to splice')) },
    options: {
      chain: { floorFeeratePerKw: async () => 253, feeratePerKw },
      channelPolicy: defaultPolicy,
      clock,
      events: new EventHub(),
      logger: silentLog,
    },
    dispatcher: { inTurn: () => Promise.reject(new Error('the wallet needs no turn')) },
  });
  return { rig, api: walletApi(node), fate };
}

describe("the wallet's API", () => {
  it('raises the fee of a withdrawal, which is replaced', async () => {
    const { rig, api } = await setUp();
    const sent = await api.withdraw({ address: payee.address, amountSat: 30_000n, feeratePerKw: 253 });
    expect(sent).not.toHaveProperty('warning');
    const bumped = await api.bumpfee({ txid: sent.txid });
    expect(bumped).toMatchObject({ kind: 'replacement', bumpedTxid: sent.txid });
    expect(rig.chain.mempool).toEqual([bumped.txid]);
    expect(bumped.feeSat).toBeGreaterThan(sent.feeSat);
    expect(render('bumpfee', bumped)).toContain(`replaces  ${sent.txid}`);
    await expect(api.bumpfee({ txid: bumped.txid, feeratePerKw: 300 })).rejects.toMatchObject({ code: 'fee_too_low' });
  });

  it('merges coins, raises the fee of that, and undoes a merge that the chain refuses', async () => {
    const { rig, api, fate } = await setUp();
    rig.deposit(5_000n, 6_000n, 7_000n);
    fate.broadcast = new BroadcastRejectedError('00', 'min relay fee not met');
    await expect(api.consolidate({})).rejects.toThrow('min relay fee');
    expect(rig.wallet.balance()).toMatchObject({ confirmedSat: 118_000n, reservedSat: 0n });
    fate.broadcast = undefined;
    const merged = await api.consolidate({ belowSat: 100_000n, feeratePerKw: 253 });
    expect(merged).toMatchObject({ numMerged: 3, numLeft: 0, amountSat: 18_000n - merged.feeSat });
    const bumped = await api.bumpfee({ txid: merged.txid });
    expect(rig.chain.mempool).toEqual([bumped.txid]);
    rig.mine();
    expect(rig.wallet.listUnspent().map(({ amountSat }) => amountSat)).toEqual([100_000n, 18_000n - bumped.feeSat]);
  });

  it('keeps the label of a withdrawal when its fee is raised', async () => {
    const { rig, api } = await setUp();
    const { history } = rig.wallet;
    const { txid } = await api.withdraw({
      address: payee.address,
      amountSat: 30_000n,
      feeratePerKw: 253,
      label: 'rent',
    });
    const bumped = await api.bumpfee({ txid });
    const labels = () => history.page({ limit: 10, offset: 0 }).movements.map((each) => [each.txid, each.label]);
    expect(labels()).toContainEqual([bumped.txid, 'rent']);
    expect(history.setLabel(bumped.txid, undefined)).toBe(true);
    expect(labels()).toContainEqual([bumped.txid, undefined]);
    expect(history.setLabel('00'.repeat(32), 'rent')).toBe(false);
  });

  it('undoes a transaction that the chain refuses', async () => {
    const { rig, api, fate } = await setUp();
    fate.broadcast = new BroadcastRejectedError('00', 'min relay fee not met');
    await expect(api.withdraw({ address: payee.address, amountSat: 30_000n })).rejects.toThrow('min relay fee');
    expect(rig.wallet.balance()).toMatchObject({ confirmedSat: 100_000n, reservedSat: 0n });
    fate.broadcast = undefined;
    const { txid } = await api.withdraw({ address: payee.address, all: true, feeratePerKw: 253 });
    fate.broadcast = new BroadcastRejectedError('00', 'insufficient fee');
    await expect(api.bumpfee({ txid })).rejects.toThrow('insufficient fee');
    expect(rig.wallet.unconfirmedTransactions().map((each) => each.getId())).toEqual([txid]);
  });

  it('keeps what a chain may have taken that did not answer', async () => {
    const { rig, api, fate } = await setUp();
    fate.broadcast = new ChainUnavailableError('the chain is away');
    const sent = await api.withdraw({ address: payee.address, amountSat: 30_000n });
    expect(sent.warning).toContain('rebroadcast');
    expect(render('withdraw', sent)).toContain(sent.warning);
    expect(rig.wallet.unconfirmedTransactions().map((each) => each.getId())).toEqual([sent.txid]);
    expect(rig.wallet.balance().confirmedSat).toBe(0n);
  });

  it('tells apart what is immature, and warns of a short fee reserve', async () => {
    const { rig, api } = await setUp({ reserveSat: () => 150_000n });
    rig.chain.call('generatetoaddress', 1, (await api.newaddress({})).address);
    rig.mine();
    const balance = await api.balance({});
    expect(balance.onchain).toEqual({
      confirmedSat: 100_000n,
      unconfirmedSat: 0n,
      immatureSat: 5_000_000_000n,
      reservedSat: 0n,
      reservedForFeesSat: 150_000n,
      warning: 'the wallet has 100\u202f000 sat of the 150\u202f000 sat that it needs for fees when channels close',
    });
    expect(render('balance', balance)).toContain(
      'the wallet has 100\u202f000 sat of the 150\u202f000 sat that it needs for fees when channels close. Deposit more',
    );
    await expect(api.withdraw({ address: payee.address, amountSat: 1_000n })).rejects.toMatchObject({
      code: 'fee_reserve',
    });
  });
});
