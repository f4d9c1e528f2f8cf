import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startNodeIn } from '../../../scripts/bench/shared/start-node.ts';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { compilePrograms } from '../cluster/programs.ts';
import { startSharedBitcoind, type SharedBitcoind } from './foreign-bitcoind.ts';
import type { ForeignStart } from './foreign-node.ts';
import { ForeignProcess } from './foreign-process.ts';
import type { ForeignProgram } from './programs.ts';

/** Holds the bitcoind, the processes and the folder of a test with other implementations. */
export class Site {
  readonly group = new ProcessGroup(() => {});
  readonly folder: string;
  bitcoind!: SharedBitcoind;

  private constructor(name: string) {
    this.folder = mkdtempSync(join(tmpdir(), `runnel-${name}-`));
  }

  static async start(
    name: string,
    bitcoindArgs: readonly string[] = [],
    { servesLightNodes = false } = {},
  ): Promise<Site> {
    compilePrograms();
    const site = new Site(name);
    try {
      site.bitcoind = await startSharedBitcoind(site.group, site.folder, bitcoindArgs, { servesLightNodes });
      return site;
    } catch (error) {
      await site.group.stop();
      throw error;
    }
  }

  /** Ends all; with RUNNEL_KEEP_LOGS the folder with everybody's log and data stays. */
  async stop(): Promise<void> {
    await this.group.stop();
    if (process.env.RUNNEL_KEEP_LOGS) process.stderr.write(`logs are in ${this.folder}\n`);
    else rmSync(this.folder, { recursive: true, force: true });
  }

  startRunnel(name: string, flags: readonly string[] = [], chain = this.bitcoind.ofRunnel.chain): Promise<NodeProcess> {
    return startNodeIn(this.group, this.folder, {
      name,
      chain,
      chainBackend: chain.p2pPort === undefined ? 'bitcoind' : 'p2p',
      flags: ['--lightning-gossip-flush-ms', '200', '--log-level', 'debug', ...flags],
    });
  }

  /** Returns what a foreign node needs to start here. */
  placeFor({ name, path }: ForeignProgram, extraArgs: readonly string[] = []): ForeignStart {
    const process = new ForeignProcess({ group: this.group, name, program: path!, folder: this.folder, extraArgs });
    return { process, chain: this.bitcoind.ofForeign.chain };
  }
}
