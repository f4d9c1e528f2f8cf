/** Records payments crossing the mesh of a real cluster, and writes them as a GIF: `mesh.js <file>`. */
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { ProcessHost } from '../../src/devnet/testing/processes/host.ts';
import { processMesh } from '../../src/devnet/testing/processes/mesh.ts';
import type { TestMesh } from '../../src/devnet/testing/test-mesh.ts';
import { topologyOf } from '../../src/devnet/topology/topology.ts';
import { startBrowser } from '../bench/viewer/chromium.ts';
import { gifOf } from './gif.ts';

/** GitHub's column is about this wide. */
const WIDTH = 920;
const FRAME_MS = 70;
/** The GIF plays a little slower, so that the balances can be read. */
const SHOWN_MS = 100;
/** An HTLC crosses its channel within this many frames. */
const FRAMES_PER_PHASE = 11;
const CHANNELS = [
  ['alice', 'bob'],
  ['bob', 'carol'],
  ['carol', 'dave'],
  ['dave', 'erin'],
  ['erin', 'alice'],
  ['bob', 'erin'],
] as const;
const PAYMENTS = [
  ['alice', 'carol', 250_000_000n],
  ['dave', 'alice', 300_000_000n],
  ['carol', 'erin', 200_000_000n],
  ['bob', 'dave', 150_000_000n],
] as const;

async function film(link: string, mesh: TestMesh): Promise<Buffer[]> {
  const browser = await startBrowser();
  try {
    const page = await browser.newPage({ viewport: { width: WIDTH, height: 620 }, colorScheme: 'light' });
    await page.clock.install();
    await page.goto(link);
    await page.getByRole('img', { name: `${CHANNELS.length} channels` }).waitFor();
    await page.evaluate("document.querySelector('.top').style.display = 'none'");
    await sleep(2_000);
    // The page's clock advances by one frame for each screenshot, so a slow machine records the same motion.
    await page.clock.pauseAt(Date.now() + 5_000);
    const clip = (await page.getByRole('main').boundingBox()) ?? undefined;
    const frames: Buffer[] = [];
    const record = async (): Promise<void> => {
      // The nodes' events must reach the page first.
      await sleep(2_000);
      for (let frame = 0; frame < FRAMES_PER_PHASE; frame++) {
        await page.clock.runFor(FRAME_MS);
        frames.push(await page.screenshot({ clip }));
      }
    };
    // A hold invoice separates the HTLCs from their settlement, which would otherwise follow within one frame.
    for (const [payer, payee, amountMsat] of PAYMENTS) {
      const { invoice = '', paymentHash } = await mesh.node(payee).holdinvoice({ amountMsat });
      await Promise.all([
        mesh.node(payer).pay({ invoice }),
        record().then(() => mesh.node(payee).settleinvoice({ paymentHash })),
      ]);
      await record();
    }
    return frames;
  } finally {
    await browser.close();
  }
}

const [file] = process.argv.slice(2);
if (file === undefined) throw new TypeError('expected the file to write');
const layout = topologyOf({ channels: CHANNELS.map(([from, to]) => ({ from, to, capacitySat: 1_000_000n })) });
const host = await ProcessHost.start(layout, { seed: 'animation', chain: 'embedded' });
try {
  writeFileSync(file, gifOf(await film(host.dashboard.link, await processMesh(host)), SHOWN_MS));
} finally {
  await host.stop();
}
