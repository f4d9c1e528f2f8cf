import { satToBtc } from '../../../bitcoin/chain/amounts.ts';
import type { EmbeddedChain } from '../embedded-chain.ts';
import { INCREMENTAL_FEERATE_SAT_PER_KVB, MIN_RELAY_FEERATE_SAT_PER_KVB } from '../mempool/floor.ts';
import type { Json } from './json.ts';
import type { Methods } from './methods.ts';

/** The embedded chain reports the release of bitcoind whose mempool rules it follows. */
const RELEASES = { ancestor: 29, cluster: 32 } as const;

/** Answers the calls about the process itself. `stop` only returns its answer here; the server then ends. */
export const controlMethods: Methods = {
  getnetworkinfo: { parameters: [], run: networkInfo },
  // The embedded chain publishes no notices, so its followers must poll.
  getzmqnotifications: { parameters: [], run: () => [] },
  uptime: {
    parameters: [],
    run: (chain) => Math.floor((chain.clock.now() - chain.startedMs) / 1_000),
  },
  stop: { parameters: [], run: () => 'Runnel embedded chain stopping' },
};

/** Answers `getnetworkinfo`. The embedded chain has no peers. */
function networkInfo({ mempool }: EmbeddedChain): Json {
  const release = RELEASES[mempool.kind];
  return {
    version: release * 10_000,
    subversion: `/Runnel-embedded-chain:${release}.0.0/`,
    protocolversion: 70_016,
    localservices: '0000000000000000',
    localservicesnames: [],
    localrelay: true,
    timeoffset: 0,
    networkactive: false,
    connections: 0,
    connections_in: 0,
    connections_out: 0,
    networks: [],
    relayfee: satToBtc(MIN_RELAY_FEERATE_SAT_PER_KVB),
    incrementalfee: satToBtc(INCREMENTAL_FEERATE_SAT_PER_KVB),
    localaddresses: [],
    warnings: [],
  };
}
