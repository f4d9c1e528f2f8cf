/**
 * The package as users install it: from a file, from the repository, and for the whole machine. Each works from any
 * folder, and does what a checkout does.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFailed, vi } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { obstacle, rehearse } from '../../scripts/bench/first-day/rehearse.ts';
import { findChromium } from '../harness/browser.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';
import { effort } from '../harness/effort.ts';
import { failingTests, typed, withBug, writeHundredTests, writeIn } from '../harness/example-shop.ts';

/** Paths with spaces and quotes are ordinary ones. */
let folder: string;
let tarball: string;
const at = (...names: string[]): string => join(folder, ...names);

/** Runs a program to its end, and returns what it prints. Rejects with its messages if it fails. */
async function run(cwd: string, program: string, ...args: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(program, args, { cwd, maxBuffer: 64_000_000 });
  return stdout;
}

/** Packages that `npm ci` fetched for the checkout come from npm's cache. */
const npm = (cwd: string, ...args: string[]): Promise<string> =>
  run(cwd, 'npm', ...args, '--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error');

/** A project of its own, with the package under the name `runnel`. */
async function projectWith(name: string, source: string): Promise<string> {
  const project = at(name);
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "private": true, "type": "module" }');
  await npm(project, 'install', `runnel@${source}`);
  return project;
}

let installed: Promise<string> | undefined;
/** The tests share this project, since an installation takes long. */
const projectFromFile = (): Promise<string> => (installed ??= projectWith('from file', tarball));

const packageIn = (project: string, ...names: string[]): string => join(project, 'node_modules/runnel', ...names);

const filesOf = (project: string): string[] =>
  readdirSync(packageIn(project), { recursive: true, encoding: 'utf8' })
    .filter((path) => !path.startsWith('node_modules'))
    // The names of the dashboard's scripts end in a hash, which differs with the folder where they were made.
    .map((path) => path.replace(/-[\w-]{8}(?=\.(?:js|css))/, ''))
    .toSorted();

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "runnel's package "));
  compilePrograms();
  // This checkout is built already. The installation from the repository builds a fresh clone.
  const said = await npm(repo, 'pack', '--pack-destination', folder);
  // npm first shows what it runs, then the name of the file.
  tarball = at(said.trimEnd().split('\n').at(-1)!);
});
afterAll(() => {
  vi.unstubAllEnvs();
  if (folder !== undefined) rmSync(folder, { recursive: true, force: true });
});

