/** Runs lnd, and pays through its REST API. */
import { z } from 'zod';
import { keysendOf, LndDriver } from '../../../../src/devnet/cluster/foreign/lnd/driver.ts';
import { lndArguments } from '../../../../src/devnet/cluster/foreign/lnd/launch.ts';
import { lndRest } from '../../../../src/devnet/cluster/foreign/lnd/rest.ts';
import { freePorts } from '../../../../src/devnet/cluster/ports.ts';
import type { Paid, Till } from '../till.ts';
import { placeOf, startForeign } from './foreign.ts';
import type { Member, Seat } from './member.ts';
import { poster } from './post.ts';

/**
 * `sample-lnd.conf` names these two as the trade between latency and efficiency. By default lnd signs after 50 ms, which
 * one payment alone waits for, or after ten updates, which splits a burst. It keeps its default storage, bbolt, which syncs
 * each commit and takes less CPU time for a payment than its SQLite does.
 */
const TUNING = ['--channel-commit-interval=10ms', '--channel-commit-batch-size=100'];

const invoiceSchema = z.object({ payment_request: z.string() });
const paymentSchema = z.union([
  z.object({ result: z.object({ status: z.string(), failure_reason: z.string(), fee_msat: z.coerce.bigint() }) }),
  z.object({ error: z.object({ message: z.string() }) }),
]);

export async function startLnd(program: string, seat: Seat): Promise<Member> {
  const [rpcPort = 0, restPort = 0] = await freePorts(2);
  const command = [
    program,
    ...lndArguments(await placeOf(seat), rpcPort, restPort),
    '--noseedbackup',
    '--accept-keysend',
    `--default-remote-max-htlcs=${seat.maxHtlcs}`,
    ...TUNING,
  ];
  const driver = new LndDriver(lndRest(`http://127.0.0.1:${restPort}`));
  return Object.assign(await startForeign(seat, { command, driver, till: lndTill(restPort) }), { grpcPort: rpcPort });
}

export function lndTill(restPort: number): Till {
  const post = poster('lnd', restPort);
  const send = async (payment: object): Promise<Paid> => {
    // Without a limit lnd pays no fee at all. Without updates its stream has only the payment's end.
    const asked = { ...payment, timeout_seconds: 60, fee_limit_sat: '100', no_inflight_updates: true };
    const answer = paymentSchema.parse(await post('/v2/router/send', JSON.stringify(asked)));
    if ('error' in answer) return { failure: answer.error.message };
    const { status, fee_msat: feeMsat, failure_reason: failure } = answer.result;
    return status === 'SUCCEEDED' ? { feeMsat } : { failure };
  };
  return {
    invoice: async ({ amountMsat }) =>
      invoiceSchema.parse(await post('/v1/invoices', JSON.stringify({ value_msat: `${amountMsat}` }))).payment_request,
    pay: (invoice) => send({ payment_request: invoice }),
    keysend(nodeId, { amountMsat, records }) {
      const payment = keysendOf(nodeId, amountMsat);
      const more = records?.().map(({ type, value }) => [type, Buffer.from(value).toString('base64')]) ?? [];
      return send({ ...payment, dest_custom_records: { ...payment.dest_custom_records, ...Object.fromEntries(more) } });
    },
  };
}
