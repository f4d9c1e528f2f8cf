/** Describes a channel for its page, either as it is now or as it was after an entry of its journal. */
import type { StateValue } from '../../../../api/fields.ts';
import type { Output } from '../../api/types.ts';

export type Detail = Output<'channel'>;
export type Moment = Output<'moment'>;

/** The fields that change during a channel's life. */
type Changing =
  | 'state'
  | 'connection'
  | 'shortChannelId'
  | 'localMsat'
  | 'remoteMsat'
  | 'capacitySat'
  | 'htlcs'
  | 'commitments'
  | 'error'
  | 'why'
  | 'closingTree'
  | 'fundingConfirmations'
  | 'feeratePerKw';

export interface Shown extends Pick<Detail, Changing> {
  readonly stateValue: StateValue;
  readonly outputs: Moment['outputs'];
}

export const shownNow = (detail: Detail): Shown => ({
  ...detail,
  stateValue: detail.stateValue as StateValue,
  outputs: detail.pending?.outputs ?? [],
});

export function shownThen(moment: Moment): Shown {
  const stateValue = moment.stateValue as StateValue;
  return {
    ...moment,
    stateValue,
    // The connection is a region of the channel's statechart.
    connection: (typeof stateValue === 'string' ? 'offline' : stateValue['connection']) as Detail['connection'],
    outputs: moment.pending?.outputs ?? moment.outputs,
  };
}
