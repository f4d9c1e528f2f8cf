/** Runs `runnel join`. It changes nothing before it has checked the link against the data folder. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { toSatFloor, type NodeId } from '../../../protocols/units.ts';
import { shellWord } from '../../adapters/process/shell.ts';
import { formatSat } from '../../common/amounts.ts';
import { InputError } from '../../common/input/errors.ts';
import {
  encodeInvitation,
  readInvitation,
  type ClusterAccess,
  type EntryPoint,
  type Invitation,
} from '../../common/input/invitation.ts';
import { counted, json, list } from '../../common/text.ts';
import { CONFIG_FILE, type Config } from '../../daemon/config/config.ts';
import { readEntryPoints, writeEntryPoints } from '../../daemon/entry-points.ts';
import { fileOfNode } from '../../daemon/make-node.ts';
import { dialerOf } from '../../daemon/tor.ts';
import { numberedName } from '../../devnet/cluster/sharing/contract.ts';
import type { Client } from '../../sdk/client/client.ts';
import { exitStatus, NotDoneError, UsageError } from '../exit.ts';
import { initNode } from '../init/init.ts';
import { joinVerb } from '../local/invitation-verbs.ts';
import type { LocalRun } from '../local/local-verbs.ts';
import { isPlainAlias } from '../render/names.ts';
import { LOG_FILE, runningNode, startNode, type Answering } from './background-node.ts';
import { assertMayJoin, configFor, isConfigured, isUnused, makeGuest, wantedAlias } from './data-folder.ts';
import { FaucetClient } from './faucet-client.ts';
import { getPlayMoney, usableChannel, type Channel } from './first-channel.ts';
import { noEntryPoint, openEntryPoints } from './reach.ts';
import { saveInvitation, savedInvitation } from './saved-link.ts';
import { Steps } from './steps.ts';

/** A running node reads its entry points every ten seconds, and a dial may take thirty. */
const CONNECT_MS = 45_000;

/** What `join` knows once it has checked the link against the data folder. */
interface Joining {
  readonly call: LocalRun;
  readonly invitation: Invitation;
  readonly config: Config;
  /** Undefined if the node is still to be made. */
  readonly node: Answering | undefined;
  readonly steps: Steps;
}

export async function runJoin(call: LocalRun): Promise<void> {
  const { dataDir, surroundings } = call;
  const invitation = invitationOf(call);
  const steps = new Steps(surroundings, call.json);
  const config = configFor(call, invitation);
  const running = await runningNode(dataDir, steps);
  assertMayJoin(config, invitation, running?.info);
  // A guest may have channels, so it must run even if nobody answers at the link's addresses.
  const node =
    running ?? (fileOfNode(dataDir) === undefined ? undefined : await startNode(config, surroundings, steps));
  if (node !== undefined && running === undefined) steps.done('started the node');
  if (node !== undefined && (call.options['alias'] ?? node.info.alias) !== node.info.alias)
    steps.done(
      `the node keeps its name ${node.info.alias}; to rename it, change alias in ${CONFIG_FILE}, and restart it`,
    );
  const joining = { call, invitation, config, node, steps };
  await (invitation.cluster === undefined ? joinMesh(joining) : joinCluster(joining, invitation.cluster));
}

async function joinCluster(joining: Joining, cluster: ClusterAccess): Promise<void> {
  const { call, invitation, config, node, steps } = joining;
  const name = isUnused(call.dataDir) ? wantedAlias(call, config) : undefined;
  const dialer = dialerOf(config);
  const faucet = new FaucetClient(cluster, dialer);
  const offered = [...(await faucet.welcome()).entryPoints, ...invitation.entryPoints];
  const open = await openEntryPoints(dialer, offered, cluster.host);
  // An existing guest's channel peers may be running, although no entry point is.
  if (open instanceof NotDoneError && node === undefined) throw open;
  const entryPoints = open instanceof NotDoneError ? [] : open;
  steps.done(`reached the cluster at ${cluster.host}`);
  if (name !== undefined) {
    const alias = numberedName(name, (await faucet.name({ name })).nth);
    await makeGuest(call, config, cluster, alias);
    steps.done(`made the node ${alias} in ${call.dataDir}${alias === name ? '' : `, since the name ${name} is taken`}`);
  }
  const { client, info } = await runWith(joining, entryPoints);
  await getPlayMoney(client, faucet, steps);
  const others = entryPoints.filter(({ nodeId }) => nodeId !== info.nodeId);
  await report(call, client, await usableChannel(client, () => connected(client, others, steps), steps));
}

async function joinMesh(joining: Joining): Promise<void> {
  const { call, invitation, config, node, steps } = joining;
  // Flags may have given the daemon other settings for Tor than this process reads, so only the daemon dials then.
  const entryPoints =
    node?.info.tor === undefined
      ? await openEntryPoints(dialerOf(config), invitation.entryPoints)
      : invitation.entryPoints;
  if (entryPoints instanceof NotDoneError) throw entryPoints;
  if (node === undefined && invitation.network !== 'regtest') await makeByInit(call, invitation);
  const before = readEntryPoints(call.dataDir);
  const { client, info } = await runWith(joining, entryPoints);
  const others = entryPoints.filter(({ nodeId }) => nodeId !== info.nodeId);
  const { length } = await connected(client, others, steps).catch((error: unknown) => {
    writeEntryPoints(call.dataDir, before);
    throw error;
  });
  steps.done(`connected to ${counted(length, 'entry point')} on ${invitation.network}`);
  await report(call, client, undefined);
}

