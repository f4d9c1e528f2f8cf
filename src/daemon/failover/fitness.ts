/** Finds out whether this machine could run the node, before it takes over and afterwards. */
import { HttpChainRpc } from '../../adapters/bitcoind/rpc.ts';
import { checkBackend } from '../../bitcoin/chain/backend.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { Database } from '../../common/storage/database.ts';
import { NODE_MIGRATIONS } from '../../features/all/node.ts';
import type { Fitness } from '../../features/failover/failover.ts';
import { messageOf } from '../../features/failover/host.ts';
import { rpcOptions, wantedChain } from '../chain-connection.ts';
import type { Config } from '../config/config.ts';
import type { RunningNode } from '../facade.ts';

const ASK_INTERVAL_MS = 2_000;
const ANSWER_MS = 3_000;
/** An older answer says nothing, as after a time in which this machine has led. */
const OLDEST_ANSWER_MS = 15_000;
/** A node whose start makes no progress for this long is stuck. */
const STUCK_MS = 30_000;

export function fitnessOf(config: Config, clock: Clock): Fitness {
  // A light node knows its peers only once it runs.
  const chainProblem = config.chain.backend === 'p2p' ? async () => undefined : cached(() => askChain(config), clock);
  return { versionProblem, chainProblem };
}

export function versionProblem(database: Database): string | undefined {
  if (database.get("SELECT name FROM sqlite_schema WHERE name = 'migrations'") === undefined) return undefined;
  const unknown = database
    .all<{ component: string; sequence: number; name: string }>('SELECT component, sequence, name FROM migrations')
    .find(
      ({ component, sequence, name }) =>
        component in NODE_MIGRATIONS && NODE_MIGRATIONS[component]?.[sequence]?.name !== name,
    );
  return (
    unknown &&
    `a newer version of Runnel has migrated the tables (${unknown.component}: '${unknown.name}'), so this machine ` +
      'could not run the node: upgrade it'
  );
}

/** Calls `onStuck` each time that a node which is not up says the same twice. Resolves when it is up, or stops. */
export async function watchStart(
  node: Pick<RunningNode, 'startup'>,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  onStuck: () => Promise<unknown>,
): Promise<void> {
  for (let last: string | undefined; !signal.aborted; await sleep(clock, STUCK_MS, signal)) {
    const doing = await node.startup();
    if (doing === undefined) return;
    if (doing === last) await onStuck();
    last = doing;
  }
}

async function askChain(config: Config): Promise<string | undefined> {
  const rpc = new HttpChainRpc({ ...rpcOptions(config), timeoutMs: ANSWER_MS });
  const lack = await checkBackend(rpc, wantedChain(config)).then(
    ({ initialblockdownload }) =>
      initialblockdownload && config.network !== 'regtest' ? 'bitcoind still downloads the chain' : undefined,
    messageOf,
  );
  rpc.close();
  return lack && `this machine cannot take over without its chain backend: ${lack}`;
}

/** Gives the last answer at once and asks again in the background, so that a backend that hangs delays no look. */
function cached<T>(ask: () => Promise<T>, clock: Clock): () => Promise<T> {
  let last: { readonly answer: T; readonly atMs: number } | undefined;
  let asking: Promise<T> | undefined;
  const refresh = (): Promise<T> =>
    (asking ??= ask().then((answer) => {
      [last, asking] = [{ answer, atMs: clock.now() }, undefined];
      return answer;
    }));
  return async () => {
    const ageMs = Math.abs(clock.now() - (last?.atMs ?? 0));
    if (last === undefined || ageMs >= OLDEST_ANSWER_MS) return refresh();
    if (ageMs >= ASK_INTERVAL_MS) void refresh();
    return last.answer;
  };
}
