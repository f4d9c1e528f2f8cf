// @module-tag long
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { MAX_FILE_BYTES, MAX_UNPACKED_BYTES } from '../../../../src/devnet/testing/mesh-file.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { journalHashes } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { startMesh, type TestMesh } from '../../../../src/devnet/testing/testing.ts';
import { isThorough } from '../../../harness/effort.ts';
import { hostedMesh, LINE, meshFor, PAIR, pay } from '../../../harness/mesh/test-meshes.ts';

/** Does things that leave payments under way and nodes down. */
async function live(mesh: TestMesh, random: Seeded, steps: number): Promise<void> {
  for (let step = 0; step < steps; step++) {
    const [payer, payee] = random.shuffled(mesh.nodes);
    if (payer === undefined || payee === undefined) throw new Error('expected two nodes');
    const amountMsat = BigInt(random.between(1_000, 9_000_000));
    if (random.chance(15)) await mesh.kill(payer);
    else if (random.chance(30)) await mesh.restart(payer);
    else void payer.keysend({ nodeId: payee.nodeId, amountMsat }).catch(() => {});
    await mesh.wait(random.between(0, 40));
  }
}

describe('a snapshot', () => {
  it.each(Array.from({ length: isThorough ? 12 : 2 }, (_, index) => `snapshot ${index}`))(
    'goes on after each revert as it did the first time: %s',
    async (seed) => {
      const { mesh, host } = await hostedMesh(seed, { channels: LINE });
      const random = new Seeded(seed);
      await live(mesh, random, random.between(1, 8));
      const here = await mesh.snapshot();
      const goOn = async (way: string): Promise<string[]> => {
        await live(mesh, random.fork(way), 6);
        await mesh.settle();
        expect(await pay(mesh.node('alice'), mesh.node('carol'), BigInt(1_000 * way.length))).toBe('succeeded');
        expect(await mesh.faults()).toEqual([]);
        return journalHashes(host.simulation);
      };
      const first = await goOn('this way');
      await mesh.revert(here);
      expect(await goOn('another way')).not.toEqual(first);
      await mesh.revert(here);
      expect(await goOn('this way')).toEqual(first);
    },
  );

  it('holds a held payment, a node that is down, and the mempool', async () => {
    const { mesh, host } = await hostedMesh('changed', { channels: LINE });
    const [alice, bob, carol] = [mesh.node('alice'), mesh.node('bob'), mesh.node('carol')];
    const { invoice, paymentHash } = await bob.holdinvoice({ amountMsat: 5_000n });
    const paying = alice.pay({ invoice }).catch(() => {});
    await alice.withdraw({ address: (await bob.newaddress()).address, amountSat: 50_000n });
    await mesh.kill(carol);
    const here = await mesh.snapshot();
    await paying;

    await bob.cancelinvoice({ paymentHash });
    await host.add({ name: 'dave' });
    const dave = mesh.node('dave');
    await mesh.settle();
    await mesh.kill(bob);
    await mesh.revert(here);

    expect(mesh.nodes).toEqual([alice, bob, carol]);
    for (const gone of [carol, dave]) await expect(gone.getinfo()).rejects.toMatchObject({ code: 'unreachable' });
    expect(host.simulation.chain.hasUnconfirmed).toBe(true);
    await bob.settleinvoice({ paymentHash });
    expect((await alice.payment({ paymentHash })).status).toBe('succeeded');
  });

  it('keeps the faults of its time, as a warp does', async () => {
    const { mesh, host } = await hostedMesh('faulty', { nodes: ['alice'] });
    const sound = await mesh.snapshot();
    host.simulation.world.problem('alice cannot go on');
    await mesh.snapshot();
    await mesh.warp('1 day');
    expect(await mesh.faults()).toEqual([expect.stringContaining('alice cannot go on')]);
    await mesh.revert(sound);
    expect(await mesh.faults()).toEqual([]);
  });

  it('is refused by another mesh, and its restore ends pending calls', async () => {
    const [one, other] = [await meshFor({ nodes: ['alice'] }), await meshFor({ nodes: ['alice'] })];
    const here = await one.snapshot();
    await expect(other.revert(here)).rejects.toMatchObject({ code: 'snapshot_unknown' });
    const [waited] = await Promise.allSettled([one.wait(1e10), one.revert(here)]);
    expect(waited).toMatchObject({ reason: { code: 'mesh_stopped' } });
  });
});

