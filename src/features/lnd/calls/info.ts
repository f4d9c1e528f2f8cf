/** The calls by which a client learns what it is talking to, and makes macaroons. */
import { GraphCacheStatus, Lightning } from 'lightning/generated/lightning_pb.js';
import { State, WalletState } from 'lightning/generated/stateservice_pb.js';
import { Versioner } from 'lightning/generated/verrpc_pb.js';
import { hexOf } from '../../../../protocols/hex.ts';
import { featureBits } from '../../../../protocols/wire/features.ts';
import { infoApi } from '../../../api/answers/info-api.ts';
import { isAllowed, rights } from '../../../api/rights.ts';
import { asChosen, nodeFeatures } from '../../../lightning/peers/offered-features.ts';
import type { Node } from '../../../node/node.ts';
import { featuresOf } from '../feature-bits.ts';
import { ACTIONS, ENTITIES, stream, unary, type Call, type Served } from '../method.ts';
import { failure, unsupported } from '../status.ts';
import { urisOf } from '../uris.ts';
import { networkOf } from '../values.ts';

/** Clients choose their calls by the version's leading number, so it is that of the API. The rest names Runnel. */
const API = { major: 0, minor: 21, patch: 0, preRelease: 'beta' };
const API_VERSION = `${API.major}.${API.minor}.${API.patch}-${API.preRelease}`;
const commitOf = ({ options }: Node): string => `runnel-${options.version}`;

/** Clients refuse to start unless lnd was built with these. Those that ask for `signrpc` sign with it, which is not served. */
const BUILD_TAGS = ['walletrpc', 'chainrpc', 'invoicesrpc', 'routerrpc'];

const MAX_PERMISSIONS = 100;

const stateOf = async ({ up }: Call): Promise<WalletState> =>
  Promise.race([up, Promise.resolve(false)]).then((up) =>
    up === false ? WalletState.RPC_ACTIVE : WalletState.SERVER_ACTIVE,
  );

export const infoCalls: readonly Served[] = [
  unary(Lightning.method.getInfo, 'GET /v1/getinfo', 'info:read', {
    // Every wallet app begins with this call. A token that may not read learns only what invoices and gossip tell too.
    needs: rights,
    async run(_, { node, caller }) {
      const info = await infoApi(node).getinfo({});
      const network = networkOf(info.network);
      const headerTime = await node.options.chain.blockTime(info.blockHeight).catch(() => 0);
      return {
        version: `${API_VERSION} commit=${commitOf(node)}`,
        identityPubkey: info.nodeId,
        alias: info.alias,
        color: info.color,
        blockHeight: info.blockHeight,
        blockHash: info.blockHash,
        bestHeaderTimestamp: BigInt(headerTime),
        syncedToChain: info.syncedToChain,
        walletSynced: info.syncedToChain,
        syncedToGraph: info.graphSync === undefined,
        graphCacheStatus: GraphCacheStatus.LOADED,
        requireHtlcInterceptor: node.payments.forwardHooks.isRequired,
        testnet: network.startsWith('testnet'),
        chains: [{ chain: 'bitcoin', network }],
        features: featuresOf(featureBits(asChosen(nodeFeatures, node.options))),
        ...(isAllowed(caller, ['read']) && {
          numPendingChannels: info.numPendingChannels - info.numClosingChannels,
          numActiveChannels: info.numActiveChannels,
          numInactiveChannels: info.numInactiveChannels,
          numPeers: info.numPeers,
          uris: urisOf(node),
        }),
      };
    },
  }),
  unary(Versioner.method.getVersion, 'GET /v2/versioner/version', 'info:read', {
    needs: rights,
    run: async (_, { node }) => ({
      version: API_VERSION,
      commit: commitOf(node),
      appMajor: API.major,
      appMinor: API.minor,
      appPatch: API.patch,
      appPreRelease: API.preRelease,
      buildTags: BUILD_TAGS,
    }),
  }),
  unary(State.method.getState, 'GET /v1/state', 'none', {
    run: async (_, call) => ({ state: await stateOf(call) }),
  }),
  stream(State.method.subscribeState, 'GET /v1/state/subscribe', 'none', {
    async *run(_, call) {
      if ((await stateOf(call)) !== WalletState.SERVER_ACTIVE) yield { state: WalletState.RPC_ACTIVE };
      await call.up;
      // This state never changes, so the stream stays open and silent from here on.
      for await (const _ of call.changes([])) yield { state: WalletState.SERVER_ACTIVE };
    },
  }),
  unary(Lightning.method.bakeMacaroon, 'POST /v1/macaroon', 'macaroon:generate', {
    fields: ['permissions', 'rootKeyId', 'allowExternalPermissions'],
    async run({ permissions, rootKeyId, allowExternalPermissions }, { macaroons }) {
      if (permissions.length === 0) throw failure(`permission list cannot be empty. ${PERMISSION_HELP}`);
      if (permissions.length > MAX_PERMISSIONS) throw unsupported('permissions', `name at most ${MAX_PERMISSIONS}`);
      const named = permissions.map(({ entity, action }) => {
        if (!/^[\w./-]{1,100}$/.test(entity) || !/^[\w./-]{1,100}$/.test(action))
          throw unsupported('permissions', 'an entity or an action has 1 to 100 letters, digits, dots or slashes');
        if (!allowExternalPermissions) requireKnown(entity, action);
        return `${entity}:${action}`;
      });
      // As in lnd, all macaroons with one root key id are revoked together, and admin.macaroon has the id 0.
      const token = macaroons.standingToken(rootKeyId === 0n ? 'admin' : `key-${rootKeyId}`);
      return { macaroon: hexOf(macaroons.bake(token, named)) };
    },
  }),
];

const PERMISSION_HELP = `supported actions are [${ACTIONS.join(' ')}], supported entities are [${ENTITIES.join(' ')} uri]`;

function requireKnown(entity: string, action: string): void {
  if (entity === 'uri') {
    if (!/^\/\w+\.\w+\/\w+$/.test(action))
      throw failure('invalid permission action, expected /package.Service/MethodName');
  } else if (!ENTITIES.some((each) => each === entity)) throw failure(`invalid permission entity. ${PERMISSION_HELP}`);
  else if (!ACTIONS.some((each) => each === action)) throw failure(`invalid permission action. ${PERMISSION_HELP}`);
}
