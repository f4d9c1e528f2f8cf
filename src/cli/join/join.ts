/** Runs `runnel join`. It changes nothing before it has checked the link against the data folder. */
import { join } from 'node:path';
import type { NodeId } from '../../../protocols/units.ts';
import { toSatFloor } from '../../../protocols/units.ts';
import { shellWord } from '../../adapters/process/shell.ts';
import type { Dialer } from '../../adapters/tcp/dialer.ts';
import { formatSat } from '../../common/amounts.ts';
import { InputError } from '../../common/input/errors.ts';
import { MAX_ENTRY_POINTS, readInvitation, type EntryPoint, type Invitation } from '../../common/input/invitation.ts';
import { counted, json, list } from '../../common/text.ts';
import { CONFIG_FILE, type Config } from '../../daemon/config/config.ts';
import { addEntryPoints } from '../../daemon/entry-points.ts';
import { fileOfNode } from '../../daemon/make-node.ts';
import { dialerOf } from '../../daemon/tor.ts';
import { numberedName } from '../../devnet/cluster/sharing/contract.ts';
import type { Client } from '../../sdk/client/client.ts';
import { exitStatus, NotDoneError, UsageError } from '../exit.ts';
import { initNode } from '../init/init.ts';
import { joinVerb } from '../local/invitation-verbs.ts';
import type { LocalRun } from '../local/local-verbs.ts';
import { isPlainAlias } from '../render/names.ts';
import { LOG_FILE, answeringNode, isRunning } from './background-node.ts';
import { assertSameChain, configFor, isConfigured, isUnused, makeGuest, wantedAlias } from './data-folder.ts';
import { FaucetClient } from './faucet-client.ts';
import { getPlayMoney, lastingChannels, openFirstChannel, usableChannel, type Channel } from './first-channel.ts';
import { reachOf, targetOf, unreachable } from './reach.ts';
import { saveInvitation, savedInvitation } from './saved-link.ts';
import { Steps } from './steps.ts';

/** A running node reads its entry points every ten seconds, and a dial may take thirty. */
const CONNECT_MS = 45_000;

export async function runJoin(call: LocalRun): Promise<void> {
  const { dataDir, surroundings } = call;
  const invitation = invitationOf(call);
  const steps = new Steps(surroundings, call.json);
  const planned = configFor(call, invitation);
  await assertMayJoin(call, planned, invitation, steps);
  const isNew = fileOfNode(dataDir) === undefined;
  // A node that may have channels must run, even if nobody answers at the link's addresses.
  if (!isNew) await answeringNode(planned, surroundings, steps);

  const dialer = dialerOf(planned);
  const faucet = invitation.cluster && new FaucetClient(invitation.cluster, dialer);
  const name = faucet && isUnused(dataDir) ? wantedAlias(call, planned) : undefined;
  const welcome = await faucet?.welcome({ name });
  const offered = [...(welcome?.entryPoints ?? []), ...invitation.entryPoints];
  const entryPoints = await reachable(dialer, offered, isNew || faucet === undefined);
  steps.done(`reached ${counted(entryPoints.length, 'entry point')} on ${invitation.network}`);

  if (invitation.cluster !== undefined && name !== undefined) {
    const alias = numberedName(name, welcome?.nth ?? 1);
    await makeGuest(call, planned, invitation.cluster, alias);
    steps.done(`made the node ${alias} in ${dataDir}${alias === name ? '' : `, since the name ${name} is taken`}`);
  } else if (isNew && invitation.network !== 'regtest') await makeByInit(call, invitation);
  saveInvitation(dataDir, invitation);
  addEntryPoints(dataDir, entryPoints);

  const { client, info } = await answeringNode(configFor(call, invitation), surroundings, steps);
  await steps.until(async () => {
    const { startup, syncedToChain, blockHeight } = await client.getinfo();
    return startup === undefined && syncedToChain ? undefined : `the node ${startup ?? `is at block ${blockHeight}`}`;
  });
  steps.done('the node is running, and has read the chain');
  const ids = entryPoints.map(({ nodeId }) => nodeId).filter((nodeId) => nodeId !== info.nodeId);
  if (faucet === undefined) {
    await connected(client, ids, steps);
    return report(call, client, undefined);
  }
  await getPlayMoney(client, faucet, steps);
  if ((await lastingChannels(client)).length === 0) await openFirstChannel(client, await connected(client, ids, steps));
  await report(call, client, await usableChannel(client, info.nodeId, steps));
}

