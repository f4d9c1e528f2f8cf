/**
 * Runs a cluster from start to end: it starts the nodes, funds them, opens channels, makes payments, checks the
 * balances, stays up and stops.
 */
import { RunnelError } from '../../../protocols/errors.ts';
import { openPage } from '../../adapters/process/browser.ts';
import { json } from '../../common/text.ts';
import type { NetworkPlan } from '../stand-ins/saved.ts';
import { readMeshFile } from '../testing/mesh-file.ts';
import { HashSeeded, type Seeded } from '../testing/seeded.ts';
import { readTopology } from '../topology/file.ts';
import { waysFrom } from '../topology/ways.ts';
import { NoBitcoindError, findBitcoind } from './bitcoind.ts';
import { checkCheat } from './cheat/check.ts';
import { planCheat } from './cheat/play.ts';
import { findProblems } from './check.ts';
import { startCluster, type Cluster } from './cluster.ts';
import { registerCluster } from './control/registry.ts';
import { hasDesktop, startDashboard, type Dashboard } from './dashboard.ts';
import { withFirstSales } from './first-sales.ts';
import { chainFor, implementationsOf } from './foreign/mixed.ts';
import { roundingMsat } from './foreign/rounding.ts';
import { planGraph, tryOutGraph } from './graph.ts';
import { edgesOf, layoutOf } from './layout.ts';
import { connectAll } from './open-channels.ts';
import type { ClusterOptions } from './options.ts';
import { MAX_HOPS, planPayments, type PlannedPayment } from './payment-plan.ts';
import { makePayments } from './payments.ts';
import { assertPortFree } from './ports.ts';
import { ProcessGroup, type ManagedProcess } from './process.ts';
import { renderOutcome, renderReport, reportData, type Report } from './report.ts';
import { apiPortsOf, chooseSettings } from './settings.ts';
import { openToGuests, planSharing, type Sharing } from './sharing/sharing.ts';
import { assertSignerFits, checkSigner } from './signer-process.ts';
import { channelEnds, takeFirstSnapshot, takeLaterSnapshot, type NodeSnapshot } from './snapshot.ts';
import { resume } from './snapshots/resume.ts';
import { nodesOf, savedMesh, unpack } from './snapshots/unpack.ts';
import { addStandby, assertStandbyFits, checkFailover, dialPeers, startLog } from './standby/standby.ts';
import { StateError, StateFolder, type Settings } from './state.ts';
import { guestHints, invitation, stayUp } from './stay-up.ts';
import { range, type Edge } from './topology.ts';
import { Traffic } from './traffic.ts';

/** Holds the parts of the cluster that have been started and must be ended. */
interface Running {
  readonly cluster: Cluster;
  readonly traffic: Traffic;
  readonly dashboard: Dashboard | undefined;
  readonly sharing: Sharing | undefined;
}

/** With these, prices in other currencies can be tried without any network. */
const PLAY_RATES = ['--rates-sources', 'fixed:100000usd,fixed:90000eur'];

/** A program that uses the nodes, such as a shop. The cluster makes no payments of its own then. */
export interface Guest {
  /** Called before anything is started. Resolves with further flags for the daemons. */
  prepare(): Promise<readonly string[]>;
  /** Called once the nodes can pay each other. Resolves with what to tell the user, and how to end the program. */
  open(cluster: Cluster, state: StateFolder, dashboard: Dashboard | undefined): Promise<OpenGuest>;
}

export interface OpenGuest {
  readonly invitation: string;
  close(): Promise<void>;
}

/**
 * Runs a cluster until it has been checked, or until `signal` is aborted. Resolves with true if all balances were
 * right. Rejects if something failed. No process of the cluster is left in either case.
 */
