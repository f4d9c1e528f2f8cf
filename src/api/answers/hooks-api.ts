/** Attaches the hooks of Runnel's own API, which ask for their requests by long polling. */
import { channelIdOf } from '../../../machines/channel/context.ts';
import { wantsAnnouncement } from '../../../machines/channel/opening/steps.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import type { Hangup } from '../../common/hangup.ts';
import type { ChannelQuestion } from '../../lightning/hooks/channel-hook.ts';
import type { ForwardAnswer, ForwardQuestion } from '../../lightning/hooks/forward-hook.ts';
import type { Hook, HookKind } from '../../lightning/hooks/hook-point.ts';
import type { Input, NodeApi } from '../contract.ts';
import type { ChannelRequest, InterceptedForward } from '../contract/hooks.ts';
import type { ApiNode } from '../core-parts.ts';
import { ApiError } from '../errors.ts';
import { recordsView } from './payments/record-views.ts';
import { ownChannel } from './payments/steering.ts';

/** A program that has not polled again within this time has probably crashed. */
const LEASE_MS = 10_000;
/** Keeps a response near 300 kB, since each forward brings its onion. */
const MAX_LISTED = 100;

type Attached =
  | { readonly kind: 'forwards'; readonly hook: Hook<ForwardQuestion> }
  | { readonly kind: 'channels'; readonly hook: Hook<ChannelQuestion> };

export function hooksApi(node: ApiNode): Pick<NodeApi, 'pollhook' | 'decideforward' | 'decidechannel' | 'closehook'> {
  const attached = new Map<string, Attached>();
  /** The function that ends the waiting poll of each hook. */
  const polls = new Map<string, () => void>();
  const leases = node.tasks.child();

  function attach(hookId: string, kind: HookKind): Attached {
    const known = attached.get(hookId);
    if (known !== undefined && known.kind !== kind)
      throw new ApiError('conflict', 'hook_exists', `a hook for ${known.kind} has this hookId: choose another`);
    const own =
      known ??
      (kind === 'forwards'
        ? { kind, hook: node.payments.forwardHooks.attach() }
        : { kind, hook: node.channelHook.point.attach() });
    attached.set(hookId, own);
    return own;
  }

  function detach(hookId: string): void {
    polls.get(hookId)?.();
    attached.get(hookId)?.hook.detach();
    attached.delete(hookId);
    leases.cancel(hookId);
  }

  /** Resolves when there is a request, the time is over, or another call of this hook takes over. */
  function wait(hookId: string, { hook }: Attached, waitMs: number, hangup: Hangup | undefined): Promise<void> {
    return new Promise((resolve) => {
      const abandon = (): void => detach(hookId);
      const end = (): void => {
        if (polls.get(hookId) !== end) return;
        polls.delete(hookId);
        cancelTimer();
        hangup?.listeners.delete(abandon);
        resolve();
      };
      const cancelTimer = node.options.clock.setTimer(waitMs, end);
      polls.set(hookId, (hook.onQuestion = end));
      hangup?.listeners.add(abandon);
    });
  }

  return {
    async pollhook({ kind, hookId, again = false, waitSeconds = 0 }, _, hangup) {
      const none = { forwards: [], channels: [] };
      if (hangup?.hasHappened === true) return none;
      const own = attach(hookId, kind);
      polls.get(hookId)?.();
      if (again) own.hook.rewind();
      const waitMs = own.hook.hasUnread ? 0 : waitSeconds * 1_000;
      leases.after(waitMs + LEASE_MS, () => detach(hookId), hookId);
      if (waitMs > 0) await wait(hookId, own, waitMs, hangup);
      if (attached.get(hookId) !== own || polls.has(hookId)) return none;
      leases.after(LEASE_MS, () => detach(hookId), hookId);
      return own.kind === 'forwards'
        ? { ...none, forwards: own.hook.read(MAX_LISTED).flatMap((question) => forwardView(node, question)) }
        : { ...none, channels: own.hook.read(MAX_LISTED).map(channelView) };
    },
    decideforward: async (input) => ({ applied: await node.payments.decideForward(input.id, answerOf(input)) }),
    decidechannel: async ({ id, ...answer }) => ({ applied: node.channelHook.decide(id, answer) }),
    async closehook({ hookId }) {
      detach(hookId);
      return {};
    },
  };
}

function answerOf({ action, preimage = '' }: Input<'decideforward'>): ForwardAnswer {
  if (action === 'settle') return { action, preimage: bytesOf(preimage) };
  return action === 'fail' ? { action, failure: 'temporary_channel_failure' } : { action };
}

function forwardView(
  node: ApiNode,
  { id, channelIndex, htlc, next, failHeight }: ForwardQuestion,
): InterceptedForward[] {
  const from = node.channels.get(channelIndex);
  if (from === undefined) return [];
  const { to, customRecords } = next;
  const nodeId = typeof to === 'bigint' ? ownChannel(node, to)?.nodeId : to;
  const incoming = { nodeId: from.nodeId, channelId: hexOf(channelIdOf(from.data)), htlcId: htlc.id };
  return [
    {
      id,
      paymentHash: hexOf(htlc.paymentHash),
      incoming: { ...incoming, amountMsat: htlc.amountMsat, cltvExpiry: htlc.cltvExpiry },
      outgoing: {
        ...(typeof to === 'bigint' && { shortChannelId: formatScid(to) }),
        ...(nodeId !== undefined && { nodeId }),
        amountMsat: next.amountMsat,
        cltvExpiry: next.cltvExpiry,
        onion: hexOf(next.onion),
      },
      ...(customRecords && { records: recordsView(customRecords).records }),
      failHeight,
    },
  ];
}

const channelView = ({ id, nodeId, message, isDualFunded, minimumDepth }: ChannelQuestion): ChannelRequest => ({
  id,
  nodeId,
  capacitySat: message.fundingSatoshis,
  pushMsat: message.pushMsat,
  announced: wantsAnnouncement(message),
  dualFunded: isDualFunded,
  minimumDepth,
});
