/** Runs the stand-ins of a cluster in the cluster's own process. Each gateway is a process with an IPC channel. */
import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hexOf } from '../../../protocols/hex.ts';
import { writeFileDurably } from '../../adapters/files/files.ts';
import { systemClock } from '../../common/runtime/clock.ts';
import type { DaemonOptions } from '../cluster/daemon-process.ts';
import type { NodeProcess } from '../cluster/node-process.ts';
import type { ProcessGroup } from '../cluster/process.ts';
import type { StateFolder } from '../cluster/state.ts';
import type { TestMesh } from '../testing/test-mesh.ts';
import type { TopologyNode } from '../topology/topology.ts';
import { networkCommands, withNetwork } from './commands.ts';
import type { FromGateway } from './messages.ts';
import { StandInNetwork } from './network.ts';
import { savedNetworkSchema, type NetworkPlan } from './saved.ts';
import type { TestNetwork } from './test-network.ts';

export class ClusterStandIns {
  readonly network: StandInNetwork;
  /** The file from which the user's nodes read the graph. */
  readonly graphPath: string;
  readonly withGateways: NetworkPlan['withGateways'];
  readonly #statePath: string;

  /** `nodes` is the cluster's list, which changes in place. */
  constructor(plan: NetworkPlan, group: ProcessGroup, state: StateFolder, nodes: readonly NodeProcess[]) {
    const { keyed, model, saved, withGateways } = plan;
    const clock = { ...systemClock, now: () => Date.now() + 1_000 * group.warpedSeconds };
    this.network = new StandInNetwork(keyed, model, {
      clocks: { work: clock, waiting: clock },
      randomBytes: (size) => new Uint8Array(randomBytes(size)),
      hasGateway: (id) => nodes.some((node) => node.standsFor === id),
    });
    this.graphPath = join(state.path, 'stand-ins.graph');
    this.withGateways = withGateways;
    this.#statePath = state.network;
    writeFileSync(this.graphPath, keyed.image(), { mode: 0o600 });
    if (saved !== undefined) this.network.restore(saved);
    this.#write();
    group.afterStop(async () => this.halt());
  }

  /** Returns undefined for one of the user's nodes. */
  gatewayOf({ standsFor }: TopologyNode): DaemonOptions['gateway'] {
    if (standsFor === undefined) return undefined;
    const { keyed, gateways } = this.network;
    const node = keyed.findNode(standsFor);
    const onChannel = (child: ChildProcess): void => {
      // A message to a gateway that has ended is lost, as its next `ready` shows.
      const end = gateways.connect(node, (message) => void child.send(message, () => {}));
      child.on('message', (message: FromGateway) => end.receive(message));
      child.once('disconnect', end.close);
    };
    return { standsFor, nodeKey: hexOf(keyed.secretKey(standsFor)), onChannel };
  }

  /** Stops the stand-ins, and writes their state into the cluster's folder. The gateways must be down. */
  halt(): void {
    this.network.stop();
    this.#write();
  }

  /** Goes on with the state in the cluster's folder, which a revert has replaced. */
  resume(): void {
    this.network.restore(savedNetworkSchema.parse(JSON.parse(readFileSync(this.#statePath, 'utf8'))));
  }

  commands(): TestNetwork {
    return networkCommands(this.network);
  }

  extend(mesh: TestMesh): TestMesh {
    return withNetwork(mesh, this.network, this.commands());
  }

  #write(): void {
    writeFileDurably(this.#statePath, JSON.stringify(this.network.save()));
  }
}
