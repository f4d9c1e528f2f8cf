/** Runs several lines of nodes side by side, on one chain. */
import { mkdirSync } from 'node:fs';
import { ChainProcess } from '../../../../src/devnet/cluster/chain-process.ts';
import { STARTS_AT_ONCE } from '../../../../src/devnet/cluster/cluster.ts';
import { FIRST_USABLE_HEIGHT } from '../../../../src/devnet/cluster/foreign/shared-chain.ts';
import { LinkProxy } from '../../../../src/devnet/cluster/links/link-proxy.ts';
import { freePorts } from '../../../../src/devnet/cluster/ports.ts';
import type { ProcessGroup } from '../../../../src/devnet/cluster/process.ts';
import { forEachLimited } from '../../../../src/devnet/cluster/wait.ts';
import { LinkPlan } from '../../../../src/devnet/link-shaping/plan.ts';
import { LineEnd } from '../line-end.ts';
import { Line } from '../line.ts';
import { withProcesses } from '../processes.ts';
import { slowSyncs } from '../slow-sync.ts';
import { openLines } from './channels.ts';
import type { Contender, Member, Seat } from './member.ts';

/** BOLT 2 allows no more. */
const MAX_HTLCS = 483;

export interface LinePlan {
  readonly title: string;
  /** The nodes, from one end to the other. */
  readonly contenders: readonly Contender[];
}

export interface Conditions {
  /** Two neighbours have so many channels with each other. By default they have one. */
  readonly width?: number;
  /** A forwarding node takes so many HTLCs in each channel. By default it takes all that BOLT 2 allows. */
  readonly forwarderHtlcs?: number;
  /** The last node of each line has no on-chain funds. */
  readonly isPayeeEmpty?: boolean;
  readonly syncDelayMs?: number;
  /** With this, a proxy carries all links. It delays them from the call of `delayLinks`, so that warming up is quick. */
  readonly roundTripMs?: number;
}

export interface StartedLine extends LinePlan {
  readonly members: readonly Member[];
  readonly line: Line;
}

export function withLines<Result>(
  plans: readonly LinePlan[],
  { width = 1, forwarderHtlcs = MAX_HTLCS, isPayeeEmpty = false, syncDelayMs, roundTripMs }: Conditions,
  use: (lines: readonly StartedLine[], chain: ChainProcess, delayLinks: () => void) => Promise<Result>,
): Promise<Result> {
  return withProcesses(async (group, state) => {
    const isShared = plans.some(({ contenders }) => contenders.some(({ isRunnel }) => !isRunnel));
    const kind = isShared ? 'bitcoind' : 'embedded';
    const chain = await ChainProcess.start(group, {
      kind,
      isShared,
      folder: state.chain,
      logPath: state.logPath('chain'),
    });
    if (isShared) await chain.mine(FIRST_USABLE_HEIGHT);
    const environment = syncDelayMs === undefined ? {} : slowSyncs(state.path, syncDelayMs);
    const links = new LinkPlan(() => []);
    const shared = { group, chain, environment, ...(roundTripMs !== undefined && startProxy(group, links)) };
    const lines = plans.map((plan) => ({ ...plan, members: [] as Member[] }));
    const starts = lines.flatMap(({ title, contenders, members }) =>
      contenders.map((contender, index) => async (): Promise<void> => {
        const name = `${title.toLowerCase().replaceAll(' ', '-')}-${index + 1}`;
        const [dataDir, logPath] = [state.dataDir(name), state.logPath(name)];
        mkdirSync(dataDir, { mode: 0o700 });
        const [port = 0] = await freePorts(1);
        const maxHtlcs = index === 0 || index === contenders.length - 1 ? MAX_HTLCS : forwarderHtlcs;
        members[index] = await contender.start({ ...shared, name, dataDir, logPath, port, maxHtlcs });
      }),
    );
    await forEachLimited(starts, STARTS_AT_ONCE, (start) => start());
    await openLines(
      chain,
      lines.map(({ members }) => members),
      width,
      isPayeeEmpty,
    );
    const started = await Promise.all(lines.map(async (each) => ({ ...each, line: await lineOf(each.members) })));
    return use(started, chain, () => links.shapeAll({ latencyMs: (roundTripMs ?? 0) / 2 }));
  });
}

/** All links are alike, so the names of their ends do not matter. */
function startProxy(group: ProcessGroup, links: LinkPlan): Pick<Seat, 'proxyFor'> {
  const proxy = new LinkProxy(links, () => 'node');
  group.afterStop(async () => proxy.close());
  return { proxyFor: (port) => proxy.portFor('peer', port) };
}

export async function lineOf(members: readonly Member[]): Promise<Line> {
  const [first, last] = [members[0], members.at(-1)];
  if (first === undefined || last === undefined) throw new RangeError('expected a line with nodes');
  return new Line(members, await LineEnd.withTill(first, first.till), await LineEnd.withTill(last, last.till));
}
