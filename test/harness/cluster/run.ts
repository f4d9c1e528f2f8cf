/** `scripts/cluster` as a process, and what it leaves behind. */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { z } from 'zod';
import { Program } from '../cli/program.ts';
import { isAlive, repo } from './programs.ts';

/** Without a folder for it, npm keeps compiled code among the temporary files, where a cluster must leave nothing. */
const NO_CACHE_IN_TMPDIR = process.env.NODE_COMPILE_CACHE ? {} : { NODE_DISABLE_COMPILE_CACHE: '1' };

const reportSchema = z.object({
  nodes: z.array(z.object({ alias: z.string(), nodeId: z.string() })),
  channels: z.array(z.object({ shortChannelId: z.string() })),
  payments: z.array(z.object({ status: z.string(), hops: z.int(), kind: z.string() })),
  cheat: z
    .object({
      cheater: z.string(),
      victim: z.string(),
      stolenSat: z.coerce.bigint(),
      gainedSat: z.coerce.bigint(),
      feesSat: z.coerce.bigint(),
    })
    .optional(),
  ok: z.boolean(),
  problems: z.array(z.string()),
  /** The link with the token. */
  dashboard: z.string().optional(),
});

/** `scripts/cluster` as a newcomer calls it, with everything that it says. */
export class ClusterRun extends Program {
  /** With `folder` for its temporary files. */
  constructor(folder: string, args: readonly string[], environment: NodeJS.ProcessEnv = {}) {
    // Elsewhere than in the checkout, where nobody answers questions.
    super(join(repo, 'scripts/cluster'), args, {
      cwd: folder,
      env: { ...NO_CACHE_IN_TMPDIR, ...process.env, TMPDIR: folder, ...environment },
    });
  }

  report(): z.output<typeof reportSchema> {
    return reportSchema.parse(JSON.parse(this.stdout));
  }

  saysOnStderr(text: string): Promise<void> {
    return this.until(() => this.stderr.includes(text), `it says "${text}" on stderr`);
  }
}

/** Process ids of the nodes whose data folders stand in `state`. */
export function processesOf(state: string): number[] {
  return readdirSync(state).flatMap((name) => {
    const file = join(state, name, 'api.json');
    return existsSync(file) ? [z.object({ pid: z.int() }).parse(JSON.parse(readFileSync(file, 'utf8'))).pid] : [];
  });
}

export const allGone = (pids: readonly number[]): Promise<void> =>
  vi.waitFor(() => expect(pids.filter(isAlive)).toEqual([]), { timeout: 30_000, interval: 100 });
