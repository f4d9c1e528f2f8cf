import { fromHostPort } from '../../protocols/gossip/node-address.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { JsonError } from '../../protocols/json.ts';
import { loadScriptVerifier } from '../adapters/bitcore/load-verifier.ts';
import { LightningNetwork } from '../adapters/bolt8/lightning-network.ts';
import { DnsSources } from '../adapters/dns-seeds/dns-sources.ts';
import { archiveFilesIn } from '../adapters/files/archive-files.ts';
import { backupFileIn, readBackupFile } from '../adapters/files/backup-file.ts';
import { readFileBytes } from '../adapters/files/read-file.ts';
import { createLibp2pNetwork } from '../adapters/libp2p/libp2p-network.ts';
import { AddressResolver, type AddressResolverOptions } from '../adapters/lightning-address/address-resolver.ts';
import { systemResolvers } from '../adapters/lightning-address/dns/system-resolvers.ts';
import { ROOT_ANCHORS } from '../adapters/lightning-address/dns/trust-anchors.ts';
import { openRelaySocket } from '../adapters/nostr/relay-socket.ts';
import { zapRelays } from '../adapters/nostr/zap-relays.ts';
import { pooledRandomBytes } from '../adapters/process/random.ts';
import { packageVersion } from '../adapters/process/version.ts';
import { sourcesOf } from '../adapters/rates/sources.ts';
import { checkInBackground } from '../adapters/sqlite/background-check.ts';
import { AddressWatch } from '../adapters/tcp/address-watch.ts';
import { dialable } from '../adapters/tcp/dialable.ts';
import type { Dialer } from '../adapters/tcp/dialer.ts';
import { joinNetworks } from '../adapters/tcp/joined-network.ts';
import { TcpTowerTransport } from '../adapters/tcp/tower-transport.ts';
import { SignaturePool } from '../adapters/threads/signature-pool.ts';
import { httpSender } from '../adapters/webhooks/http-sender.ts';
import type { EventHub } from '../api/events.ts';
import { CHAIN_HASHES } from '../bitcoin/chain/chain-hashes.ts';
import type { Logger } from '../common/logging.ts';
import { systemClock } from '../common/runtime/clock.ts';
import type { Gate } from '../common/runtime/gate.ts';
import { inSlices } from '../common/runtime/slices.ts';
import type { Database } from '../common/storage/database.ts';
import { damagedError } from '../common/storage/errors.ts';
import { buildNode, nodeApi, type Node, type NodeOptions } from '../features/all/node.ts';
import { servesLnd } from '../features/lnd/contract.ts';
import type { NostrTransport } from '../features/nwc/transport.ts';
import { withRemoteSigner } from '../features/signer/node/options.ts';
import { nodeCashier } from '../features/tower/guests/node-cashier.ts';
import { announcedAddresses } from '../lightning/gossip/announced-addresses.ts';
import { continueIndexes } from '../lightning/payments/storage/indexes.ts';
import { spreadRetries } from '../lightning/peers/retry-spread.ts';
import { FIXED } from '../lightning/rates/rate.ts';
import { behaviourOf } from './behaviour.ts';
import { connectChain } from './chain-connection.ts';
import { ConfigError, type Config } from './config/config.ts';
import { networkLimitsOf } from './config/connection-settings.ts';
import { logCrypto } from './crypto-notice.ts';
import { DATABASE_FILE, towerFlagOf } from './data-files.ts';
import { dialableOf, discoveryOf } from './discovery.ts';
import { watchDisk } from './disk-space.ts';
import { readAcceptedDamage } from './doctor/accepted-damage.ts';
import { ROW_CHECKS } from './doctor/row-checks.ts';
import { readEntryPoints } from './entry-points.ts';
import { loggedEvents } from './event-log.ts';
import type { RunningNode, StartNode } from './facade.ts';
import type { ReplicatedArchive } from './failover/replicated-archive.ts';
import { loadSigner } from './load-signer.ts';
import { originOfSeed } from './made-seed.ts';
import { addDiskMetrics } from './metrics.ts';
import { NodeLife } from './node-life.ts';
import { NodeMetrics } from './node-metrics.ts';
import { openOwnStorage, type Storage } from './own-storage.ts';
import { signerAccessOf } from './signer/node-side.ts';
import { runningStep, startStep } from './start-progress.ts';
import { dialerOf, nodeOnion, watchTor } from './tor.ts';
import { noTowerApi } from './tower-api.ts';

