/** Checks whether a daemon is fit to run. `runnel doctor` calls this, and also helps if no daemon answers. */
import { z } from 'zod';
import { methodForPrograms } from '../method.ts';

/** The checks, in the order in which they are shown. */
export const checkNames = [
  'node',
  'failover',
  'signer',
  'chain',
  'clock',
  'peers',
  'reachability',
  'feeReserve',
  'backup',
  'towers',
  'disk',
  'liquidity',
] as const;

const check = z
  .object({
    name: z.enum(checkNames),
    status: z.enum(['ok', 'warning', 'failed', 'skipped']).meta({
      description:
        '`failed`: the daemon cannot work, or money is at risk. `warning`: the daemon works, but needs attention. ' +
        '`skipped`: the check does not apply, or cannot run now',
    }),
    message: z.string().meta({ description: 'Result of the check' }),
    advice: z.string().optional().meta({ description: 'What to do; present for `warning` and `failed`' }),
  })
  .meta({ id: 'DoctorCheck' });

export type Check = z.output<typeof check>;

export const doctorMethods = {
  doctor: methodForPrograms({
    summary: 'Check chain, clock, peers, reachability, fee reserve, backup, towers, disk and liquidity',
    description:
      'Also available during sync, and on a daemon that runs only a watchtower. The checks contact no public service.',
    http: { method: 'GET', path: '/v1/doctor' },
    notInPlayground: "examine a node's machine",
    needs: ['read'],
    input: z.strictObject({}),
    output: z.object({ checks: z.array(check) }),
    example: {
      input: {},
      output: {
        checks: [
          { name: 'chain', status: 'ok', message: 'at block 109 of regtest, from bitcoind' },
          {
            name: 'disk',
            status: 'warning',
            message: '800 MB are free',
            advice: 'make room on the disk of the data folder',
          },
        ],
      },
    },
  }),
};
