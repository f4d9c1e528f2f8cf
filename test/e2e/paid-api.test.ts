/** Buying and selling by HTTP as people first see it: the demo's shop in a browser, and the example of a paid API. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { Agent } from 'node:https';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { fetchWithL402 } from '@getalby/lightning-tools/402';
import axios from 'axios';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { l402ChallengeOf } from '../../protocols/http402/l402.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { createClient, findApi, type Client } from '../../src/sdk/client/client.ts';
import { MemoryTokenStore, PaymentResult, setupL402Interceptor, Wallet } from '../extras/l402.mjs';
import { findChromium, startBrowser, Visitor } from '../harness/browser.ts';
import { RunningProgram } from '../harness/cli/running-program.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';
import { bundlePayer } from '../harness/pay/bundle.ts';
import { http2Fetch } from '../harness/paywall/http2-fetch.ts';
import { listenFor } from '../harness/paywall/listen.ts';
import { paywallFor } from '../harness/paywall/mesh-paywall.ts';
import { describeWithNginx, nginxFor } from '../harness/paywall/nginx.ts';
import { challengesOf, receiptOf } from '../harness/paywall/shop.ts';

/** Returns the variables with which the example's programs find a node, with a new token. */
const environmentOf = async (node: Client, token: Parameters<Client['createtoken']>[0]) => ({
  RUNNEL_NODE: `http://127.0.0.1:${(await node.getinfo()).apiPort}`,
  RUNNEL_TOKEN: (await node.createtoken(token)).token,
});

