import type { LinkOptions } from '../cover-options.ts';
import type { SessionStore } from './session-store.ts';
import type { StateStore } from './state-store.ts';

/** The parts of the link to a tower of somebody else share these. */
export interface LndOptions extends LinkOptions {
  readonly states: StateStore;
  readonly sessions: SessionStore;
  /** Called when the tower has turned out to lack updates that it had confirmed. */
  readonly onLoss: () => void;
}
