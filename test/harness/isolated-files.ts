/** Chooses the test files that each get a process of their own, which costs some seconds of imports. */
import { readdirSync, readFileSync } from 'node:fs';
import { implementations } from '../../src/devnet/cluster/choices.ts';
import { findProgram } from '../../src/devnet/cluster/foreign/mixed.ts';

const INTEROP = new URL('../interop/', import.meta.url);

const hasOtherNodes =
  implementations.some((name) => findProgram(name) !== undefined) ||
  Boolean(process.env.RUNNEL_LDK_NODE || process.env.RUNNEL_LIGHTNINGD_LSPS);

/** The tests with lnd, Core Lightning, eclair and ldk-node run LDK too, but skip themselves without those programs. */
const mayRunLdk = (file: string): boolean =>
  hasOtherNodes || readFileSync(new URL(file, INTEROP), 'utf8').includes('/harness/ldk/');

/**
 * LDK's library may be loaded only once in a process. The test of BOLT 3's keys resets the modules, after which other
 * files would meet two copies of a class.
 */
export const isolated = [
  ...readdirSync(INTEROP, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts') && mayRunLdk(file))
    .map((file) => `test/interop/${file}`),
  'test/vectors/bolt03-keys.test.ts',
];
