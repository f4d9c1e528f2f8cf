/** lnd's clients know only addresses of the form `host:port`, at which a node speaks BOLT 8. */
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { ownAddresses } from '../../api/answers/info-api.ts';
import type { Node } from '../../node/node.ts';

const memoryAddress = (nodeId: NodeId): string => `/memory/${nodeId}`;

/** Stands for the address of a node in a test mesh, which has no socket. No `.invalid` name resolves (RFC 6761). */
const memoryHost = (nodeId: NodeId): string => `${nodeId.slice(0, 16)}.invalid:9735`;

/** Writes a node's address for lnd's clients. */
export const hostOf = (nodeId: NodeId, address: string): string =>
  address === memoryAddress(nodeId) ? memoryHost(nodeId) : address;

/** Reads the address that a client gives for a node. As in lnd, the port is optional. */
export function addressOf(nodeId: NodeId, host: string): string {
  if (host === memoryHost(nodeId)) return memoryAddress(nodeId);
  return host.startsWith('/') || /:\d+$/.test(host) ? host : `${host}:9735`;
}

/** Returns each `<node id>@<host>:<port>` at which others can connect to this node. */
export function urisOf(node: Node): string[] {
  const hosts = ownAddresses(node).map((address) => hostOf(node.nodeId, address));
  return hosts.filter((host) => fromHostPort(host) !== undefined).map((host) => `${node.nodeId}@${host}`);
}
