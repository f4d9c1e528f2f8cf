import { isOpen } from '../../../machines/channel/lifecycle.ts';
import {
  DEFAULT_UPDATE_RATE,
  firstStep,
  followBalance,
  type ChannelShare,
  type FeeDecision,
  type UpdateRate,
} from '../../../machines/forwarding/balance-fee.ts';
import { toMsat, type NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { ChannelGraph } from '../routing/graph/channel-graph.ts';
import { directionOf } from '../routing/graph/channel.ts';
import type { ChosenPolicy, ForwardingPolicies, KnownFees } from './forwarding-policies.ts';

export interface BalanceFeesOptions {
  readonly channels: Pick<ChannelManager, 'get'>;
  readonly policies: ForwardingPolicies;
  readonly clock: Clock;
  readonly dispatcher: Pick<Dispatcher, 'run'>;
  /** The limit on how often a fee changes (default `DEFAULT_UPDATE_RATE`). */
  readonly rate?: UpdateRate;
  /** Sends a `channel_update` with the channel's present policy. */
  readonly announce: (channel: LiveChannel) => void;
  /** Returns the fees that the network still knows, if the channel's update is delayed. */
  readonly knownFees: (channel: LiveChannel) => KnownFees | undefined;
}

/** Lets the fees of channels follow their balances. No other part applies the decisions of `followBalance`. */
export class BalanceFees {
  readonly #options: BalanceFeesOptions;
  readonly #rate: UpdateRate;
  readonly #timers: Tasks;

  constructor(options: BalanceFeesOptions) {
    this.#options = options;
    this.#rate = options.rate ?? DEFAULT_UPDATE_RATE;
    this.#timers = new Tasks(options.clock);
  }

  stop(): void {
    this.#timers.clear();
  }

  /** Must be called when a changed policy of the channel is on disk. Forwarding and gossip use it from then on. */
  policyChanged(channel: LiveChannel): void {
    this.consider(channel);
    this.#options.announce(channel);
  }

  /**
   * Checks whether the channel's fee must change, now or later. It may be called at any time, and changes nothing
   * before it returns.
   */
  consider(channel: LiveChannel): void {
    const { index } = channel;
    const decision = this.#decide(channel);
    if (decision.type === 'wait') this.#timers.at(String(index), decision.untilMs, () => this.#reconsider(index));
    else this.#timers.cancel(String(index));
    if (decision.type === 'change') this.#options.dispatcher.run((turn) => this.#apply(index, turn));
  }

  /** Sets the fee that the balance asks for. Must be called within a turn. */
  follow(channel: LiveChannel): void {
    const decision = this.#decide(channel);
    const { policies, knownFees } = this.#options;
    if (decision.type === 'change') policies.setStep(channel.index, decision.to, knownFees(channel));
  }

  /**
   * Sets the policy that the operator chose. If the fee begins to follow the balance, its first step is taken at once.
   */
  choose(channel: LiveChannel, changes: Partial<ChosenPolicy>): void {
    const { policies, clock, knownFees } = this.#options;
    const first = changes.follow && firstStep(shareOf(channel), this.#rate, clock.now());
    policies.set(channel.index, changes, first, knownFees(channel));
  }

  /** The change that the balance asks for but the rate delays, if there is one. */
  waiting(channel: LiveChannel): Extract<FeeDecision, { type: 'wait' }> | undefined {
    const decision = this.#decide(channel);
    return decision.type === 'wait' ? decision : undefined;
  }

  #decide(channel: LiveChannel): FeeDecision {
    const { policies, clock } = this.#options;
    if (!isOpen(channel.lifecycle) || policies.of(channel.index).follow === undefined) return { type: 'stay' };
    return followBalance(policies.stepOf(channel.index), shareOf(channel), this.#rate, clock.now());
  }

  #apply(channelIndex: number, turn: Turn): void {
    const channel = this.#options.channels.get(channelIndex);
    if (channel === undefined) return;
    this.follow(channel);
    // This is called even if nothing changed: a discarded turn may have changed the policy in memory before.
    turn.afterCommit(() => this.policyChanged(channel));
  }

  #reconsider(channelIndex: number): void {
    const channel = this.#options.channels.get(channelIndex);
    if (channel !== undefined) this.consider(channel);
  }
}

const shareOf = ({ data: { toLocalMsat, fundingSatoshis } }: LiveChannel): ChannelShare => ({
  localMsat: toLocalMsat,
  capacityMsat: toMsat(fundingSatoshis),
});

interface Parts {
  readonly nodeId: NodeId;
  readonly channels: ChannelManager;
  readonly dispatcher: Dispatcher;
  readonly balanceFees: BalanceFees;
  readonly graph: ChannelGraph;
  readonly policies: ForwardingPolicies;
}

/**
 * Updates the fees that follow balances before any peer hears of them. Fees that an earlier run announced stay valid
 * for a while.
 */
export async function takeUpFees({ nodeId, channels, dispatcher, balanceFees, graph, policies }: Parts): Promise<void> {
  const restored = [...channels.all()];
  await dispatcher.inTurn(() => {
    for (const channel of restored) {
      const {
        index,
        data: { shortChannelId },
        nodeId: peer,
      } = channel;
      balanceFees.follow(channel);
      const told = shortChannelId === undefined ? undefined : graph.policy(shortChannelId, directionOf(nodeId, peer));
      if (told !== undefined) policies.noteOlder(index, told);
    }
  });
}
