import { CHECKOUT_PATH } from '../api/contract/orders.ts';
import { ApiError } from '../api/errors.ts';
import type { Token } from '../api/tokens/token.ts';
import type { Hangup } from '../common/hangup.ts';
import type { Logger } from '../common/logging.ts';
import { methodNames, type Api, type MethodName, type Output } from '../features/all/contract.ts';
import type { Config } from './config/config.ts';
import type { examine } from './doctor/examine.ts';
import type { RunningNode } from './facade.ts';

/** The ports and addresses at which the API answers. */
export type Place = Pick<Output<'getinfo'>, 'apiPort' | 'remote'>;

/** Returns the node's methods, together with those that the daemon itself answers. */
export function apiOf(
  node: Pick<RunningNode, 'api' | 'startup' | 'sync' | 'failover' | 'premises'>,
  daemon: {
    readonly version: string;
    readonly logger: Logger;
    readonly publicUrl?: string | undefined;
    readonly examine: typeof examine;
    /** Undefined unless the daemon serves lnd's API. */
    readonly createmacaroon: Api['createmacaroon'] | undefined;
    setLogLevel(level: Config['log']['level']): void;
    place(): Place;
    stop(): void;
  },
): Api {
  const withSync = async <Answer extends object>(answer: Promise<Answer>): Promise<Answer> => {
    const [plain, sync] = await Promise.all([answer, node.sync?.()]);
    return sync === undefined ? plain : { ...plain, sync };
  };
  const withPage = (order: Output<'order'>): Output<'order'> =>
    daemon.publicUrl === undefined
      ? order
      : { ...order, url: new URL(`${CHECKOUT_PATH}/${order.orderId}`, daemon.publicUrl).href };
  const own: Pick<
    Api,
    'order' | 'showorder' | 'getinfo' | 'overview' | 'towerguests' | 'doctor' | 'stop' | 'debuglevel' | 'createmacaroon'
  > = {
    getinfo: async (input) => {
      const [info, startup] = await Promise.all([withSync(node.api.getinfo(input)), node.startup()]);
      return { ...info, version: daemon.version, ...daemon.place(), startup, failover: node.failover?.() };
    },
    overview: (input, caller) => withSync(node.api.overview(input, caller)),
    towerguests: (input, caller) => withSync(node.api.towerguests(input, caller)),
    order: (input, caller) => node.api.order(input, caller).then(withPage),
    showorder: (input, caller) => node.api.showorder(input, caller).then(withPage),
    createmacaroon: daemon.createmacaroon ?? (() => Promise.reject(lndApiOff())),
    doctor: async () => ({ checks: await daemon.examine(node) }),
    stop: async () => {
      const startup = await node.startup();
      // The answer must leave first, since closing the server waits for it.
      setImmediate(() => daemon.stop());
      return { startup };
    },
    debuglevel: ({ level }) => {
      if (level !== undefined) daemon.setLogLevel(level);
      return Promise.resolve({ level: level ?? (daemon.logger.level as Config['log']['level']) });
    },
  };
  type Method = (input: unknown, caller?: Token, hangup?: Hangup) => Promise<unknown>;
  const all = { ...(own as Partial<Record<MethodName, Method>>) };
  const nodes = node.api as unknown as Record<MethodName, Method>;
  for (const name of methodNames) all[name] ??= (input, caller, hangup) => nodes[name](input, caller, hangup);
  return all as unknown as Api;
}

const lndApiOff = (): ApiError =>
  new ApiError('refused', 'lnd_api_off', "this node does not serve lnd's API", {
    hint: 'start the node with --lnd-grpc-listen 10009, --lnd-rest-listen 8080 or both',
  });
