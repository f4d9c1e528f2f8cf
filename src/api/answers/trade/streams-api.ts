import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import { bytesOf, hexOf, txidOf } from '../../../../protocols/hex.ts';
import { formatPurse } from '../../../../protocols/stream/purse.ts';
import { toMsat, type Sat } from '../../../../protocols/units.ts';
import { feeOf } from '../../../bitcoin/sweep/fee-policy.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import { placeOf } from '../../../lightning/payments/http-records/place.ts';
import { leftMsat, paidMsat } from '../../../lightning/streams/money.ts';
import { isNodeId } from '../../../lightning/streams/peers/peer-link.ts';
import { formatStreamProof } from '../../../lightning/streams/proof.ts';
import type { StreamStore } from '../../../lightning/streams/stream-store.ts';
import type { PayerStream, Stream } from '../../../lightning/streams/stream.ts';
import type { NodeApi } from '../../contract.ts';
import type { streamsMethods } from '../../contract/streams.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import type { Token } from '../../tokens/token.ts';
import { defined } from '../payments/payment-views.ts';
import { onlyCandidate } from '../refs/candidates.ts';
import { findPayee } from '../refs/find-node.ts';
import { paywallView, refundView, streamView } from './stream-views.ts';

const MAX_ENDED = 1_000;
/** No transaction by which a payer reclaims its funds by itself is heavier. */
const REFUND_WEIGHT = 580;

/** The API's methods for stream channels. */
export function streamsApi(node: ApiNode): Pick<NodeApi, keyof typeof streamsMethods> {
  const { streamStore, peerPayer, options } = node;
  return {
    streams: async ({ all = false }) => ({
      streams: [...streamStore.live(), ...(all ? streamStore.ended(MAX_ENDED) : [])].map((stream) => ({
        ...streamView(node, stream),
        ...refundView(options.signer.streams, stream),
      })),
    }),
    streampurse: async ({ channel }) => {
      const stream = findStream(node, 'payer', channel);
      if (!isNodeId(stream.payee)) return { purse: purseOf(node, stream) };
      throw new ApiError(
        'refused',
        'stream_of_node',
        'the stream channel pays a node, so it has no spending key to export',
        {
          hint: 'pay it with `runnel stream pay`',
        },
      );
    },
    streamproof: async ({ channel }) => {
      const { terms, voucher } = findStream(node, 'payee', channel);
      return { proof: formatStreamProof(options.chainName, terms, voucher) };
    },
    streamterms: async () => {
      const { refusal } = node.streamAccepter;
      if (refusal !== undefined) throw refusal;
      const { minCapacitySat, leastBlocks, mostBlocks, serviceEndsBlocks, confirmations } = node.streams.steps.margins;
      return {
        network: options.chainName,
        blockHeight: node.waking.currentHeight(),
        payeePoint: hexOf(options.signer.streams.payeePoint),
        minCapacitySat,
        leastBlocks,
        mostBlocks,
        serviceEndsBlocks,
        confirmations,
      };
    },
    closestream: async ({ channel, agreedMsat }) => {
      const stream = findStream(node, ['payee', 'payer'], channel);
      if (stream.role === 'payee')
        return streamView(node, await node.streamReports.close(outpointKey(stream.terms.outpoint)));
      if (isNodeId(stream.payee)) return streamView(node, await node.peerPayer.close(stream));
      if (agreedMsat !== undefined) return streamView(node, await node.streamReports.serverCloses(stream, agreedMsat));
      throw new ApiError('refused', 'stream_of_server', `only ${stream.payee} can close the stream channel`, {
        hint: '`runnel stream close` asks the server to close it',
      });
    },
    acceptstream: async ({ channel, payerKey, refundKey, payeeSalt, totalMsat, signature, shop, served, ...terms }) => {
      const keys = { payerKey: bytesOf(payerKey), refundKey: bytesOf(refundKey) };
      const voucher = { totalMsat, signature: bytesOf(signature) };
      const accepted = await node.streamAccepter.accept({
        terms: { outpoint: outpointOf(channel), ...terms, ...keys },
        payeeSalt: bytesOf(payeeSalt),
        voucher,
        shop,
        ...(served === true && { isServed: true }),
      });
      return paywallView(node, accepted, voucher);
    },
    reportstreams: async ({ streams }) => {
      const reports = streams.map(({ channel, totalMsat, signature, spentMsat, close = false }) => ({
        channel,
        voucher: { totalMsat, signature: bytesOf(signature) },
        spentMsat,
        close,
      }));
      const shown = new Map(reports.map(({ channel, voucher }) => [channel, voucher]));
      const taken = await node.streamReports.take(reports);
      return {
        streams: taken.map((stream) => paywallView(node, stream, shown.get(outpointKey(stream.terms.outpoint)))),
      };
    },
    fundstream: async ({ payeeKey, payeeSalt, feeratePerKw, limits, network, ...request }, caller) => {
      if (network !== undefined && network !== options.chainName) {
        const message = `${request.payee} is paid on ${network}, and this node is on ${options.chainName}`;
        throw new ApiError('refused', 'wrong_network', message, { hint: 'choose another node with --host' });
      }
      const onFee = (feeSat: Sat, perKw: number): void => {
        const amountMsat = toMsat(feeSat + feeOf(REFUND_WEIGHT, perKw));
        const fees = { tokenId: caller?.id, id: `fees of ${payeeKey}`, host: placeOf(request.payee).host, amountMsat };
        node.payments.allow(fees, amountMsat, defined({ ...limits }));
      };
      const funded = await node.streamFunder.fund({
        ...request,
        payeeKey: bytesOf(payeeKey),
        payeeSalt: bytesOf(payeeSalt),
        feeratePerKw,
        tokenId: caller?.id,
        onFee: limits === undefined || isNodeId(request.payee) ? undefined : onFee,
      });
      return { ...streamView(node, funded), purse: purseOf(node, funded) };
    },
    findstream: async ({ payee }, caller) => {
      const [best] = streamStore
        .live()
        .filter((stream) => isFor(stream, payee, caller?.id))
        .sort((a, b) => (leftMsat(a) > leftMsat(b) ? -1 : 1));
      return best === undefined ? {} : { stream: { ...streamView(node, best), purse: purseOf(node, best) } };
    },
    openstream: async ({ nodeId, capacitySat, feeratePerKw }, caller) => {
      const request = { nodeId: findPayee(node, nodeId), capacitySat, feeratePerKw, tokenId: caller?.id };
      return streamView(node, await peerPayer.open(request));
    },
    paystream: async ({ channel, amountMsat, message }, caller) => {
      const text = message === undefined ? undefined : new TextEncoder().encode(message);
      const stream = findStream(node, 'payer', channel, (each) => isOf(caller, each));
      const paid = await peerPayer.pay(payableBy(caller, stream), amountMsat, text);
      return {
        channel: outpointKey(paid.terms.outpoint),
        amountMsat,
        totalMsat: paidMsat(paid),
        leftMsat: leftMsat(paid),
      };
    },
  };
}

