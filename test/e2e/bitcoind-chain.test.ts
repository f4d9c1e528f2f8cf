/** The chain client, piece by piece, on a real bitcoind. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { zmqBlockNotices } from '../../src/adapters/bitcoind/block-notices.ts';
import { HttpChainRpc } from '../../src/adapters/bitcoind/rpc.ts';
import { requireBackend } from '../../src/bitcoin/chain/backend.ts';
import {
  ChainBehindError,
  ChainRpcError,
  ChainStartingError,
  ChainUnavailableError,
} from '../../src/bitcoin/chain/errors.ts';
import { RpcChain, type RpcChainOptions } from '../../src/bitcoin/chain/rpc-chain.ts';
import { systemClock } from '../../src/common/runtime/clock.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import { chainLookupOf } from '../../src/features/audit/commands/chain-option.ts';
import { chainCompliance, follow } from '../compliance/chain.ts';
import { Bitcoind, bitcoind } from '../harness/chain/bitcoind.ts';
import { Key } from '../harness/chain/fixtures.ts';

const TIMEOUT_MS = 60_000;

describe.skipIf(bitcoind === undefined)('on a real bitcoind', () => {
  let daemon: Bitcoind;
  const chain = (options: Partial<RpcChainOptions> = {}): RpcChain =>
    new RpcChain({ rpc: daemon.rpc, clock: systemClock, pollIntervalMs: 20, ...options });

  beforeAll(async () => {
    daemon = await Bitcoind.start({ zmq: true });
    await daemon.mine(101);
  });
  afterAll(() => daemon?.stop());

  chainCompliance(() => ({ chain: chain(), node: daemon.rpc }));

  it('a follower is woken by notices where there are any, and polls where they cease', async () => {
    const notices: (string | undefined)[] = [];
    const noticing = chain({
      // Longer than the test: only a notice brings a block.
      pollIntervalMs: 10 * TIMEOUT_MS,
      notices: zmqBlockNotices({
        rpc: daemon.rpc,
        rpcHost: '127.0.0.1',
        clock: systemClock,
        onChange: (problem) => notices.push(problem),
      }),
    });
    const follower = follow(noticing, await daemon.tip());
    await waitUntil('it listens', TIMEOUT_MS, () => (notices.length === 0 ? 'not yet' : undefined));
    expect(notices).toEqual([undefined]);
    const { height } = await daemon.tip();
    for (let i = 1; i <= 3; i++) {
      const [hash] = await daemon.mine();
      await follower.tells(`+${height + i} ${hash}`);
    }
    // The new start listens on the same port; the follower finds it by itself.
    await daemon.restart();
    await waitUntil('it listens again', TIMEOUT_MS, () =>
      notices.at(-1) === undefined && notices.length > 2 ? undefined : `${notices}`,
    );
    expect(notices[1]).toMatch(/closed the connection/);
    const [hash] = await daemon.mine();
    await follower.tells(`+${height + 4} ${hash}`);
  });

  it('a follower goes on through a reorg, a restart, and a crash that takes blocks with it', async () => {
    const problems: (Error | undefined)[] = [];
    const follower = follow(chain({ onAvailability: (problem) => problems.push(problem) }), await daemon.tip());
    const { height } = await daemon.tip();
    const [a, b] = await daemon.mine(2);
    await follower.tells(`+${height + 1} ${a}`, `+${height + 2} ${b}`);
    await daemon.rpc.call('invalidateblock', [a]);
    await follower.tells(`-${height + 2} ${b}`, `-${height + 1} ${a}`);
    const [c, d] = await daemon.mine(2, new Key(1).address);
    await follower.tells(`+${height + 1} ${c}`, `+${height + 2} ${d}`);
    await daemon.halt();
    await waitUntil('it is away', TIMEOUT_MS, () => (problems.length === 0 ? 'not yet' : undefined));
    expect(problems[0]).toBeInstanceOf(ChainUnavailableError);
    await daemon.restart();
    const lost = await daemon.mine(3);
    await follower.tells(...lost.map((hash, i) => `+${height + 3 + i} ${hash}`));
    const blocks = await Promise.all(lost.map((hash) => daemon.rpc.call('getblock', [hash, 0])));

    await daemon.kill();
    await daemon.restart();
    // A bitcoind writes what it knows of blocks now and then only, and has its peers send again what it has lost.
    expect((await daemon.tip()).height).toBe(height + 2);
    await waitUntil('the follower waits', TIMEOUT_MS, () =>
      problems.some((problem) => problem instanceof ChainBehindError) ? undefined : `${problems}`,
    );
    for (const block of blocks) await daemon.rpc.call('submitblock', [block]);
    const [e] = await daemon.mine();
    await follower.tells(`+${height + 6} ${e}`);
    await waitUntil('it says that all is well', TIMEOUT_MS, () => problems.at(-1)?.message);
  });

  it('a follower waits while bitcoind reindexes, and takes nothing back for it', async () => {
    await daemon.mine(20);
    const before = await daemon.tip();
    const follower = follow(chain(), before);
    await daemon.restart('-reindex');
    await waitUntil('the index is whole', TIMEOUT_MS, async () => {
      const { height } = await daemon.tip();
      return height === before.height ? undefined : String(height);
    });
    const [hash] = await daemon.mine();
    await follower.tells(`+${before.height + 1} ${hash}`);
  });

  it('takes a password as well as the cookie, and says what is wrong with either', async () => {
    await daemon.halt();
    // Where a password is configured, there is no cookie.
    daemon.launch('-rpcuser=alice', '-rpcpassword=secret with blanks');
    const as = (credentials: { user: string; password: string } | { cookieFile: string }): Promise<unknown> => {
      const rpc = new HttpChainRpc({ host: '127.0.0.1', port: daemon.port, credentials });
      return rpc.call('getblockcount').finally(() => rpc.close());
    };
    try {
      await waitUntil('it answers', TIMEOUT_MS, () =>
        as({ user: 'alice', password: 'secret with blanks' }).then(
          () => undefined,
          (error: Error) => error.message,
        ),
      );
      await expect(as({ user: 'alice', password: 'wrong' })).rejects.toThrow(/user and password/);
    } finally {
      await daemon.restart();
    }
  });

  it('calls beyond the size of bitcoind’s queue succeed or fail as unavailable, and later calls work', async () => {
    await daemon.restart('-rpcworkqueue=1', '-rpcthreads=1');
    try {
      const settled = await Promise.allSettled(Array.from({ length: 60 }, () => daemon.rpc.call('getblockchaininfo')));
      for (const each of settled) {
        if (each.status === 'rejected') expect(each.reason).toBeInstanceOf(ChainUnavailableError);
      }
      expect(await daemon.rpc.call('getblockcount')).toBeGreaterThan(100);
    } finally {
      await daemon.restart();
    }
  });

  it('the client waits while bitcoind starts', async () => {
    await daemon.halt();
    daemon.launch('-checklevel=4', '-checkblocks=0');
    const seen: unknown[] = [];
    await waitUntil('it answers', TIMEOUT_MS, async () => {
      try {
        await daemon.rpc.call('getblockcount');
        return undefined;
      } catch (error) {
        seen.push(error);
        return String(error);
      }
    });
    expect(seen.every((error) => error instanceof ChainUnavailableError)).toBe(true);
    // The state in between is short on a small chain, but it is the very one that is answered with -28.
    for (const error of seen)
      if (error instanceof ChainStartingError) expect(error.message).toMatch(/still starting: /);
    await requireBackend({ rpc: daemon.rpc, clock: systemClock, network: 'regtest', onWaiting: () => {} });
  });

  it('an audit finds a transaction without an index, and is told of a pruned block', async () => {
    const pruning = await Bitcoind.start({ args: ['-prune=1', '-fastprune'] });
    onTestFinished(() => pruning.stop());
    await pruning.mine(600);
    const { hash } = await pruning.tip();
    const { tx } = (await pruning.rpc.call('getblock', [hash, 2])) as { tx: [{ txid: string; hex: string }] };
    const [{ txid, hex }] = tx;
    await expect(pruning.rpc.call('getrawtransaction', [txid])).rejects.toThrow('-txindex');
    await pruning.rpc.call('pruneblockchain', [300]);
    const lookup = (await chainLookupOf({
      options: { bitcoind: `127.0.0.1:${pruning.port}`, bitcoindCookieFile: pruning.cookieFile },
      findNode: () => Promise.reject(new Error('no node is needed')),
      surroundings: { environment: {}, out: () => {}, err: () => {} },
    }))!;
    expect(await lookup.status()).toEqual({ network: 'regtest', tipHeight: 600 });
    const block = await lookup.block(600, [txid]);
    expect([block.hash, block.transactions.map((each) => each.toHex())]).toEqual([hash, [hex]]);
    expect([await lookup.isUnspent(txid, 0), await lookup.isUnspent(txid, 9)]).toEqual([true, false]);
    await expect(lookup.block(5, [txid])).rejects.toMatchObject({ status: 3, message: 'bitcoind has pruned block 5' });
  });

  it('errors carry bitcoind’s codes', async () => {
    await expect(daemon.rpc.call('getblock', ['ab'.repeat(32)])).rejects.toMatchObject({ rpcCode: -5 });
    await expect(daemon.rpc.call('nonsense')).rejects.toMatchObject({ rpcCode: -32_601 });
    await expect(daemon.rpc.call('getblockhash', [1e6])).rejects.toBeInstanceOf(ChainRpcError);
  });
});
