/** Describes the state of a channel and of its connection, as methods and events report them. */
import { z } from 'zod';

/** The top states of the channel statechart's `lifecycle` region. The field `stateValue` has all regions in full. */
export const channelState = z
  .enum([
    'opening',
    'confirming',
    'normal',
    'shuttingDown',
    'negotiatingClose',
    'signingClose',
    'failed',
    'fallenBehind',
    'closing',
    'closed',
    'abandoned',
  ])
  .meta({ id: 'ChannelState', description: 'How far the channel has come in its life, from opening to closed' });

export const connectionState = z.enum(['offline', 'reestablishing', 'online', 'refusing', 'silent']).meta({
  description:
    'Whether the channel can exchange messages with the peer: only `online` can. `refusing`: the channel has ' +
    'failed, and answers with an error. `silent`: a block holds the cooperative close, so nothing is left to say.',
});
