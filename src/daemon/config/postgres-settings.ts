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
        "PostgreSQL database for the node's log, which lets a standby take over; accepted from the file and the " +
          'environment only',
      ),
    name: z
      .string({ error: 'expected text in quotes' })
      .regex(/^[\w.:-]{1,64}$/, 'expected up to 64 letters, digits, dots, colons and hyphens')
      .optional()
      .describe("This machine's name in getinfo and the logs of the others (default: its host name)"),
    leaseSeconds: integer(2, 600)
      .default(5)
      .describe('Time without a sign of the leader after which a standby takes over; the same on all machines'),
    replicatedStorage: z
      .boolean({ error: 'expected true or false' })
      .default(false)
      .describe(
        "Accept a server without a synchronous replica, since its storage survives the loss of the server's machine",
      ),
  })
  .describe('Failover with PostgreSQL');
