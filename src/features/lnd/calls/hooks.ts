/** The calls with which a program decides about forwards, and about the channels that peers open. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import * as pb from 'lightning/generated/lightning_pb.js';
import * as router from 'lightning/generated/router_pb.js';
import { formatOf, hasVariation } from '../../../../machines/channel/opening/channel-type.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { ownChannel } from '../../../api/answers/payments/steering.ts';
import { BoundedMap } from '../../../common/runtime/bounded-map.ts';
import { MAX_REASON_LENGTH, type ChannelAnswer, type ChannelQuestion } from '../../../lightning/hooks/channel-hook.ts';
import type { ForwardAnswer, ForwardQuestion } from '../../../lightning/hooks/forward-hook.ts';
import type { HookPoint } from '../../../lightning/hooks/hook-point.ts';
import { htlcKey } from '../../../lightning/payments/switch/htlc-key.ts';
import type { Node } from '../../../node/node.ts';
import { listedIdOf } from '../graph-view.ts';
import { duplex, type Call, type Served } from '../method.ts';
import { Code, failure, StatusError, unsupported } from '../status.ts';
import { hashIn } from '../values.ts';

/** lnd gives this in place of a channel's id if a blinded path names the next node. */
const TO_NODE_ID = 2n ** 64n - 1n;
/** An HMAC, two lengths and 256 bytes of message and padding (BOLT 4, "Returning Errors"). */
const ERROR_PACKET_BYTES = 292;
/** So many answers may wait for their turn before the call reads no more. */
const MAX_UNDERWAY = 256;
const MAX_PENDING_IDS = 10_000;

const FAILURES: Partial<Record<pb.Failure_FailureCode, Extract<ForwardAnswer, { action: 'fail' }>['failure']>> = {
  [pb.Failure_FailureCode.RESERVED]: 'temporary_channel_failure',
  [pb.Failure_FailureCode.TEMPORARY_CHANNEL_FAILURE]: 'temporary_channel_failure',
  [pb.Failure_FailureCode.INVALID_ONION_HMAC]: 'invalid_onion_hmac',
  [pb.Failure_FailureCode.INVALID_ONION_KEY]: 'invalid_onion_key',
  [pb.Failure_FailureCode.INVALID_ONION_VERSION]: 'invalid_onion_version',
};

const invalid = (message: string): StatusError => new StatusError(Code.invalidArgument, message);

/** Attaches a hook for as long as the client may answer, and yields its questions. An answer that throws ends the call. */
async function* questionsOf<Question extends { readonly id: string }, Answer>(
  point: HookPoint<Question>,
  { hangup }: Call,
  answers: AsyncIterable<Answer>,
  apply: (answer: Answer) => Promise<void> | void,
): AsyncGenerator<Question> {
  const hook = point.attach();
  let wake = (): void => {};
  let end: { readonly error?: unknown } | undefined;
  const stop = (outcome: NonNullable<typeof end>): void => {
    end ??= outcome;
    hook.detach();
    wake();
  };
  async function readAnswers(): Promise<void> {
    const underway = new Set<Promise<unknown>>();
    for await (const answer of answers) {
      if (end !== undefined) return;
      const applied: Promise<unknown> = (async () => apply(answer))()
        .catch((error: unknown) => stop({ error }))
        .finally(() => underway.delete(applied));
      if (underway.add(applied).size >= MAX_UNDERWAY) await Promise.race(underway);
    }
    await Promise.all(underway);
    stop({});
  }
  hook.onQuestion = () => wake();
  hangup.listeners.add(() => stop({}));
  void readAnswers();
  for (;;) {
    const [question] = hook.read(1);
    if (question !== undefined) yield question;
    else if (end === undefined) await new Promise<void>((resolve) => (wake = resolve));
    else if ('error' in end) throw end.error;
    else return;
  }
}

function interceptRequestOf(
  chanId: bigint,
  { htlc, next, failHeight }: ForwardQuestion,
): MessageInitShape<typeof router.ForwardHtlcInterceptRequestSchema> {
  return {
    incomingCircuitKey: { chanId, htlcId: htlc.id },
    incomingAmountMsat: htlc.amountMsat,
    incomingExpiry: htlc.cltvExpiry,
    paymentHash: htlc.paymentHash,
    outgoingRequestedChanId: typeof next.to === 'bigint' ? next.to : TO_NODE_ID,
    outgoingAmountMsat: next.amountMsat,
    outgoingExpiry: next.cltvExpiry,
    customRecords: Object.fromEntries((next.customRecords ?? []).map(({ type, value }) => [type, value])),
    onionBlob: next.onion,
    autoFailHeight: failHeight,
  };
}

