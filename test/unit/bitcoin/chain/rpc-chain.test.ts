import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { btcToSat, satToBtc } from '../../../../src/bitcoin/chain/amounts.ts';
import type { ChainRpc } from '../../../../src/bitcoin/chain/chain.ts';
import {
  BroadcastRejectedError,
  ChainAnswerError,
  ChainRpcError,
  ChainUnavailableError,
  FeeEstimateUnavailableError,
} from '../../../../src/bitcoin/chain/errors.ts';
import { RpcChain, type RpcChainOptions } from '../../../../src/bitcoin/chain/rpc-chain.ts';
import { systemClock } from '../../../../src/common/runtime/clock.ts';
import { embeddedRpc } from '../../../../src/devnet/regtest/in-process.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { chainCompliance } from '../../../compliance/chain.ts';
import { Key, TestChain, output, spend } from '../../../harness/chain/fixtures.ts';

function over(chain: TestChain): RpcChain {
  return new RpcChain({ rpc: embeddedRpc(chain.chain), clock: chain.clock });
}

/** A chain whose backend answers what it is told to. */
function answering(answers: Record<string, unknown>, options: Partial<RpcChainOptions> = {}): RpcChain {
  const rpc: ChainRpc = {
    async call(method) {
      const answer = answers[method];
      if (answer instanceof Error) throw answer;
      return answer;
    },
  };
  return new RpcChain({ rpc, clock: new VirtualClock(), ...options });
}

function someTransaction() {
  return spend([{ txid: 'ab'.repeat(32), index: 0, amountSat: 10_000n, key: new Key(1) }]);
}

describe('amounts', () => {
  it('are exact after a round trip through JSON', async () => {
    await fc.assert(
      fc.property(fc.bigInt({ min: 0n, max: 2_100_000_000_000_000n }), (amountSat) => {
        expect(btcToSat(JSON.parse(JSON.stringify(satToBtc(amountSat))) as number)).toBe(amountSat);
      }),
      { numRuns: 2_000 },
    );
    expect(btcToSat(-0.5)).toBe(-50_000_000n);
    expect(satToBtc(-1n)).toBe(-1e-8);
    for (const wrong of [NaN, Infinity, 1e-9, 0.123456789, 1e15]) {
      expect(btcToSat(wrong), String(wrong)).toBe(undefined);
    }
  });
});

