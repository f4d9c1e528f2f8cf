/** Each command of `runnel demo` runs something to play with in a cluster of its own. */
import { Command } from 'commander';
import { integer, parseOptions } from '../cluster/options.ts';
import type { Guest } from '../cluster/run.ts';
import type { DemoOptions } from './page.ts';

interface Demo {
  readonly name: string;
  readonly summary: string;
  readonly description: string;
  /** The size of the cluster. */
  readonly nodes: number;
  /** Makes the program that uses the cluster. It is loaded only when it is needed, so that help answers at once. */
  readonly load: () => Promise<(options: DemoOptions) => Guest>;
}

const checkout: Demo = {
  name: 'checkout',
  summary: 'Open a shop that sells to people, with a QR code and a price in dollars',
  description:
    "Starts three nodes on a chain of their own, and shows a shop's checkout page, its web component and a paid " +
    'article. A button lets one of the nodes pay. The money is play money. Ctrl+C stops everything.',
  nodes: 3,
  load: async () => (await import('./checkout.ts')).createCheckout,
};

const shop: Demo = {
  name: 'shop',
  summary: 'Open a shop that sells by the request, and a page that buys there',
  description:
    'Starts three nodes on a chain of their own, a shop that sells the weather for a fraction of a satoshi, and a page ' +
    'that pays for it. The money is play money. Ctrl+C stops everything.',
  nodes: 3,
  load: async () => (await import('./shop.ts')).createShop,
};

const radio: Demo = {
  name: 'radio',
  summary: 'Open a radio that is paid by the second, and a page that listens',
  description:
    'Starts two nodes on a chain of their own. One plays a tune, and the other pays it by the second through a stream ' +
    'channel, with one signature a payment. The money is play money. Ctrl+C stops everything.',
  nodes: 2,
  load: async () => (await import('./radio.ts')).createRadio,
};

/** Makes the commands by their words. */
export const createDemoVerbs = (): { readonly words: string; readonly command: Command }[] =>
  [checkout, shop, radio].map((demo) => ({ words: `demo ${demo.name}`, command: createDemoCommand(demo) }));

function createDemoCommand({ name, summary, description, nodes, load }: Demo): Command {
  return new Command(name)
    .summary(summary)
    .description(description)
    .option('--port <port>', 'Port of the page (default: any free port)', integer(1, 65_535))
    .option('--no-open', 'Do not open the page in the browser')
    .addHelpText('after', `\nExample:\n  $ runnel demo ${name}`)
    .action(async ({ port, open }: { readonly port?: number; readonly open: boolean }) => {
      const { runClusterProgram } = await import('../cluster/program.ts');
      const create = await load();
      const cluster = parseOptions(['--nodes', String(nodes), '--topology', 'line', '--no-open']);
      process.exit(await runClusterProgram(cluster, create({ port, open })));
    });
}
