/** Follows a payment in the dashboard of a real cluster, and writes it as a GIF: `payment.js <file>`. */
import { createHash, randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { choosePorts, startCluster } from '../../src/devnet/cluster/cluster.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { openChannels, waitForChannels, waitForGossip } from '../../src/devnet/cluster/open-channels.ts';
import { ProcessGroup } from '../../src/devnet/cluster/process.ts';
import { StateFolder } from '../../src/devnet/cluster/state.ts';
import { Traffic } from '../../src/devnet/cluster/traffic.ts';
import { HashSeeded } from '../../src/devnet/testing/seeded.ts';
import { startBrowser } from '../bench/viewer/chromium.ts';
import { dashboardForPictures } from './dashboard.ts';
import { gifOf } from './gif.ts';

/** GitHub's column is about this wide. */
const WIDTH = 920;
const FRAME_MS = 1_400;

/** Each step shows the mesh at one time, and the payer's channel after the next entry of its journal with this event. */
const STEPS = [
  { mesh: 'before', event: 'addHtlc', caption: 'Alice pays Carol through Bob: she offers an HTLC' },
  { mesh: 'firstHop', event: 'turnEnded', caption: 'Alice signs Bob’s new commitment' },
  { mesh: 'firstHop', event: 'revoke_and_ack', caption: 'Bob revokes his old one' },
  { mesh: 'secondHop', event: 'commitment_signed', caption: 'The HTLC is locked in, and Bob forwards it' },
  { mesh: 'paid', event: 'update_fulfill_htlc', caption: 'Carol’s preimage comes back' },
  { mesh: 'paid', event: 'turnEnded', caption: 'Both sign commitments without the HTLC' },
  { mesh: 'after', event: 'revoke_and_ack', caption: 'Paid: 250\u202f000 sat have moved' },
] as const;

type Meshes = Record<(typeof STEPS)[number]['mesh'], Buffer>;

const goTo = (page: Page, hash: string): Promise<unknown> => page.evaluate(`location.hash = ${JSON.stringify(hash)}`);

/** Pays a hold invoice, so that the payment stays in flight for its pictures. */
async function payInMesh(page: Page, payer: NodeProcess, payee: NodeProcess): Promise<Meshes> {
  const take = async (query: string): Promise<Buffer> => {
    await goTo(page, `#/mesh${query}`);
    const canvas = page.locator('.mesh canvas');
    await canvas.waitFor();
    await page.evaluate(`document.querySelector('.mesh-columns').style.gridTemplateColumns = '${WIDTH + 2}px 1fr';
      document.querySelector('.mesh').style.gridTemplateRows = '240px auto'`);
    // The nodes come to rest, and the balances arrive.
    await sleep(3_000);
    await page.locator('.mesh-zoom').getByText('Fit').click();
    await sleep(1_000);
    return canvas.screenshot();
  };
  const preimage = randomBytes(32);
  const paymentHash = createHash('sha256').update(preimage).digest('hex');
  const route = `?payment=${paymentHash}&payer=${payer.name}`;
  const { invoice = '' } = await payee.client.holdinvoice({ amountMsat: 250_000_000n, paymentHash });
  const before = await take('');
  const hold = async (): Promise<Pick<Meshes, 'firstHop' | 'secondHop'>> => {
    await sleep(2_000);
    const held = { firstHop: await take(`${route}&hop=1`), secondHop: await take(`${route}&hop=2`) };
    await payee.client.settleinvoice({ paymentHash, preimage: preimage.toString('hex') });
    return held;
  };
  const [held] = await Promise.all([hold(), payer.client.pay({ invoice })]);
  return { before, ...held, paid: await take(route), after: await take('') };
}

/** Returns the regions of both commitments, with the HTLC's chart beside them. */
async function chartsOf(page: Page): Promise<Buffer> {
  await page.getByRole('button', { name: 'HTLCs', exact: true }).click();
  const pictures = page.locator('.statechart .chart-scroll > svg');
  const htlc = await pictures.nth(1).boundingBox();
  const channel = await pictures.first().boundingBox();
  if (!htlc || !channel) throw new Error('the page does not show the charts');
  return page.screenshot({ clip: { ...channel, width: htlc.x + htlc.width - channel.x } });
}

const image = (png: Buffer): string =>
  `<img style="display:block;margin:auto" src="data:image/png;base64,${png.toString('base64')}">`;
const heading = (text: string): string =>
  `<div style="padding:4px 12px;background:#e0f1f3;font-size:14px">${text}</div>`;

async function film(link: string, payer: NodeProcess, payee: NodeProcess): Promise<Buffer[]> {
  const browser = await startBrowser();
  try {
    // In a window of this width, the charts are drawn at their full size.
    const page = await browser.newPage({
      viewport: { width: 1_280, height: 1_000 },
      colorScheme: 'light',
      reducedMotion: 'reduce',
    });
    const frame = await browser.newPage({ viewport: { width: WIDTH, height: 800 } });
    await page.goto(link);
    await page.getByRole('link', { name: 'Mesh', exact: true }).first().waitFor();
    const meshes = await payInMesh(page, payer, payee);
    const channel = (await payer.client.channels()).channels[0]?.channelId;
    if (channel === undefined) throw new Error('the payer has no channel');
    const { entries } = await payer.client.journal({ channel, from: 0, limit: 200 });
    const moments = await Promise.all(entries.map(({ sequence }) => payer.client.moment({ channel, sequence })));
    const frames: Buffer[] = [];
    let last = 0;
    for (const [at, { mesh, event, caption }] of STEPS.entries()) {
      const moment = moments.find((each) => each.sequence > last && each.event.name === event);
      if (moment === undefined) throw new Error(`the payer's journal has no ${event} after entry ${last}`);
      last = moment.sequence;
      await goTo(page, `#/@${payer.name}/channel/${channel}/at/${last}`);
      await page.getByText(`as it was after entry ${last}`, { exact: true }).waitFor();
      const charts = await chartsOf(page);
      await frame.setContent(`<body style="margin:0;font:bold 22px sans-serif;color:#161d20;background:#fafbfc">
        <div style="padding:10px 12px;background:#0b6878;color:white">${at + 1}/${STEPS.length} &nbsp; ${caption}</div>
        ${image(meshes[mesh])}${heading('Alice’s channel with Bob')}${image(charts)}`);
      frames.push(await frame.locator('body').screenshot());
    }
    return frames;
  } finally {
    await browser.close();
  }
}

const [file] = process.argv.slice(2);
if (file === undefined) throw new TypeError('expected the file to write');
const edges = [
  { opener: 0, accepter: 1, capacitySat: 1_000_000n },
  { opener: 1, accepter: 2, capacitySat: 1_000_000n },
];
const state = new StateFolder(undefined);
const group = new ProcessGroup(() => void (process.exitCode = 1));
try {
  const ports = await choosePorts(3, [], 0);
  const cluster = await startCluster({
    group,
    state,
    apiPorts: [],
    flags: [],
    settings: { nodes: 3, topology: 'line', seed: 'animation', chain: 'embedded', ports },
  });
  await openChannels(cluster, edges);
  await waitForChannels(cluster, edges);
  await waitForGossip(cluster, edges);
  const traffic = new Traffic(cluster.nodes, new HashSeeded('animation'));
  const dashboard = await dashboardForPictures({ cluster, edges, traffic, logPath: join(state.path, 'dashboard.log') });
  const [alice, , carol] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
  const frames = await film(dashboard.link, alice, carol).finally(() => dashboard.close());
  writeFileSync(file, gifOf(frames, FRAME_MS));
} finally {
  await group.stop();
  state.close({ leave: false });
}