describe('the chain over a backend', () => {
  chainCompliance(() => {
    const node = embeddedRpc(new TestChain().chain);
    return { node, chain: new RpcChain({ rpc: node, clock: systemClock, pollIntervalMs: 5 }) };
  });

  it('takes a confirmed transaction for a success even if all its outputs are spent', async () => {
    const chain = TestChain.funded();
    const transaction = spend([chain.fund()]);
    chain.send(transaction);
    chain.send(spend([output(transaction, 0, chain.miner)]));
    chain.mine();
    await over(chain).broadcast(transaction);
  });

  it('submits a parent together with the child that pays for it', async () => {
    const chain = TestChain.funded(8, { maxMempoolBytes: 12_000 });
    const node = over(chain);
    const filler = { script: new Key(9).script, value: 1_000n };
    const bulky = (feeSat: bigint) =>
      spend([chain.fund()], { feeSat, outputs: Array.from({ length: 100 }, () => filler) });
    for (const feeSat of [20_000n, 20_001n, 20_002n, 20_003n]) chain.send(bulky(feeSat));
    const parent = bulky(4_000n);
    const child = spend([output(parent, 100, chain.miner)], { feeSat: 60_000n });
    await expect(node.broadcast(parent)).rejects.toBeInstanceOf(BroadcastRejectedError);
    await node.submitPackage([parent, child]);
    expect(chain.mempool).toEqual(expect.arrayContaining([parent.getId(), child.getId()]));
  });

  it('gives the reason of the whole package where none of its transactions was judged', async () => {
    const [parent, child] = [
      someTransaction(),
      spend([{ txid: 'cd'.repeat(32), index: 0, amountSat: 10_000n, key: new Key(1) }]),
    ];
    const answer = (message: string, ...errors: string[]) => ({
      package_msg: message,
      'tx-results': Object.fromEntries(
        [parent, child].map((transaction, i) => [
          Buffer.from(transaction.getHash(true)).toString('hex'),
          { txid: transaction.getId(), error: errors[i] },
        ]),
      ),
    });
    const submitted = (submitpackage: unknown) => answering({ submitpackage }).submitPackage([parent, child]);
    await expect(
      submitted(answer('package-mempool-limits', 'package-not-validated', 'package-not-validated')),
    ).rejects.toMatchObject({
      txid: parent.getId(),
      reason: 'package-mempool-limits',
    });
    await expect(
      submitted(answer('transaction failed', 'package-not-validated', 'min relay fee not met, 0 < 110')),
    ).rejects.toMatchObject({
      txid: child.getId(),
      reason: 'min relay fee not met, 0 < 110',
    });
  });

  it('reports an unreachable backend', async () => {
    const away = new ChainUnavailableError('away');
    const node = answering({ sendrawtransaction: away, getblockchaininfo: away });
    await expect(node.broadcast(someTransaction())).rejects.toBeInstanceOf(ChainUnavailableError);
    await expect(node.tip()).rejects.toBeInstanceOf(ChainUnavailableError);
  });

  it.each(['txn-already-in-mempool', 'txn-already-known, because'])('takes -26 %s for a success', async (message) => {
    const node = answering({ sendrawtransaction: new ChainRpcError(-26, message) });
    await node.broadcast(someTransaction());
  });

  it('turns BTC per kvB into satoshi per kw, within bounds', async () => {
    const rate = (feerate: number | undefined, mempoolminfee = 0.00001, options: Partial<RpcChainOptions> = {}) =>
      answering(
        {
          estimatesmartfee: { feerate, blocks: 6 },
          getmempoolinfo: { mempoolminfee },
          getblockchaininfo: { chain: 'main', blocks: 1, bestblockhash: 'ab'.repeat(32) },
        },
        options,
      ).feeratePerKw(6);
    expect(await rate(0.0001)).toBe(2_500);
    expect(await rate(0.00010001)).toBe(2_501);
    expect(await rate(0.00001)).toBe(253);
    expect(await rate(0.00002, 0.0003)).toBe(7_500);
    expect(await rate(1.5)).toBe(250_000);
    expect(await rate(1.5, 0.00001, { maxFeeratePerKw: 10_000 })).toBe(10_000);
    expect(await rate(1.5, 0.00001, { maxFeeratePerKw: 100 })).toBe(253);
    await expect(rate(undefined)).rejects.toBeInstanceOf(FeeEstimateUnavailableError);
    expect(await rate(undefined, 0.00001, { fallbackFeeratePerKw: 5_000 })).toBe(5_000);
    await expect(rate(0.000000001)).rejects.toBeInstanceOf(ChainAnswerError);
  });

  it('rejects malformed answers', async () => {
    const bad: [string, unknown, (node: RpcChain) => Promise<unknown>][] = [
      ['getblockchaininfo', 'regtest', (node) => node.network()],
      ['getblockchaininfo', { chain: 'regtest', blocks: -1, bestblockhash: 'ab'.repeat(32) }, (node) => node.tip()],
      ['getblockchaininfo', { chain: 'regtest', blocks: 1, bestblockhash: 'AB' }, (node) => node.tip()],
      ['getblockhash', 5, (node) => node.outputAt(1, 1, 1)],
      ['estimatesmartfee', null, (node) => node.feeratePerKw(1)],
    ];
    for (const [method, answer, ask] of bad) {
      await expect(ask(answering({ [method]: answer })), method).rejects.toBeInstanceOf(ChainAnswerError);
    }
    const outputs: unknown[] = [
      { confirmations: 1, value: 0.1, scriptPubKey: { hex: 'zz' } },
      { confirmations: -1, value: 0.1, scriptPubKey: { hex: '00' } },
      { confirmations: 1, value: -0.1, scriptPubKey: { hex: '00' } },
      { confirmations: 1, value: '0.1', scriptPubKey: { hex: '00' } },
      { confirmations: 1, value: 0.1 },
    ];
    for (const gettxout of outputs) {
      const node = answering({ getblockhash: 'ab'.repeat(32), getblock: { tx: ['cd'.repeat(32)] }, gettxout });
      await expect(node.outputAt(1, 0, 0), JSON.stringify(gettxout)).rejects.toBeInstanceOf(ChainAnswerError);
    }
  });
});