function invitationOf({ args, dataDir, isElsewhere }: LocalRun): Invitation {
  const { example } = joinVerb;
  if (isElsewhere)
    throw new UsageError('join works only on the machine of the node: leave out --host and RUNNEL_HOST', example);
  const saved = args.length === 0 ? savedInvitation(dataDir) : undefined;
  if (args.length === 0 && saved === undefined) throw new UsageError('expected an invitation link, got none', example);
  try {
    // A shell has split a wrapped link into words.
    return saved ?? readInvitation(args.join(' '));
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    throw new NotDoneError(exitStatus.usage, error.code, error.message);
  }
}

async function assertMayJoin(call: LocalRun, config: Config, invitation: Invitation, steps: Steps): Promise<void> {
  const { dataDir, surroundings } = call;
  const { network, cluster } = invitation;
  const refusal = (message: string, hint: string): NotDoneError =>
    new NotDoneError(exitStatus.failed, 'needs_node', message, hint);
  if (isRunning(dataDir))
    return assertSameChain(config, invitation, (await answeringNode(config, surroundings, steps)).info.network);
  if (isUnused(dataDir) && cluster === undefined && (network === 'regtest' || network === 'custom signet'))
    throw refusal(
      `the link is for ${network}, and does not say where that chain is`,
      'make a node on the same chain with `runnel init`, and then run `runnel join` again',
    );
  if (!isUnused(dataDir) && !isConfigured(dataDir))
    throw refusal(
      `the node in ${dataDir} is not running, and has no ${CONFIG_FILE} to start it by`,
      'start it as you usually do, or name an empty folder with --datadir or RUNNEL_DIR',
    );
  assertSameChain(config, invitation);
}

/** Returns the first few entry points whose ports are open. With `isNeeded`, throws `NotDoneError` if there are none. */
async function reachable(dialer: Dialer, offered: readonly EntryPoint[], isNeeded: boolean): Promise<EntryPoint[]> {
  const tried = [...new Map(offered.map((each) => [`${each.nodeId}@${each.address}`, each])).values()].map((each) => {
    const target = targetOf(each.address);
    return { entryPoint: each, target, reach: reachOf(dialer, target) };
  });
  const open: EntryPoint[] = [];
  for (const { entryPoint, reach } of tried)
    if (open.length < MAX_ENTRY_POINTS && (await reach) === 'open') open.push(entryPoint);
  const [first] = tried;
  if (open.length > 0 || !isNeeded) return open;
  if (first === undefined) throw noEntryPoint();
  const others = await Promise.all(
    tried.filter(({ target }) => target.host === first.target.host).map(({ reach }) => reach),
  );
  throw unreachable('the node', first.target, await first.reach, others);
}

const noEntryPoint = (): NotDoneError =>
  new NotDoneError(
    exitStatus.unreachable,
    'no_entry_point',
    'no other node of the mesh is running',
    'ask whoever sent the link to start one',
  );

async function makeByInit(call: LocalRun, { network }: Invitation): Promise<void> {
  const options = isConfigured(call.dataDir) ? call.options : { ...call.options, network };
  if (!call.json && network === 'main') call.surroundings.err('This link is for mainnet, whose money is real.\n');
  const { facts } = await initNode({ ...call, options });
  if (!call.json) call.surroundings.err(`\n${facts}\n\n`);
}

/** Resolves with those of the entry points that are connected, in their order, once there is one. */
async function connected(client: Client, ids: readonly NodeId[], steps: Steps): Promise<NodeId[]> {
  if (ids.length === 0) throw noEntryPoint();
  let found: NodeId[] = [];
  await steps.attempt(async () => {
    const { peers } = await client.peers();
    found = ids.filter((id) => peers.some((peer) => peer.nodeId === id && peer.connected));
    return found.length > 0 ? undefined : 'connecting to the entry points';
  }, CONNECT_MS);
  if (found.length > 0) return found;
  const message = 'the address is at fault: another node or program answers at each entry point';
  throw new NotDoneError(exitStatus.unreachable, 'wrong_address', message, 'ask for a new link');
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
    log: join(dataDir, LOG_FILE),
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
    stop: 'stops the node, and `join` starts it again',
  };
  const runnel = `  runnel${namedDataDir === undefined ? '' : ` --datadir ${shellWord(namedDataDir)}`}`;
  const commands = list(
    Object.fromEntries(Object.entries(next).map(([words, text]) => [`${runnel} ${words}`, `# ${text}`])),
  );
  const spent = channel === undefined ? ' Nothing was spent.' : '';
  surroundings.out(`\nYour node has joined the mesh, and keeps running.${spent}\n\n${facts}\n\nNext:\n${commands}\n`);
}
