/** Runs eclair, and pays through its HTTP API. */
import { z } from 'zod';
import { sent } from '../../../../src/devnet/cluster/foreign/eclair/answers.ts';
import { EclairDriver } from '../../../../src/devnet/cluster/foreign/eclair/driver.ts';
import { ECLAIR_PASSWORD, eclairHttp } from '../../../../src/devnet/cluster/foreign/eclair/http.ts';
import { prepareEclair } from '../../../../src/devnet/cluster/foreign/eclair/launch.ts';
import { freePorts } from '../../../../src/devnet/cluster/ports.ts';
import type { Till } from '../till.ts';
import { placeOf, startForeign } from './foreign.ts';
import type { Member, Seat } from './member.ts';
import { poster } from './post.ts';

/**
 * eclair keeps its default storage, SQLite with `synchronous=FULL`. Its README names this heap, without which Java takes
 * up to a quarter of the machine's memory. Unlike in a cluster, Java has its optimising compiler.
 */
const JAVA_OPTS = '-Xmx512m';

const invoiceSchema = z.object({ serialized: z.string() });
const eventSchema = z.object({ type: z.string() });

export async function startEclair(program: string, seat: Seat): Promise<Member> {
  const [apiPort = 0] = await freePorts(1);
  // By default a channel takes 30 HTLCs, and fails further ones, and it waits for eight blocks.
  const settings = `eclair.channel { max-accepted-htlcs = ${seat.maxHtlcs}, min-depth-blocks = 6 }`;
  const command = [program, ...(await prepareEclair(await placeOf(seat), apiPort, settings))];
  const launch = { command, driver: new EclairDriver(eclairHttp(apiPort)), till: eclairTill(apiPort) };
  return startForeign({ ...seat, environment: { ...seat.environment, JAVA_OPTS } }, launch);
}

function eclairTill(apiPort: number): Till {
  const post = poster('eclair', apiPort, {
    authorization: `Basic ${Buffer.from(`:${ECLAIR_PASSWORD}`).toString('base64')}`,
    'content-type': 'application/x-www-form-urlencoded',
  });
  return {
    invoice: async ({ amountMsat }) =>
      invoiceSchema.parse(await post('/createinvoice', `amountMsat=${amountMsat}&description=payment`)).serialized,
    async pay(invoice) {
      const answer = await post('/payinvoice', `invoice=${invoice}&blocking=true`);
      const { type } = eventSchema.parse(answer);
      return type === 'payment-sent' ? { feeMsat: sent.parse(answer).feeMsat } : { failure: type };
    },
  };
}
