import type { StateValue } from '../../../../api/fields.ts';
import type { Step } from '../../ui/chart/taken.ts';

interface Stepped {
  readonly event: { readonly name: string };
  readonly state: string;
  readonly stateValueBefore: unknown;
}

/** Returns the step of the channel's chart in a moment, with the events that one region may have sent to the others. */
export const stepOf = ({ event, state, stateValueBefore }: Stepped): Step => ({
  before: stateValueBefore as StateValue,
  event: event.name,
  // The peer's messages enter the chart as `message`. A channel that lost state ends by an event of its own.
  others: [
    'message',
    'dropConnection',
    'reestablished',
    'revocationSent',
    'quiesce',
    'resumed',
    'fundingChanged',
    state === 'fallenBehind' ? 'fallBehind' : 'fail',
  ],
});
