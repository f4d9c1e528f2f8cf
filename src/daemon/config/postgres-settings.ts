import { z } from 'zod';
import { integer } from '../../api/setting-values.ts';

const URL_EXPECTED = 'expected a URL such as postgres://user:password@host:5432/database';

/** The table `[postgres]`. */
export const postgresSettings = z
  .strictObject({
    url: z
      .string({ error: URL_EXPECTED })
      .trim()
      .regex(/^postgres(ql)?:\/\//, URL_EXPECTED)
      .optional()
      .describe(
        "PostgreSQL database for the node's replication log, which lets a standby take over; can be set only in the " +
          'config file or the environment',
      ),
    name: z
      .string({ error: 'expected text in quotes' })
      .regex(/^[\w.:-]{1,64}$/, 'expected up to 64 letters, digits, dots, colons and hyphens')
      .optional()
      .describe("This machine's name in getinfo and in the other machines' logs (default: its host name)"),
    leaseSeconds: integer(2, 600)
      .default(5)
      .describe(
        'Seconds without a heartbeat from the leader before a standby takes over; must be the same on all machines',
      ),
    replicatedStorage: z
      .boolean({ error: 'expected true or false' })
      .default(false)
      .describe(
        'Accept a PostgreSQL server without a synchronous replica; set this only if its storage survives the loss of ' +
          'its machine',
      ),
  })
  .describe('Failover with PostgreSQL');
