/** `--bitcoind` asks a bitcoind directly. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { HttpChainRpc, type HttpRpcOptions } from '../../../adapters/bitcoind/rpc.ts';
import { userPath } from '../../../adapters/files/paths.ts';
import { ApiError } from '../../../api/errors.ts';
import { answers, ask } from '../../../bitcoin/chain/answers.ts';
import { ChainForbiddenError, ChainLoginError } from '../../../bitcoin/chain/errors.ts';
import { checkIdentity } from '../../../bitcoin/chain/identity.ts';
import { RpcChain } from '../../../bitcoin/chain/rpc-chain.ts';
import { exitStatus, NotDoneError, UsageError } from '../../../cli/exit.ts';
import { readRpcUrl } from '../../../cli/init/answers.ts';
import { usualCookieFile } from '../../../cli/init/settings.ts';
import type { Surroundings } from '../../../cli/main.ts';
import { InputError } from '../../../common/input/errors.ts';
import { isLoopbackHost } from '../../../common/input/own-address.ts';
import { systemClock } from '../../../common/runtime/clock.ts';
import { rpcOptions } from '../../../daemon/chain-connection.ts';
import { networks, usualRpcPort, type UrlWithLogin } from '../../../daemon/config/written-forms.ts';
import { backendLookup } from '../on-chain/backend-lookup.ts';
import type { ChainLookup } from '../on-chain/lookup.ts';
import { BITCOIND_EXAMPLE } from './chain-option.ts';

type Environment = Surroundings['environment'];

/** Throws `UsageError`, which never quotes the URL, since that may hold a password. */
export function bitcoindLookup(url: string, cookieFile: string | undefined, environment: Environment): ChainLookup {
  const rpc = new HttpChainRpc(optionsOf(readUrl(url), cookieFile, environment));
  const lookup = backendLookup(new RpcChain({ rpc, clock: systemClock }), systemClock);
  /** A node checks its backend at startup. A fork of Bitcoin has the same network name, but other transactions. */
  async function status(): ReturnType<ChainLookup['status']> {
    const progress = await ask(rpc, answers.progress, 'getblockchaininfo');
    await checkIdentity(
      rpc,
      { network: progress.chain },
      await ask(rpc, answers.networkInfo, 'getnetworkinfo'),
      progress,
    );
    // An idle regtest chain counts as syncing too.
    if (progress.initialblockdownload && progress.chain !== 'regtest') {
      const message = `bitcoind is still syncing, at block ${progress.blocks} of ${progress.headers}`;
      throw new NotDoneError(
        exitStatus.unreachable,
        'audit_backend_syncing',
        message,
        'try again once it has caught up',
      );
    }
    return { network: progress.chain, tipHeight: progress.blocks };
  }
  return {
    status: () => status().catch(explain),
    block: (height, txids) => lookup.block(height, txids).catch(explain),
    isUnspent: (txid, outputIndex) => lookup.isUnspent(txid, outputIndex).catch(explain),
  };
}

const usage = (message: string): UsageError => new UsageError(`--bitcoind: ${message}`, BITCOIND_EXAMPLE);

function readUrl(text: string): UrlWithLogin {
  try {
    return readRpcUrl(text);
  } catch (error) {
    throw error instanceof InputError ? usage(error.message) : error;
  }
}

function optionsOf(
  { url: rpcUrl, user, password }: UrlWithLogin,
  cookieFile: string | undefined,
  environment: Environment,
): HttpRpcOptions {
  if (user === undefined) {
    const rpcCookieFile = cookieFile === undefined ? defaultCookieFile(rpcUrl, environment) : userPath(cookieFile);
    return rpcOptions({ chain: { rpcUrl, rpcCookieFile } });
  }
  if (cookieFile !== undefined) throw usage('expected either a login in the URL or --bitcoind-cookie-file, got both');
  const rpcPassword = password || environment.RUNNEL_CHAIN_RPC_PASSWORD;
  if (!rpcPassword) throw usage('the user needs a password, in the URL or in RUNNEL_CHAIN_RPC_PASSWORD');
  return rpcOptions({ chain: { rpcUrl, rpcUser: user, rpcPassword } });
}

/** The cookie of this machine's bitcoind must not go to another machine unless the user says so. */
export function defaultCookieFile(url: string, environment: Environment): string {
  const { hostname, port } = new URL(url);
  const network = networks.find((name) => usualRpcPort[name] === Number(port));
  if (network !== undefined && isLoopbackHost(hostname)) return usualCookieFile(network, environment);
  throw usage('expected a login, as in http://user:password@host:port, or --bitcoind-cookie-file');
}

/** No failure gets the status 1, which these commands keep for a file that is wrong. */
function explain(error: unknown): never {
  if (!(error instanceof RunnelError) || error instanceof NotDoneError) throw error;
  const isRefused = error instanceof ChainLoginError || error instanceof ChainForbiddenError;
  // The client's advice names the daemon's settings.
  const message = error.message
    .replace('chain.rpc_url', 'the URL in --bitcoind')
    .replace('with chain.rpc_user and chain.rpc_password', 'with a user and password in the URL');
  const hint = error instanceof ApiError ? error.hint : undefined;
  throw new NotDoneError(isRefused ? exitStatus.unauthorized : exitStatus.unreachable, error.code, message, hint);
}
