/** Injects faults into the chart of one channel of a whole node. A fault outlasts a restart, as a real one would. */
import { onTestFinished, vi } from 'vitest';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ChannelEffect } from '../../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { LiveChannel } from '../../../src/lightning/channels/live-channel.ts';
import { channelOf } from './endings.ts';
import { line } from './forwarding-line.ts';

/** The payee holds a forward of 100,000 sat. */
export async function heldForward() {
  const held = await line('faults', 100_000_000n);
  onTestFinished(() => held.mesh.end());
  return held;
}

/** Says who has spent the HTLC output of the node's closed channel with the peer. */
export const htlcSpender = (node: MeshNode, peer: MeshNode): string | undefined =>
  channelOf(node, peer).data.outputs.find(({ kind }) => kind === 'htlc')?.spend?.by;

export interface Step {
  /** The type of the event, or of its message. */
  readonly name: string;
  readonly before: ChannelData;
  readonly channel: LiveChannel;
  readonly effects: readonly ChannelEffect[];
}

/** A fault throws, or returns what the chart has got wrong in a step. */
export type Fault = (step: Step) => { data?: Partial<ChannelData>; effects?: readonly ChannelEffect[] } | undefined;

export function inject(node: MeshNode, peer: MeshNode, fault: Fault): void {
  const { send } = LiveChannel.prototype;
  const spy = vi.spyOn(LiveChannel.prototype, 'send');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: LiveChannel, event: ExternalChannelEvent, wire, time) {
    const before = this.data;
    const outcome = send.call(this, event, wire, time);
    if (hexOf(before.localNodeId) !== node.nodeId || this.nodeId !== peer.nodeId) return outcome;
    const name = event.type === 'message' ? event.message.type : event.type;
    const wrong = fault({ name, before, channel: this, effects: outcome.effects.map(({ effect }) => effect) });
    if (wrong?.data !== undefined) {
      if (this.data === before) throw new RangeError(`${name} has made no new data that a fault could change`);
      Object.assign(this.data, wrong.data);
    }
    const effects = wrong?.effects?.map((effect) => ({ effect, bytes: undefined }));
    return effects === undefined ? outcome : { ...outcome, effects };
  });
}

export const throwsAt =
  (...names: string[]): Fault =>
  ({ name }) => {
    if (names.includes(name)) throw new Error(`a bug in ${name}`);
    return undefined;
  };

export const frozenAlarms = ({ node }: MeshNode): string[] =>
  node.alarms.list().flatMap(({ code, message }) => (code === 'channel_frozen' ? message : []));

/** Counts the turns that this process of the node discards from now on. */
export function countDiscards({ node }: MeshNode): () => number {
  const reset = vi.spyOn(node.channels, 'reset');
  return () => reset.mock.calls.length;
}
