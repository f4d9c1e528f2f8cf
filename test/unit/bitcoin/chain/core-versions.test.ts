/** The mocks of Bitcoin Core 31 and 32 follow Core's source and release notes. */
import { describe, expect, it } from 'vitest';
import { hasPrivateBroadcast } from '../../../../src/bitcoin/chain/broadcast-watch.ts';
import { ChainForbiddenError, ChainRpcError, ChainUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import { causeOf } from '../../../../src/bitcoin/chain/package-refusal.ts';
import { RpcChain } from '../../../../src/bitcoin/chain/rpc-chain.ts';
import { TestChain, output, spend } from '../../../harness/chain/fixtures.ts';

/** The embedded chain responds to each call for which `answers` has no response or error. */
function core(answers: Record<string, unknown>) {
  const backend = TestChain.funded(1, { mempool: 'cluster' });
  const sent = new Map<string, readonly unknown[]>();
  async function call(method: string, params: readonly unknown[] = []): Promise<unknown> {
    sent.set(method, params);
    if (answers[method] instanceof Error) throw answers[method];
    return answers[method] ?? backend.call(method, ...params);
  }
  return { backend, sent, rpc: { call }, chain: new RpcChain({ rpc: { call }, clock: backend.clock }) };
}

it('sends each version only the options that it knows, also after an upgrade or an outage', async () => {
  const answers: Record<string, unknown> = { getnetworkinfo: new ChainUnavailableError('away') };
  const { backend, chain, sent } = core(answers);
  await expect(chain.feeratePerKw(6)).rejects.toThrow('away');
  const options = [];
  for (const version of [300_200, 310_000, 320_000]) {
    answers.getnetworkinfo = { version };
    await chain.mempoolSpends([{ txid: '07'.repeat(32), outputIndex: 0 }]);
    sent.delete('getnetworkinfo');
    await chain.feeratePerKw(6);
    expect(sent.has('getnetworkinfo')).toBe(false);
    options.push(['gettxspendingprevout', 'estimatesmartfee'].flatMap((method) => sent.get(method)!.slice(1)));
    await backend.clock.advance(60_000);
  }
  const mempoolOnly = { mempool_only: true };
  expect(options).toEqual([[], [mempoolOnly], [mempoolOnly, 'economical', { fee_rate_estimator: 'block_policy' }]]);
});

describe('a broadcast on Core 31', () => {
  it.each([
    ['-privatebroadcast skips the mempool', { sendrawtransaction: 'queued' }],
    ['-privatebroadcast has no Tor', { sendrawtransaction: new ChainRpcError(-1, '-privatebroadcast is enabled') }],
    ['submitpackage is forbidden', { submitpackage: new ChainForbiddenError('rpcwhitelist') }],
  ])('reaches the mempool, or gives its verdict, if %s', async (_, answers) => {
    const { backend, chain } = core({ getnetworkinfo: { version: 310_000 }, ...answers });
    const coin = backend.fund();
    const parent = spend([coin]);
    for (const each of [parent, parent, spend([output(parent, 0, backend.miner)])]) await chain.broadcast(each);
    expect(backend.chain.mempool.size).toBe(2);
    await expect(chain.broadcast(spend([coin], { feeSat: 1_500n }))).rejects.toThrow('insufficient fee');
  });

  it("succeeds for a confirmed transaction whose outputs are not in bitcoind's cache", async () => {
    const answers: Record<string, unknown> = { getrawtransaction: new ChainRpcError(-5, 'no txindex') };
    const { backend, chain } = core(answers);
    const transaction = spend([backend.fund()]);
    const txid = backend.send(transaction);
    backend.mine();
    const results = { [txid]: { txid, error: 'bad-txns-inputs-missingorspent' } };
    answers.submitpackage = { package_msg: 'transaction failed', 'tx-results': results };
    await expect(chain.broadcast(transaction)).resolves.toBeUndefined();
  });
});

it('detects -privatebroadcast on Core 32 only, since Core 31 responds even without it', async () => {
  const [on, off] = [core({ getprivatebroadcastinfo: { transactions: [] } }).rpc, core({}).rpc];
  const found = [hasPrivateBroadcast(on, 320_000), hasPrivateBroadcast(off, 320_000), hasPrivateBroadcast(on, 310_000)];
  expect(await Promise.all(found)).toEqual([true, false, false]);
});

const [LOW, ORPHAN, FAILED] = ['min relay fee not met', 'bad-txns-inputs-missingorspent', 'transaction failed'];

it.each([
  ['too-large-cluster', LOW, ORPHAN, 'child', 'too-large-cluster'],
  ['TRUC-violation', 'insufficient fee', ORPHAN, 'child', 'TRUC-violation'],
  ['unspent-dust', LOW, 'missing-ephemeral-spends', 'child', 'missing-ephemeral-spends'],
  [FAILED, LOW, 'non-final', 'child', 'non-final'],
  [FAILED, LOW, 'mempool min fee not met', 'parent', LOW],
  [FAILED, LOW, ORPHAN, 'parent', LOW],
  [FAILED, ORPHAN, ORPHAN, 'parent', ORPHAN],
  ['package RBF failed', LOW, ORPHAN, 'parent', 'package RBF failed'],
])('blames a package with "%s", "%s" and "%s" on the %s, for "%s"', (message, parent, child, txid, reason) => {
  expect(causeOf(message, [{ txid: 'parent', reason: parent }], { txid: 'child', reason: child })).toEqual({
    txid,
    reason,
  });
});
