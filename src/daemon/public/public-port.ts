/** Says what a node serves at `public.listen`. */
import { Answerer } from '../../api/answerer.ts';
import { CHECKOUT_PATH } from '../../api/contract/orders.ts';
import type { NodeEvents } from '../../api/events.ts';
import { Hangup } from '../../common/hangup.ts';
import type { Logger } from '../../common/logging.ts';
import { systemClock } from '../../common/runtime/clock.ts';
import { contract, type Api } from '../../features/all/contract.ts';
import { WITHDRAW_PATH } from '../../features/lnurl/withdraw/contract.ts';
import { addressRouter } from '../../sdk/checkout/address-router.ts';
import { orderRouter } from '../../sdk/checkout/order-routes.ts';
import type { Router } from '../../sdk/checkout/public-routes.ts';
import { withdrawRouter } from '../../sdk/checkout/withdraw-router.ts';
import { typedMethods, type Methods } from '../../sdk/client/client-methods.ts';
import type { Config } from '../config/config.ts';
import type { RunningNode } from '../facade.ts';
import { startupByApi } from '../readiness.ts';
import { startPublicServer, type PublicServer } from './public-server.ts';

function routersOf(node: Methods, { url, names }: Config['public'], logger: Logger): Router[] {
  const onProblem = ({ message }: Error): void => logger.warn(`a payer's request was rejected: ${message}`);
  const name = url === undefined ? undefined : new URL(url).hostname;
  const orders = orderRouter({ path: CHECKOUT_PATH, name, show: (orderId) => node.showorder({ orderId }), onProblem });
  if (url === undefined) return [orders];
  return [orders, addressRouter(node, { url, names }, onProblem), withdrawRouter(node, WITHDRAW_PATH, onProblem)];
}

/** Throws `ApiError` if the port cannot be opened. */
export async function openPublicPort(
  api: Api,
  events: NodeEvents,
  settings: Config['public'] & { readonly listen: string },
  logger: Logger,
  startup?: RunningNode['startup'],
): Promise<Pick<PublicServer, 'close'>> {
  // The routers call the node as an app does, so the contract checks whatever they pass on from the public.
  const answerer = new Answerer(contract, api, events, systemClock);
  const node = typedMethods('this node', (name, json) =>
    answerer.answer({ name, json, caller: undefined, hangup: new Hangup() }),
  );
  const routers = routersOf(node, settings, logger);
  const server = await startPublicServer({
    routers,
    startup: startup ?? startupByApi(answerer),
    logger,
    clock: systemClock,
    ...settings,
  });
  logger.info({ port: server.port, url: settings.url, names: settings.names }, 'the public port is open');
  return { close: () => server.close().finally(() => answerer.close()) };
}
