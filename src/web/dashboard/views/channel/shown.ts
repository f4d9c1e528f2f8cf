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

/** Counts the entries that a journal still has, from the numbers of its first and its last one. */
export function extentText(first: number, last: number): string {
  const kept = `${last - first + 1} ${first === last ? 'entry' : 'entries'} in the journal`;
  return first === 0 ? kept : `${kept}; ${first} earlier ones were dropped`;
}
