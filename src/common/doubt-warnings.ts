import type { Doubt } from '../../machines/doubt/doubt.machine.ts';

/** Whatever offers a force close of a channel in doubt shows this beside it. */
export const DOUBT_WARNINGS: Readonly<Record<Exclude<Doubt, 'awaitingPeer' | 'crashed'>, string>> = {
  unconfirmed:
    'the node did not stop in order, and the peer has not confirmed the state of this channel since. If the data folder is ' +
    'an earlier copy or a snapshot, a force close lets the peer take the whole channel',
  suspect:
    'the latest state of this channel may be missing, and an old commitment would lose all of it. So the node refuses ' +
    'a force close until the peer has confirmed the state',
};
