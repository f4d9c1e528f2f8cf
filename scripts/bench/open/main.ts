/** Measures how soon an app has its first invoice: with `openNode`, and with a daemon that it starts. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { stringify } from 'smol-toml';
import { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { programPath } from '../../../src/devnet/cluster/programs.ts';
import { countArgument } from '../shared/arguments.ts';
import { percentile, table } from '../shared/figures.ts';

const WAYS = ['openNode', 'runneld'];
const FOLDERS = ['a new folder', 'a used folder'];

const rounds = countArgument(process.argv[2], 15, 'the number of rounds');
const app = fileURLToPath(new URL('app.js', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'runnel-bench-'));
const group = new ProcessGroup(() => {});
const timings: { readonly way: string; readonly kind: string; readonly ms: number }[] = [];
try {
  const logPath = join(folder, 'chain.log');
  const chain = await ChainProcess.start(group, { kind: 'embedded', folder: join(folder, 'chain'), logPath });
  await chain.mine(101);
  const settings = stringify({
    listen: ['/ip4/127.0.0.1/tcp/0'],
    api_port: 0,
    lightning: { listen: ['127.0.0.1:0'] },
    chain: { rpc_url: chain.url, rpc_cookie_file: chain.cookieFile },
  });
  // The round 0 fills the system's cache of files, and does not count.
  for (let round = 0; round <= rounds; round++) {
    for (const way of round % 2 === 0 ? WAYS : WAYS.toReversed()) {
      const dataDir = join(folder, `${way}-${round}`);
      mkdirSync(dataDir);
      writeFileSync(join(dataDir, 'runneld.toml'), settings);
      for (const kind of FOLDERS) {
        const { stdout } = await promisify(execFile)(process.execPath, [app, way, dataDir, programPath('runneld')]);
        if (round > 0) timings.push({ way, kind, ms: Number(stdout) });
      }
    }
  }
} finally {
  await group.stop();
  rmSync(folder, { recursive: true });
}

function spread(way: string, kind: string): string {
  const values = timings.filter((each) => each.way === way && each.kind === kind).map(({ ms }) => ms);
  const [median, least, most] = [50, 0, 100].map((rank) => percentile(values, rank).toFixed(0));
  return `${median} (${least} to ${most})`;
}

const rows = FOLDERS.map((kind) => [kind, ...WAYS.map((way) => spread(way, kind))]);
console.log(table([['ms until the first invoice: median (min to max)', ...WAYS], ...rows]));
