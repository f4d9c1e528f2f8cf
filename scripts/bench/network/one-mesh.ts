/** Prints as JSON what one mesh costs this process. The arguments are a graph and a hub, or nothing for five nodes. */
import { HashSeeded } from '../../../src/devnet/testing/seeded.ts';
import { channels, loadTesting } from '../mesh/five-nodes.ts';
import { HUBS } from './payments.ts';

export interface Cost {
  readonly startMs: number;
  readonly memoryMB: number;
  readonly hopMs: number;
}

const [WARM_UP, MEASURED, AMOUNT_MSAT] = [100, 200, 1_000_000n];
const [graph, hub = HUBS[0]] = process.argv.slice(2);
const { startMesh } = await loadTesting();
const began = performance.now();
const options =
  graph === undefined ? { channels } : { graph, model: { heldShare: 0 }, channels: [['alice', hub]] as const };
const mesh = await startMesh({ ...options, seed: 1 });
const standIns = mesh.network
  ?.nodes()
  .filter(({ offline }) => !offline)
  .slice(0, 1_000);
const payees = standIns ?? ['bob', 'carol', 'dave', 'erin'].map((name) => mesh.node(name));
const random = new HashSeeded('payees');

/** Counts the hops that the HTLCs of all attempts have crossed. */
async function pay(): Promise<{ readonly hops: number; readonly hasArrived: boolean }> {
  const { invoice } = await random.pick<(typeof payees)[number]>(payees).invoice({ amountMsat: AMOUNT_MSAT });
  const { status, attempts } = await mesh.node('alice').pay({ invoice });
  const crossed = attempts.map(({ route, failedHop = -1, failure }) => (failure ? failedHop + 1 : route.hops.length));
  return { hops: crossed.reduce((sum, each) => sum + each, 0), hasArrived: status === 'succeeded' };
}

while (!(await pay()).hasArrived);
const [startMs, memoryMB] = [performance.now() - began, process.resourceUsage().maxRSS / 1_000];
for (let count = 0; count < WARM_UP; count++) await pay();
const before = process.cpuUsage();
let hops = 0;
for (let count = 0; count < MEASURED; count++) hops += (await pay()).hops;
const { user, system } = process.cpuUsage(before);
await mesh.stop();
process.stdout.write(JSON.stringify({ startMs, memoryMB, hopMs: (user + system) / 1_000 / hops } satisfies Cost));