export async function runCluster(options: ClusterOptions, signal: AbortSignal, guest?: Guest): Promise<boolean> {
  // This is checked first, so that an error leaves nothing behind.
  if (options.chain === 'bitcoind' && findBitcoind() === undefined) throw new NoBitcoindError();
  if (options.standby === true) assertStandbyFits(options);
  if (options.signer === true) assertSignerFits(options);
  if (options.dashboardPort !== undefined) await assertPortFree(options.dashboardPort, '--dashboard-port');
  const saved = options.from === undefined ? undefined : savedMesh(options.from, readMeshFile(options.from));
  const written = options.file === undefined ? saved && nodesOf(saved) : await readTopology(options.file);
  const foreign = options.with ?? implementationsOf(written?.nodes ?? []);
  const chain = chainFor(foreign, options.given.has('chain') || foreign.length === 0 ? options.chain : undefined);
  const flags = [...PLAY_RATES, ...((await guest?.prepare()) ?? [])];
  const progress = new Progress((text) => (options.json ? process.stderr : process.stdout).write(text));
  const { network, given } = await planGraph(options, written, saved, (text) => progress.say(text));
  const state = new StateFolder(options.keep);
  let onFailure: (failed: ManagedProcess) => void = () => {};
  const failed = new Promise<never>((_, reject) => {
    onFailure = (child) => reject(child.failure());
  });
  const group = new ProcessGroup((child) => onFailure(child));
  const asked = new Promise<'stopped'>((resolve) =>
    signal.addEventListener('abort', () => resolve('stopped'), { once: true }),
  );
  let hasFailed = true;
  let running: Running | undefined;
  let visit: OpenGuest | undefined;
  let unregister = (): void => {};
  let closeFaucet: (() => Promise<void>) | undefined;
  const life = async (): Promise<'over'> => {
    if (saved !== undefined && state.load() !== undefined) {
      const advice = 'leave --from out to continue with it, or choose another folder';
      throw new StateError('other_cluster', `${state.path} has a cluster already: ${advice}`);
    }
    const settings = await chooseSettings({ ...options, chain }, state, given);
    const embeddedOnly =
      options.chainBackend === 'p2p'
        ? '--chain-backend p2p'
        : (options.mempool && '--mempool') || (options.share && '--share');
    if (embeddedOnly !== undefined && settings.chain !== 'embedded') {
      const message = `${embeddedOnly} needs the built-in chain: leave out --chain bitcoind and --with`;
      throw new RunnelError('needs_embedded_chain', message);
    }
    if (saved !== undefined) await unpack(saved, { group, state, kind: settings.chain, mempool: options.mempool });
    const edges = edgesOf(layoutOf(settings));
    const sharing = options.share === undefined ? undefined : await planSharing(options.share, state, options.basePort);
    running = await bringUp({ options, settings, edges, group, state, progress, flags, network, sharing });
    const { cluster, dashboard } = running;
    if (dashboard !== undefined) unregister = registerCluster(state.path, dashboard.link);
    if (cluster.standby !== undefined) await dialPeers(cluster, layoutOf(settings));
    if (saved === undefined) await connectAll(cluster, layoutOf(settings), (text) => progress.say(text));
    else {
      await resume(saved, cluster, dashboard);
      // The command line counts more than the shapes in the file.
      await shapeLinks(cluster, options);
    }
    const urls = { dashboard: dashboard?.link, invitation: sharing?.link };
    if (sharing !== undefined && dashboard !== undefined)
      closeFaucet = await openToGuests(sharing, cluster, dashboard.control, state);
    // A saved mesh stays as it was, and the payments of guests would disturb the check of the balances.
    const isInUse = saved !== undefined || (sharing?.share.guests.length ?? 0) > 0;
    if (isInUse && !options.check && !options.given.has('payments')) {
      if (options.json) process.stdout.write(`${json(urls)}\n`);
      hasFailed = false;
    } else if (guest === undefined) {
      const tried =
        cluster.standIns === undefined
          ? await tryOut(cluster, edges, settings, options, progress)
          : await tryOutGraph(cluster, cluster.standIns, options.payments, (text) => progress.say(text));
      // A cluster that stays up leaves the first sale to its user.
      const paid = options.check
        ? await withFirstSales(cluster, layoutOf(settings), tried, (text) => progress.say(text))
        : tried;
      const cheated = options.check && options.tower ? await withCheat(cluster, paid, progress, signal) : paid;
      const signed = options.check ? await withSigner(cluster, cheated, progress) : cheated;
      const report = options.check ? await withFailover(cluster, signed, settings, progress) : signed;
      hasFailed = report.problems.length > 0;
      show(report, urls, options, progress);
    } else {
      visit = await guest.open(cluster, state, dashboard);
      hasFailed = false;
    }
    dashboard?.control.setReady();
    return 'over';
  };
  try {
    const end = await Promise.race([failed, asked, life()]);
    if (end === 'stopped') return false;
    if (!options.check && running !== undefined) {
      const left = new Promise<void>((resolve) => {
        onFailure = (child) => {
          progress.say(child.hasStopped ? `${child.name} has stopped` : child.failure().message);
          if (group.isEmpty) resolve();
        };
      });
      const say = (text: string): unknown => process.stderr.write(text);
      say(`\n${visit?.invitation ?? invitation({ ...running, options, state })}\n`);
      if (running.sharing !== undefined) say(guestHints(running.sharing, running.cluster));
      await stayUp({ ...running, options, until: Promise.race([asked, left]) });
      if (!signal.aborted) {
        hasFailed = true;
        throw new RunnelError('all_ended', 'all processes of the cluster have ended');
      }
    }
    return !hasFailed;
  } finally {
    if (!options.check || signal.aborted) progress.say('stopping');
    unregister();
    running?.traffic.set(0);
    try {
      await closeFaucet?.();
      await visit?.close();
      await running?.dashboard?.close();
    } finally {
      await group.stop();
      running?.cluster.links.close();
      // After a failure the folder is kept, since its logs are worth more than the space.
      const leave = hasFailed && !signal.aborted;
      state.close({ leave });
      if (leave) process.stderr.write(`The logs and all data are in ${state.path}\n`);
    }
  }
}

