/**
 * Runs each command of `runnel` with `--json`, beside a real cluster. Two other files do so for the commands that they have
 * the means for: `test/unit/cli/runnel.test.ts` for the API's methods, and `signer.test.ts` for a running signer.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Command } from 'commander';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { VerbSpec } from '../../src/api/method.ts';
import { ALL_COMMANDS, loadVerbs, NO_ACTIONS } from '../../src/cli/program.ts';
import { encodeInvitation } from '../../src/common/input/invitation.ts';
import { isMultiaddr } from '../../src/common/input/peer-address.ts';
import { descriptorOf } from '../../src/devnet/testing/simulated/validating-signer.ts';
import { contract, verbNames } from '../../src/features/all/contract.ts';
import { run } from '../harness/cli/in-process.ts';
import { RunningProgram } from '../harness/cli/running-program.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { ClusterRun } from '../harness/cluster/run.ts';
import { OWNER_COMMANDS } from '../harness/cluster/signer.ts';
import { described, TOWN } from '../harness/graph/described.ts';
import { nodeNamed } from '../harness/graph/graph.ts';
import { listen } from '../harness/pay/listening-seller.ts';

// Three commands need PostgreSQL. Only their output matters here, and the compiler checks the types of these results.
vi.mock(import('../../src/daemon/failover/move-node.ts'), () => ({
  moveToPostgres: async () => ({ place: 'db.example/runnel', bytes: 1_000 }),
  moveToSqlite: async () => false,
  saveUrl: () => true,
}));
vi.mock(import('../../src/sdk/paywall/postgres/import-folder.ts'), () => ({
  importFolder: async () => ({ isNew: true, credits: 1, leftMsat: 4_750n, streams: 0 }),
}));

const DATABASE = 'postgres://db.example/runnel';

let folder: string;
let cluster: ClusterRun;

const at = (name: string): string => join(folder, name);
const node = (name: string): string => join(folder, 'kept', name);

/** Runs a command line with `--json`, for alice unless it names a folder. It must succeed, and print only JSON. */
async function json<Answer = unknown>(line: string): Promise<Answer> {
  const environment = { RUNNEL_DIR: node('alice') };
  const { status, stdout, stderr } = await run([...line.split(' '), '--json'], { environment });
  expect(status, `runnel ${line}: ${stderr}${stdout}`).toBe(0);
  return JSON.parse(stdout) as Answer;
}

/** Each case gets its command's words. */
type Case = (words: string) => Promise<unknown>;

/** In the arguments, `~/` stands for the test's folder. */
const given =
  (args = ''): Case =>
  (words) =>
    json(`${words} ${args.replaceAll('~/', `${folder}/`)}`.trim());

/** A program that only writes a log refuses the option, in JSON. */
const refused: Case = async (words) => {
  const { status, stdout, stderr } = await run([...words.split(' '), '--json'], { environment: {} });
  expect([status, stdout]).toEqual([2, '']);
  return JSON.parse(stderr);
};

