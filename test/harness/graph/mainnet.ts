import { addRows, mainnetRows } from '../../../scripts/bench/routing/graph-rows.ts';
import { ChannelGraph } from '../../../src/lightning/routing/graph/channel-graph.ts';

/** Reads Bitcoin's mainnet as it was on a day in 2026: see `src/devnet/stand-ins/mainnet/README.md`. */
export const mainnetGraph = (): ChannelGraph => addRows(new ChannelGraph(), mainnetRows());
