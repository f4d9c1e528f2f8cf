import type { z } from 'zod';
import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { answers, ask } from './answers.ts';
import type { Chain, ChainRpc } from './chain.ts';
import {
  BackendTooOldError,
  ChainAnswerError,
  ChainLoginError,
  ChainUnavailableError,
  WrongNetworkError,
} from './errors.ts';
import { checkIdentity, type WantedChain } from './identity.ts';
import { takesZeroFee } from './zero-fee-policy.ts';

/** The node needs Bitcoin Core 28, the first version that relays packages of a parent and a child. */
const MIN_VERSION = 280_000;
const RETRY_MS = 1_000;
/** How often we report the reason for waiting, as long as that reason stays the same. */
const REPEAT_MS = 60_000;

export interface BackendCheck extends WantedChain {
  readonly rpc: ChainRpc;
  readonly clock: Clock;
  /** Called periodically with the reason why the node is waiting. */
  readonly onWaiting: (what: string) => void;
  /** Called after each failed check. `lack` describes the backend's status, such as `block 7 of 216`. */
  readonly onLack?: (lack: string) => void;
  /** Aborts the wait for the backend. `requireBackend` then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Resolves once the backend is usable: it has started, is on the right chain, has a supported version and, except on
 * regtest, is fully synced. We wait without a timeout, because starting our node at a stale block height would make us
 * accept expired HTLCs.
 *
 * We also keep waiting if the backend is unreachable or rejects the password. The backend may still be starting up, for
 * example after a power cut.
 *
 * Rejects with `WrongNetworkError`, `OtherChainError` or `BackendTooOldError`.
 */
export async function requireBackend(
  check: BackendCheck,
): Promise<{ readonly relaysZeroFee: boolean; readonly version: number }> {
  const { rpc, clock, network, onWaiting, onLack, signal } = check;
  let said: { readonly kind: string; readonly atMs: number } | undefined;
  const wait = async (kind: string, what: string): Promise<void> => {
    if (said?.kind !== kind || clock.now() - said.atMs >= REPEAT_MS) {
      onWaiting(what);
      said = { kind, atMs: clock.now() };
    }
    await sleep(clock, RETRY_MS, signal);
  };
  for (;;) {
    signal?.throwIfAborted();
    try {
      const { initialblockdownload, blocks, headers, program } = await checkBackend(rpc, check);
      // Ignore `initialblockdownload` on regtest, which has no network to sync with. On regtest, the flag only means
      // that no block has been mined for a day.
      if (!initialblockdownload || network === 'regtest')
        return { relaysZeroFee: await takesZeroFee(rpc, program), version: program.version };
      const place = `block ${blocks}${headers > blocks ? ` of ${headers}` : ''}`;
      onLack?.(place);
      await wait('behind', `bitcoind is still downloading the chain, and is at ${place}`);
    } catch (error) {
      if (!isTransient(error)) throw error;
      onLack?.(error.message);
      await wait(error.message, error.message);
    }
  }
}

/**
 * Checks the backend before the node creates its seed. If the login or network is wrong, the node stops without
 * creating a seed, so the operator can still choose a seed passphrase on the next attempt.
 *
 * Rejects with `ChainLoginError` or with the same errors as `requireBackend`. An unreachable backend is not an error,
 * since it may still be starting.
 */
export async function checkBeforeSeed(rpc: ChainRpc, wanted: WantedChain): Promise<void> {
  try {
    await checkBackend(rpc, wanted);
  } catch (error) {
    if (error instanceof ChainLoginError || !isTransient(error)) throw error;
  }
}

/**
 * Returns the backend's version and sync progress. Rejects if the backend is unreachable, on another chain, or too old.
 */
export async function checkBackend(
  rpc: ChainRpc,
  wanted: WantedChain,
): Promise<z.infer<typeof answers.progress> & { readonly program: z.infer<typeof answers.networkInfo> }> {
  const program = await ask(rpc, answers.networkInfo, 'getnetworkinfo');
  if (program.version < MIN_VERSION) throw new BackendTooOldError(program.version, MIN_VERSION);
  const progress = await ask(rpc, answers.progress, 'getblockchaininfo');
  if (progress.chain !== wanted.network) throw new WrongNetworkError(wanted.network, progress.chain);
  await checkIdentity(rpc, wanted, program, progress);
  return { ...progress, program };
}

/**
 * Wraps `tip` and `blockAt` for use during startup. The wrapped methods retry while the backend is unavailable, and
 * reject with `signal.reason` once `signal` is aborted.
 */
export function persistentChain(
  chain: Chain,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Pick<Chain, 'tip' | 'blockAt' | 'blockTime'> {
  const persistently = async <T>(call: () => Promise<T>): Promise<T> => {
    for (;;) {
      try {
        const answer = await call();
        signal.throwIfAborted();
        return answer;
      } catch (error) {
        if (!isTransient(error)) throw error;
        await sleep(clock, RETRY_MS, signal);
        signal.throwIfAborted();
      }
    }
  };
  return {
    tip: () => persistently(() => chain.tip()),
    blockAt: (height) => persistently(() => chain.blockAt(height)),
    blockTime: (height) => persistently(() => chain.blockTime(height)),
  };
}

/** Returns true if an error may be transient: the backend is unreachable, or a proxy has responded in its place. */
const isTransient = (error: unknown): error is Error =>
  error instanceof ChainUnavailableError || error instanceof ChainAnswerError;
