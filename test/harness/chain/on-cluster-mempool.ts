/** RUNNEL_MEMPOOL=cluster: every embedded chain in this process has a cluster mempool, unless its test names the rules. */
import { EmbeddedChain } from '../../../src/devnet/regtest/embedded-chain.ts';

EmbeddedChain.usualMempool = 'cluster';
