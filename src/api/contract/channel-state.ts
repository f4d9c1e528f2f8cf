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
  .meta({ id: 'ChannelState', description: 'Lifecycle state of the channel, from opening to closed' });

export const connectionState = z.enum(['offline', 'reestablishing', 'online', 'refusing', 'silent']).meta({
  description:
    'Connection state of the channel. Only an `online` channel can exchange updates with the peer. `refusing`: the ' +
    'channel has failed, and responds with an error. `silent`: the cooperative close has confirmed, so the channel ' +
    'sends no more messages.',
});
