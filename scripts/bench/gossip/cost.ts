/** What processes use while something goes on. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import { sum } from '../shared/figures.ts';
import { meter, residentMb } from '../shared/usage.ts';
import { metricsOf } from './gossip-bench.ts';

export interface Cost {
  /** Of one node in one second, on average. */
  readonly cpuMs: number;
  readonly kilobytes: number;
  readonly rssMb: number;
  readonly maxRssMb: number;
}

export async function costOf(
  nodes: readonly NodeProcess[],
  seconds: number,
  work: (until: number) => Promise<void>,
): Promise<Cost> {
  const meters = nodes.map((node) => meter(node.process.pid));
  const bytesBefore = await Promise.all(nodes.map(bytesReceived));
  const started = performance.now();
  const until = started + seconds * 1000;
  await work(until);
  await sleep(Math.max(0, until - performance.now()));
  const elapsed = (performance.now() - started) / 1000;
  const cpuMs = sum(meters.map((used) => used().cpuMs));
  const rssMbs = nodes.map((node) => residentMb(node.process.pid));
  const bytesAfter = await Promise.all(nodes.map(bytesReceived));
  return {
    cpuMs: cpuMs / elapsed / nodes.length,
    kilobytes: (sum(bytesAfter) - sum(bytesBefore)) / 1000 / elapsed / nodes.length,
    rssMb: sum(rssMbs) / nodes.length,
    maxRssMb: Math.max(...rssMbs),
  };
}

async function bytesReceived(node: NodeProcess): Promise<number> {
  const metrics = await metricsOf(node);
  return (
    (metrics.get('runnel_gossip_bytes_total{way="broadcast"}') ?? 0) +
    (metrics.get('runnel_gossip_bytes_total{way="sync"}') ?? 0)
  );
}
