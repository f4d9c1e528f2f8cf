import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import { leftMsat, paidMsat } from '../../../lightning/streams/money.ts';
import { isNodeId } from '../../../lightning/streams/peers/peer-link.ts';
import type { PayerStream, Stream } from '../../../lightning/streams/stream.ts';
import type { NodeApi } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import type { Token } from '../../tokens/token.ts';
import { findPayee } from '../refs/find-node.ts';
import { findStream } from './find-stream.ts';
import { streamView } from './stream-views.ts';

/** The API's methods for stream channels by which this node pays other nodes. */
export function peerStreamsApi(node: ApiNode): Pick<NodeApi, 'openstream' | 'paystream'> {
  const { peerPayer } = node;
  return {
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

const isOf = (caller: Token | undefined, stream: Stream): boolean =>
  caller === undefined || (stream.role === 'payer' && stream.tokenId === caller.id);

/** A token with limits pays only through channels whose coins it has locked, since those count against its budget. */
function payableBy(caller: Token | undefined, stream: PayerStream): PayerStream {
  if (!isOf(caller, stream))
    throw new ApiError('forbidden', 'stream_of_another', 'this token has not opened the stream channel', {
      hint: 'open one with this token: `runnel stream open`',
    });
  if (isNodeId(stream.payee)) return stream;
  throw new ApiError('refused', 'stream_of_server', `the stream channel pays a server: ${stream.payee}`, {
    hint: 'pay there by `runnel fetch`, or by a program with `runnel/pay`',
  });
}
