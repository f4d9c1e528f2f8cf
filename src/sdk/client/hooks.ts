/** Runs a program's function for each forward or inbound channel, and carries its answer to the node. */
import { unfakedClock } from '../../adapters/process/timers.ts';
import type { ChannelRequest, InterceptedForward } from '../../api/contract/hooks.ts';
import { ApiError, ConnectionError } from '../../api/errors.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { Output } from '../../features/all/contract.ts';
import type { HookKind } from '../../lightning/hooks/hook-point.ts';
import type { Methods } from './client-methods.ts';
import { isPassingError, RETRY_MS, WAIT_SECONDS } from './long-polling.ts';

export type ForwardDecision = 'resume' | 'fail' | { readonly preimage: string };
export type ChannelDecision = 'accept' | 'reject' | { readonly reject: string };

export interface HookOptions {
  /**
   * Hears of a function that threw, of an answer that the node could not apply, and of the loss of the hook. By default,
   * the error becomes a warning of the process.
   */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/** An attached hook. It keeps the process alive, and attaches itself again after a restart of the node. */
export interface Hook {
  /** Detaches the hook. Functions that are still running may give their answers. */
  close(): Promise<void>;
}

export interface Hooks {
  /** Asks `decide` about every forward. Resolves once the hook is attached. A forward fails if `decide` throws. */
  interceptForwards(
    decide: (forward: InterceptedForward) => ForwardDecision | Promise<ForwardDecision>,
    options?: HookOptions,
  ): Promise<Hook>;
  /** Asks `decide` about every channel that a peer opens. A channel is rejected if `decide` throws. */
  acceptChannels(
    decide: (request: ChannelRequest) => ChannelDecision | Promise<ChannelDecision>,
    options?: HookOptions,
  ): Promise<Hook>;
}

interface Handling<Request, Decision> extends HookOptions {
  readonly kind: HookKind;
  readonly requestsOf: (page: Output<'pollhook'>) => readonly Request[];
  readonly decide: (request: Request) => Decision | Promise<Decision>;
  readonly send: (request: Request, decision: Decision) => Promise<unknown>;
  readonly refusal: Decision;
}

/** With `comesBack`, an unreachable node is tried again for as long as the hook is open. */
export function hooksOf(methods: Methods, comesBack = true): Hooks {
  async function sendForward({ id, paymentHash }: InterceptedForward, decision: ForwardDecision): Promise<unknown> {
    if (decision === 'resume' || decision === 'fail') return methods.decideforward({ id, action: decision });
    if (typeof decision?.preimage !== 'string') throw wrongDecision("'resume', 'fail' or { preimage }");
    if ((await methods.decideforward({ id, action: 'settle', preimage: decision.preimage })).applied) return undefined;
    const message = `the forward of ${paymentHash} was not settled: it had failed or been resumed before`;
    throw new ApiError('conflict', 'forward_decided', message);
  }
  async function sendChannel({ id }: ChannelRequest, decision: ChannelDecision): Promise<unknown> {
    if (decision === 'accept' || decision === 'reject')
      return methods.decidechannel({ id, accept: decision === 'accept' });
    if (typeof decision?.reject !== 'string') throw wrongDecision("'accept', 'reject' or { reject: reason }");
    return methods.decidechannel({ id, accept: false, reason: decision.reject });
  }
  return {
    interceptForwards: (decide, options) =>
      run(methods, comesBack, {
        ...options,
        kind: 'forwards',
        requestsOf: ({ forwards }) => forwards,
        decide,
        send: sendForward,
        refusal: 'fail',
      }),
    acceptChannels: (decide, options) =>
      run(methods, comesBack, {
        ...options,
        kind: 'channels',
        requestsOf: ({ channels }) => channels,
        decide,
        send: sendChannel,
        refusal: 'reject',
      }),
  };
}

const warn = (error: unknown): void => process.emitWarning(error instanceof Error ? error : String(error));

/** A turn may be discarded because of any other work in it. */
const isTemporary = (error: unknown): boolean =>
  isPassingError(error) || (error instanceof ApiError && error.code === 'turn_discarded');

const wrongDecision = (expected: string): TypeError => new TypeError(`expected the hook to return ${expected}`);

async function run<Request extends { readonly id: string }, Decision>(
  methods: Methods,
  comesBack: boolean,
  { kind, requestsOf, decide, send, refusal, onError = warn }: Handling<Request, Decision>,
): Promise<Hook> {
  const hookId = crypto.randomUUID();
  const closing = new AbortController();
  const { signal } = closing;
  /** A node that has restarted asks again, but the program must not act twice. */
  const handled = new Set<string>();
  /** A poll that was under way while these were answered may still list them. */
  const answered: string[] = [];

  /** A node that is still there may take an answer later, such as after it has read the latest blocks. */
  const mayRepeat = (error: unknown): boolean =>
    isTemporary(error) && (comesBack || !(error instanceof ConnectionError)) && !signal.aborted;

  async function deliver(request: Request, decision: Decision): Promise<void> {
    for (;;) {
      try {
        return void (await send(request, decision));
      } catch (error) {
        if (!mayRepeat(error)) throw error;
        await sleep(unfakedClock, RETRY_MS, signal);
      }
    }
  }

  async function handle(request: Request): Promise<void> {
    handled.add(request.id);
    let hasDecided = false;
    try {
      const decision = await decide(request);
      hasDecided = true;
      await deliver(request, decision);
    } catch (error) {
      // The node may have missed a valid preimage, which must not be followed by a refusal.
      if (!hasDecided || !isTemporary(error)) await deliver(request, refusal).catch(() => {});
      onError(error);
    } finally {
      answered.push(request.id);
    }
  }

  async function poll(waitSeconds: number, again: boolean): Promise<void> {
    for (const id of answered.splice(0)) handled.delete(id);
    const page = await methods.pollhook({ kind, hookId, waitSeconds, again }, signal);
    for (const request of requestsOf(page)) if (!handled.has(request.id)) void handle(request);
  }

  async function keepPolling(): Promise<void> {
    for (let failures = 0; !signal.aborted;) {
      try {
        await poll(failures === 0 ? WAIT_SECONDS : 0, failures > 0);
        failures = 0;
      } catch (error) {
        if (signal.aborted || (!comesBack && isPassingError(error))) return;
        const mayPass = isPassingError(error) || (error instanceof ApiError && error.code === 'hook_exists');
        if (failures++ === 0 || !mayPass) onError(error);
        if (!mayPass) return;
        await sleep(unfakedClock, RETRY_MS, signal);
      }
    }
  }

  await poll(0, false);
  const polling = keepPolling();
  return {
    async close() {
      closing.abort();
      await polling;
      // A node that cannot be reached detaches the hook by itself.
      await methods.closehook({ hookId }).catch(() => {});
    },
  };
}