type InterceptResponse = Omit<router.ForwardHtlcInterceptResponse, `$${string}`>;

function forwardAnswerOf({ action, preimage, failureCode, failureMessage }: InterceptResponse): ForwardAnswer {
  switch (action) {
    case router.ResolveHoldForwardAction.RESUME:
    case router.ResolveHoldForwardAction.RESUME_MODIFIED:
      return { action: 'resume' };
    case router.ResolveHoldForwardAction.SETTLE:
      if (preimage.length === 0) throw failure('missing preimage');
      return { action: 'settle', preimage: hashIn(preimage, 'preimage') };
    case router.ResolveHoldForwardAction.FAIL: {
      const given = failureMessage.length > 0 ? failureMessage : FAILURES[failureCode];
      if (given === undefined)
        throw invalid(`unsupported failure code: ${pb.Failure_FailureCode[failureCode] ?? failureCode}`);
      if (given === failureMessage && failureCode !== 0)
        throw invalid('failure message and failure code are mutually exclusive');
      if (given === failureMessage && given.length !== ERROR_PACKET_BYTES)
        throw invalid('failure message length invalid');
      return { action: 'fail', failure: given };
    }
    default:
      throw invalid(`unrecognized resolve action ${action}`);
  }
}

/** Returns the field with which a response would change a forward. */
function modificationOf(node: Node, channelIndex: number, id: bigint, response: InterceptResponse): string | undefined {
  const forward = node.payments.inTurnApi.forwardOf({ channelIndex, id });
  if (response.action !== router.ResolveHoldForwardAction.RESUME_MODIFIED || forward === undefined) return undefined;
  if (![0n, forward.incoming.amountMsat].includes(response.inAmountMsat)) return 'in_amount_msat';
  if (![0n, forward.outgoing.amountMsat].includes(response.outAmountMsat)) return 'out_amount_msat';
  return Object.keys(response.outWireCustomRecords).length > 0 ? 'out_wire_custom_records' : undefined;
}

async function resolveForward(
  call: Call,
  indexes: ReadonlyMap<bigint, number>,
  response: InterceptResponse,
): Promise<void> {
  const { node } = call;
  if (response.incomingCircuitKey === undefined) throw invalid('CircuitKey missing from ForwardHtlcInterceptResponse');
  const { chanId, htlcId } = response.incomingCircuitKey;
  const answer = forwardAnswerOf(response);
  const channelIndex = indexes.get(chanId) ?? ownChannel(node, chanId)?.index;
  if (channelIndex === undefined) return;
  const id = htlcKey({ channelIndex, id: htlcId });
  await call.up;
  const field = modificationOf(node, channelIndex, htlcId, response);
  if (field !== undefined) {
    // Without the hook, the forward would go on unchanged, which the program does not want.
    await node.payments.decideForward(id, { action: 'fail', failure: 'temporary_channel_failure' });
    throw unsupported(field, 'a hook can only resume, fail or settle a forward');
  }
  if (answer.action === 'settle') await node.waking.awaitChain();
  // Unlike lnd, the node keeps the stream open after a late or second answer, which would otherwise switch the hook off.
  if (!(await node.payments.decideForward(id, answer)) && answer.action === 'settle')
    node.options.logger.warn({ chanId, htlcId }, 'the interceptor has settled a forward too late, and is not paid');
}

function acceptRequestOf(
  pendingChanId: Uint8Array,
  { nodeId, message }: ChannelQuestion,
): MessageInitShape<typeof pb.ChannelAcceptRequestSchema> {
  const { ANCHORS, UNKNOWN_COMMITMENT_TYPE } = pb.CommitmentType;
  return {
    nodePubkey: bytesOf(nodeId),
    chainHash: message.chainHash,
    pendingChanId,
    fundingAmt: message.fundingSatoshis,
    pushAmt: message.pushMsat,
    dustLimit: message.dustLimitSatoshis,
    maxValueInFlight: message.maxHtlcValueInFlightMsat,
    channelReserve: message.channelReserveSatoshis,
    minHtlc: message.htlcMinimumMsat,
    feePerKw: BigInt(message.feeratePerKw),
    csvDelay: message.toSelfDelay,
    maxAcceptedHtlcs: message.maxAcceptedHtlcs,
    channelFlags: message.channelFlags,
    commitmentType: formatOf(message) === 'anchors' ? ANCHORS : UNKNOWN_COMMITMENT_TYPE,
    wantsZeroConf: hasVariation(message, 'option_zeroconf'),
    wantsScidAlias: hasVariation(message, 'option_scid_alias'),
  };
}

