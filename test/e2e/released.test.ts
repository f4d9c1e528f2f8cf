/**
 * What a released version wrote opens in this one, whole: channels, balances, payments, backups and audit files. Its
 * channels go on, also one that was on its way to its end. `test/released/README.md` says what the files are.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { toMsat, type Sat } from '../../protocols/units.ts';
import { choosePorts, startCluster, type Cluster } from '../../src/devnet/cluster/cluster.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { ProcessGroup } from '../../src/devnet/cluster/process.ts';
import { StateFolder } from '../../src/devnet/cluster/state.ts';
import { contract, type MethodName } from '../../src/features/all/contract.ts';
import { runnel } from '../harness/cli/in-process.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';

const WAITING = { timeout: 60_000, interval: 100 };

let folder: string;
let state: StateFolder;
let group: ProcessGroup;
let cluster: Cluster;

beforeAll(async () => {
  compilePrograms();
  folder = mkdtempSync(join(tmpdir(), 'runnel-released-'));
  execFileSync('tar', ['-xzf', join(repo, 'test/released/ecc8e56.tar.gz'), '-C', folder]);
  state = new StateFolder(join(folder, 'mesh'));
  const settings = state.load()!;
  group = new ProcessGroup(() => {});
  const ports = await choosePorts(settings.nodes, settings.ports);
  cluster = await startCluster({ group, state, settings: { ...settings, ports } });
});
afterAll(async () => {
  await group.stop();
  state.close({ leave: false });
  rmSync(folder, { recursive: true, force: true });
});

const nodeNamed = (name: string): NodeProcess => cluster.nodes.find((node) => node.name === name)!;

/** The answer as the API gives it, with amounts as text. */
async function ask({ api }: NodeProcess, method: MethodName): Promise<unknown> {
  const response = await fetch(`${api.url}${contract[method].http.path}`, {
    headers: { authorization: `Bearer ${api.token}` },
  });
  return response.json();
}

/** What may differ: links come and go, and texts for people may get better. */
const PASSING = new Set(['connection', 'text', 'what', 'error']);

/** The fields of an answer that every later version must repeat. */
function lasting(answer: unknown): unknown {
  if (Array.isArray(answer)) return answer.map(lasting);
  if (typeof answer !== 'object' || answer === null) return answer;
  const entries = Object.entries(answer).filter(([key]) => !PASSING.has(key));
  return Object.fromEntries(entries.map(([key, value]) => [key, lasting(value)]));
}