describe('a saved mesh', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-saved-'));
  const path = join(folder, 'meshes', 'shop.mesh');
  const FIRST_LINE = 'runnel-mesh 1\n';
  afterAll(() => rmSync(folder, { recursive: true }));
  beforeAll(async () => {
    const mesh = await startMesh({ seed: 'saved', channels: LINE });
    await pay(mesh.alice, mesh.carol);
    await mesh.wait(15_000);
    await mesh.save(path);
    await mesh.stop();
  });

  const refusalOf = (content: string | Uint8Array): Promise<unknown> => {
    writeFileSync(join(folder, 'other.mesh'), content);
    return startMesh({ from: join(folder, 'other.mesh') }).then(
      (mesh) => mesh.stop(),
      ({ code }) => code,
    );
  };
  const packed = (json: string | Uint8Array): Buffer => Buffer.concat([Buffer.from(FIRST_LINE), gzipSync(json)]);
  const edited = (from: string | RegExp, to: string): Buffer =>
    packed(gunzipSync(readFileSync(path).subarray(FIRST_LINE.length)).toString().replace(from, to));

  it('is small, and starts years later with its history', async () => {
    expect(statSync(path).size).toBeLessThan(200_000);
    const mesh = await meshFor({ from: path });
    expect(await pay(mesh.node('alice'), mesh.node('carol'))).toBe('succeeded');
    await mesh.wait(120_000);
    expect(await pay(mesh.node('carol'), mesh.node('alice'))).toBe('succeeded');
    expect((await mesh.node('alice').payments()).payments).toHaveLength(2);
    expect((await mesh.node('bob').getinfo()).alarms).toEqual([]);
  });

  it('of the first version starts, with its payment', async () => {
    const mesh = await meshFor({ from: 'test/released/version-1.mesh' });
    expect((await mesh.node('alice').payments()).payments).toMatchObject([{ amountMsat: 250_000n }]);
    expect(await pay(mesh.node('bob'), mesh.node('alice'))).toBe('succeeded');
    await mesh.settle();
    expect(await mesh.faults()).toEqual([]);
  });

  it('is refused if it is foreign, newer, damaged or too large', async () => {
    const good = readFileSync(path);
    await expect(startMesh({ from: join(folder, 'none.mesh') })).rejects.toMatchObject({
      code: 'mesh_file_unreadable',
    });
    await expect(startMesh({ from: folder })).rejects.toMatchObject({ code: 'mesh_file_unreadable' });
    expect(await refusalOf('')).toBe('mesh_file_foreign');
    expect(await refusalOf('nodes: [alice]\n')).toBe('mesh_file_foreign');
    expect(await refusalOf('runnel-mesh 2\n')).toBe('mesh_file_newer');
    expect(await refusalOf('runnel-mesh 1\r\n')).toBe('mesh_file_damaged');
    expect(await refusalOf(good.subarray(0, -9))).toBe('mesh_file_damaged');
    expect(await refusalOf(good.map((byte, at) => (at === 5_000 ? byte ^ 1 : byte)))).toBe('mesh_file_damaged');
    expect(await refusalOf(packed('{"seed":1}'))).toBe('mesh_file_damaged');
    expect(await refusalOf(edited(/"raw":\{"hex":"[0-9a-f]{200}/, '"raw":{"hex":"'))).toBe('mesh_file_damaged');
    expect(await refusalOf(edited('"name":"channels"', '"name":"no_such_table"'))).toBe('mesh_file_damaged');
    truncateSync(join(folder, 'other.mesh'), MAX_FILE_BYTES + 1);
    await expect(startMesh({ from: join(folder, 'other.mesh') })).rejects.toMatchObject({
      code: 'mesh_file_too_large',
    });
    const megabyte = gzipSync(Buffer.alloc(2 ** 20, ' '));
    const members = Array.from({ length: MAX_UNPACKED_BYTES / 2 ** 20 }, () => megabyte);
    expect(await refusalOf(Buffer.concat([packed(' '), ...members]))).toBe('mesh_file_too_large');
    // The databases that these attempts had are the next mesh's.
    const mesh = await meshFor({ channels: PAIR });
    expect(await pay(mesh.alice, mesh.bob)).toBe('succeeded');
  });

  it.each([
    'CREATE TABLE "a(" AS SELECT 1',
    'CREATE VIEW "a b" AS SELECT 1',
    'CREATE VIEW temp.channels AS SELECT 1',
    'CREATE TRIGGER temp .a AFTER INSERT ON main.migrations BEGIN SELECT 1; END',
  ])('runs no query, and leaves nothing for the next mesh, by %s', async (sql) => {
    expect(await refusalOf(edited('"schema":[', `"schema":[${JSON.stringify(sql)},`))).toBe('mesh_file_damaged');
    expect(await (await meshFor({ nodes: ['alice'] })).alice.channels()).toMatchObject({ channels: [] });
  });

  it('replaces a saved mesh, but no other file', async () => {
    const mesh = await meshFor({ nodes: ['alice'] });
    const own = mkdtempSync(join(folder, 'own-'));
    const [saved, topology] = [join(own, 'shop.mesh'), join(own, 'shop.yaml')];
    writeFileSync(saved, '');
    await mesh.save(saved);
    await mesh.save(saved);
    writeFileSync(topology, 'nodes: [alice]\n');
    for (const taken of [topology, own])
      await expect(mesh.save(taken)).rejects.toMatchObject({ code: 'mesh_file_unwritable' });
    expect(readFileSync(topology, 'utf8')).toBe('nodes: [alice]\n');
    expect(readdirSync(folder).filter((name) => name.endsWith('.new'))).toEqual([]);
  });

  it('cannot reach another file by its SQL', async () => {
    const other = join(folder, 'attached.db');
    expect(await refusalOf(edited('"schema":[', `"schema":["ATTACH '${other}' AS other",`))).toBe('mesh_file_damaged');
    await refusalOf(edited('"schema":[', `"schema":["CREATE TABLE a (b); ATTACH '${other}' AS other",`));
    expect(statSync(other, { throwIfNoEntry: false })).toBeUndefined();
  });
});