const MAX_GRAPH_BYTES = 2 ** 29;

/** A daemon with a log holds these across the times in which it leads, and lends them to each node that it starts. */
export interface Lent {
  readonly database: Database;
  readonly gate: Gate;
  readonly loaded: Awaited<ReturnType<typeof loadSigner>>;
  readonly events: EventHub;
  readonly archive: ReplicatedArchive;
}

/** Starts a node on a data folder, with a real chain and real networks: see `StartNode`. */
export const startNode: StartNode = async (...start) => {
  const [config, logger, , , appRates] = start;
  // Refuses a log in PostgreSQL, which a node with a validating signer cannot have.
  if (config.postgres.url !== undefined) signerAccessOf(config);
  if (config.postgres.url === undefined) return startWith(undefined, ...start);
  const { startFailover } = await import('./failover/start-failover.ts');
  return startFailover(start, (lent, signal) => startWith(lent, config, logger, signal, {}, appRates));
};

async function startWith(
  lent: Lent | undefined,
  ...[config, logger, signal, files = {}, appRates = [], gateway]: Parameters<StartNode>
): Promise<RunningNode> {
  let node: Node | undefined;
  if (!config.tower.enabled) mindTower(config, logger);
  const access = signerAccessOf(config, files.seedWords !== undefined);
  const dialer = dialerOf(config);
  const rateSources = [...sourcesOf(config.rates.sources, dialer), ...appRates];
  if (config.network === 'main' && rateSources.some(({ name }) => name === FIXED))
    logger.warn(
      'rates.sources has a fixed rate, which does not follow the market: set exchanges as sources before you sell ' +
        'for real money',
    );
  // A configuration without a login ends the start here, before anything is written.
  const bitcoind = config.chain.backend === 'p2p' ? undefined : connectChain(config, logger, () => node?.chainAlarms);
  const release: (() => void)[] = [];
  const releaseAll = (): void => {
    for (const undo of release.splice(0).reverse()) undo();
  };
  const { promise: failed, reject: fail } = Promise.withResolvers<never>();
  // A caller need not wait for `failed`. Without this handler its rejection would end the process.
  failed.catch(() => {});
  try {
    const storageOf = lent === undefined ? openOwnStorage(config, release, fail) : (): Storage => lent;
    const connection =
      bitcoind ??
      (await import('./light-connection.ts')).connectLightChain(config, logger, () => node?.chainAlarms, dialer);
    release.push(() => connection.close());
    const backup = files.backup === undefined ? undefined : readBackupFile(files.backup);
    const loaded: Lent['loaded'] =
      lent?.loaded ??
      (access && { signer: access.keys.signer, origin: 'found' }) ??
      (await loadSigner(config, files, logger, () => connection.checkBeforeSeed(), gateway?.nodeKey));
    const { signer } = loaded;
    const { database, gate, repaired } = storageOf(hexOf(signer.node.nodeId));
    const origin = originOfSeed(database, signer.node.nodeId, loaded.origin);
    if (lent === undefined) logCrypto(logger);
    const metrics = new NodeMetrics({ hasOwnProcess: lent === undefined });
    if (lent === undefined) addDiskMetrics(metrics.registry, config.dataDir);
    const chainHash = bytesOf(CHAIN_HASHES[config.network]);
    const tor = watchTor(config, logger);
    release.push(() => tor?.stop());
    const onion = tor && nodeOnion(config, tor, signer.node.onionServiceKey());
    const mesh = createLibp2pNetwork({
      dialer,
      ...onion?.mesh,
      privateKey: signer.node.libp2pPrivateKey(),
      listen: config.listen,
      announce: config.announce,
      bootstrap: config.bootstrap,
      entryPoints: () => readEntryPoints(config.dataDir),
      relay: { ...config.relay, usesPrivateNetworks: config.sharedCluster },
      limits: networkLimitsOf(config),
      chainHash,
    });
    const { lightning } = config;
    const network = joinNetworks(
      mesh,
      new LightningNetwork({
        nodeId: mesh.nodeId,
        key: { publicKey: signer.node.nodeId, ecdh: (publicKey) => signer.node.ecdh(publicKey) },
        listen: lightning.listen,
        dialer,
        chainHash,
        findAddresses: (nodeId) => {
          if (node === undefined) return [];
          const hasChannel = node.channels.ofPeer(nodeId).some(({ isFunded }) => isFunded);
          return dialableOf(config, dialer, announcedAddresses(node.gossip.store, nodeId), hasChannel);
        },
        limits: { ...networkLimitsOf(config), gossipFlushMs: lightning.gossipFlushMs },
      }),
    );
    const events = lent?.events ?? loggedEvents(logger);
    const addresses = addressResolver(config, dialer);
    release.push(() => addresses.close());
    const addressWatch = new AddressWatch();
    release.push(() => addressWatch.stop());
    const publicNetwork = discoveryOf(config);
    const transport = new TcpTowerTransport(systemClock, dialer);
    const options: NodeOptions = {
      version: packageVersion(),
      loadScriptVerifier,
      dialable,
      database,
      gate,
      repaired,
      acceptedDamage: readAcceptedDamage(config.dataDir),
      signer,
      chain: connection.chain,
      gossipChain: connection.gossipChain,
      isChainOld: () => connection.isOld(node?.feed.height ?? 0),
      relaysZeroFee: connection.relaysZeroFee,
      hasClusterMempool: connection.hasClusterMempool,
      lostAddress: () => addressWatch.lostAddress(),
      chainName: config.network,
      chainHash,
      network,
      peerTiming: spreadRetries(mesh.nodeId),
      peerSources: publicNetwork && new DnsSources(publicNetwork, dialer),
      givenGraph:
        config.givenGraphFile === undefined ? undefined : readFileBytes(config.givenGraphFile, MAX_GRAPH_BYTES),
      bridge: gateway?.bridge,
      towerTransport: transport,
      nostr: nostrOf(config, dialer),
      zapRelays: zapRelays({ ...config.addresses, resolver: resolverOf(config) }, dialer),
      sendWebhook: httpSender({ dialer }),
      tor: onion?.info,
      addresses,
      lnurlWeb: addresses,
      rates: { ...config.rates, sources: rateSources },
      clock: systemClock,
      signatures: new SignaturePool({
        onProblem: (error) => logger.warn({ err: error }, 'a thread that checks signatures failed'),
        // That many take some 5 ms.
        inPlacePerSecond: 100,
      }),
      randomBytes: pooledRandomBytes(),
      logger,
      events,
      ...behaviourOf(config, { isLight: connection.chain.light !== undefined }),
      profile: {
        alias: config.alias ?? hexOf(signer.node.nodeId).slice(0, 16),
        rgbColor: bytesOf(config.color.slice(1)),
        announce: lightning.announce,
        isUnlisted: lightning.unlisted,
      },
      backupFile: backupFileIn(config.dataDir),
      archiveFiles: lent?.archive.files ?? archiveFilesIn(config.dataDir),
      replicateArchive: lent && ((month, text) => lent.archive.replicate(month, text)),
      recovery: {
        ...(backup !== undefined && { backup }),
        ...(files.rescanFrom !== undefined && { scanFromHeight: files.rescanFrom }),
        ...(loaded.birthHeight !== undefined && { birthHeight: loaded.birthHeight }),
        ...(files.rescanGap !== undefined && { addressGap: files.rescanGap }),
        ...(origin !== 'new' && { seed: origin }),
      },
      schedule: (run) => void setImmediate(() => metrics.timed(run)),
      whenIdle: (run) => gate.after(() => void setImmediate(run)),
      onFatal: fail,
    };
    const building = buildNode(access ? withRemoteSigner(options, { ...access, transport }) : options);
    const started = (node = await inSlices(building, setImmediate));
    tor?.start(started.alarms);
    continueIndexes(started.database, config.lnd.indexesAfter);
    await started.load();
    release.push(watchDisk(config.dataDir, { alarms: started.alarms, logger }));
    // A working copy is checked by its folder, also while this machine does not lead.
    if (lent === undefined)
      release.push(
        checkInBackground(
          started.database,
          (message) => started.alarms.raise('storage_damaged', 'node', { message }),
          systemClock,
          ROW_CHECKS,
        ),
      );
    const beside = config.tower.enabled
      ? (await import('./open-tower.ts')).openTower(config, {
          chain: connection.chain,
          logger,
          alarms: started.alarms,
          dialer,
          tor,
          cashier: nodeCashier(started),
          onFatal: fail,
        })
      : undefined;
    release.push(() => beside?.close());
    const startLnd = servesLnd(config) ? (await import('./lnd/open-lnd.ts')).startLndService : undefined;
    const both = {
      async join() {
        await beside?.start();
        await started.join();
        onion?.offer(network.listenAddresses());
      },
      stop: async () => void (await Promise.all([started.stop(), beside?.tower.stop()])),
    };
    const life = new NodeLife(both, connection, {
      step: (isUp) => (isUp ? runningStep(started) : startStep(connection, started)),
      logger,
      release: releaseAll,
    });
    life.up.catch(fail);
    if (!(await life.canBeAsked(signal))) {
      logger.info('the node waits for its chain backend, but its API is already available: see `runnel overview`');
    }
    const api = life.guard({ ...nodeApi(started), ...(beside?.api ?? noTowerApi) });
    const lnd = startLnd?.({ node: started, api, up: life.up }, config);
    return {
      api,
      lnd: () => lnd,
      events,
      tokens: started.tokens,
      metrics: () => metrics.scrape(started),
      up: life.up,
      startup: () => life.startup(),
      sync: () => life.sync(),
      premises: { config, light: connection.chain.light },
      failed,
      stop() {
        lnd?.close();
        return life.stop();
      },
    };
  } catch (error) {
    releaseAll();
    if (error instanceof JsonError && error.code === 'json_malformed')
      throw damagedError(DATABASE_FILE, `one of its rows cannot be read: ${error.message}`);
    throw error;
  }
}

