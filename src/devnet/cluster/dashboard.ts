/** Starts the dashboard of a whole cluster: the control server, and the page that it serves. */
import { appendFileSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { createLogger } from '../../adapters/process/pino-logger.ts';
import { packageVersion } from '../../adapters/process/version.ts';
import { Cheats } from './cheat/cheats.ts';
import type { Cluster } from './cluster.ts';
import { ClusterControl } from './control/control.ts';
import { startControlServer } from './control/server.ts';
import { TopologyControl, type TopologyControlOptions } from './control/topology-control.ts';
import { clusterClassroom } from './lessons/cluster-classroom.ts';
import { Lessons } from './lessons/lessons.ts';
import type { NodeProcess } from './node-process.ts';
import { warpCluster } from './pause.ts';
import { ClusterSnapshots } from './snapshots/snapshots.ts';
import type { Edge } from './topology.ts';
import type { Traffic } from './traffic.ts';
import { untilFor } from './wait.ts';

/** A cheat waits this long between its steps, so that people can read each. */
const CHEAT_PAUSE_MS = 2_000;

export interface DashboardOptions {
  readonly cluster: Cluster;
  readonly edges: readonly Edge[];
  readonly traffic: Traffic;
  readonly blockIntervalSeconds: number;
  /** The link with which guests join a shared cluster. */
  readonly invitation?: string | undefined;
  /** The port to listen on. With 0, any free port is used. */
  readonly port: number;
  /** The control server's errors are appended to this file. */
  readonly logPath: string;
  /** Gets a line for each step of a cheat. */
  readonly say?: (text: string) => void;
  readonly cheatPauseMs?: number;
  /** With this, nodes and channels can be added and taken away, snapshots can be taken, and lessons played. */
  readonly changeable?: Pick<TopologyControlOptions, 'cluster' | 'state' | 'basePort'>;
}

export interface Dashboard {
  /** The page's address with the token, which gives full access to whoever opens it. */
  readonly link: string;
  readonly control: ClusterControl;
  readonly topology: TopologyControl | undefined;
  readonly snapshots: ClusterSnapshots | undefined;
  close(): Promise<void>;
}

/** Starts the dashboard for nodes that are already running. Throws `ApiError` if the port is taken. */
export async function startDashboard(options: DashboardOptions): Promise<Dashboard> {
  const { cluster, edges, traffic, blockIntervalSeconds, port, logPath } = options;
  mkdirSync(dirname(logPath), { recursive: true, mode: 0o700 });
  const write = (line: string): void => appendFileSync(logPath, line, { mode: 0o600 });
  const logger = createLogger({ level: 'info', format: 'readable' }, { write });
  await cluster.links.follow(
    edges.map((edge) => [nodeAt(cluster, edge.opener).name, nodeAt(cluster, edge.accepter).name]),
  );
  const { say = () => {}, cheatPauseMs: pauseMs = CHEAT_PAUSE_MS } = options;
  const cheats = new Cheats({ cluster, pauseMs, say });
  const warp = (seconds: number): Promise<void> => warpCluster(cluster, seconds);
  const lessons = new Lessons();
  const control = new ClusterControl({
    ...cluster,
    until: untilFor(cluster.nodes),
    warp,
    cheats,
    lessons,
    traffic,
    blockIntervalSeconds,
    invitation: options.invitation,
    logger,
  });
  const topology = options.changeable && new TopologyControl({ ...options.changeable, control, traffic });
  const snapshots = options.changeable && new ClusterSnapshots({ ...options.changeable, control, traffic });
  const teaching = topology && {
    lessons,
    room: () => clusterClassroom({ cluster, control, topology, traffic, signal: lessons.signal }),
  };
  try {
    // The first client must already see the current mesh.
    await control.heard();
    await control.mesh();
    const [version, network] = [packageVersion(), cluster.standIns?.commands()];
    const server = await startControlServer({ control, topology, snapshots, network, teaching, port, version, logger });
    const close = async (): Promise<void> => {
      control.close();
      await server.close();
      snapshots?.close();
    };
    return { link: server.link, control, topology, snapshots, close };
  } catch (error) {
    control.close();
    throw error;
  }
}

function nodeAt({ nodes }: Cluster, index: number): NodeProcess {
  const node = nodes[index];
  if (node === undefined) throw new RangeError(`no node ${index}`);
  return node;
}

/** Tells whether this machine has a desktop on which a browser can open. */
export function hasDesktop(environment: NodeJS.ProcessEnv = process.env): boolean {
  return process.platform === 'darwin' || Boolean(environment.DISPLAY) || Boolean(environment.WAYLAND_DISPLAY);
}
