import type { Doubt } from '../../machines/doubt/doubt.machine.ts';

/** The warnings shown wherever the user can force close an unverified channel. */
export const DOUBT_WARNINGS: Readonly<Record<Exclude<Doubt, 'awaitingPeer' | 'crashed'>, string>> = {
  unconfirmed:
    'the node did not shut down cleanly, and the peer has not confirmed the state of this channel since. If the data folder is ' +
    'an earlier copy or a snapshot, a force close lets the peer take the whole channel',
  suspect:
    'the stored state of this channel may be stale, and broadcasting a revoked commitment would lose all its funds. So the node refuses ' +
    'a force close until the peer has confirmed the state',
};
