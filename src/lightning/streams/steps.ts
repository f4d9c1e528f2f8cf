import type { StreamMargins } from './margins.ts';
import type { Stream } from './stream.ts';

/** The context shared by the state transitions of all stream channels. */
export interface Steps {
  readonly margins: StreamMargins;
  /** The number of confirmations after which a transaction is considered safe from reorgs. */
  readonly irrevocableDepth: number;
  /** Called when a statechart ignores an unexpected event. */
  readonly onUnexpected: (stream: Stream, event: string) => void;
}