/** They run in this order, and each goes on from the state that those before it have left. */
const CASES: Readonly<Record<string, Case>> = {
  daemon: refused,
  chain: refused,
  'signer run': refused,

  init: given('--datadir ~/new --network signet --no-passphrase --words-out ~/new.words'),
  passphrase: given('--datadir ~/new --new-passphrase-file ~/new.words'),
  'move-to-postgres': given(`${DATABASE} --datadir ~/new`),
  'move-to-sqlite': given('--datadir ~/new'),
  'paywall import': given(`~/paywall --store ${DATABASE}`),
  'signer init': given(
    `--datadir ~/signer --network regtest --descriptor ${descriptorOf('owner')} --no-passphrase --words-out ~/signer.words`,
  ),
  service: given('--user'),
  playground: given('--out ~/playground.html'),
  qr: given('hello'),
  statechart: given('htlc'),
  completion: given('bash'),
  simulate: given(),

  cluster: async () => cluster.report(),
  doctor: given(),
  dashboard: given(),
  invite() {
    // Other machines cannot reach this cluster, so only the link of a shared one gives alice something to pass on.
    const shared = { host: '127.0.0.1', chainPort: 1, faucetPort: 2, secret: '00'.repeat(12) };
    writeFileSync(node('invitation.txt'), encodeInvitation({ network: 'regtest', entryPoints: [], cluster: shared }));
    return json('invite');
  },
  async join() {
    const bob = await json<{ nodeId: string; addresses: string[] }>(`getinfo --datadir ${node('bob')}`);
    const entryPoints = [{ nodeId: bob.nodeId, address: bob.addresses.find(isMultiaddr)! }];
    return json(`join ${encodeInvitation({ network: 'regtest', entryPoints })}`);
  },
  async fetch() {
    const shop = await listen({ fetch: async () => new Response('free') });
    onTestFinished(() => void shop.close());
    return json(`fetch ${shop.url}/quote --max-sat 1`);
  },
  async proxy() {
    const args = ['proxy', '--to', new URL(cluster.report().dashboard!).origin, '--price', '1', '--listen', '0'];
    const proxy = new RunningProgram('programs/runnel.js', [...args, '--json'], folder, { RUNNEL_DIR: node('alice') });
    onTestFinished(async () => void (await proxy.stop()));
    await proxy.until(() => proxy.stdout.endsWith('\n}\n'));
    return JSON.parse(proxy.stdout);
  },
  async 'audit export'() {
    await json(`audit export bob --out ${at('alice.audit')}`);
    return json(`audit export alice --out ${at('bob.audit')} --datadir ${node('bob')}`);
  },
  'audit verify': given('~/alice.audit'),
  'audit compare': given('~/alice.audit ~/bob.audit'),
  'audit view': given('~/alice.audit --out ~/view.html'),
  'audit report': () => Promise.all([json(`audit report ${at('alice.audit')}`), json('audit report')]),
  'stream open': given('bob 50000'),
  async 'stream close'() {
    const { streams } = await json<{ streams: { channel: string }[] }>('streams');
    await json('cluster mine 6');
    return vi.waitFor(() => json(`stream close ${streams[0]!.channel}`), { timeout: 20_000, interval: 200 });
  },

  'cluster status': given(),
  'cluster topology': given(),
  'cluster lesson': given(),
  'cluster traffic': given('0'),
  'cluster hold': given('bob'),
  'cluster release': given('bob'),
  'cluster network': given(),
  'cluster network-invoice': given('far 5000'),
  async 'cluster network-pay'() {
    const { invoice } = await json<{ invoice: string }>('invoice 700');
    return json(`cluster network-pay far ${invoice}`);
  },
  'cluster network-set': given('800003x1x1 latencyMs=1'),
  'cluster network-traffic': given('1 --max 1000'),
  'cluster network-release': given(),
  'cluster chain': given(),
  'cluster mine': given('1'),
  'cluster reorg': given('1'),
  'cluster automine': given('--every 0'),
  'cluster fees': given('--estimate 2sat/vB'),
  'cluster snapshots': given(),
  'cluster faucet': given('bob 10000 --no-confirm'),
  async 'cluster withhold'() {
    const { txid } = await json<{ txid: string }>('cluster faucet bob 10000 --no-confirm');
    return json(`cluster withhold ${txid} 1`);
  },
  'cluster links': given(),
  'cluster link': given('alice bob lan'),
  'cluster link-all': given('none'),
  'cluster cut': given('alice bob'),
  'cluster mend': given('alice bob'),
  'cluster partition': given('alice bob'),
  'cluster heal': given(),
  'cluster stop': given('bob'),
  'cluster kill': given('alice'),
};

/** These start nodes, which takes too long for CI. They print as the cluster's other commands do. */
const SLOW_CASES: Readonly<Record<string, Case>> = {
  'cluster warp': given('1s'),
  'cluster snapshot': given(),
  'cluster save': given('~/saved.mesh'),
  'cluster revert': given(),
  'cluster add-node': given('carol'),
  'cluster add-channel': given('alice carol'),
  'cluster remove-channel': given('alice carol'),
  'cluster remove-node': given('carol'),
  'cluster restart': given('bob'),
};

/** These serve a page until they are stopped, and have no result. They ignore the option. */
const DEMOS = ['demo checkout', 'demo shop', 'demo radio'];

const withInner = (words: string, command: Command): string[] => [
  words,
  ...command.commands.flatMap((inner) => withInner(`${words} ${inner.name()}`, inner)),
];

it('every command of runnel has a case with --json', async () => {
  const verbs = await loadVerbs(ALL_COMMANDS, NO_ACTIONS);
  const methods = verbNames
    .filter((name) => name !== 'audit')
    .map((name) => (contract[name] as VerbSpec).cli.verb ?? name);
  const covered = [...methods, ...DEMOS, ...[CASES, SLOW_CASES, OWNER_COMMANDS].flatMap(Object.keys)];
  expect(covered.toSorted()).toEqual(verbs.flatMap(({ words, command }) => withInner(words, command)).toSorted());
});

describe('with --json', () => {
  beforeAll(async () => {
    compilePrograms();
    folder = mkdtempSync(join(tmpdir(), 'runnel-json-'));
    const channels = [
      ['alice', 'bob'],
      ['alice', nodeNamed('hub'), 5_000_000],
    ];
    writeFileSync(at('graph.json'), JSON.stringify(described(TOWN)));
    writeFileSync(at('nodes.json'), JSON.stringify({ channels }));
    const model = ['balances=even', 'offlineShare=0%', 'heldShare=0', 'latencyMs=2ms'].map((each) => `--model=${each}`);
    const args = '--json --keep kept --payments 2 --block-interval 0 --graph graph.json --file nodes.json'.split(' ');
    cluster = new ClusterRun(folder, [...args, ...model]);
    await cluster.saysOnStderr('Ctrl+C');
    // The cluster's commands look there for it, and so find no other cluster of this machine.
    vi.stubEnv('TMPDIR', folder);
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await cluster?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  const check = async (words: string, play: Case): Promise<void> => expect(await play(words)).toBeTypeOf('object');
  it.each(Object.entries(SLOW_CASES))('runnel %s prints JSON', { tags: 'extra' }, check);
  it.each(Object.entries(CASES))('runnel %s prints JSON', check);
});
