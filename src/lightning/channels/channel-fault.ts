import { RunnelError } from '../../../protocols/errors.ts';
import { ActorFaultError } from '../../common/runtime/turn.ts';

export const reasonOf = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause));

/**
 * Thrown when a channel's statechart throws or breaks an invariant. Either case is a bug in Runnel. The node freezes
 * the channel and reloads it from disk.
 */
export class ChannelFaultError extends ActorFaultError {
  readonly channelIndex: number;

  constructor(channelIndex: number, cause: unknown) {
    super('channel_fault', `channel ${channelIndex} is frozen: ${reasonOf(cause)}`, { channelIndex }, { cause });
    this.channelIndex = channelIndex;
  }
}

export class InvariantError extends RunnelError {
  constructor(violation: string) {
    super('invariant_violated', `an invariant is violated: ${violation}`);
  }
}
