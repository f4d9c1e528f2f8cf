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
/** A message that has not changed is repeated at this interval. */
const REPEAT_MS = 60_000;

export interface BackendCheck extends WantedChain {
  readonly rpc: ChainRpc;
  readonly clock: Clock;
  /** Called periodically with the reason why the node is waiting. */
  readonly onWaiting: (what: string) => void;
  /** Called after each failed check with the backend's status, such as `block 7 of 216`. */
  readonly onLack?: (lack: string) => void;
  /** Ends the waiting. `requireBackend` then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Resolves when the backend can be used: it is on the right chain, new enough, started and, except on regtest, caught
 * up with its network. The node waits for this as long as it takes. At a stale height, it would accept expired HTLCs.
 * The node also waits if the backend is unreachable or rejects the password. After a power cut, the backend may simply
 * not have finished starting. Rejects with `WrongNetworkError`, `OtherChainError` or `BackendTooOldError`.
 */
export async function requireBackend(check: BackendCheck): Promise<{ readonly relaysZeroFee: boolean }> {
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
      // Regtest has no network to catch up with. There the flag only means that no block has come for a day.
      if (!initialblockdownload || network === 'regtest') return { relaysZeroFee: await takesZeroFee(rpc, program) };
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
 * Checks the backend before the node creates its seed. If the login or the network is wrong, no seed is created, so the
 * operator can still choose a passphrase on the next attempt. Rejects with `ChainLoginError` or the errors of
 * `requireBackend`. An unreachable backend is not an error, since it may still be starting.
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
 * Wraps `tip` and `blockAt` for use during startup, so that they retry while the backend is unavailable. Once `signal`
 * is aborted, they reject with its reason.
 */
export function persistentChain(
  chain: Chain,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Pick<Chain, 'tip' | 'blockAt'> {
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
  return { tip: () => persistently(() => chain.tip()), blockAt: (height) => persistently(() => chain.blockAt(height)) };
}

/** Returns true if an error may be transient: the backend is unreachable, or a proxy has responded in its place. */
const isTransient = (error: unknown): error is Error =>
  error instanceof ChainUnavailableError || error instanceof ChainAnswerError;