interface BringUp {
  readonly options: ClusterOptions;
  readonly settings: Settings;
  readonly edges: readonly Edge[];
  readonly group: ProcessGroup;
  readonly state: StateFolder;
  readonly progress: Progress;
  readonly flags: readonly string[];
  readonly network: NetworkPlan | undefined;
  readonly sharing: Sharing | undefined;
}

/**
 * Starts the chain, the nodes and the dashboard. The dashboard comes this early so that the user can watch everything
 * that follows.
 */
async function bringUp({ options, settings, edges, group, state, progress, ...given }: BringUp): Promise<Running> {
  const { seed, chain } = settings;
  const { sharing } = given;
  const count = layoutOf(settings).nodes.length;
  const channels = edges.length === 1 ? '1 channel' : `${edges.length} channels`;
  const shape = settings.layout === undefined ? settings.topology : channels;
  const topology = options.from === undefined ? shape : `from ${options.from}`;
  const what = chain === 'embedded' ? '' : `, on ${chain}`;
  progress.say(`${count} nodes, ${topology}, seed ${seed}${what}, in ${state.path}`);
  const logUrl = options.standby === true ? await startLog(group, state) : undefined;
  if (logUrl !== undefined) progress.say('PostgreSQL and its synchronous replica are up');
  const started = await startCluster({
    group,
    state,
    settings,
    apiPorts: apiPortsOf(options, count + 1),
    ...given,
    lndApi: options.lndApi,
    hasSigner: options.signer,
    chainBackend: options.chainBackend,
    mempool: options.mempool,
    onStarted: (name) => progress.say(`${name} is up`),
  });
  const cluster = logUrl === undefined ? started : await addStandby(started, group, logUrl);
  await shapeLinks(cluster, options);
  const traffic = new Traffic(cluster.nodes, new HashSeeded(`${seed} traffic`));
  // The channels of a saved mesh are not known yet. Without a dashboard they never are, and any node pays any other.
  if (options.from === undefined) traffic.follow(layoutOf(settings));
  if (options.check || !options.dashboard) return { cluster, traffic, dashboard: undefined, sharing };
  const dashboard = await startDashboard({
    cluster,
    edges,
    traffic,
    changeable: { cluster, state, basePort: options.basePort },
    invitation: sharing?.link,
    blockIntervalSeconds: options.blockInterval,
    port: options.dashboardPort ?? 0,
    logPath: state.logPath('dashboard'),
    say: (text) => progress.say(text),
  });
  progress.say(`watch it at ${dashboard.link}`);
  if (options.open && process.stdout.isTTY && hasDesktop()) {
    // If no browser can be opened, the user still has the link above.
    await openPage(state.path, dashboard.link, process.env).catch(() => {});
  }
  return { cluster, traffic, dashboard, sharing };
}

