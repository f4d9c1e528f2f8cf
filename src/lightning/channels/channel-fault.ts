import { RunnelError } from '../../../protocols/errors.ts';

/** A channel's machine threw, which is a fault in this program. The channel is frozen and comes back from disk. */
export class ChannelFaultError extends RunnelError {
  readonly channelIndex: number;

  constructor(channelIndex: number, cause: unknown) {
    super(
      'channel_fault',
      `channel ${channelIndex} is frozen: ${cause instanceof Error ? cause.message : String(cause)}`,
      { channelIndex },
      { cause },
    );
    this.channelIndex = channelIndex;
  }
}
