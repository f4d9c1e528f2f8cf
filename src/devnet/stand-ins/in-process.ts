/** Runs the stand-ins of a mesh in one process, on its virtual clock. */
import { bytesOf } from '../../../protocols/hex.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { HostedStandIns, HostOptions, MeshHost } from '../testing/in-process/host.ts';
import { startInProcess } from '../testing/in-process/mesh.ts';
import type { MeshImage } from '../testing/mesh-image.ts';
import type { OutsideReceipt } from '../testing/simulated/invariants/outside.ts';
import type { MeshNode } from '../testing/simulated/node.ts';
import type { TestMesh } from '../testing/test-mesh.ts';
import type { Topology } from '../topology/topology.ts';
import { Bridge } from './bridge.ts';
import { networkCommands, withNetwork } from './commands.ts';
import type { FromGateway, Link, ToGateway } from './messages.ts';
import { StandInNetwork } from './network.ts';
import { savedNetworkSchema, type NetworkPlan } from './saved.ts';

export async function startWithStandIns(
  origin: Topology | MeshImage,
  options: HostOptions,
  plan: NetworkPlan,
): Promise<TestMesh> {
  let made: StandInNetwork | undefined;
  const standIns = (host: MeshHost): HostedStandIns => hosted((made = networkOf(host, plan)), plan);
  const { mesh, host } = await startInProcess(origin, { ...options, standIns });
  const network = made as StandInNetwork;
  const commands = networkCommands(network, async (work) => {
    const { pace } = host;
    const endWaiting = pace.beginWaiting();
    return work.finally(() => pace.quiet().finally(endWaiting));
  });
  return withNetwork(mesh, network, commands);
}

/** A revert replaces the simulation, so its clock is looked up for each call. */
function networkOf(host: MeshHost, { keyed, model }: NetworkPlan): StandInNetwork {
  const clockFor = (kind: 'forWork' | 'forWaiting'): Clock => ({
    now: () => host.simulation.clock.now(),
    setTimer(delayMs, callback) {
      if (kind === 'forWork') host.pace.rush(delayMs);
      return host.simulation.clock[kind].setTimer(delayMs, callback);
    },
  });
  let secrets = host.simulation.random.fork('stand-ins');
  const network = new StandInNetwork(keyed, model, {
    clocks: { work: clockFor('forWork'), waiting: clockFor('forWaiting') },
    chainHeight: () => host.simulation.chain.height,
    randomBytes: (size) => secrets.bytes(size),
    hasGateway: (id) => host.gatewayFor(id) !== undefined,
  });
  host.keep('network', savedNetworkSchema, {
    save: () => network.save(),
    restore(saved) {
      secrets = host.simulation.random.fork('stand-ins');
      network.restore(saved);
    },
  });
  return network;
}

function hosted(network: StandInNetwork, { keyed, withGateways }: NetworkPlan): HostedStandIns {
  const receipts = (): OutsideReceipt[] =>
    Object.entries(network.run.state.receipts).map(([hash, { payee, ...receipt }]) => ({
      ...receipt,
      paymentHash: bytesOf(hash),
      payee: payee === undefined ? undefined : { name: keyed.fileId(payee), nodeId: keyed.graph.nodeId(payee) },
    }));
  return {
    withGateways,
    accounts: { receipts, bridgedMsat: (nodeId) => network.bridgedMsat(nodeId), faults: () => network.faults() },
    nodeKeyOf: ({ standsFor }) => (standsFor === undefined ? undefined : keyed.secretKey(standsFor)),
    optionsOf: ({ standsFor }, node) =>
      standsFor === undefined
        ? { givenGraph: keyed.image() }
        : { bridge: (parts) => new Bridge(parts, linkOf(network, keyed.findNode(standsFor), node)) },
    stop: () => network.stop(),
  };
}

/** Links the present process of a gateway with the network. */
function linkOf(network: StandInNetwork, standIn: number, gateway: MeshNode): Link<FromGateway, ToGateway> {
  let listener = (_message: ToGateway): void => {};
  const end = network.gateways.connect(standIn, (message) => listener(message));
  gateway.endListeners.add(end.close);
  return { send: end.receive, listen: (given) => void (listener = given) };
}
