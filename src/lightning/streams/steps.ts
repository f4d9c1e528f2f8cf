import type { StreamMargins } from './margins.ts';
import type { Stream } from './stream.ts';

/** What the steps of all stream channels have in common. */
export interface Steps {
  readonly margins: StreamMargins;
  /** The depth at which no reorg removes a block any more. */
  readonly irrevocableDepth: number;
  /** Called for an event that a chart does not expect. Nothing was done then. */
  readonly onUnexpected: (stream: Stream, event: string) => void;
}