describe('the package', () => {
  it('has the same files from the last commit as from `npm pack`, without sources', { tags: 'extra' }, async () => {
    const [fromFile, fromGit] = [await projectFromFile(), await projectWith('from git', `git+file://${repo}`)];
    expect(filesOf(fromGit)).toEqual(filesOf(fromFile));
    expect(filesOf(fromFile)).toEqual(
      expect.arrayContaining([
        'dist/dashboard/index.html',
        'dist/dashboard/LICENSES.txt',
        'dist/viewer/LICENSES.txt',
        'dist/programs/LICENSES.txt',
        'dist/src/sdk/client/client.d.ts',
      ]),
    );
    const needless = /^(src|test|scripts|dist\/src\/cli)\b|\.map$|^dist.*(?<!\.d)\.ts$/;
    expect(filesOf(fromFile).filter((path) => needless.test(path))).toEqual([]);
    expect(await run(fromGit, 'npx', 'runnel', '--version')).toMatch(/^\d+\.\d+\.\d+\n$/);
  });

  it('lists the packages of every bundle in a CycloneDX file', async () => {
    const project = await projectFromFile();
    const read = (path: string): string => readFileSync(packageIn(project, path), 'utf8');
    type Component = { name: string; version: string; purl: string; properties: { value: string }[] };
    const { bomFormat, components }: { bomFormat: string; components: Component[] } = JSON.parse(
      read('dist/runnel.cdx.json'),
    );
    const inBundle = (bundle: string) =>
      components.filter(({ properties }) => properties.some(({ value }) => value === bundle));
    expect(bomFormat).toBe('CycloneDX');

    const licensed = read('dist/programs/LICENSES.txt').match(/(?<=^== )\S+ \S+/gm);
    expect(new Set(inBundle('programs').map(({ name, version }) => `${name} ${version}`))).toEqual(new Set(licensed));
    expect(read('dist/programs/LICENSES.txt')).toContain('Lightning Labs');
    const purls = components.map(({ purl }) => purl);
    expect(purls).toContain(`pkg:npm/libp2p@${manifest.devDependencies.libp2p}`);
    expect(purls).toContain(`pkg:npm/%40libp2p/tcp@${manifest.devDependencies['@libp2p/tcp']}`);
    expect(new Set(purls).size).toBe(purls.length);
    // These packages are installed in a checkout, but none of their code is shipped.
    expect(purls.filter((purl) => /npm\/(vitest|lightningdevkit|light-my-request)@/.test(purl))).toEqual([]);

    const samples = {
      checkout: 'qr',
      dashboard: 'd3-force',
      demo: 'preact',
      playground: '@sqlite.org/sqlite-wasm',
      viewer: 'preact',
      'viewer-worker': 'tiny-secp256k1',
    };
    for (const [bundle, name] of Object.entries(samples))
      expect(inBundle(bundle), bundle).toContainEqual(expect.objectContaining({ name }));
  });

  it('has every file that its README and its other pages link to or show', async () => {
    const project = await projectFromFile();
    const pages = filesOf(project).filter((path) => path.endsWith('.md'));
    const targets = pages.flatMap((page) => {
      const prose = readFileSync(packageIn(project, page), 'utf8').replaceAll(/^```[^]*?^```$/gm, '');
      return [...prose.matchAll(/\]\((?![a-z]+:)([^()\s#]+)/g)].map(([, link = '']) => join(dirname(page), link));
    });
    expect(targets).toEqual(expect.arrayContaining(['docs/start.md', 'docs/screenshots/audit-viewer.png']));
    expect(targets.filter((path) => !existsSync(packageIn(project, path)))).toEqual([]);
  });

  it('loads each export, and the thread that checks signatures, with the installed packages alone', async () => {
    const project = await projectFromFile();
    // vitest is the project's own choice. The example shop has it.
    const names = Object.keys(manifest.exports)
      .filter((path) => path !== './vitest')
      .map((path) => join('runnel', path));
    const worker = './node_modules/runnel/dist/src/adapters/threads/signature-worker.js';
    const script = `for (const name of process.argv.slice(1)) await import(name); console.log('loaded');`;
    expect(await run(project, process.execPath, '--input-type=module', '-e', script, ...names, worker)).toBe(
      'loaded\n',
    );
  });

  it('has types that hold in a project of its own', async () => {
    const project = await projectFromFile();
    writeFileSync(
      join(project, 'typed.ts'),
      `import { createClient, findApi, type Output } from 'runnel/client';
       import { openNode } from 'runnel/node';
       import { payer } from 'runnel/pay';
       import { StreamPayer } from 'runnel/stream';
       const api = findApi('/nowhere');
       if (api === undefined) throw new Error('no node runs');
       const info: Output<'getinfo'> = await createClient(api).getinfo();
       const height: number = info.blockHeight;
       // @ts-expect-error Amounts are bigint.
       await createClient(api).invoice({ amountMsat: height });
       const { fetch } = payer({ node: api.url, token: api.token, budget: { perDaySat: 1_000n } });
       export const cost: bigint | undefined = (await fetch('https://api.example/quote')).payment?.msat;
       await using node = await openNode({ dataDir: 'lightning', network: 'signet', policy: { feeBaseMsat: 0n } });
       payer({ node });
       // @ts-expect-error There is no such network.
       await openNode({ dataDir: 'lightning', network: 'mainnet' });
       // @ts-expect-error There is no such setting.
       await openNode({ dataDir: 'lightning', chain: { rpcURL: '' } });
       export const payment: Uint8Array = StreamPayer.ofPurse('runnel-purse-1.…').pay(250n);`,
    );
    const [, sample = ''] =
      /```ts\n(.*?)```/s.exec(readFileSync(join(repo, 'docs/building/paid-http.md'), 'utf8')) ?? [];
    expect(sample).toContain('runnel/paywall');
    writeFileSync(join(project, 'shop.ts'), sample);
    const check = (file: string, ...flags: string[]): Promise<string> => {
      const tsc = join(repo, 'node_modules/typescript/bin/tsc');
      return run(project, process.execPath, tsc, '--noEmit', '--strict', '--target', 'es2022', ...flags, file);
    };
    await check('typed.ts', '--types', '', '--module', 'nodenext');
    await check('typed.ts', '--types', '', '--module', 'esnext', '--moduleResolution', 'bundler');
    // The types of servers need those of Node.js.
    await npm(project, 'install', '--save-dev', '@types/node');
    cpSync(packageIn(project, 'examples/one-process-shop/server.ts'), join(project, 'one-process.ts'));
    await check('shop.ts', '--types', 'node', '--module', 'nodenext', 'one-process.ts');
  });

  it('runs a cluster, pays, draws and audits from any folder', async () => {
    await npm(folder, 'install', '--global', '--prefix', at('machine'), tarball);
    const runnel = at('machine/bin/runnel');
    const cluster = spawn(
      runnel,
      ['cluster', '--nodes', '3', '--topology', 'line', '--payments', '4', '--keep', 'mesh', '--json'],
      { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] },
    );
    try {
      const report = await untilUp(cluster);
      expect(report).toMatchObject({ ok: true, problems: [] });
      const page = await fetch(report.dashboard);
      expect(await page.text()).toContain('<div id="app">');

      const alice = (...args: string[]): Promise<string> => run(folder, at('mesh/bin/alice'), ...args);
      const script = join(await projectFromFile(), 'shop.js');
      writeFileSync(
        script,
        `import { createClient, findApi } from 'runnel/client';
         const node = createClient(findApi(process.argv[2]));
         const { invoice } = await node.invoice({ amountMsat: 250_000n, description: 'coffee' });
         const events = await node.events(['invoice']);
         console.log(invoice);
         for await (const event of events) if (event.type === 'invoice' && event.status === 'paid') break;
         console.log('paid');`,
      );
      const shop = spawn(process.execPath, [script, at('mesh/carol')], { stdio: ['ignore', 'pipe', 'inherit'] });
      let said = '';
      shop.stdout.setEncoding('utf8').on('data', (text: string) => (said += text));
      const ended = once(shop, 'close');
      await vi.waitFor(() => expect(said).toContain('\n'), { timeout: 30_000, interval: 50 });
      expect(JSON.parse(await alice('pay', said.trim(), '--json'))).toMatchObject({
        status: 'succeeded',
        amountMsat: '250000',
      });
      await ended;
      expect(said).toMatch(/^lnbcrt\w+\npaid\n$/);

      const port = readFileSync(at('mesh/chain/rpcport'), 'utf8').trim();
      const options = JSON.stringify({
        dataDir: 'lightning',
        listen: [],
        lightning: { listen: [] },
        chain: { rpcUrl: `http://127.0.0.1:${port}`, rpcCookieFile: at('mesh/chain/.cookie') },
      });
      const app = `import { openNode } from 'runnel/node';
        const node = await openNode(${options});
        console.log((await node.invoice({ amountMsat: 250_000n })).invoice);
        await node.close();`;
      expect(await run(at('from file'), process.execPath, '--input-type=module', '-e', app)).toMatch(/^lnbcrt\w+\n$/);

      // The packages of Nostr relays that the tests use are absent here.
      const connect = `import { startMesh } from 'runnel/testing';
        const mesh = await startMesh({ nodes: ['alice'] });
        console.log((await mesh.alice.createnwc()).uri);
        await mesh.stop();`;
      const connection = /^nostr\+walletconnect:/;
      expect(await run(at('from file'), process.execPath, '--input-type=module', '-e', connect)).toMatch(connection);
      expect(await alice('nwc', 'create')).toMatch(connection);

      const inMainnet = `import { startMesh } from 'runnel/testing';
        const mesh = await startMesh({ graph: 'mainnet', nodes: ['alice'] });
        console.log(mesh.network.nodes()[0].originalId);
        await mesh.stop();`;
      expect(await run(at('from file'), process.execPath, '--input-type=module', '-e', inMainnet)).toMatch(/^033d8656/);

      expect(await alice('statechart', 'channel')).toContain('<title>Channel</title>');
      expect(await run(folder, runnel, 'playground')).toContain('The playground is in runnel.html');
      expect(readFileSync(at('runnel.html'), 'utf8')).toContain('<title>Runnel playground</title>');
      const { channels } = JSON.parse(await alice('channels', '--json')) as { channels: [{ channelId: string }] };
      await alice('audit', 'export', channels[0].channelId, '--out', at('channel.audit'));
      expect(await run(folder, runnel, 'audit', 'verify', 'channel.audit', '--json')).toContain('"entries"');
      await run(folder, runnel, 'audit', 'view', '--example', '--out', 'example.html');
      expect(readFileSync(at('example.html'), 'utf8')).toContain('breach.audit.gz');
    } finally {
      cluster.kill('SIGTERM');
    }
    expect(await once(cluster, 'close')).toEqual([0, null]);
    expect(readFileSync(at('mesh/cluster.json'), 'utf8')).toContain('"nodes": 3');
  });
});

const noNamespace = obstacle();

describe.skipIf(noNamespace)(`the first day on a stand-in for mainnet${noNamespace ? ` (${noNamespace})` : ''}`, () => {
  it("joins by another node's invitation", { tags: 'extra' }, async () => {
    const program = packageIn(await projectFromFile());
    const plan = { program, numChannels: 50, numHeaders: 2_500, hasFullBlocks: false, hasLdk: false, onlyJoins: true };
    const { joined } = await rehearse(repo, plan, () => {}, process.execPath);
    expect(joined).toEqual({ output: expect.stringContaining('Nothing was spent.'), isConnected: true });
  });

  it('finds its peers, pays and is paid, and pays after a night and after two weeks', { tags: 'extra' }, async () => {
    const program = packageIn(await projectFromFile());
    const plan = { program, numChannels: 500, numHeaders: 2_500, hasFullBlocks: false, hasLdk: true };
    const steps: string[] = [];
    onTestFailed(() => void process.stderr.write(`${steps.join('\n')}\n`));
    const report = await rehearse(repo, plan, (step) => steps.push(step), process.execPath);

    expect(report.bitcoinPeers).toEqual(['deaf', 'fork', 'honest', 'knots', 'pruned', 'silent', 'slow', 'stalled']);
    expect(report.gossipPeers).toEqual(['lnd', 'lnd', 'ldk']);
    // One made-up channel has a bad signature, and the real nodes have two channels.
    const numChannels = plan.numChannels - 1 + 2;
    expect(report.firstSync).toMatchObject({ numChannels, numOutdated: 0 });
    const paid = { route: ['hub', 'middle', 'shop'], failures: [] };
    expect(report.payments).toEqual({
      first: { ...paid, feeMsat: 42_002 },
      incoming: { route: ['middle', 'hub', 'laptop'], failures: [], feeMsat: 12_000 },
      afterNight: { ...paid, feeMsat: 4_000 },
      // The node in the middle has raised its fee meanwhile.
      afterTwoWeeks: { ...paid, feeMsat: 8_000 },
    });
    expect(report.end).toMatchObject({ channels: ['normal'], numGraphChannels: numChannels, numOutdated: 0 });
    expect(report.end?.checks.filter(({ status }) => status === 'failed')).toEqual([]);
  });
});

describe('the example shop, in a project of its own', { tags: 'extra' }, () => {
  const shop = (): string => at('from file');
  const passes = async (command: string): Promise<string> => {
    const { isOk, said } = await typed(shop(), command);
    expect(isOk, said).toBe(true);
    return said;
  };

  // The tests above have installed the package here, so npm adds only the runners.
  beforeAll(async () => {
    cpSync(packageIn(await projectFromFile(), 'examples/shop'), shop(), { recursive: true });
    cpSync(tarball, join(shop(), 'vendor', basename(tarball)));
    await npm(shop(), 'install');
  });

  it('has types that hold', async () => {
    writeIn(
      shop(),
      'test/typed.ts',
      `import { shopTest } from './fixtures.ts';
       shopTest()('knows the nodes and their methods', async ({ mesh }) => {
         // @ts-expect-error The mesh has no such node.
         await mesh.nobody.getinfo();
         // @ts-expect-error Amounts are bigint.
         await mesh.shop.invoice({ amountMsat: 5 });
       });`,
    );
    await passes('npm run typecheck');
  });

  it('passes its tests with vitest', async () => expect(await passes('npm test')).toMatch(/Tests +8 passed \(8\)/));
  it('passes its test with node:test', async () => expect(await passes('npm run test:node')).toMatch(/ pass 1\n/));
  it.skipIf(findChromium() === undefined)('passes its test with Playwright', async () => {
    expect(await passes('npm run test:browser')).toContain('1 passed');
  });

  it.each([
    ['delivers before the payment is final', "event.type === 'invoice.paid'", 'true', 'can still go back'],
    ['forgets what it has delivered', 'delivered.add(order);', '', 'comes twice'],
  ])('fails its tests if it %s', async (_, right, wrong, test) => {
    const { said } = await withBug(shop(), right, wrong, () => typed(shop(), `npm test -- shop.test -t '${test}'`));
    expect(said).toMatch(/AssertionError[^]*Tests +1 failed|Tests +1 failed[^]*AssertionError/);
  });

  it.each(failingTests)('reports a failure in $runner, and replays it alone', async ({ file, source, command }) => {
    writeIn(shop(), file, source);
    const reportOf = async (typedCommand: string) => {
      const { isOk, said } = await typed(shop(), typedCommand);
      expect(isOk, said).toBe(false);
      const attached = said.match(/test-results\/.*\.txt/g)?.map((path) => readFileSync(join(shop(), path), 'utf8'));
      const report = [said, ...(attached ?? [])].join('\n');
      expect(report).toContain('the coffee is cold');
      expect(report).toMatch(/alice's channel \S+ with bob is normal/);
      // A payment's hash depends on the date.
      const faults = report.match(/unreliable: alice \w+ \w* ?`?\w+/g);
      return { faults, replay: /RUNNEL_UNRELIABLE=.*/.exec(report)?.[0], hasOther: said.includes('OTHER TEST RUNS') };
    };
    const first = await reportOf(command);
    expect(first).toEqual({ faults: expect.any(Array), replay: expect.any(String), hasOther: true });
    const again = await reportOf(first.replay!);
    expect(again).toEqual({ ...first, hasOther: false });
    rmSync(join(shop(), file));
  });

  const orders = Array.from({ length: effort({ usual: 1, thorough: 20 }) }, (_, index) => index + 1);
  it.each(orders)('passes 100 tests in two workers in random order %i', async (seed) => {
    writeHundredTests(shop());
    const said = await passes(`npx vitest run hundred/ --maxWorkers=2 --sequence.shuffle --sequence.seed=${seed}`);
    expect(said).toMatch(/Tests +100 passed \(100\)/);
  });
});

interface ClusterReport {
  readonly ok: boolean;
  readonly problems: readonly string[];
  readonly dashboard: string;
}

/** Resolves with the report of a cluster that stays up. Rejects with its messages if it ends. */
function untilUp(cluster: ChildProcess): Promise<ClusterReport> {
  let [stdout, stderr] = ['', ''];
  return new Promise((resolve, reject) => {
    cluster.stdout?.setEncoding('utf8').on('data', (text: string) => (stdout += text));
    cluster.stderr?.setEncoding('utf8').on('data', (text: string) => {
      stderr += text;
      if (stderr.includes('The cluster is running')) resolve(JSON.parse(stdout) as ClusterReport);
    });
    cluster.once('error', reject);
    cluster.once('close', () => reject(new Error(`the cluster ended: ${stderr}`)));
  });
}
