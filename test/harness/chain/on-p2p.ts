/**
 * RUNNEL_CHAIN=p2p: the nodes and towers of every simulated mesh are light nodes, among Bitcoin peers of which one serves
 * false filters. Unless the run is thorough, only a fixed sample of the tests runs.
 */
import { beforeEach } from 'vitest';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import { isThorough } from '../effort.ts';

const ONE_IN = isThorough ? 1 : 8;

Mesh.usualChainBackend = 'p2p';

beforeEach(({ task, skip }) => skip(new Seeded(task.fullName).below(ONE_IN) > 0, 'not in the sample'));
