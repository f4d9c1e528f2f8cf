import type { LinkOptions } from '../client-options.ts';
import type { SessionStore } from './session-store.ts';
import type { StateStore } from './state-store.ts';

/** The options shared by the components of the client for a third-party tower. */
export interface LndOptions extends LinkOptions {
  readonly states: StateStore;
  readonly sessions: SessionStore;
  /** Called when we find that the tower has lost updates that it had acknowledged. */
  readonly onLoss: () => void;
}
