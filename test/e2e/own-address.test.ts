/** A node serves its Lightning address behind a real nginx. Both have the configuration that the docs show. */
import { execFile } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { LightningAddress } from '@getalby/lightning-tools';
import { expect, it, onTestFinished, vi } from 'vitest';
import { TOKEN_FILE } from '../../src/adapters/files/access.ts';
import { selfSigned } from '../../src/daemon/self-signed.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { answerTo, startResolver } from '../harness/addresses/servers.ts';
import { unsigned } from '../harness/addresses/signed-zones.ts';
import { startTestCluster } from '../harness/cluster/programs.ts';
import { describeWithNginx, nginxFor } from '../harness/paywall/nginx.ts';
import { scanTerminal } from '../harness/qr.ts';

const PAGE = readFileSync(join(import.meta.dirname, '../../docs/payments/lightning-addresses.md'), 'utf8');
const blockOf = (language: string): string => PAGE.split(`\`\`\`${language}`)[1]!.split('```')[0]!;
const PATH = '/.well-known/lnurlp/alice';

const runnel = async ({ options }: NodeProcess, ...args: readonly string[]): Promise<string> =>
  (await promisify(execFile)(process.execPath, [programPath('runnel'), '--datadir', options.dataDir, ...args])).stdout;

async function startShop() {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-own-address-'));
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const ca = selfSigned(privateKey, ['shop.test'], Date.now());
  writeFileSync(join(folder, 'fullchain.pem'), ca);
  writeFileSync(join(folder, 'privkey.pem'), privateKey.export({ type: 'pkcs8', format: 'pem' }));
  vi.stubEnv('NODE_EXTRA_CA_CERTS', join(folder, 'fullchain.pem'));
  const dns = await startResolver((asked) => answerTo(asked, [unsigned('shop.test', 'A', Buffer.of(127, 0, 0, 1))]));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    vi.unstubAllGlobals();
    dns.close();
    rmSync(folder, { recursive: true });
  });
  const flags = ['--addresses-resolver', `127.0.0.1:${dns.port}`, '--addresses-private-hosts', 'shop.test'];
  const cluster = await startTestCluster(2, [{ opener: 0, accepter: 1, capacitySat: 1_000_000n }], flags);
  onTestFinished(() => cluster.stop());
  const [payer, payee] = cluster.nodes as [NodeProcess, NodeProcess];

  const [port, publicPort] = await freePorts(2);
  const host = `shop.test:${port}`;
  await nginxFor(() =>
    blockOf('nginx')
      .replace('listen 443', `listen 127.0.0.1:${port}`)
      .replace(':9780;', `:${publicPort};`)
      .replaceAll('/etc/letsencrypt/live/example.com', folder)
      .replace('example.com', 'shop.test'),
  );
  const settings = blockOf('toml').replace('9780', String(publicPort)).replace('example.com', host);
  appendFileSync(join(payee.options.dataDir, 'runneld.toml'), settings);
  await payee.stop();
  await payee.restart();
  for (const { client } of [payee, payer])
    await expect.poll(() => client.getinfo(), { timeout: 120_000 }).toMatchObject({ numActiveChannels: 1 });

  /** Stands in for the DNS and the certificate authorities: every URL leads to this nginx. */
  async function fetchShop(url: string, headers: Record<string, string> = {}): Promise<Response> {
    const { pathname, search } = new URL(url, 'https://shop.test');
    const request = { host: '127.0.0.1', port, servername: 'shop.test', path: pathname + search, ca, headers };
    const answer = await new Promise<IncomingMessage>((resolve, reject) => get(request, resolve).on('error', reject));
    return new Response(await text(answer), { status: answer.statusCode! });
  }
  return { payer, payee, host, fetchShop };
}

describeWithNginx("a node's own Lightning address", () => {
  it("is paid by Alby's library and by Runnel, and shows nothing of the API", async () => {
    const { payer, payee, host, fetchShop } = await startShop();
    const { fetch: usual } = globalThis;
    vi.stubGlobal('fetch', (url: string, init?: RequestInit) =>
      new URL(url).hostname === '127.0.0.1' ? usual(url, init) : fetchShop(url),
    );
    // By default, the library asks through a server of Alby.
    const address = new LightningAddress('alice@shop.test', { proxy: false });
    await address.fetch();
    const comment = '=1+1 & <b>thanks</b> 🎉';
    const invoice = await address.requestInvoice({ satoshi: 21, comment });
    expect(await invoice.isPaid()).toBe(false);
    const { preimage } = await payer.client.pay({ invoice: invoice.paymentRequest });
    expect([await invoice.isPaid(), invoice.preimage]).toEqual([true, preimage]);

    // The longest comment must pass nginx's limit for a URL.
    const note = '🎉'.repeat(245) + '字'.repeat(10);
    expect(await runnel(payer, 'pay', `lnurlp://${host}${PATH}`, '--amount', '34', '--note', note)).toContain(
      'succeeded',
    );
    const csv = await runnel(payee, 'invoices', '--status', 'paid', '--csv');
    for (const each of [comment, note]) expect(csv).toContain(`alice@${host}: ${each}`);

    const scanned = scanTerminal(await runnel(payee, 'receive', '2100', '--qr'));
    expect(await runnel(payer, 'pay', scanned!)).toContain('succeeded');

    const page = /The buyer pays at (\S+)/.exec(await runnel(payee, 'order', '21'))?.[1];
    expect(page).toContain(`https://${host}/checkout/`);
    expect(await (await fetchShop(page!)).text()).toContain('<title>Pay shop.test</title>');
    expect(await (await fetchShop(`${page}/status`)).json()).toMatchObject({ status: 'open', amountMsat: '21000' });
    expect((await fetchShop(`/checkout/${'0'.repeat(32)}`)).status).toBe(404);

    const forged = await fetchShop(PATH, { host: 'evil.test', 'x-forwarded-host': 'evil.test' });
    expect(await forged.json()).toMatchObject({ callback: `https://${host}${PATH}/callback` });
    const unknown = await fetchShop(`${PATH}/verify/${'0'.repeat(64)}/${'0'.repeat(64)}`);
    expect(await unknown.json()).toEqual({ status: 'ERROR', reason: 'Not found' });
    const authorization = `Bearer ${readFileSync(join(payee.options.dataDir, TOKEN_FILE), 'utf8').trim()}`;
    for (const path of ['/', '/v1/info', '/v1/invoices', '/v1/openapi.json', '/metrics'])
      expect((await fetchShop(path, { authorization })).status).toBe(404);
  });
});
