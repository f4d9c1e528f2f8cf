import { expect, it } from 'vitest';
import { channelMachine } from '../../../../machines/channel/channel.machine.ts';
import { hasEnded, isBeforeClose, isPendingClose, type Lifecycle } from '../../../../machines/channel/lifecycle.ts';

const states = Object.keys(channelMachine.states.lifecycle!.states) as Lifecycle[];

it.each(states)('the state %s is either before the close, ending or ended', (state) => {
  expect([isBeforeClose, isPendingClose, hasEnded].filter((isIn) => isIn(state))).toHaveLength(1);
});
