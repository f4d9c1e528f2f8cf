import { parseScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { pastedId } from '../../../common/input/clean.ts';
import { routeInvalid } from '../../../lightning/payments/sending/given-routes.ts';
import type { GivenPart } from '../../../lightning/payments/sending/payment-starter.ts';
import type { Input, NodeApi } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { findPayee } from '../refs/find-node.ts';
import { keyFor, once } from './payment-keys.ts';
import { begunView, defined } from './payment-views.ts';
import { readRecord } from './record-views.ts';
import { payerHintsOf } from './route-hints.ts';
import { steeringVia, withSteering } from './steering.ts';

type HashTerms = Pick<Input<'payhash'>, 'paymentSecret' | 'finalCltvDelta' | 'records'>;

/** The API's methods that pay a hash, and that send over a given route. */
export function manualPaymentsApi(node: ApiNode): Pick<NodeApi, 'payhash' | 'sendroute'> {
  return {
    async payhash(
      { nodeId, paymentHash, paymentSecret, finalCltvDelta, records, routeHints, idempotencyKey, ...input },
      caller,
    ) {
      const payee = { nodeId: findPayee(node, nodeId), paymentHash: bytesOf(paymentHash) };
      const key = keyFor(idempotencyKey, ['hash', payee.nodeId, paymentHash], input.amountMsat, caller?.id);
      const terms = { ...hashTermsOf({ paymentSecret, finalCltvDelta, records }), ...payerHintsOf(routeHints) };
      const call = () => ({ ...defined({ key, ...withSteering(node, input) }), ...payee, ...terms });
      return begunView(node, await once(node, key, () => node.payments.payHash(call(), caller?.id)));
    },
    async sendroute({ label, idempotencyKey, ...input }, caller) {
      const paymentHash = hashIn(input.target) ?? decodeInvoice(input.target).paymentHash;
      const key = keyFor(idempotencyKey, ['part', hexOf(paymentHash)], partMsatOf(input), caller?.id);
      const call = { paymentHash, read: () => readPart(node, input), ...defined({ label, key }) };
      const [record, attempt] = await node.payments.sendRoute(call, caller?.id);
      return { ...begunView(node, record), attempt };
    },
  };
}

const hashTermsOf = ({ paymentSecret, finalCltvDelta, records = [] }: HashTerms) => ({
  paymentSecret: paymentSecret === undefined ? undefined : bytesOf(paymentSecret),
  customRecords: records.map(readRecord),
  ...defined({ finalCltvDelta }),
});

const partMsatOf = ({ route, amountMsat }: Input<'sendroute'>): Msat | undefined =>
  route?.hops.at(-1)?.amountMsat ?? amountMsat;

/** Returns undefined if the target is not in hex, and so should be an invoice. */
function hashIn(target: string): Uint8Array | undefined {
  const digits = pastedId(target);
  if (!/^[0-9a-f]*$/.test(digits)) return undefined;
  if (digits.length === 64) return bytesOf(digits);
  throw routeInvalid('expected an invoice, or a payment hash of 64 hex digits');
}

function readPart(node: ApiNode, input: Input<'sendroute'>): GivenPart {
  const { target, via, route, amountMsat, maxFeeMsat, maxCltvExpiryDelta } = input;
  if ((via === undefined) === (route === undefined))
    throw routeInvalid('expected either the hops (--via) or a `route`');
  if (route !== undefined && (amountMsat ?? input.finalCltvDelta) !== undefined)
    throw routeInvalid('a `route` has its own amounts and expiries, so leave out `amountMsat` and `finalCltvDelta`');
  const hops = route?.hops.map((hop) => ({ ...hop, shortChannelId: parseScid(hop.shortChannelId) }));
  const limits = defined({ maxFeeMsat, maxCltvExpiryDelta });
  const paymentHash = hashIn(target);
  if (paymentHash === undefined) {
    if ((input.paymentSecret ?? input.finalCltvDelta ?? input.records) !== undefined)
      throw routeInvalid(
        '--secret, --final-cltv-delta and --data apply only to a payment hash, and this is an invoice',
      );
    const { payeeNodeId, amountMsat: askedMsat } = decodeInvoice(target);
    const steering = via && steeringVia(node, via, hexOf(payeeNodeId));
    const total = defined({ amountMsat: input.totalMsat ?? askedMsat ?? partMsatOf(input) });
    return { payment: { invoice: target, steering, ...total, ...limits }, part: hops ?? amountMsat };
  }
  const totalMsat = input.totalMsat ?? partMsatOf(input);
  if (totalMsat === undefined) throw routeInvalid('expected an amount (--amount), since a payment hash names none');
  const steering = via && steeringVia(node, via);
  const nodeId = (steering?.via ?? hops)?.at(-1)?.nodeId ?? '';
  const payee = { nodeId, paymentHash, amountMsat: totalMsat };
  return { payment: { ...payee, steering, ...hashTermsOf(input), ...limits }, part: hops ?? amountMsat };
}
