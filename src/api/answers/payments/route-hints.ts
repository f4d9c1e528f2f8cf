/** Reads the route hints that a caller gives to an invoice. */
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { parseScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import type { RouteHint } from '../../../../protocols/invoice/invoice.ts';
import { scidIn } from '../../../common/input/short-channel-id.ts';
import { hintHop } from '../../../lightning/payments/sending/payable.ts';
import type { RouteHintHop } from '../../../lightning/routing/route-request.ts';
import { HOP_FORM, MAX_HINT_HOPS, MAX_HINTS } from '../../contract/invoices.ts';
import type { ApiNode } from '../../core-parts.ts';
import { invalidRequest } from '../../errors.ts';
import { requireRight } from '../../rights.ts';
import type { Token } from '../../tokens/token.ts';
import { findLiveChannel } from '../refs/find-channel.ts';

const invalid = (message: string): Error => invalidRequest([{ field: 'routeHints', message }]);

/** Throws `ApiError` if a hint is invalid. */
export function readRouteHints(node: ApiNode, hints: readonly string[], caller: Token | undefined): RouteHint[][] {
  if (hints.length > MAX_HINTS) throw invalid(`expected at most ${MAX_HINTS} route hints, got ${hints.length}`);
  return hints.map((hint) => readRouteHint(node, hint, caller));
}

/** Reads the hints that a payer adds. They lead to another node, so none can name a channel of ours by itself. */
export const payerHintsOf = (hints: readonly string[] | undefined): { routeHints?: RouteHintHop[][] } =>
  hints === undefined
    ? {}
    : { routeHints: hints.map((hint) => hint.split('+').map((hop) => hintHop(readHop(hop.trim())))) };

function readRouteHint(node: ApiNode, text: string, caller: Token | undefined): RouteHint[] {
  const hops = text.split('+').map((hop) => hop.trim());
  if (hops.length > MAX_HINT_HOPS)
    throw invalid(`expected at most ${MAX_HINT_HOPS} hops in a hint, got ${hops.length}`);
  return hops.map((hop, index) =>
    // An outpoint is the only name of a channel that has a colon.
    index === hops.length - 1 && /^[^:]+$|^[0-9a-f]{64}:\d+$/i.test(hop) ? ownHop(node, hop, caller) : readHop(hop),
  );
}

function ownHop(node: ApiNode, ref: string, caller: Token | undefined): RouteHint {
  requireRight(caller, ['read'], 'naming a channel of this node in a route hint');
  const hop = node.payments.routeHintOf(findLiveChannel(node, ref, { preferOpen: true }).index);
  if (hop !== undefined) return hop;
  throw invalid(`the peer has not sent its fees for the channel ${ref}: wait until it is open, or give ${HOP_FORM}`);
}

function readHop(text: string): RouteHint {
  const [node = '', channel = '', base = '', ppm = '', delta, ...rest] = text.split(':');
  if (delta === undefined || rest.length > 0)
    throw invalid(`expected each hop as ${HOP_FORM}, or a channel of this node as the last hop, got "${text}"`);
  const nodeId = /^[0-9a-f]{66}$/i.test(node) ? bytesOf(node.toLowerCase()) : undefined;
  if (nodeId === undefined || !secp256k1.isPublicKey(nodeId))
    throw invalid(`expected the full id of the node at which the hop begins, got "${node}"`);
  // BOLT 11, "Tagged Fields", gives the sizes of these numbers.
  return {
    nodeId,
    shortChannelId: scidOf(channel),
    feeBaseMsat: whole(base, 'a base fee in msat', 0xffff_ffff),
    feeProportionalMillionths: whole(ppm, 'a fee in ppm', 0xffff_ffff),
    cltvExpiryDelta: whole(delta, 'a CLTV delta', 0xffff),
  };
}

function scidOf(text: string): bigint {
  try {
    return scidIn(text) ?? parseScid(text);
  } catch {
    throw invalid(`expected a short channel id such as 103x1x0, got "${text}"`);
  }
}

function whole(text: string, what: string, max: number): number {
  if (/^\d+$/.test(text) && Number(text) <= max) return Number(text);
  throw invalid(`expected ${what} from 0 to ${max}, got "${text}"`);
}
