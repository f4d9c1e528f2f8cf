import { expect, it, onTestFinished, vi } from 'vitest';
import { HttpChainRpc } from '../../src/adapters/bitcoind/rpc.ts';
import { exitStatus } from '../../src/cli/exit.ts';
import { bitcoindLookup } from '../../src/features/audit/commands/bitcoind-lookup.ts';

it('--bitcoind gives no answer about the best chain during the initial block download', async () => {
  const replies: Record<string, unknown> = {
    getblockchaininfo: {
      chain: 'main',
      blocks: 400_000,
      headers: 980_000,
      bestblockhash: '00'.repeat(32),
      initialblockdownload: true,
    },
    getnetworkinfo: { version: 1 },
  };
  const call = vi.spyOn(HttpChainRpc.prototype, 'call').mockImplementation(async (method) => replies[method]);
  onTestFinished(() => call.mockRestore());
  // With this tip, every honest transaction is "not in the best chain", and the exit status is 1.
  await expect(bitcoindLookup('me:password@127.0.0.1:1', undefined, {}).status()).rejects.toMatchObject({
    status: exitStatus.unreachable,
  });
});
