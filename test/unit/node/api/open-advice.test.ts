import { expect, it, onTestFinished } from 'vitest';
import type { ApiError } from '../../../../src/api/errors.ts';
import { ungrouped } from '../../../../src/common/amounts.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../../../src/node/node-api.ts';

/** Alice has four UTXOs of `coinSat`. */
async function setUp(coinSat: bigint) {
  const mesh = await Mesh.create({ seed: 'open advice', nodes: ['alice', 'bob'], coinSat, isStrict: false });
  onTestFinished(() => mesh.end());
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await mesh.outcome(mesh.connect(alice, bob));
  /** Returns the error, if there is one. */
  const open = (amountSat: bigint): Promise<ApiError | undefined> =>
    mesh.outcome(
      nodeApi(alice.node)
        .open({ nodeId: bob.nodeId, amountSat, feeratePerKw: 2_000 })
        .then(
          () => undefined,
          (error: ApiError) => error,
        ),
    );
  return { mesh, alice, bob, open };
}

const figureIn = (error: ApiError | undefined, before: string): bigint =>
  BigInt(new RegExp(`${before} (\\d+) sat`).exec(ungrouped(error?.hint ?? ''))?.[1] ?? -1);

it('names the largest channel that the wallet can fund beside its fee reserve', async () => {
  const { open } = await setUp(100_000n);
  const error = await open(1_000_000n);
  expect(error?.code).toBe('open_failed');
  const largestSat = figureIn(error, 'open at most');
  expect(await open(largestSat + 500n)).toBeDefined();
  expect(await open(largestSat)).toBeUndefined();
});

it.each([1_000n, 8_000n, 100_000n])('names a deposit that is enough for UTXOs of %i sat', async (coinSat) => {
  const { mesh, alice, open } = await setUp(coinSat);
  const error = await open(1_000_000n);
  expect(error?.hint?.includes('open at most')).toBe(coinSat === 100_000n);
  mesh.chain.fund([{ script: alice.node.wallet.newAddress().script, amountSat: figureIn(error, 'deposit') }]);
  await mesh.everybodySees();
  expect(await open(1_000_000n)).toBeUndefined();
});

it('does not blame the wallet for a channel that is too small', async () => {
  const { open } = await setUp(100_000n);
  const error = await open(5_000n);
  expect([error?.message, error?.hint]).toEqual([expect.stringContaining('funding of 20000 to'), undefined]);
});

it('says why the peer could not be reached', async () => {
  const { mesh, alice, bob, open } = await setUp(100_000n);
  mesh.cut(alice, bob);
  await mesh.runFor(1_000);
  const reason = await mesh.outcome(mesh.connect(alice, bob).then(String, ({ message }: Error) => message));
  expect(await open(100_000n)).toMatchObject({
    code: 'open_peer_offline',
    message: `${bob.nodeId} is not connected: ${reason}`,
  });
  await mesh.outcome(alice.node.peers.keepApart(bob.nodeId));
  expect(await open(100_000n)).toMatchObject({
    message: expect.stringContaining('you have disconnected it'),
    hint: `connect first: \`runnel connect ${bob.nodeId}\``,
  });
});