describe('a paid API', () => {
  let folder: string;
  let demo: RunningProgram;
  let page: string;
  let [alice, carol]: Client[] = [];

  /** Finds the node whose command the demo names with a verb, such as `<folder>/bin/alice fetch`. */
  const dataDirOf = async (verb: string): Promise<string> => {
    const command = await demo.says(new RegExp(`(\\S+) ${verb}`));
    return join(dirname(dirname(command)), basename(command));
  };

  beforeAll(async () => {
    compilePrograms();
    folder = mkdtempSync(join(tmpdir(), 'runnel-paid-api-'));
    demo = new RunningProgram('programs/runnel.js', ['demo', 'shop', '--no-open'], folder);
    page = await demo.says(/Buy in the browser: +(\S+)/);
    const nodeOf = async (verb: string): Promise<Client> => {
      const api = findApi(await dataDirOf(verb));
      if (api === undefined) throw new Error(`no node runs for ${verb}`);
      return createClient(api);
    };
    [alice, carol] = [await nodeOf('fetch'), await nodeOf('sales')];
  });
  afterAll(async () => {
    demo?.child.kill('SIGINT');
    await demo?.ended;
    rmSync(folder, { recursive: true, force: true });
  });

  it.skipIf(findChromium() === undefined)('sells in a page, where the money can be seen', async () => {
    const browser = await startBrowser();
    try {
      const visitor = await Visitor.open(browser, page, { width: 1_100, height: 400 });
      expect(visitor.place).toBe('');
      await visitor.clicks('button', 'Buy');
      await visitor.sees('It cost 0.25 sat.');
      await visitor.sees('9.75 sat');
      await visitor.page.getByRole('button', { name: 'Buy' }).nth(1).click();
      await visitor.sees('It cost 1.2 sat.');
      await visitor.clicks('button', 'Listen');
      await visitor.find('img', /°C/).waitFor();
      await visitor.clicks('button', 'Stop');
      expect(await visitor.accessibilityProblems()).toEqual([]);
      // `./scripts/screenshots` asks for a picture.
      const pictures = process.env.RUNNEL_SCREENSHOTS;
      if (pictures !== undefined) await visitor.page.screenshot({ path: resolve(repo, pictures, 'shop.png') });
      await visitor.clicks('button', 'Refund the credit');
      await visitor.sees(/sat refunded/);

      const [dashboard] = await Promise.all([
        visitor.page.waitForEvent('popup'),
        visitor.page.getByRole('link', { name: 'carol' }).click(),
      ]);
      await dashboard.getByText('GET /now').first().waitFor();
    } finally {
      await browser.close();
    }
    const { purchases } = await alice!.purchases({});
    expect(purchases).toHaveLength(1);
    expect(purchases[0]).toMatchObject({ status: 'succeeded', amountMsat: 10_000n });
  });

  it('is a few lines of code for seller and buyer', async () => {
    const [port] = await freePorts(1);
    const server = new RunningProgram('examples/paid-api/server.js', [], folder, {
      ...(await environmentOf(carol!, { can: ['invoice', 'refund'] })),
      PORT: String(port),
    });
    try {
      await server.says(/Server listening/);
      const buyer = await environmentOf(alice!, { can: ['pay'], budgetSat: 100n });
      const buy = async (path: string): Promise<string> => {
        const client = new RunningProgram(
          'examples/paid-api/client.js',
          [`http://127.0.0.1:${port}${path}`],
          folder,
          buyer,
        );
        expect(await client.ended).toBe(0);
        return client.said;
      };
      expect(await buy('/now')).toMatch(/"celsius":.*\nIt cost 250 msat\.\n$/s);
      expect(await buy('/past?hours=3')).toMatch(/It cost 300 msat\.\n$/);
    } finally {
      server.child.kill('SIGTERM');
      await server.ended;
    }
  });

  describeWithNginx('behind its nginx.conf', () => {
    /** Starts so many processes of the server in one folder, and nginx with the example's file. Only addresses change. */
    async function openShop(
      processes: number,
    ): Promise<{ url: string; certificate: string; servers: RunningProgram[] }> {
      const [ports, cwd] = [await freePorts(processes), mkdtempSync(join(folder, 'shop-'))];
      const seller = await environmentOf(carol!, { can: ['invoice', 'refund'] });
      const servers = ports.map(
        (port) => new RunningProgram('examples/paid-api/server.js', [], cwd, { ...seller, PORT: String(port) }),
      );
      onTestFinished(async () => {
        for (const { child } of servers) child.kill('SIGTERM');
        await Promise.all(servers.map(({ ended }) => ended));
      });
      const { address, certificate } = await nginxFor((its) =>
        readFileSync(join(repo, 'examples/paid-api/nginx.conf'), 'utf8')
          .replace('listen 443', `listen ${its}`)
          .replace('server 127.0.0.1:8080;', ports.map((port) => `server 127.0.0.1:${port};`).join(' ')),
      );
      for (const server of servers) await server.says(/Server listening at http:\/\/127/);
      return { url: `https://${address}`, certificate, servers };
    }

    const pay = async (invoice: string): Promise<string> => (await alice!.pay({ invoice })).preimage ?? '';
    const wallet = { payInvoice: async ({ invoice }: { invoice: string }) => ({ preimage: await pay(invoice) }) };

    it('sells to Runnel’s payer and to npm’s clients of L402', async () => {
      const { url, certificate } = await openShop(1);
      const client = new RunningProgram('examples/paid-api/client.js', [`${url}/past?hours=3`], folder, {
        ...(await environmentOf(alice!, { can: ['pay'], budgetSat: 100n })),
        NODE_EXTRA_CA_CERTS: certificate,
      });
      expect(await client.ended).toBe(0);
      expect(client.said).toMatch(/"celsius":.*\nIt cost 300 msat\.\n$/s);

      class AxiosWallet extends Wallet {
        async payInvoice(invoice: string): Promise<PaymentResult> {
          return new PaymentResult(await pay(invoice), true);
        }
      }
      const ca = readFileSync(certificate);
      const l402 = axios.create({ httpsAgent: new Agent({ ca }), proxy: false });
      // Its types are those of axios for CommonJS, which TypeScript holds for others.
      setupL402Interceptor(l402 as never, new AxiosWallet(), new MemoryTokenStore());
      expect((await l402.get(`${url}/now`)).data).toHaveProperty('celsius');

      // This client takes the global `fetch`, which does not know the certificate.
      const [plain, secure] = [fetch, http2Fetch({ ca })];
      vi.stubGlobal('fetch', ((to, init) => (String(to).startsWith(url) ? secure : plain)(to, init)) as typeof fetch);
      onTestFinished(() => void vi.unstubAllGlobals());
      const answer = await fetchWithL402(`${url}/now`, {}, { wallet });
      expect([await answer.json(), receiptOf(answer).leftMsat]).toMatchObject([{ celsius: expect.any(Number) }, '750']);
    });

    it('lets two processes spend one credit once', async () => {
      const { url, certificate, servers } = await openShop(2);
      const ask = http2Fetch({ ca: readFileSync(certificate) });
      const { macaroon, invoice } = l402ChallengeOf(challengesOf(await ask(`${url}/now`)))!;
      const headers = { authorization: `L402 ${macaroon}:${await pay(invoice)}` };
      // nginx gives the requests to the processes in turn.
      const first = [await ask(`${url}/now`, { headers }), await ask(`${url}/now`, { headers })];
      expect(first.map((answer) => receiptOf(answer).leftMsat)).toEqual(['750', '500']);
      for (const server of servers) await server.says(/"statusCode":200/);
      const rest = await Promise.all(Array.from({ length: 6 }, () => ask(`${url}/now`, { headers })));
      expect(rest.map(({ status }) => status).toSorted()).toEqual([200, 200, 402, 402, 402, 402]);
    });

    it.skipIf(findChromium() === undefined)('sells to a page of another origin', async () => {
      const [{ url }, code] = await Promise.all([openShop(1), bundlePayer()]);
      const { RUNNEL_NODE: node, RUNNEL_TOKEN: token } = await environmentOf(alice!, { can: ['pay'], budgetSat: 100n });
      // Chromium caches nothing from a server whose certificate it does not trust, so this app has no TLS.
      let runs = 0;
      const count: RequestListener = (_, response) =>
        void response
          .writeHead(200, { 'cache-control': 'max-age=600', 'access-control-allow-origin': '*' })
          .end(`${++runs}`);
      const seller = await environmentOf(carol!, { can: ['invoice'] });
      const paid = paywallFor({ url: seller.RUNNEL_NODE, token: seller.RUNNEL_TOKEN }).http({ msat: 250n }, count);
      const cached = await listenFor(
        createServer((request, response) => (request.url === '/free' ? count : paid)(request, response)),
      );

      const browser = await startBrowser();
      onTestFinished(() => browser.close());
      // The buyer's node allows the origin of the demo's page, whose policy allows no other sites.
      const tab = await (await browser.newContext({ ignoreHTTPSErrors: true, bypassCSP: true })).newPage();
      await tab.goto(page);
      const seen = await tab.evaluate(`(async () => {
        const { payer } = await import(URL.createObjectURL(new Blob([${JSON.stringify(code)}], { type: 'text/javascript' })));
        const { fetch, close } = payer({ ...${JSON.stringify({ node, token })}, creditSat: 1n });
        const now = await fetch('${url}/now');
        const seen = { now: [Object.keys(await now.json()), String(now.payment.msat)], cached: [] };

        // What is left of the credit pays for a second and a half.
        const live = await fetch('${url}/live');
        const lines = live.body.pipeThrough(new TextDecoderStream()).getReader();
        for (let text = ''; text.split('\\n').length <= 10; ) text += (await lines.read()).value.toString();
        await lines.cancel();
        seen.hasPaidOn = live.payment.paidMsat > 0n;

        for (const path of ['/free', '/free', '/paid', '/paid']) {
          const answer = await fetch('${cached}' + path);
          seen.cached.push([await answer.text(), String(answer.payment?.leftMsat)]);
        }
        seen.unpaid = (await window.fetch('${cached}/paid')).status;
        await close();
        return seen;
      })()`);
      expect(seen).toEqual({
        now: [['time', 'celsius'], '250'],
        hasPaidOn: true,
        // The browser's cache is at work, and shows no receipt twice.
        cached: [
          ['1', 'undefined'],
          ['1', 'undefined'],
          ['2', '750'],
          ['3', '500'],
        ],
        unpaid: 402,
      });
    });
  });

  it('closes while somebody listens to what has no end', async () => {
    const [dataDir, shop] = [await dataDirOf('fetch'), new URL(page).origin];
    const request = ['fetch', `${shop}/live`, '--max-sat', '50'];
    const listener = new RunningProgram('programs/runnel.js', ['--datadir', dataDir, ...request], folder);
    try {
      await listener.says(/celsius/);
      demo.child.kill('SIGINT');
      expect(await demo.ended).toBe(0);
    } finally {
      listener.child.kill();
      await listener.ended;
    }
  });
});
