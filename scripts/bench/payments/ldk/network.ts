/** Links LDK's nodes in memory, and gives them their turns. */
import { randomBytes } from 'node:crypto';
import * as ldk from 'lightningdevkit';
import { toMsat } from '../../../../protocols/units.ts';
import { CAPACITY_SAT } from '../load.ts';
import { LdkNode } from './ldk-node.ts';
import { keep, nowSeconds, unwrap } from './library.ts';
import { makeManagers, START_HEIGHT } from './managers.ts';

/** After this many blocks the channels are announced. */
const BLOCKS = 7;

/** Returns false if no node had work. HTLCs are forwarded only when no message is left, so that they share commitments. */
export function step(nodes: readonly LdkNode[]): boolean {
  let isBusy = false;
  for (const node of nodes) {
    if (!node.hasWork) continue;
    node.turn();
    isBusy = true;
  }
  if (isBusy) return true;
  for (const node of nodes) {
    if (!node.hasForwards) continue;
    node.forward();
    isBusy = true;
  }
  return isBusy;
}

export function settle(nodes: readonly LdkNode[]): void {
  for (const node of nodes) node.hasWork = true;
  while (step(nodes));
}

export function openLine(hops: number): readonly LdkNode[] {
  const nodes = Array.from({ length: hops + 1 }, (_, index) => new LdkNode(makeManagers(index + 1, hops > 1)));
  for (const [index, opener] of nodes.entries()) {
    const accepter = nodes[index + 1];
    if (accepter === undefined) break;
    connect(opener, accepter);
    settle(nodes);
    unwrap(
      'a channel',
      opener.manager.create_channel(accepter.id, CAPACITY_SAT, toMsat(CAPACITY_SAT) / 2n, 0n, null, null),
    );
    settle(nodes);
  }
  confirmChannels(nodes);
  const usable = nodes.flatMap(({ manager }) => manager.list_usable_channels()).length;
  if (usable !== 2 * hops) throw new Error(`expected ${2 * hops} usable ends of channels, got ${usable}`);
  return nodes;
}

function confirmChannels(nodes: readonly LdkNode[]): void {
  const fundings = nodes
    .slice(0, -1)
    .map(({ funding }, index) => ldk.TwoTuple_usizeTransactionZ.constructor_new(index + 1, funding));
  for (let block = 1; block <= BLOCKS; block++) {
    // LDK reads only the time of a header.
    const header = randomBytes(80);
    header.writeUInt32LE(nowSeconds(), 68);
    for (const { manager } of nodes) {
      if (block === 1) manager.as_Confirm().transactions_confirmed(header, fundings, START_HEIGHT + block);
      manager.as_Confirm().best_block_updated(header, START_HEIGHT + block);
    }
    settle(nodes);
  }
}

function connect(caller: LdkNode, called: LdkNode): void {
  const toCaller: Uint8Array[] = [];
  const toCalled: Uint8Array[] = [];
  const outbound = socketTo(called, toCalled);
  const inbound = socketTo(caller, toCaller);
  caller.inboxes.push({ descriptor: outbound, data: toCaller });
  called.inboxes.push({ descriptor: inbound, data: toCalled });
  const noAddress = ldk.Option_SocketAddressZ.constructor_none();
  unwrap('a connection', called.peers.new_inbound_connection(inbound, noAddress));
  toCalled.push(unwrap('a connection', caller.peers.new_outbound_connection(called.id, outbound, noAddress)));
}

let nextSocketId = 1n;

function socketTo(receiver: LdkNode, inbox: Uint8Array[]): ldk.SocketDescriptor {
  const id = nextSocketId++;
  return keep(
    ldk.SocketDescriptor.new_impl({
      send_data: (data) => {
        if (data.length > 0) {
          inbox.push(data);
          receiver.hasWork = true;
        }
        return data.length;
      },
      disconnect_socket: () => {
        throw new Error('LDK disconnects a peer');
      },
      eq: (descriptor) => descriptor.hash() === id,
      hash: () => id,
    }),
  );
}
