/** The command that connects an app by lnd's API. */
import { commands } from '../../cli/command.ts';
import { allowanceText } from '../../cli/render/tokens.ts';
import { harmless } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

function renderNewMacaroon({ uri, macaroon, ...token }: Output<'createmacaroon'>): string {
  return [
    uri,
    '',
    `The macaroon ${token.name} may ${allowanceText(token)}.`,
    'Scan the code with the app, or paste the link. Keep both secret: they are not shown again.',
    '',
    `For an app that asks for the macaroon in hex: ${macaroon}`,
  ]
    .map(harmless)
    .join('\n');
}

export const lnd = commands({
  topic: { word: 'lnd', title: 'Programs for lnd', after: 'apps' },
  groups: { lnd: "Connect an app by lnd's API, with a macaroon that has a budget" },
  entries: { createmacaroon: { text: renderNewMacaroon, showsQr: true } },
});