/** A forgotten flag must not make a node in a tower's folder, nor leave a tower off without a word. */
function mindTower({ dataDir }: Config, logger: Logger): void {
  const flag = towerFlagOf(dataDir);
  if (flag === '--tower')
    logger.warn(
      'this folder holds a tower that is not running, so its clients are unprotected: start with --tower to run it',
    );
  if (flag === '--tower-only')
    throw new ConfigError([
      `${dataDir} holds a tower and no node: start it with --tower-only, or with --tower to add a node`,
    ]);
}

const resolverOf = ({ addresses: { resolver = '' } }: Config): AddressResolverOptions['resolver'] =>
  resolver === 'system' ? systemResolvers : fromHostPort(resolver);

function addressResolver(config: Config, dialer: Dialer): AddressResolver {
  const { addresses } = config;
  const resolver = resolverOf(config);
  const trustAnchors = addresses.trustAnchors.length === 0 ? ROOT_ANCHORS : addresses.trustAnchors;
  return new AddressResolver({ ...addresses, resolver, dialer, trustAnchors, clock: systemClock });
}

/** Returns a daemon's way to Nostr relays, as the table `[nwc]` sets it. */
const nostrOf = ({ nwc }: Config, dialer: Dialer): NostrTransport => ({
  clock: { ...systemClock, now: () => systemClock.now() - nwc.clockAheadSeconds * 1_000 },
  defaultRelays: async () => nwc.relays,
  open: (url, handlers) => openRelaySocket(dialer, url, handlers),
});
