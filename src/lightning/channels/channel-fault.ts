import { RunnelError } from '../../../protocols/errors.ts';
import { ActorFaultError } from '../../common/runtime/turn.ts';

export const reasonOf = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause));

/**
 * A channel's machine threw or broke an invariant, which is a bug in Runnel. The channel is frozen and reloaded from
 * disk.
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
