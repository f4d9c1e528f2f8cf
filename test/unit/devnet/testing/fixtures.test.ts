/** The fixture for vitest, used as an app uses it. test/e2e/package.test.ts has tests that fail, in all runners. */
// @module-tag long
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MeshPool } from '../../../../src/devnet/testing/fixtures/mesh-pool.ts';
import { reportText } from '../../../../src/devnet/testing/fixtures/report.ts';
import { meshTest, type FixtureMesh } from '../../../../src/devnet/testing/fixtures/vitest.ts';
import type { MeshOptions } from '../../../../src/devnet/testing/testing.ts';

const channels = [['alice', 'bob']] as const;
const test = meshTest({ channels });

async function paysOnce(mesh: FixtureMesh<'alice' | 'bob'>): Promise<void> {
  const { invoice = '' } = await mesh.bob.invoice({ amountMsat: 7_000n, label: 'the only one' });
  expect(await mesh.alice.pay({ invoice })).toMatchObject({ status: 'succeeded' });
  expect(await mesh.alice.payments()).toMatchObject({ total: 1 });
}

describe('the mesh of a test', () => {
  const urls = new Set<string>();

  test.for([1, 2])('is the same one, whatever the last test left of it (%i)', async (_, { mesh }) => {
    expect(urls.add(mesh.bob.url).size).toBe(1);
    await paysOnce(mesh);
    await mesh.kill('bob');
  });

  let tries = 0;
  test('goes back before a retry', { retry: 1 }, async ({ mesh }) => {
    vi.spyOn(console, 'error').mockImplementationOnce(() => {});
    await paysOnce(mesh);
    expect(++tries).toBe(2);
  });

  test('runs on while the test fakes the timers', async ({ mesh }) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    await paysOnce(mesh);
    await mesh.restart('bob');
    await mesh.settle();
    expect(await mesh.bob.channels()).toMatchObject({ channels: [{ localMsat: 500_007_000n, connection: 'online' }] });
  });
});

describe.concurrent('tests that run at the same time', () => {
  test.for([1, 2])('have a mesh each (%i)', async (_, { mesh }) => paysOnce(mesh));
});

describe('a pool', () => {
  const poolOf = <const Options extends MeshOptions>(options: Options) => {
    const pool = MeshPool.of(options);
    onTestFinished(() => pool.stop());
    return pool;
  };

  it('gives a test the same faults, whichever tests came before', async () => {
    const pool = poolOf({ channels, unreliable: { seed: 'order', percent: 50 } });
    const faultsOf = async (name: string): Promise<string[]> => {
      const { mesh, release } = await pool.lease(name);
      for (let call = 0; call < 8; call++) await mesh.alice.invoice().catch(() => {});
      await release();
      return mesh.story().match(/^unreliable: .*/gm) ?? [];
    };
    const [first, other, again] = [await faultsOf('a'), await faultsOf('b'), await faultsOf('a')];
    expect(again).toEqual(first);
    expect(other).not.toEqual(first);
  });

  it('reports the story of the test alone, the journals that grew, and the replay', async () => {
    vi.stubEnv('RUNNEL_UNRELIABLE', 'last night');
    onTestFinished(() => void vi.unstubAllEnvs());
    const pool = poolOf({ channels: channels, unreliable: { seed: 'report', faults: ['lostAnswer'], percent: 100 } });
    const { mesh, report } = await pool.lease('a test');
    await expect(mesh.alice.keysend({ nodeId: mesh.bob.nodeId, amountMsat: 1_000n })).rejects.toThrow('ended before');
    await mesh.kill('bob');
    const text = reportText(await report(['npx', 'vitest', '-t', "it's"]));
    expect(text).toContain('unreliable: alice carries out `keysend`, and the answer is lost');
    expect(text).not.toContain('funding_created');
    expect(text).toMatch(/alice's channel \d+x\d+x\d+ with bob is normal\n +\d+ \w+/);
    expect(text).toContain('bob does not answer');
    expect(text).toContain(`RUNNEL_UNRELIABLE='last night' npx vitest -t 'it'\\''s'`);
  });

  it('reports the whole story since a warp, and has a fixed seed if it is given none', async () => {
    const { mesh, report } = await poolOf({ channels, seed: undefined }).lease('a test');
    await mesh.warp('1 day');
    const story = mesh.story();
    expect((await report([])).story).toContain(story);
    expect(mesh.seed).toBe('test');
  });

  it('gives the next test a new mesh if a test has stopped its own', async () => {
    const pool = poolOf({ channels, seed: 'stopped' });
    const first = await pool.lease('stops');
    await first.mesh.stop();
    await first.release();
    await paysOnce((await pool.lease('next')).mesh);
  });

  it('names the nodes if `unreliable` has a wrong one', async () => {
    const pool = poolOf({ channels, unreliable: { seed: 'a', nodes: ['alcie'] } });
    await expect(pool.lease('a test')).rejects.toThrow(/alcie.*alice/);
  });
});
