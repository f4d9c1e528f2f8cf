/** Methods that connect wallet apps by Nostr Wallet Connect (NIP-47). */
import { z } from 'zod';
import { skippedRows } from '../../api/contract/lists.ts';
import { appInput, token } from '../../api/contract/tokens.ts';
import { hash32 } from '../../api/fields.ts';
import { method } from '../../api/method.ts';
import { integer as wholeNumber, list } from '../../api/setting-values.ts';
import { pastedWord } from '../../common/input/clean.ts';
import { lightningAddress } from './lud16.ts';

const MAX_NWC_RELAYS = 4;

/** People also write a relay by its host alone, or as their browser shows it. */
function relayUrlOf(text: string): string {
  const word = pastedWord(text).replace(/^http(?=s?:\/\/)/i, 'ws');
  const full = /^wss?\b[:/]|:\/\//i.test(word) ? word : `wss://${word}`;
  return URL.canParse(full) ? new URL(full).href.replace(/^(\w+:\/\/[^/]+)\/$/, '$1') : '';
}

export const relayUrl = z
  .string()
  .overwrite(relayUrlOf)
  .max(200, { error: 'expected a URL of at most 200 characters' })
  .regex(/^wss?:\/\/[^/@#]+(\/[^#]*)?$/, {
    error: 'expected the URL of a Nostr relay without a login, such as wss://relay.example.com',
  });

const connection = token
  .omit({ topics: true, fullAccess: true })
  .extend({
    walletPubkey: hash32.meta({ description: 'Nostr public key that the node uses for this connection' }),
    lightningAddress: z.string().optional().meta({ description: 'Lightning address that the app gets as `lud16`' }),
    relays: z.array(
      z.object({
        url: z.string(),
        connected: z.boolean().meta({ description: 'Whether the app can reach the node through this relay now' }),
        problem: z.string().optional().meta({ description: 'Latest error, which may quote the relay' }),
      }),
    ),
  })
  .meta({ id: 'NwcConnection' });

const example = {
  id: 4,
  name: 'phone',
  can: ['invoice', 'pay'],
  budget: { budgetSat: '10000', per: 'day', spentMsat: '0', leftMsat: '10000000' },
  createdAt: 1_795_000_000,
  expired: false,
  walletPubkey: 'cd'.repeat(32),
  relays: [{ url: 'wss://relay.example.com', connected: true }],
} satisfies z.input<typeof connection>;

export const methods = {
  createnwc: method({
    summary: 'Connect a wallet app by Nostr Wallet Connect',
    description:
      'Scan the QR code with the app, or paste the connection URI. Both are shown only once, and anyone who has them ' +
      'can spend the budget. Without a budget, the app can only receive. The app sees only its own transactions, ' +
      'unless it has the `read` permission.\n\n' +
      'The node and the app communicate through a Nostr relay, so the node needs no open port. The command fails ' +
      'unless at least one relay works.',
    http: { method: 'POST', path: '/v1/nwc', onlyReads: false, needsChain: true },
    notInPlayground: 'reach Nostr relays',
    needs: 'all',
    input: appInput(
      {
        what: 'connection',
        name: 'Name by which to revoke the connection, such as `phone` (default: nwc and its number)',
        can: 'Permissions, separated by commas: read, invoice, pay (default: invoice, plus pay if a budget is set)',
      },
      {
        relays: z
          .array(relayUrl)
          .min(1)
          .max(MAX_NWC_RELAYS, { error: `expected at most ${MAX_NWC_RELAYS} relays` })
          .optional()
          .meta({ description: 'Nostr relays, separated by commas (default: the setting nwc.relays)' }),
        lightningAddress: lightningAddress.optional().meta({
          description:
            "Lightning address that the app may put into its user's profile (default: the first of public.names)",
        }),
      },
    ),
    output: connection.extend({ uri: z.string().meta({ description: 'Connection URI for the app: keep it secret' }) }),
    cli: {
      args: ['name'],
      verb: 'nwc create',
      writesFile: 'uri',
      qr: 'uri',
      flags: {
        can: '--can <rights>',
        budgetSat: '--budget-sat <sat>',
        relays: '--relay <url>',
        lightningAddress: '--lightning-address <address>',
        expirySeconds: '--expiry <time>',
      },
      example: 'runnel nwc create phone --budget-sat 10000 --per day',
    },
    example: {
      input: { name: 'phone', budgetSat: '10000', per: 'day' },
      output: {
        ...example,
        uri: `nostr+walletconnect://${example.walletPubkey}?relay=wss%3A%2F%2Frelay.example.com&secret=${'ab'.repeat(32)}`,
      },
    },
  }),
  nwcs: method({
    summary: 'List the connections of wallet apps, with their budgets and relays',
    http: { method: 'GET', path: '/v1/nwc' },
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({ connections: z.array(connection), ...skippedRows }),
    cli: { args: [], verb: 'nwc list', example: 'runnel nwc list' },
    example: { input: {}, output: { connections: [example] } },
  }),
  revokenwc: method({
    summary: 'Revoke the connection of a wallet app at once',
    description: 'Payments that are already in flight continue.',
    http: { method: 'DELETE', path: '/v1/nwc/{connection}', onlyReads: false, needsChain: false },
    needs: 'all',
    input: z.strictObject({
      connection: z.string().min(1).max(64).meta({ description: 'Name or number of the connection' }),
    }),
    output: connection,
    cli: { args: ['connection'], verb: 'nwc revoke', example: 'runnel nwc revoke phone' },
    example: { input: { connection: 'phone' }, output: example },
  }),
};

export const settings = {
  nwc: z
    .strictObject({
      relays: list(relayUrl, MAX_NWC_RELAYS, 'wss://relay.example.com')
        .default([])
        .describe(
          'Default Nostr relays for new wallet connections; the node contacts no relay until you create a connection',
        ),
      clockAheadSeconds: wholeNumber(0, 4_000_000_000)
        .default(0)
        .describe(
          "For test clusters: seconds by which a time warp has set this node's clock ahead of the apps' clocks",
        ),
    })
    .describe('Wallet apps (Nostr Wallet Connect)'),
};