describe('a node with the data folder of a released version', () => {
  it.each(['alice', 'bob', 'carol'])('reports the same data of %s as that version did', async (name) => {
    const node = nodeNamed(name);
    for (const method of ['balance', 'channels', 'payments', 'forwards', 'invoices', 'pending'] as const) {
      // The invoice that was open has run out since.
      const then = readFileSync(join(folder, `${name}.${method}.json`), 'utf8').replace('"open"', '"expired"');
      expect(await ask(node, method), `${name} ${method}`).toMatchObject(lasting(JSON.parse(then)) as object);
    }
  });

  it('reads its backup and its audit files', async () => {
    const backup = readFileSync(join(folder, 'carol.backup'), 'utf8');
    expect((await nodeNamed('carol').client.verifybackup({ backup })).channels).toHaveLength(3);
    const files = ['alice-106.audit', 'bob-106.audit'].map((name) => join(folder, name));
    const compared = await runnel('audit', 'compare', ...files, '--json');
    expect([compared.status, compared.stderr]).toEqual([0, '']);
    expect(JSON.parse(compared.stdout)).toMatchObject({ agrees: true });
  });

  it('gives its channels aliases, of which their peers hear', async () => {
    await vi.waitFor(async () => {
      const [ours] = (await nodeNamed('alice').client.channels({ state: 'normal' })).channels;
      const peer = cluster.nodes.find(({ id }) => id === ours?.nodeId)!;
      expect(await peer.client.channel({ channel: ours?.localScidAlias ?? '' })).toMatchObject({
        remoteScidAlias: ours?.localScidAlias,
        localScidAlias: ours?.remoteScidAlias,
      });
    }, WAITING);
  });

  it('verifies the journals that the released version wrote', async () => {
    const { client, options } = nodeNamed('alice');
    const { channels } = await client.channels();
    expect(channels).not.toEqual([]);
    for (const { channelId } of channels) {
      const file = join(folder, `${channelId}.audit`);
      const exported = await runnel('--datadir', options.dataDir, 'audit', 'export', channelId, '--out', file);
      expect([exported.status, exported.stderr]).toEqual([0, '']);
      const { status, stdout } = await runnel('audit', 'verify', file, '--json');
      expect(status, stdout).toBe(0);
      expect(JSON.parse(stdout)).toMatchObject({ holds: true, entries: { first: 0 } });
    }
  });

  it('pays and is paid over its channels', async () => {
    const [alice, carol] = [nodeNamed('alice'), nodeNamed('carol')];
    await vi.waitFor(async () => {
      const { channels } = await alice.client.channels({ state: 'normal' });
      expect(channels.map(({ connection }) => connection)).toEqual(['online']);
    }, WAITING);
    const { invoice } = await carol.client.invoice({ amountMsat: toMsat(1_000n as Sat) });
    expect(await alice.client.pay({ invoice: invoice! })).toMatchObject({ status: 'succeeded' });
  });

  it('gets the attestation of a channel from its peer', async () => {
    const { client } = nodeNamed('alice');
    const [channel] = (await client.channels({ state: 'normal' })).channels;
    await vi.waitFor(async () => {
      const { header } = await client.audit({ channel: channel!.channelId });
      expect(JSON.parse(header)).toHaveProperty('attestation');
    }, WAITING);
  });

  it('notes what it buys and sells by HTTP from now on', async () => {
    const [alice, carol] = [nodeNamed('alice').client, nodeNamed('carol').client];
    expect([(await alice.purchases()).total, (await carol.sales()).total]).toEqual([0, 0]);
    const { invoice } = await carol.invoice({ amountMsat: toMsat(10n as Sat) });
    const purchase = {
      url: 'https://api.example/quote',
      challenge: 'L402 macaroon="AgEE"',
      perDayMsat: toMsat(100n as Sat),
    };
    expect(await alice.pay({ invoice: invoice!, purchase })).toMatchObject({ status: 'succeeded' });
    const minute = Math.floor(Date.now() / 60_000);
    await carol.reportsales({
      shop: 'quotes',
      sequence: 1,
      rows: [{ route: '/quote', minute, requests: 4, msat: 1_000n }],
    });
    expect(await alice.purchases({ by: 'host' })).toMatchObject({
      sums: [{ host: 'api.example', amountMsat: 10_000n }],
    });
    expect(await carol.sales({ by: 'day' })).toMatchObject({ total: 1, sums: [{ requests: 4, amountMsat: 1_000n }] });
  });

  it('brings a forced close to its end', async () => {
    const alice = nodeNamed('alice').client;
    const { totals } = await alice.pending();
    expect(totals.limboSat).toBe(1_955_616n);
    await vi.waitFor(
      async () => {
        await cluster.chain.mine(10);
        const { onchain, channels } = await alice.balance();
        expect([onchain.confirmedSat > 9_989_900_000n, channels.closingMsat]).toEqual([true, 0n]);
      },
      { ...WAITING, interval: 500 },
    );
  });

  it('splices its channel from either side, and the journals still begin with the same entries', async () => {
    const [alice, bob] = [nodeNamed('alice'), nodeNamed('bob')];
    const [before] = (await alice.client.channels({ state: 'normal' })).channels;
    const { channelId: channel, capacitySat } = before!;
    async function lock(numSplices: number): Promise<void> {
      await vi.waitFor(
        async () => {
          await cluster.chain.mine(1);
          for (const { client } of [alice, bob])
            expect((await client.channel({ channel })).formerFundings).toHaveLength(numSplices);
        },
        { ...WAITING, interval: 300 },
      );
    }
    await alice.client.spliceOut({ channel, amountSat: 50_000n as Sat });
    await lock(1);
    await bob.client.spliceIn({ channel, amountSat: 300_000n as Sat });
    await lock(2);
    expect((await alice.client.channel({ channel })).capacitySat).toBeGreaterThan(capacitySat);
    const { invoice } = await alice.client.invoice({ amountMsat: toMsat(200_000n as Sat) });
    expect(await bob.client.pay({ invoice: invoice! })).toMatchObject({ status: 'succeeded' });

    const entriesIn = (file: string): string[] => readFileSync(file, 'utf8').trimEnd().split('\n').slice(1);
    const files: string[] = [];
    for (const { name, options } of [alice, bob]) {
      const file = join(folder, `${name}-spliced.audit`);
      const exported = await runnel('--datadir', options.dataDir, 'audit', 'export', channel, '--out', file);
      expect(exported.status, exported.stderr).toBe(0);
      const released = entriesIn(join(folder, `${name}-106.audit`));
      expect(entriesIn(file).slice(0, released.length)).toEqual(released);
      const { stdout } = await runnel('audit', 'verify', file, '--json');
      const fundings = [{ status: 'former' }, { status: 'former' }, { status: 'current' }];
      expect(JSON.parse(stdout)).toMatchObject({ holds: true, entries: { first: 0 }, fundings });
      files.push(file);
    }
    expect(JSON.parse((await runnel('audit', 'compare', ...files, '--json')).stdout)).toMatchObject({ agrees: true });
  });
});
