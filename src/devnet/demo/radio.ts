/** The radio of `runnel demo radio`: a tune that costs something by the second, and a page that pays for it. */
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import Fastify from 'fastify';
import type { Output } from '../../features/all/contract.ts';
import { fundingFor } from '../../sdk/pay/stream/funding.ts';
import { streamOfferOf, type StreamOffer } from '../../sdk/pay/stream/stream-offer.ts';
import { paywall } from '../../sdk/paywall/paywall.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { waitForChain } from '../cluster/funding.ts';
import type { NodeProcess } from '../cluster/node-process.ts';
import type { Guest } from '../cluster/run.ts';
import { waitUntil } from '../cluster/wait.ts';
import { choosePort, originOf, servePages, showPage, type DemoOptions } from './page.ts';

const PRICE_MSAT_PER_SECOND = 1_000n;
/** This pays for more than five hours. */
const CAPACITY_SAT = 20_000n;
const PATIENCE_MS = 30_000;
const PART_MS = 100;
/** The listener gets so much at once, so that a busy machine does not interrupt the tune. */
const AHEAD_MS = 1_000;

/** Makes a radio for a cluster. Its last node is paid by the first one. */
export function createRadio(options: DemoOptions): Guest {
  let port = 0;
  return {
    async prepare() {
      port = await choosePort(options.port);
      return [];
    },
    async open(cluster, _state, dashboard) {
      const [listener, station] = [cluster.nodes.at(0), cluster.nodes.at(-1)];
      if (listener === undefined || station === undefined) throw new RangeError('a cluster has nodes');
      const close = await serve(cluster, station, port);
      const origin = originOf(port);
      const purse = await openChannel(listener, `${origin}/radio`);
      await confirm(cluster);
      // Servers never see what stands after the #, so only who has the link has the purse.
      const link = `${origin}/#${purse}`;
      await showPage(listener.options.dataDir, link, options);
      const money = dashboard === undefined ? '' : `  Where the money goes:   ${dashboard.link}\n`;
      const invitation = `The radio is on. ${listener.name} pays ${station.name} by the second.

  Listen in the browser:  ${link}
${money}
Ctrl+C ends it and deletes all data.`;
      return { invitation, close };
    },
  };
}

/** Has the listener's node lock coins for the radio. Resolves with the purse that pays there. */
async function openChannel({ client }: NodeProcess, url: string): Promise<string> {
  let offer: StreamOffer | undefined;
  await waitUntil('the radio takes stream channels', PATIENCE_MS, async () => {
    const response = await fetch(url);
    offer = streamOfferOf(response);
    return offer === undefined ? `it answered with status ${response.status}` : undefined;
  });
  if (offer === undefined) throw new RangeError('the wait ends with an offer');
  const { purse } = await client.fundstream(fundingFor(url, offer.terms, CAPACITY_SAT));
  return purse;
}

async function confirm(cluster: Cluster): Promise<void> {
  await cluster.chain.mine(1);
  await waitForChain(cluster);
}

/** Starts the radio beside the node that gets the money. The returned function ends it. */
async function serve(
  cluster: Cluster,
  { client, api, options }: NodeProcess,
  port: number,
): Promise<() => Promise<void>> {
  const { token } = await client.createtoken({ name: 'radio', can: ['invoice', 'refund'] });
  const pay = paywall({ node: api.url, token, name: 'radio', folder: join(options.dataDir, 'radio') });
  const app = Fastify({ forceCloseConnections: true });
  app.get(
    '/radio',
    pay.fastify({ msatPerSecond: PRICE_MSAT_PER_SECOND, description: 'a tune' }, async (_request, reply) => {
      void reply.type('audio/l16').header('x-sample-rate', SAMPLE_RATE);
      return Readable.from(tune());
    }),
  );
  app.get('/channel', async () => shown(await newest(client)));
  // On a chain of one's own, a block comes when somebody asks for it.
  app.post('/block', async () => confirm(cluster));
  await servePages(app, 'radio.html');
  await app.listen({ port, host: '127.0.0.1' });
  return async () => {
    await app.close();
    await pay.close();
  };
}

type Stream = Output<'streams'>['streams'][number];

async function newest(client: NodeProcess['client']): Promise<Stream | undefined> {
  const { streams } = await client.streams({ all: true });
  return streams.toSorted((a, b) => b.createdAt - a.createdAt)[0];
}

/** What the page shows of the channel. Amounts are texts, since JSON has no bigint. */
const shown = (stream: Stream | undefined) =>
  stream && {
    state: stream.state,
    capacitySat: String(stream.capacitySat),
    paidMsat: String(stream.paidMsat),
    leftMsat: String(stream.leftMsat),
  };

async function* tune(): AsyncGenerator<Uint8Array> {
  const startedMs = Date.now();
  const samples = (SAMPLE_RATE * PART_MS) / 1_000;
  for (let part = 0; ; part++) {
    yield melody(part * samples, samples);
    const earlyMs = startedMs + part * PART_MS - AHEAD_MS - Date.now();
    if (earlyMs > 0) await sleep(earlyMs);
  }
}

// A tune without end, as numbers.

/** So many samples make a second. Each is a signed number of 16 bits, the lower byte first. */
const SAMPLE_RATE = 16_000;

/** Half tones above the A of 220 Hz, in a scale in which all notes sound well together. */
const SCALE = [0, 3, 5, 7, 10, 12, 15, 17, 19, 22];
const NOTES = [4, 6, 7, 5, 8, 7, 4, 2, 3, 5, 7, 9, 8, 6, 5, 3];
const NOTE_SAMPLES = SAMPLE_RATE / 4;

/** Returns the samples of a part of the tune, which begins with sample number `from`. */
function melody(from: number, samples: number): Uint8Array {
  const bytes = new DataView(new ArrayBuffer(2 * samples));
  for (let index = 0; index < samples; index++) {
    bytes.setInt16(2 * index, Math.round(12_000 * (voice(from + index, 1) + voice(from + index, 4) / 2)), true);
  }
  return new Uint8Array(bytes.buffer);
}

/** One of the tune's two voices. The one of a longer `length` is an octave lower. */
function voice(sample: number, length: number): number {
  const note = Math.floor(sample / (NOTE_SAMPLES * length));
  const at = (sample % (NOTE_SAMPLES * length)) / SAMPLE_RATE;
  const tone = SCALE[NOTES[note % NOTES.length] ?? 0] ?? 0;
  const hertz = (220 * 2 ** (tone / 12)) / (length === 1 ? 1 : 2);
  // Each note begins softly, so that it does not click, and fades.
  return Math.sin(2 * Math.PI * hertz * at) * Math.min(1, at * 100) * Math.exp((-4 * at) / length);
}