async function shapeLinks({ links }: Cluster, { links: profile }: ClusterOptions): Promise<void> {
  if (profile !== undefined) await links.change((plan) => plan.shapeAll({ profile }));
}

/** Makes the payments, and returns the faults that it finds. */
async function tryOut(
  cluster: Cluster,
  edges: readonly Edge[],
  { seed, layout }: Settings,
  options: ClusterOptions,
  progress: Progress,
): Promise<Report> {
  const before = await takeFirstSnapshot(cluster);
  if (channelEnds(before).some(({ channel }) => channel.numHtlcs > 0))
    progress.say('payments of an earlier run are still held: the balances leave them out');
  const random = new HashSeeded(`${seed} payments`);
  const plan =
    layout === undefined
      ? planPayments(edges, cluster.nodes.length, options.payments, random)
      : planOnBalances(before, options.payments, random);
  if (plan.length > 0) progress.say(plan.length === 1 ? '1 payment:' : `${plan.length} payments:`);
  const outcomes = await makePayments(cluster, plan, (outcome) => progress.say(renderOutcome(outcome)));
  const after = await takeLaterSnapshot(cluster, before);
  return { nodes: after, outcomes, problems: findProblems(before, after, outcomes) };
}

/** Lets the side with the largest balance in a channel between two nodes of Runnel cheat, and adds the faults that this shows. */
async function withCheat(cluster: Cluster, report: Report, progress: Progress, signal: AbortSignal): Promise<Report> {
  const ofRunnel = channelEnds(report.nodes.filter(({ implementation }) => implementation === undefined));
  if (ofRunnel.length === 0) return report;
  if (channelEnds(report.nodes).some(({ channel }) => channel.numHtlcs > 0)) {
    progress.say('no cheat is played, since its blocks could expire the payments that are held');
    return report;
  }
  const richest = ofRunnel
    .flatMap(({ channel: { channelId, localMsat, remoteMsat }, opener, accepter }) => [
      { name: opener.name, channelId, balanceMsat: localMsat },
      { name: accepter.name, channelId, balanceMsat: remoteMsat },
    ])
    .reduce((most, side) => (side.balanceMsat > most.balanceMsat ? side : most));
  progress.say('a cheat:');
  const plan = await planCheat(cluster, richest.name, richest.channelId);
  const cheat = await checkCheat(cluster, plan, { pauseMs: 0, signal, onStep: ({ text }) => progress.say(text) });
  return { ...report, cheat, problems: [...report.problems, ...cheat.problems] };
}

async function withSigner({ signer, nodes: [first] }: Cluster, report: Report, progress: Progress): Promise<Report> {
  if (signer === undefined || first === undefined) return report;
  const problems = await checkSigner(signer, first, (text) => progress.say(text));
  return { ...report, problems: [...report.problems, ...problems] };
}

/** Kills the leader of the node that has a standby, and adds the faults that this shows. */
async function withFailover(cluster: Cluster, report: Report, { seed }: Settings, progress: Progress): Promise<Report> {
  if (cluster.standby === undefined) return report;
  progress.say('a failover:');
  const random = new HashSeeded(`${seed} failover`);
  const failover = await checkFailover(cluster, cluster.standby.node, random, (text) => progress.say(text));
  return { ...report, failover, problems: [...report.problems, ...failover.problems] };
}

