import { z } from 'zod';
import { MAX_NWC_RELAYS, relayUrl } from '../../features/nwc/contract.ts';
import { integer, list } from '../../api/setting-values.ts';

/** The table `[nwc]`. */
export const nwcSettings = z
  .strictObject({
    relays: list(relayUrl, MAX_NWC_RELAYS, 'wss://relay.example.com')
      .default([])
      .describe('Nostr relays for new connections of wallet apps; none is dialled before there is a connection'),
    clockAheadSeconds: integer(0, 4_000_000_000)
      .default(0)
      .describe("For test clusters: seconds by which a warp has set this node's clock ahead of the apps' clocks"),
  })
  .describe('Wallet apps (Nostr Wallet Connect)');