type AcceptResponse = Omit<pb.ChannelAcceptResponse, `$${string}`>;

/** Leaves out the peer's message, which may have 64 kB, since thousands of these are remembered. */
type Asked = Pick<ChannelQuestion, 'id' | 'nodeId' | 'minimumDepth'> & { readonly wantsZeroConf: boolean };

/** Returns why the node cannot accept a channel on the terms of this response. */
function obstacleOf({ wantsZeroConf, minimumDepth }: Asked, response: AcceptResponse): string | undefined {
  const terms = {
    upfront_shutdown: response.upfrontShutdown,
    csv_delay: response.csvDelay,
    reserve_sat: response.reserveSat,
    in_flight_max_msat: response.inFlightMaxMsat,
    max_htlc_count: response.maxHtlcCount,
    min_htlc_in: response.minHtlcIn,
    min_accept_depth: response.minAcceptDepth > minimumDepth,
  };
  const [field] = Object.entries(terms).find(([, value]) => value) ?? [];
  if (field !== undefined) return unsupported(field, "the node's settings give a channel's terms").message;
  if (response.error !== '') return 'the response accepts it, but also has an error';
  return wantsZeroConf && !response.zeroConf ? 'the response lacks zero_conf' : undefined;
}

/** As in lnd, a faulty response rejects its channel, and the stream stays open. */
function channelAnswerOf(node: Node, question: Asked, response: AcceptResponse): ChannelAnswer {
  if (!response.accept)
    return { accept: false, reason: response.error.length > MAX_REASON_LENGTH ? undefined : response.error };
  const obstacle = obstacleOf(question, response);
  if (obstacle !== undefined)
    node
      .peerLog(question.nodeId)
      ?.warn({ peer: question.nodeId }, `rejected a channel that the ChannelAcceptor has accepted: ${obstacle}`);
  return { accept: obstacle === undefined };
}

/** Gives lnd's texts to the errors that lnd has too. */
function reworded(error: unknown): unknown {
  const code = error instanceof RunnelError ? error.code : undefined;
  if (code === 'hook_exists') return failure('interceptor already exists');
  return code === 'preimage_wrong' ? failure('preimage does not match hash') : error;
}

export const hookCalls: readonly Served[] = [
  duplex(router.Router.method.htlcInterceptor, 'POST /v2/router/htlcinterceptor', 'offchain:write', {
    fields: [
      'incomingCircuitKey',
      'action',
      'preimage',
      'failureMessage',
      'failureCode',
      'inAmountMsat',
      'outAmountMsat',
      'outWireCustomRecords',
    ],
    async *run(responses, call) {
      const { node } = call;
      // A channel's id may change while its forward waits, as when a splice confirms.
      const indexes = new Map<bigint, number>();
      const resolve = (response: InterceptResponse): Promise<void> => resolveForward(call, indexes, response);
      try {
        for await (const question of questionsOf(node.payments.forwardHooks, call, responses, resolve)) {
          const chanId = listedIdOf(node.channels.get(question.channelIndex)?.data);
          indexes.set(chanId, question.channelIndex);
          yield interceptRequestOf(chanId, question);
        }
      } catch (error) {
        throw reworded(error);
      }
    },
  }),
  duplex(pb.Lightning.method.channelAcceptor, 'POST /v1/channels/acceptor', ['onchain:write', 'offchain:write'], {
    fields: [
      'accept',
      'pendingChanId',
      'error',
      'upfrontShutdown',
      'csvDelay',
      'reserveSat',
      'inFlightMaxMsat',
      'maxHtlcCount',
      'minHtlcIn',
      'minAcceptDepth',
      'zeroConf',
    ],
    async *run(responses, call) {
      const { node } = call;
      const asked = new BoundedMap<string, Asked>(MAX_PENDING_IDS);
      const decide = (response: AcceptResponse): void => {
        const question = asked.get(hexOf(response.pendingChanId));
        if (question !== undefined) node.channelHook.decide(question.id, channelAnswerOf(node, question, response));
      };
      for await (const question of questionsOf(node.channelHook.point, call, responses, decide)) {
        // Peers choose these ids. With a repeated one, a peer could get the answer that was meant for another request.
        const { id, nodeId, minimumDepth, message } = question;
        const { temporaryChannelId } = message;
        const pendingChanId = asked.get(hexOf(temporaryChannelId)) ? node.options.randomBytes(32) : temporaryChannelId;
        const wantsZeroConf = hasVariation(message, 'option_zeroconf');
        asked.set(hexOf(pendingChanId), { id, nodeId, minimumDepth, wantsZeroConf });
        yield acceptRequestOf(pendingChanId, question);
      }
    },
  }),
];
