/** Gives one of the victim's channels a bug, which freezes it. The owner later restarts a version without the bug. */
import type { ExternalChannelEvent } from '../../../../../machines/channel/events.ts';
import type { LiveChannel } from '../../../../lightning/channels/live-channel.ts';
import { InjectedFault } from '../../simulated/program.ts';
import type { Action } from '../moves.ts';
import type { World } from '../world.ts';

/** A channel whose bug is in its on-chain code guards nothing, so its owner must react to the alarm within these blocks. */
export const URGENT_RESTART_BLOCKS = 3;

export class ChannelBug {
  /** The owner restarts the node at this height. Undefined unless the channel is frozen. */
  restartHeight: number | undefined;
  readonly #world: World;
  #hasBug = false;

  constructor(world: World) {
    this.#world = world;
  }

  /** The bug strikes at each event or message of the type `at`. */
  inject({ peer, at, blocks }: Action<'freeze'>): void {
    const world = this.#world;
    const { self, node } = world.victim;
    const nodeId = world.named(peer)[0]?.peer.nodeId;
    if (this.#hasBug) return;
    this.#hasBug = true;
    const isOnChain = at === 'fundingSpent' || at === 'blockConnected';
    const strikes = (event: ExternalChannelEvent): boolean =>
      this.#hasBug && (event.type === 'message' ? event.message.type : event.type) === at;
    const infect = (channel: LiveChannel): LiveChannel => {
      if (channel.nodeId !== nodeId) return channel;
      const [send, copy] = [channel.send.bind(channel), channel.copy.bind(channel)];
      channel.copy = () => infect(copy());
      channel.send = (event, ...rest) => {
        if (!strikes(event)) return send(event, ...rest);
        if (this.restartHeight === undefined)
          this.#freeze(isOnChain ? Math.min(blocks, URGENT_RESTART_BLOCKS) : blocks, isOnChain);
        throw new InjectedFault(`a bug in ${at}`);
      };
      return channel;
    };
    // After a discarded turn, the node loads the channel again.
    const channels = node.channels as unknown as { put(channel: LiveChannel): void };
    const put = channels.put.bind(channels);
    channels.put = (channel) => put(infect(channel));
    for (const channel of node.channels.all()) infect(channel);
    self.endListeners.add(() => void ((this.restartHeight = undefined), (this.#hasBug = false)));
  }

  /** Must be called when the victim has had time for the last block. With `isLast`, the owner waits no longer. */
  async afterBlock(isLast = false): Promise<void> {
    const { victim, blocks, checks, mesh } = this.#world;
    if (isLast) this.#hasBug = false;
    if (this.restartHeight === undefined || (!isLast && blocks.height < this.restartHeight)) return;
    const { alarms, channels } = victim.node;
    const isLive = [...channels.all()].some(({ index }) => channels.isFrozen(index));
    if (isLive && !alarms.list().some(({ code }) => code === 'channel_frozen'))
      checks.faults.add('no alarm names the frozen channel');
    await mesh.outcome(victim.self.stop());
    await victim.start();
  }

  #freeze(blocks: number, isOnChain: boolean): void {
    const { faults, note } = this.#world;
    this.restartHeight = this.#world.blocks.height + blocks;
    if (isOnChain) faults.hinder(blocks);
    note('freeze');
  }
}
