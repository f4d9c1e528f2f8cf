/** Other people's libraries zap a daemon, and check the receipts that a real relay serves. */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Invoice, LightningAddress, type NostrProvider } from '@getalby/lightning-tools';
import { npubEncode } from 'nostr-tools/nip19';
import * as nip57 from 'nostr-tools/nip57';
import { finalizeEvent, verifyEvent, type EventTemplate, type NostrEvent } from 'nostr-tools/pure';
import { Relay } from 'nostr-tools/relay';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { tagOf } from '../../src/features/nwc/envelope.ts';
import { answerTo, startResolver } from '../harness/addresses/servers.ts';
import { startTestCluster } from '../harness/cluster/programs.ts';
import { RECIPIENT, SENDER, SENDER_SECRET } from '../harness/lnurl/zaps.ts';
import { startRelay } from '../harness/nwc/relay.ts';

const PATIENCE = { timeout: 120_000 };
const sign = (event: EventTemplate): NostrEvent => finalizeEvent(event, SENDER_SECRET);

const runnel = async ({ options }: NodeProcess, ...args: readonly string[]): Promise<string> =>
  (await promisify(execFile)(process.execPath, [programPath('runnel'), '--datadir', options.dataDir, ...args])).stdout;

async function receiptsAt(url: string): Promise<NostrEvent[]> {
  const relay = await Relay.connect(url);
  const found: NostrEvent[] = [];
  await new Promise<void>((oneose) =>
    relay.subscribe([{ kinds: [9_735], '#p': [RECIPIENT] }], { onevent: (event) => found.push(event), oneose }),
  );
  relay.close();
  return found;
}

it("nostr-tools and Alby's library zap a node, which publishes the receipts also after kill -9", async () => {
  const [relay, unlisted] = [await startRelay(), await startRelay()];
  const dns = await startResolver((asked) => answerTo(asked, []));
  onTestFinished(() => dns.close());
  const flags = [
    '--addresses-resolver',
    `127.0.0.1:${dns.port}`,
    '--addresses-private-hosts',
    `127.0.0.1:${relay.port}`,
  ];
  const cluster = await startTestCluster(2, [{ opener: 0, accepter: 1, capacitySat: 1_000_000n }], flags);
  onTestFinished(() => cluster.stop());
  const [payer, payee] = cluster.nodes as [NodeProcess, NodeProcess];
  const [port] = await freePorts(1);
  const settings = `\n[public]\nlisten = "127.0.0.1:${port}"\nurl = "https://shop.test"\nnames = ["alice"]\n`;
  appendFileSync(join(payee.options.dataDir, 'runneld.toml'), settings);
  await payee.stop();
  await payee.restart();
  for (const { client } of [payee, payer])
    await expect.poll(() => client.getinfo(), PATIENCE).toMatchObject({ numActiveChannels: 1 });

  // This stands in for the DNS and the reverse proxy: every URL of the libraries leads to the public port.
  const { fetch: usual } = globalThis;
  const fetchShop = (url: string | URL, init?: RequestInit): Promise<Response> => {
    const { hostname, pathname, search } = new URL(url);
    return usual(hostname === '127.0.0.1' ? url : `http://127.0.0.1:${port}${pathname}${search}`, init);
  };
  vi.stubGlobal('fetch', fetchShop);
  onTestFinished(() => void vi.unstubAllGlobals());
  nip57.useFetchImplementation(fetchShop);
  const relays = [unlisted.url, relay.url];

  const callback = await nip57.getZapEndpoint(
    sign({ kind: 0, created_at: 1, tags: [], content: '{"lud16":"alice@shop.test"}' }),
  );
  const comment = '=1+1 & <b>thanks</b> 🎉';
  const request = JSON.stringify(sign(nip57.makeZapRequest({ pubkey: RECIPIENT, amount: 21_000, comment, relays })));
  const answer = await fetchShop(`${callback}?amount=21000&nostr=${encodeURIComponent(request)}`);
  const { pr } = (await answer.json()) as { pr: string };
  await payer.client.pay({ invoice: pr });
  await expect.poll(() => receiptsAt(relay.url), PATIENCE).toHaveLength(1);

  // By default, the library asks through a server of Alby.
  const address = new LightningAddress('alice@shop.test', { proxy: false });
  await address.fetch();
  expect(address.lnurlpData?.allowsNostr).toBe(true);
  // The library takes the recipient's own key from the domain's `nostr.json` (NIP-05), which a node does not serve.
  address.nostrPubkey = RECIPIENT;
  const nostr = { getPublicKey: async () => SENDER, signEvent: async (event: EventTemplate) => sign(event) };
  const terms = { satoshi: 34, comment: 'for the note', relays, e: 'ef'.repeat(32) };
  const second = await address.zapInvoice(terms, { nostr: nostr as NostrProvider });
  relay.drops = () => true;
  await payer.client.pay({ invoice: second.paymentRequest });
  expect(await second.isPaid()).toBe(true);
  await payee.kill();
  relay.drops = () => false;
  await payee.restart();
  await expect.poll(() => receiptsAt(relay.url), PATIENCE).toHaveLength(2);

  // NIP-57, Appendix F.
  const { nostrPubkey } = (await (await fetchShop('https://shop.test/.well-known/lnurlp/alice')).json()) as {
    nostrPubkey: string;
  };
  const receipts = await receiptsAt(relay.url);
  for (const receipt of receipts) {
    const [text = '', bolt11 = ''] = [tagOf(receipt, 'description'), tagOf(receipt, 'bolt11')];
    expect([verifyEvent(receipt), receipt.pubkey, nip57.validateZapRequest(text)]).toEqual([true, nostrPubkey, null]);
    const invoice = new Invoice({ pr: bolt11 });
    expect(String(1_000 * invoice.satoshi)).toBe(tagOf(JSON.parse(text), 'amount'));
    expect(await invoice.validatePreimage(tagOf(receipt, 'preimage')!)).toBe(true);
    const { descriptionHash } = await payer.client.decode({ invoice: bolt11 });
    expect([descriptionHash, tagOf(receipt, 'P')]).toEqual([createHash('sha256').update(text).digest('hex'), SENDER]);
  }
  expect(receipts.map((receipt) => tagOf(receipt, 'description'))).toContain(request);
  expect(unlisted.dials).toBe(0);
  for (const command of [
    ['invoices', '--csv'],
    ['audit', 'report', '--csv'],
  ])
    expect(await runnel(payee, ...command)).toContain(`Zap from ${npubEncode(SENDER)} to alice@shop.test: ${comment}`);
});
