import { openRelaySocket } from '../adapters/nostr/relay-socket.ts';
import type { Dialer } from '../adapters/tcp/dialer.ts';
import { systemClock } from '../common/runtime/clock.ts';
import type { NostrTransport } from '../features/nwc/transport.ts';
import type { Config } from './config/config.ts';

/** Returns a daemon's way to Nostr relays, as the table `[nwc]` sets it. */
export const nostrOf = ({ nwc }: Config, dialer: Dialer): NostrTransport => ({
  clock: { ...systemClock, now: () => systemClock.now() - nwc.clockAheadSeconds * 1_000 },
  defaultRelays: async () => nwc.relays,
  open: (url, handlers) => openRelaySocket(dialer, url, handlers),
});
