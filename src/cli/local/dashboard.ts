/** `runnel dashboard` shows the link that opens the node's dashboard, and opens it in a browser. */
import { Option } from 'commander';
import { openPage } from '../../adapters/process/browser.ts';
import { json } from '../../common/text.ts';
import type { LocalVerb } from './local-verbs.ts';

/** A browser knows nothing of the fingerprint with which the command line has just checked the node. */
const WARNING =
  'The browser will warn that the certificate is self-signed. Continue if you trust the network path to the node, or ' +
  'compare the certificate with the file tls.cert of the node.';

export const dashboardVerb: LocalVerb = {
  words: 'dashboard',
  summary: "Print the link to the node's dashboard",
  description:
    'The link contains the token of the API: keep it secret, since anyone who has it controls the node. The page ' +
    'removes the token from the address bar, and forgets it when the tab closes.',
  example: 'runnel dashboard --open',
  args: [],
  options: [new Option('--open', 'Also open the dashboard in the browser')],
  async run({ options, json: asJson, dataDir, findNode, surroundings }) {
    const { ApiError, createClient } = await import('../../sdk/client/client.ts');
    const api = await findNode();
    await createClient(api)
      .getinfo({})
      .catch((error: unknown) => {
        // A tower without a node has a dashboard too, and its refusal shows that it runs and takes the token.
        if (!(error instanceof ApiError) || error.code !== 'tower_only') throw error;
      });
    const url = `${api.url}/#token=${api.token}`;
    surroundings.out(`${asJson ? json({ url }) : url}\n`);
    if (api.fingerprint !== undefined && !asJson) surroundings.err(`${WARNING}\n`);
    if (options.open === true) await openPage(dataDir, url, surroundings.environment);
  },
};