function show(report: Report, urls: object, options: ClusterOptions, progress: Progress): void {
  process.stdout.write(
    options.json ? `${json({ ...reportData(report), ...urls })}\n` : `\n${renderReport(report)}\n\n`,
  );
  const { problems, outcomes, cheat, failover, nodes } = report;
  for (const problem of problems) progress.say(`OFF: ${problem}`);
  if (problems.length > 0) return;
  const punished = cheat === undefined ? '' : ` the tower punished ${cheat.cheater},`;
  const tookOver = failover === undefined ? '' : ` ${failover.leader} took over,`;
  const rounded = nodes.some((node) => roundingMsat(node, nodes) > 0n) ? ', between two lnds to the sat' : '';
  const arrived = outcomes.filter(({ status }) => status === 'succeeded').length;
  const all = outcomes.length === 1 ? 'the payment' : `all ${outcomes.length} payments`;
  const payments = arrived === outcomes.length ? all : `${arrived} of ${outcomes.length} payments`;
  const done = `${outcomes.length === 0 ? '' : `${payments} arrived,`}${punished}${tookOver}`.trimStart();
  const unchecked = 'the balances were not checked, since HTLCs are still in flight';
  const verdict = report.isUnchecked === true ? unchecked : `every balance is right to the msat${rounded}`;
  progress.say(`${done === '' ? '' : `${done} and `}${verdict}`);
}

/** Prints what the cluster is doing, line by line, with the seconds since the start. */
class Progress {
  readonly #write: (text: string) => void;
  readonly #started = performance.now();

  constructor(write: (text: string) => void) {
    this.#write = write;
  }

  get seconds(): string {
    return ((performance.now() - this.#started) / 1_000).toFixed(1);
  }

  say(text: string): void {
    this.#write(`${this.seconds.padStart(6)} s  ${text}\n`);
  }
}

/** Plans the payments of a cluster with any topology, whose channels may be small, one-sided, private or apart. */

/** A side that can spend less than this does not count as a way. */
const LEAST_SPENDABLE_MSAT = 10_000_000n;
const MOST_MSAT = 50_000_000n;

/**
 * Plans `count` payments over one to four hops, in turn, between nodes that can pay each other. Together they take at
 * most half of the emptiest side that counts, and their fees at most the other half. So no way runs dry, whichever
 * routes the payers choose.
 */
export function planOnBalances(nodes: readonly NodeSnapshot[], count: number, random: Seeded): PlannedPayment[] {
  const arcs = nodes.flatMap(({ channels }, from) =>
    channels.flatMap(({ nodeId, announced, spendableMsat }) => {
      const to = nodes.findIndex(({ id }) => id === nodeId);
      return to === -1 || spendableMsat < LEAST_SPENDABLE_MSAT
        ? []
        : [{ from, to, private: !announced, spendableMsat }];
    }),
  );
  const shareMsat = arcs
    .map(({ spendableMsat }) => spendableMsat / BigInt(2 * Math.max(1, count)))
    .reduce((least, each) => (each < least ? each : least), MOST_MSAT);
  const pairs = nodes.flatMap((_, from) => [...waysFrom(from, arcs)].map(([to, way]) => ({ from, to, ...way })));
  const byLength = range(1, MAX_HOPS + 1)
    .map((hops) => pairs.filter((pair) => pair.hops === hops))
    .filter((some) => some.length > 0);
  return range(0, count).flatMap((index): PlannedPayment[] => {
    const pair = random.pickIfAny(byLength[index % byLength.length] ?? []);
    if (pair === undefined) return [];
    const { from, to, hops, needsInvoice } = pair;
    const amountMsat = shareMsat - BigInt(random.below(Number(shareMsat / 2n)));
    const kind = index % 3 === 2 && !needsInvoice ? 'keysend' : 'invoice';
    return [{ from, to, hops, kind, amountMsat, maxFeeMsat: shareMsat }];
  });
}
