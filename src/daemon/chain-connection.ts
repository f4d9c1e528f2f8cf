import { zmqBlockNotices } from '../adapters/bitcoind/block-notices.ts';
import {
  GOSSIP_CONNECTIONS,
  HttpChainRpc,
  type HttpRpcOptions,
  type RpcCredentials,
} from '../adapters/bitcoind/rpc.ts';
import { CORE_31 } from '../bitcoin/chain/backend-version.ts';
import { checkBeforeSeed, requireBackend } from '../bitcoin/chain/backend.ts';
import { hasPrivateBroadcast, NOT_PRIVATE, watchBroadcasts } from '../bitcoin/chain/broadcast-watch.ts';
import type { Chain } from '../bitcoin/chain/chain.ts';
import type { WantedChain } from '../bitcoin/chain/identity.ts';
import { RpcChain } from '../bitcoin/chain/rpc-chain.ts';
import { TipAge } from '../bitcoin/chain/tip-age.ts';
import type { ChainAlarms } from '../common/alarms/chain-alarms.ts';
import type { Logger } from '../common/logging.ts';
import { systemClock } from '../common/runtime/clock.ts';
import type { Config as NodeConfig } from './config/config.ts';
import { ConfigError } from './config/error.ts';

/** A validating signer has these settings too. */
interface Config {
  readonly network: NodeConfig['network'];
  readonly chain: Omit<NodeConfig['chain'], 'backend' | 'peers'>;
  readonly tor: Partial<Pick<NodeConfig['tor'], 'mode'>>;
}

/**
 * A first start does not wait longer for an answer before it makes a seed. After this time, a backend that has not
 * answered is reported.
 */
const FIRST_ANSWER_MS = 3_000;

/** The connection to the chain backend that the configuration names. */
export interface ChainConnection {
  readonly chain: Chain;
  /** The same chain over separate connections, for gossip. */
  readonly gossipChain: Chain;
  /** Whether a node that has read the chain up to this height must be missing blocks. */
  readonly isOld: (readHeight: number) => boolean;
  /** Whether bitcoind relays zero-fee commitments. That is assumed until `ready` has resolved. */
  readonly relaysZeroFee?: () => boolean;
  readonly hasClusterMempool?: () => boolean;
  /** Asks bitcoind once, for a short time: see `checkBeforeSeed`. */
  checkBeforeSeed(): Promise<void>;
  /**
   * Resolves when bitcoind can be used, however long that takes. Calls `onWaiting` if it must wait. Rejects like
   * `requireBackend`.
   */
  ready(signal: AbortSignal, onWaiting: () => void): Promise<void>;
  /** `ready` waits for this, such as `block 7 of 216`; undefined if it does not wait, or has no answer yet. */
  readonly lack: string | undefined;
  /** Ends all calls, so that those that hang reject. */
  close(): void;
}

/** Prepares the connection, and sends nothing yet. Throws `ConfigError` if the configuration has no login. */
export function connectChain(config: Config, logger: Logger, alarms: () => ChainAlarms | undefined): ChainConnection {
  const log = logger.child({ component: 'chain' });
  const clock = systemClock;
  const options = rpcOptions(config);
  const rpc = new HttpChainRpc(options);
  const gossipRpc = new HttpChainRpc({ ...options, maxConnections: GOSSIP_CONNECTIONS });
  const tipAge = new TipAge({ rpc, clock, onChange: (problem) => alarms()?.old(problem) });
  const isPublic = config.network !== 'regtest';
  const chain = new RpcChain({
    rpc,
    clock,
    pollIntervalMs: config.chain.pollIntervalMs,
    mempool: config.chain.ignoreMempool ? undefined : {},
    notices: zmqBlockNotices({
      rpc,
      rpcHost: options.host,
      isLoopbackOnly: config.tor.mode === 'strict',
      clock,
      onChange: (problem) =>
        problem === undefined
          ? log.info('bitcoind sends notifications of new blocks')
          : log.info(`polling for new blocks every ${config.chain.pollIntervalMs} ms: ${problem}`),
    }),
    onRefresh: () => tipAge.refresh(),
    onAvailability: (problem) => {
      if (problem === undefined) log.info('the chain backend is responding again');
      else log.warn(`the chain backend is not responding: ${problem.message}`);
      alarms()?.away(problem?.message);
    },
  });
  const closed = new AbortController();
  let lack: string | undefined;
  let backend = { relaysZeroFee: true, version: 0 };
  return {
    chain,
    gossipChain: new RpcChain({ rpc: gossipRpc, clock }),
    isOld: () => isPublic && tipAge.isOld,
    relaysZeroFee: () => backend.relaysZeroFee,
    hasClusterMempool: () => backend.version >= CORE_31,
    async checkBeforeSeed() {
      const impatient = new HttpChainRpc({ ...options, timeoutMs: FIRST_ANSWER_MS });
      await checkBeforeSeed(impatient, wantedChain(config)).finally(() => impatient.close());
    },
    async ready(signal, onWaiting) {
      const wait = (what: string): void => {
        log.warn(`waiting for the chain: ${what}`);
        alarms()?.waiting(what);
        onWaiting();
      };
      const onLack = (now: string): void => void (lack = now);
      // A name that cannot be resolved, or a firewall, may keep the first question open for half a minute.
      const cancel = clock.setTimer(FIRST_ANSWER_MS, () => {
        if (lack !== undefined) return;
        const where = `the chain backend at ${options.host}:${options.port}`;
        lack = `${where} has not answered yet: check that it runs, and that chain.rpc_url is right`;
        wait(lack);
      });
      backend = await requireBackend({ rpc, clock, onWaiting: wait, onLack, signal, ...wantedChain(config) }).finally(
        cancel,
      );
      lack = undefined;
      alarms()?.waiting(undefined);
      if (!isPublic) return;
      if (await hasPrivateBroadcast(rpc, backend.version)) log.warn(NOT_PRIVATE);
      await tipAge.start();
      await watchBroadcasts({ rpc, clock, signal: closed.signal }, (problem) => alarms()?.cannotBroadcast(problem));
    },
    get lack() {
      return lack;
    },
    close() {
      tipAge.stop();
      closed.abort();
      for (const each of [rpc, gossipRpc]) each.close();
    },
  };
}

export const wantedChain = ({ network, chain }: Config): WantedChain => ({
  network,
  signetChallenge: chain.signetChallenge,
});

type RpcSettings = Pick<Config['chain'], 'rpcUrl' | 'rpcCookieFile' | 'rpcUser' | 'rpcPassword'>;

/** The address of bitcoind's RPC and the login, as configured. */
export function rpcOptions({ chain }: { readonly chain: RpcSettings }): HttpRpcOptions {
  const url = new URL(chain.rpcUrl);
  // The brackets around an IPv6 address belong to the URL and not to the address.
  return {
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port: Number(url.port || 80),
    credentials: credentialsOf(chain),
  };
}

function credentialsOf({ rpcCookieFile, rpcUser, rpcPassword }: RpcSettings): RpcCredentials {
  if (rpcCookieFile !== undefined) return { cookieFile: rpcCookieFile };
  if (rpcUser !== undefined && rpcPassword !== undefined) return { user: rpcUser, password: rpcPassword };
  throw new ConfigError([
    "the login for bitcoind's RPC is missing: set chain.rpc_cookie_file, or chain.rpc_user and chain.rpc_password",
    'for example: --chain-rpc-cookie-file ~/.bitcoin/regtest/.cookie',
  ]);
}
