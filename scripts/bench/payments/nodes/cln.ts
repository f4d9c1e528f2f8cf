/** Runs Core Lightning, and pays through its socket. */
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { ClnDriver } from '../../../../src/devnet/cluster/foreign/cln/driver.ts';
import { CLN_MAINNET_DELAYS, clnArguments } from '../../../../src/devnet/cluster/foreign/cln/launch.ts';
import { clnSocket, type ClnCall } from '../../../../src/devnet/cluster/foreign/cln/socket.ts';
import type { Till } from '../till.ts';
import { placeOf, startForeign } from './foreign.ts';
import type { Member, Seat } from './member.ts';

const invoiceSchema = z.object({ bolt11: z.string() });
const paymentSchema = z.object({ amount_msat: z.coerce.bigint(), amount_sent_msat: z.coerce.bigint() });

/** `--developer` adds checks to each use of the database, so no payment is measured with it. */
const isForDevelopers = (argument: string): boolean => argument.startsWith('--dev');

/**
 * It keeps its default storage, SQLite, and its `commit-time` of 10 ms: lightningd-config(5) says that only an extremely
 * busy node would notice a longer one.
 */
export async function startCln(program: string, seat: Seat): Promise<Member> {
  const args = clnArguments(await placeOf(seat));
  const command = [
    program,
    ...args.filter((argument) => !isForDevelopers(argument)),
    ...CLN_MAINNET_DELAYS,
    // The plugin for gRPC takes a fixed port, which a second node would find in use.
    '--disable-plugin=cln-grpc',
    // On mainnet a channel takes 30 HTLCs by default, and fails further ones.
    `--max-concurrent-htlcs=${seat.maxHtlcs}`,
  ];
  const call = clnSocket(seat.dataDir);
  const hurry = args.filter(isForDevelopers);
  return startForeign(seat, { command, hurry, driver: new ClnDriver(call), till: clnTill(call) });
}

function clnTill(call: ClnCall): Till {
  return {
    async invoice({ amountMsat }) {
      const asked = { amount_msat: `${amountMsat}msat`, label: randomUUID(), description: '' };
      return invoiceSchema.parse(await call('invoice', asked)).bolt11;
    },
    async pay(invoice) {
      // `xpay` is the successor of `pay`. It refuses the call if the payment fails.
      const paid = paymentSchema.parse(await call('xpay', { invstring: invoice }));
      return { feeMsat: paid.amount_sent_msat - paid.amount_msat };
    },
  };
}
