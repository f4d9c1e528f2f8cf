/** Runs one of ln-service's test files, unchanged, in a process of its own against meshes in this process. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Lightning } from 'lightning/generated/lightning_pb.js';
import { startMesh, type TestMesh } from '../../../src/devnet/testing/testing.ts';
import { calls } from '../../../src/features/lnd/calls.ts';
import { LndClient } from '../../harness/lnd-api/client.ts';

export const FOLDER = fileURLToPath(new URL('../../../node_modules/ln-service/test/', import.meta.url));
const STAND_IN = fileURLToPath(new URL('stand-in.cjs', import.meta.url));
const served = new Set(calls.map(({ method }) => `/${method.parent.typeName}/${method.name}`));

/** The tests expect lnd's defaults, and the policy that `ln-docker-daemons` sets. */
const SETTINGS = {
  color: '#3399ff',
  legacyClose: true,
  // lnd accepts HTLCs even if its wallet is empty.
  channel: { maxInFlightPpm: 990_000, maxUnbackedSat: 100_000_000 },
  policy: { feeBaseMsat: 1_000, feePpm: 1, cltvExpiryDelta: 40 },
};
/** lnd mines its funds, and can spend them after this many blocks. A mesh has a faucet instead. */
const MATURITY = 100;
const REWARD_SAT = 100_000_000;

export interface Outcome {
  readonly hasPassed: boolean;
  readonly output: string;
  /** The calls that the file has made and Runnel does not serve. */
  readonly unserved: readonly string[];
}

function commandsOn(meshes: TestMesh[]): Record<string, (input: never) => Promise<unknown>> {
  const funded = new Set<string>();
  return {
    async spawn({ size }: { size: number }) {
      const names = ['control', 'target', 'remote', 'fourth', 'fifth'].slice(0, size);
      const mesh = await startMesh({ nodes: names.map((name) => ({ name, empty: true, ...SETTINGS })) });
      await mesh.fees({ estimate: 2_500 });
      const nodes = mesh.nodes.map(async ({ name, nodeId, lnd }) => {
        const client = new LndClient(lnd);
        const { uris } = await client.call(Lightning.method.getInfo).finally(() => client.close());
        return { name, id: nodeId, socket: uris[0]?.split('@')[1], access: lnd };
      });
      return { mesh: meshes.push(mesh) - 1, nodes: await Promise.all(nodes) };
    },
    async generate({ mesh, to, count }: { mesh: number; to: string; count: number }) {
      const isFirst = !funded.has(mesh + to);
      funded.add(mesh + to);
      if (isFirst || count >= MATURITY) await meshes[mesh]!.faucet(to, REWARD_SAT, { confirm: false });
      await meshes[mesh]!.mine(count);
    },
    kill: ({ mesh, name }: { mesh: number; name: string }) => meshes[mesh]!.kill(name),
    stop: ({ mesh }: { mesh: number }) => meshes[mesh]!.stop(),
  };
}

export async function runFile(file: string, timeoutMs = 60_000): Promise<Outcome> {
  const meshes: TestMesh[] = [];
  const commands = commandsOn(meshes);
  const unserved = new Set<string>();
  const execArgv = ['--require', STAND_IN, '--test-reporter=tap'];
  const child = fork(FOLDER + file, { execArgv, silent: true, timeout: timeoutMs, killSignal: 'SIGKILL' });
  let output = '';
  // A file that fails leaves its streams open, and would never end by itself.
  for (const stream of [child.stdout!, child.stderr!])
    stream.on('data', (chunk) => {
      output += chunk;
      if (/^not ok [^]*^ {2}\.\.\.$/m.test(output)) child.kill('SIGKILL');
    });
  child.on('message', async (message: { id: number; command: string; input: never } | { called: string }) => {
    if ('called' in message) return void (served.has(message.called) || unserved.add(message.called));
    const answer = await commands[message.command]!(message.input).then(
      (result) => ({ result }),
      (error: unknown) => ({ error: String(error) }),
    );
    child.send({ id: message.id, ...answer }, () => {});
  });
  const [code] = await once(child, 'close');
  for (const mesh of meshes) await mesh.stop();
  return {
    hasPassed: code === 0 && /^ok /m.test(output) && !/^not ok /m.test(output),
    output,
    unserved: [...unserved],
  };
}
