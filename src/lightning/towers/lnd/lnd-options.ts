import type { LinkOptions } from '../client-options.ts';
import type { SessionStore } from './session-store.ts';
import type { StateStore } from './state-store.ts';

/** The options that all components of a third-party tower client share. */
export interface LndOptions extends LinkOptions {
  readonly states: StateStore;
  readonly sessions: SessionStore;
  /** Called when we find that the tower has lost previously acknowledged updates. */
  readonly onLoss: () => void;
}
