import type { ComponentChildren } from 'preact';
import { msatOf, satToMsat } from '../../../../common/short-amounts.ts';
import type { Output } from '../../api/types.ts';
import { Sat } from '../../ui/amount.tsx';
import { Warnings } from '../../ui/states.tsx';

/** Shows an operator's figures on request. Those that are zero are left out. */
export function Figures({ overview }: { readonly overview: Output<'overview'> }) {
  const { fees, onchain, pending, numChannels, numPeers, payments, invoices, forwards } = overview;
  // A bigint is an amount in msat, and a number is a count.
  const groups: Readonly<Record<string, Readonly<Record<string, bigint | number>>>> = {
    'Fees earned': {
      total: msatOf(fees.totalMsat),
      'in the last day': msatOf(fees.dayMsat),
      'in 7 days': msatOf(fees.weekMsat),
      'in 30 days': msatOf(fees.monthMsat),
      'lost in forwarding': msatOf(fees.lostMsat),
    },
    'On chain': {
      confirmed: satToMsat(onchain.confirmedSat),
      unconfirmed: satToMsat(onchain.unconfirmedSat),
      immature: satToMsat(onchain.immatureSat),
      'of which frozen': satToMsat(onchain.frozenSat),
      'fee reserve': satToMsat(onchain.reservedForFeesSat),
    },
    Pending: {
      'in opening channels': msatOf(pending.openingMsat),
      'in closing channels': msatOf(pending.closingMsat),
      'outgoing HTLCs': msatOf(pending.offeredHtlcsMsat),
      'incoming HTLCs': msatOf(pending.receivedHtlcsMsat),
    },
    Channels: {
      open: numChannels.normal,
      opening: numChannels.opening,
      closing: numChannels.closing,
      frozen: numChannels.frozen,
      'peers online': numPeers,
    },
    Payments: { succeeded: payments.succeeded, 'in flight': payments.inFlight, failed: payments.failed },
    Invoices: { paid: invoices.paid, open: invoices.open },
    Forwards: {
      settled: forwards.settled,
      'in flight': forwards.inFlight,
      failed: forwards.failed,
      lost: forwards.lost,
    },
  };
  const shown = Object.entries(groups)
    .map(([title, rows]) => ({ title, rows: Object.entries(rows).filter(([, value]) => value > 0) }))
    .filter(({ rows }) => rows.length > 0);
  if (shown.length === 0) return null;
  return (
    <details class="panel all-figures">
      <summary>Fees, funds and totals</summary>
      {shown.map(({ title, rows }) => (
        <div key={title}>
          <h3>{title}</h3>
          <dl class="pairs">
            {rows.map(([name, value]) => (
              <Pair key={name} name={name} value={typeof value === 'bigint' ? <Sat msat={value} /> : value} />
            ))}
          </dl>
        </div>
      ))}
      <Warnings texts={[onchain.warning]} />
    </details>
  );
}

export function Figure(props: {
  readonly title: string;
  readonly main: ComponentChildren;
  readonly children?: ComponentChildren;
}) {
  return (
    <div class="panel figure">
      <h2>{props.title}</h2>
      <p class="main">{props.main}</p>
      <div class="more">{props.children}</div>
    </div>
  );
}

export function Pair({ name, value }: { readonly name: string; readonly value: ComponentChildren }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  );
}
