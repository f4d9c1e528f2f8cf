/** The commands for failover. Two of them move a stopped node between SQLite alone and a log. */
import { join } from 'node:path';
import { Argument, Option } from 'commander';
import { commands } from '../../cli/command.ts';
import { exitStatus, NotDoneError, UsageError } from '../../cli/exit.ts';
import type { LocalVerb } from '../../cli/local/local-verbs.ts';
import { requireOwner } from '../../cli/local/require-owner.ts';
import type { Surroundings } from '../../cli/main.ts';
import { json } from '../../common/text.ts';
import type { Config } from '../../daemon/config/config.ts';
import type { Output } from '../all/contract.ts';
import type { Progress } from './snapshots.ts';

const example = 'runnel move-to-postgres postgres://runnel:secret@db.example/runnel';
const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(1)} MB`;

const moveToPostgresVerb: LocalVerb = {
  words: 'move-to-postgres',
  summary: "Move the node's data into an encrypted log in PostgreSQL, which a standby can follow",
  description:
    'Stop the node first. The command uploads a snapshot, checks it, and writes the URL into runneld.toml. To keep ' +
    "the password out of the machine's list of processes, leave the URL out and set RUNNEL_POSTGRES_URL or postgres.url.",
  example,
  args: [new Argument('[url]', 'URL of an existing database (default: the setting postgres.url)')],
  options: [new Option('--replace', 'Replace a log that was lost or rolled back with the data in this folder')],
  async run({ args: [url], options, json: asJson, dataDir, surroundings }) {
    const config = await configOf(dataDir, surroundings, 'move-to-postgres', url);
    if (config.postgres.url === undefined) throw new UsageError('expected the URL of a PostgreSQL database', example);
    const { moveToPostgres, saveUrl } = await import('../../daemon/failover/move-node.ts');
    const { place, bytes } = await showing(surroundings, (onProgress) =>
      moveToPostgres(config, { replace: options.replace === true, onProgress }),
    );
    const lines = [
      bytes === undefined
        ? `The node's log is at ${place} already.`
        : `The node's log is at ${place} now, with a checked snapshot of ${megabytes(bytes)}.`,
      url !== undefined && !saveUrl(dataDir, config.postgres.url) && 'Set postgres.url in runneld.toml to that URL.',
      'Start the node as before. A standby needs the same seed and URL.',
    ];
    surroundings.out(`${asJson ? json({ place, snapshotBytes: bytes }) : lines.filter(Boolean).join('\n')}\n`);
  },
};

const moveToSqliteVerb: LocalVerb = {
  words: 'move-to-sqlite',
  summary: 'Move the node from PostgreSQL back to this data folder alone',
  description:
    'Stop the standbys first, and then the leader. The command syncs this folder with the log, closes the log so that ' +
    'no standby takes over, and removes the URL from runneld.toml.',
  example: 'runnel move-to-sqlite',
  args: [],
  options: [
    new Option('--force', 'Use this folder as it is, if PostgreSQL is lost; no other replica may ever run again'),
  ],
  async run({ options, json: asJson, dataDir, surroundings }) {
    const config = await configOf(dataDir, surroundings, 'move-to-sqlite', undefined);
    const { moveToSqlite, saveUrl } = await import('../../daemon/failover/move-node.ts');
    const force = options.force === true;
    const isDoubted = await showing(surroundings, (onProgress) => moveToSqlite(config, force, onProgress));
    const lines = [
      `The node runs on SQLite alone now, in ${dataDir}.`,
      !saveUrl(dataDir, undefined) && 'Remove postgres.url from runneld.toml.',
      surroundings.environment.RUNNEL_POSTGRES_URL && 'Unset RUNNEL_POSTGRES_URL.',
      force &&
        'The log was not closed, so no other machine may start its daemon again. Keep their folders until the peers have confirmed all channels.',
      isDoubted &&
        'This folder may be stale, so no channel is force closed before its peer or `runnel confirmstate` confirms it.',
    ];
    surroundings.out(`${asJson ? json({ isDoubted }) : lines.filter(Boolean).join('\n')}\n`);
  },
};

/** Loads the folder's settings, and asks for the passphrase of its seed if none is set. */
async function configOf(
  dataDir: string,
  { environment, askSecret }: Surroundings,
  verb: string,
  url: string | undefined,
): Promise<Config> {
  const [{ loadConfig }, { seedFileState }] = await Promise.all([
    import('../../daemon/config/config.ts'),
    import('../../adapters/files/seed-file.ts'),
  ]);
  const state = seedFileState(dataDir);
  if (state === 'absent') {
    const hint = "name the node's data folder with --datadir; a new node only needs the setting postgres.url";
    throw new NotDoneError(exitStatus.failed, 'seed_missing', `there is no seed in ${dataDir}`, hint);
  }
  requireOwner(join(dataDir, 'seed'), verb);
  const { config } = loadConfig({ dataDir, environment, options: { postgres: { url } } });
  if (state !== 'encrypted' || config.passphrase !== undefined) return config;
  return { ...config, passphrase: await askSecret?.('Passphrase of the seed: ') };
}

async function showing<T>({ terminal }: Surroundings, work: (onProgress: Progress) => Promise<T>): Promise<T> {
  try {
    return await work((step, bytes, totalBytes) => {
      const total = totalBytes === undefined ? '' : ` of ${megabytes(totalBytes)}`;
      terminal?.write(`\r\u001b[K${step} the snapshot: ${megabytes(bytes)}${total}`);
    });
  } finally {
    terminal?.write('\r\u001b[K');
  }
}

const renderHandover = ({ leader }: Output<'handover'>): string => `${leader} leads now, and this daemon is a standby.`;

const renderConfirmation = ({ channelIds }: Output<'confirmstate'>): string =>
  channelIds.length === 0
    ? 'No channel was unverified.'
    : ['These channels may be force closed again:', ...channelIds].join('\n');

export const failover = commands({
  topic: { word: 'failover', title: 'Failover', after: 'signing' },
  entries: {
    moveToPostgres: moveToPostgresVerb,
    handover: { text: renderHandover },
    confirmstate: { text: renderConfirmation },
    moveToSqlite: moveToSqliteVerb,
  },
});