/** Stores the link and its entry points, starts a new node, and resolves once the node has read the chain. */
async function runWith({ call, invitation, node, steps }: Joining, added: readonly EntryPoint[]): Promise<Answering> {
  const { dataDir, surroundings } = call;
  saveInvitation(dataDir, invitation);
  writeEntryPoints(dataDir, [...added, ...readEntryPoints(dataDir)]);
  const { client } = node ?? (await startNode(configFor(call, invitation), surroundings, steps));
  const info = await steps.until(async () => {
    const now = await client.getinfo();
    return now.startup === undefined && now.syncedToChain
      ? now
      : `the node ${now.startup ?? `is at block ${now.blockHeight}`}`;
  });
  steps.done('the node is running, and has read the chain');
  return { client, info };
}

function invitationOf({ args, dataDir, isElsewhere }: LocalRun): Invitation {
  const { example } = joinVerb;
  if (isElsewhere)
    throw new UsageError('join works only on the machine of the node: leave out --host and RUNNEL_HOST', example);
  const saved = args.length === 0 ? savedInvitation(dataDir) : undefined;
  if (args.length === 0 && saved === undefined) throw new UsageError('expected an invitation link, got none', example);
  try {
    return saved ?? invitationIn(args.filter((word) => word !== undefined));
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    throw new NotDoneError(exitStatus.usage, error.code, error.message);
  }
}

/** A shell splits a wrapped link into words, but also a name that lacks its quotes. */
function invitationIn(words: readonly string[]): Invitation {
  const invitation = readInvitation(words.join(' '));
  const last = words.at(-1) ?? '';
  // The checksum ends a link, so the last word is a part of it, or of a line that was pasted twice.
  const rest = last.toLowerCase().replace(/[^\p{L}\d]/gu, '');
  const link = encodeInvitation(invitation).replace(':', '');
  if (link.endsWith(rest) || rest.includes(link.slice(-6))) return invitation;
  throw new UsageError(`expected nothing after the link, got ${last}`, 'runnel join <link> --alias "Mary Ann"');
}

async function makeByInit(call: LocalRun, { network }: Invitation): Promise<void> {
  const options = isConfigured(call.dataDir) ? call.options : { ...call.options, network };
  if (!call.json && network === 'main') call.surroundings.err('This link is for mainnet, whose money is real.\n');
  const { facts } = await initNode({ ...call, options }).catch((error: unknown) => {
    if (!(error instanceof UsageError)) throw error;
    throw new UsageError(error.message, 'runnel join <link> --passphrase-file passphrase.txt --words-out words.txt');
  });
  if (!call.json) call.surroundings.err(`\n${facts}\n\n`);
}

/** Resolves with the ids of the entry points that are connected, in their order, once there is one. */
async function connected(client: Client, entryPoints: readonly EntryPoint[], steps: Steps): Promise<NodeId[]> {
  if (entryPoints.length === 0) throw noEntryPoint();
  const found = await steps.attempt(async () => {
    const up = new Set((await client.peers()).peers.filter((peer) => peer.connected).map(({ nodeId }) => nodeId));
    const ids = [...new Set(entryPoints.map(({ nodeId }) => nodeId))].filter((nodeId) => up.has(nodeId));
    return ids.length > 0 ? ids : 'connecting to the entry points';
  }, CONNECT_MS);
  if (typeof found !== 'string') return found;
  const message = 'the address is at fault: no entry point has answered as the node that the link names';
  throw new NotDoneError(exitStatus.unreachable, 'wrong_address', message, 'try again, or ask for a new link');
}

async function report(call: LocalRun, client: Client, channel: Channel | undefined): Promise<void> {
  const { dataDir, namedDataDir, surroundings } = call;
  const { nodeId, alias, network, numPeers } = await client.getinfo();
  if (call.json) {
    const joined = { nodeId, alias, network, dataDir, numPeers, channelId: channel?.channelId, peer: channel?.nodeId };
    return surroundings.out(`${json(joined)}\n`);
  }
  const facts = list({
    name: alias,
    'node id': nodeId,
    'can send': channel && formatSat(toSatFloor(channel.spendableMsat)),
    'can receive': channel && formatSat(toSatFloor(channel.receivableMsat)),
    log: existsSync(join(dataDir, LOG_FILE)) ? join(dataDir, LOG_FILE) : undefined,
  });
  const payee = channel?.alias !== undefined && isPlainAlias(channel.alias) ? channel.alias : channel?.nodeId;
  const next: Readonly<Record<string, string>> = {
    ...(channel === undefined
      ? { newaddress: 'prints an address for a deposit', 'suggest 500000': 'names peers for a channel of that size' }
      : {
          [`keysend ${payee} 1000`]: 'pays 1000 sat; the name of any other node works too',
          'invoice 2500': 'asks for a payment',
          'pay <an invoice>': "pays somebody's invoice",
        }),
    'dashboard --open': 'shows the mesh',
    stop: `stops the node, and \`${channel === undefined ? 'runneld' : 'runnel join'}\` starts it again`,
  };
  const runnel = `  runnel${namedDataDir === undefined ? '' : ` --datadir ${shellWord(namedDataDir)}`}`;
  const commands = list(
    Object.fromEntries(Object.entries(next).map(([words, text]) => [`${runnel} ${words}`, `# ${text}`])),
  );
  const spent = channel === undefined ? ' Nothing was spent.' : '';
  surroundings.out(`\nYour node has joined the mesh, and keeps running.${spent}\n\n${facts}\n\nNext:\n${commands}\n`);
}
