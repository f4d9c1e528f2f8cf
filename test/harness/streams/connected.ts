import { bytesOf } from '../../../protocols/hex.ts';
import type { PurseContent } from '../../../protocols/stream/purse.ts';
import { encodeMessage, type StreamMessage } from '../../../protocols/wire/messages.ts';
import type { StreamMargins } from '../../../src/lightning/streams/margins.ts';
import { termsOfPurse } from '../../../src/sdk/stream/purse-terms.ts';
import { signatureOf, StreamPair } from './stream-pair.ts';

/** The payer's node locks the coins, and the test speaks for it on the connection. */
export async function connected(seed: string, margins: Partial<StreamMargins> = {}) {
  const pair = await StreamPair.create(seed, margins);
  const { mesh, payer, payee } = pair;
  await mesh.outcome(mesh.connect(payer, payee));
  const heardMsat: bigint[] = [];
  payee.node.options.events.subscribe((event) => {
    if (event.type === 'streampayment') heardMsat.push(event.amountMsat);
  });
  const say = async (message: StreamMessage): Promise<void> => {
    payer.node.peers.send(payee.nodeId, [encodeMessage(message)]);
    await mesh.runFor(2_000);
  };
  const signed = (purse: PurseContent, totalMsat: bigint) => ({
    outpoint: termsOfPurse(purse).outpoint,
    totalMsat,
    signature: bytesOf(signatureOf(purse, totalMsat)),
  });
  const offer = (purse: PurseContent, totalMsat = 0n): Promise<void> => {
    const { capacitySat: capacitySatoshis, expiryHeight, payerKey, refundKey } = termsOfPurse(purse);
    const terms = { capacitySatoshis, expiryHeight, payerKey, refundKey, payeeSalt: purse.payeeSalt };
    return say({ type: 'offer_stream', ...terms, ...signed(purse, totalMsat) });
  };
  const send = (type: 'stream_payment' | 'close_stream', purse: PurseContent, totalMsat: bigint) =>
    say({ type, ...signed(purse, totalMsat) });
  return { pair, mesh, payee, heardMsat, offer, send };
}
