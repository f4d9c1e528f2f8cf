/** The commands for the connections of wallet apps. */
import { commands } from '../../cli/command.ts';
import { allowanceText, renderTokens } from '../../cli/render/tokens.ts';
import { harmless, table } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

function renderNewNwc({ uri, name, can, budget, relays, lightningAddress }: Output<'createnwc'>): string {
  return [
    uri,
    '',
    `The connection ${name} may ${allowanceText({ can, budget })}.`,
    ...(lightningAddress === undefined ? [] : [`It gives the app the Lightning address ${lightningAddress}.`]),
    'Paste it into the app, or scan its code. Keep it secret: it is not shown again.',
    ...relays.filter(({ connected }) => !connected).map(({ url, problem }) => `${url} does not work now: ${problem}.`),
  ]
    .map(harmless)
    .join('\n');
}

function renderNwcs({ connections }: Output<'nwcs'>): string {
  if (connections.length === 0)
    return 'No wallet app is connected; `runnel nwc create --budget-sat 10000 --per day` connects one.';
  const relays = connections.flatMap(({ name, relays }) =>
    relays.map(({ url, connected, problem }) => [name, url, connected ? 'connected' : 'not connected', problem]),
  );
  return `${renderTokens({ tokens: connections })}\n\n${table(['NAME', 'RELAY', 'STATE', 'PROBLEM'], relays, '')}`;
}

const renderRevokedNwc = ({ name }: Output<'revokenwc'>): string => `The connection ${name} is revoked.`;

export const nwc = commands({
  topic: { word: 'apps', title: 'Wallet apps', after: 'http' },
  groups: { nwc: 'Connect wallet apps by Nostr Wallet Connect, each with its own budget' },
  entries: {
    createnwc: {
      text: renderNewNwc,
      // A new connection is shown only once.
      showsQr: true,
    },
    nwcs: { text: renderNwcs },
    revokenwc: { text: renderRevokedNwc },
  },
});
