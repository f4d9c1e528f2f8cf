import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { newTokenOf, tokenView } from '../../api/answers/tokens-api.ts';
import { ApiError } from '../../api/errors.ts';
import type { Input, Output } from '../all/contract.ts';
import { lndconnectLink } from './lndconnect.ts';
import type { LndService } from './serving/service.ts';

/** Where clients reach lnd's API. */
export interface Endpoints {
  /** As `host:port`. */
  readonly grpc: string | undefined;
  /** As `host:port`. */
  readonly rest: string | undefined;
  /** The certificate, as PEM. */
  readonly cert: string;
}

/** Answers `createmacaroon`. */
export async function newMacaroon(
  { node, macaroons }: Pick<LndService, 'node' | 'macaroons'>,
  endpoints: Endpoints,
  { host, grpc = endpoints.rest === undefined, can, ...limits }: Input<'createmacaroon'>,
): Promise<Output<'createmacaroon'>> {
  const address = grpc ? endpoints.grpc : endpoints.rest;
  if (address === undefined) {
    const hint = `start the node with --lnd-${grpc ? 'grpc-listen 10009' : 'rest-listen 8080'}`;
    throw new ApiError('refused', 'lnd_api_off', `this node does not serve lnd's ${grpc ? 'gRPC' : 'REST'} API`, {
      hint,
    });
  }
  const rights = can ?? (limits.budgetSat === undefined ? ['read', 'invoice'] : ['read', 'invoice', 'pay']);
  const { token } = node.tokens.create(newTokenOf({ ...limits, can: rights }, node.options.clock.now()), 'lnd');
  const macaroon = macaroons.of(token);
  const place =
    host === undefined ? address : `${host.includes(':') ? `[${host}]` : host}:${fromHostPort(address)?.port}`;
  const uri = lndconnectLink(place, endpoints.cert, macaroon);
  await node.gate.passed();
  return { ...tokenView(node, token), macaroon: hexOf(macaroon), uri };
}