/** Reads an outpoint as people write it. */
function outpointOf(channel: string): Outpoint {
  const [txid = '', outputIndex] = channel.split(':');
  return { txid: txidOf(txid), outputIndex: Number(outputIndex) };
}

/** Whether a program with this token may pay the server with the channel. */
const isFor = (stream: Stream, payee: string, tokenId: number | undefined): stream is PayerStream =>
  stream.role === 'payer' &&
  !isNodeId(stream.payee) &&
  leftMsat(stream) > 0n &&
  stream.data.isAnnounced !== true &&
  stream.tokenId === tokenId &&
  originOf(stream.payee) === originOf(payee);

/** Returns the address itself if it is no URL. */
const originOf = (address: string): string => (URL.canParse(address) ? new URL(address).origin : address);

function purseOf({ options }: ApiNode, { channelIndex, terms, payee, payeeSalt }: PayerStream): string {
  return formatPurse({
    ...terms,
    payee,
    payeeSalt,
    channel: outpointKey(terms.outpoint),
    payerSecret: options.signer.streams.payerSecret(channelIndex),
  });
}

const isOf = (caller: Token | undefined, stream: Stream): boolean =>
  caller === undefined || (stream.role === 'payer' && stream.tokenId === caller.id);

/** A restricted token pays only through channels that it has funded, since those count against its budget. */
function payableBy(caller: Token | undefined, stream: PayerStream): PayerStream {
  if (!isOf(caller, stream))
    throw new ApiError('forbidden', 'stream_of_another', 'this token has not opened the stream channel', {
      hint: 'open one with this token: `runnel stream open`',
    });
  if (isNodeId(stream.payee)) return stream;
  throw new ApiError('refused', 'stream_of_server', `the stream channel pays a server: ${stream.payee}`, {
    hint: 'pay the server with `runnel fetch`, or from a program with `runnel/pay`',
  });
}

export interface StreamRows {
  readonly streamStore: Pick<StreamStore, 'live' | 'ended' | 'search'>;
}

const MAX_MATCHES = 20;

/**
 * Finds the channel that a person means by the first digits of its outpoint. Throws `ApiError`, which names no channel
 * that `isVisible` rejects.
 */
function findStream<Role extends Stream['role']>(
  { streamStore }: StreamRows,
  roles: Role | readonly Role[],
  beginning: string,
  isVisible: (stream: Stream) => boolean = () => true,
): Extract<Stream, { role: Role }> {
  const matches = [roles].flat().flatMap((role) => streamStore.search(role as Role, beginning, MAX_MATCHES));
  const visible = matches.filter(isVisible);
  const found = onlyCandidate(
    'stream',
    beginning,
    (visible.length > 0 ? visible : matches.slice(0, 1)).map((stream) => ({
      id: outpointKey(stream.terms.outpoint),
      label: stream.role === 'payer' ? stream.payee : stream.shop,
      value: stream as Extract<Stream, { role: Role }>,
    })),
  );
  if (found !== undefined) return found;
  throw new ApiError(
    'notFound',
    'stream_not_found',
    `no stream channel in which this node is the ${[roles].flat().join(' or ')} begins with ${beginning}`,
    {
      hint: 'see `runnel streams`',
    },
  );
}
