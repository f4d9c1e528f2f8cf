import { useLayoutEffect } from 'preact/hooks';
import { satToMsat } from '../../../../common/short-amounts.ts';
import { Deposit, DepositNote, Withdraw } from '../../actions/wallet-actions.tsx';
import { currentClient, isViewed } from '../../api/server.ts';
import type { NodeClient, Output } from '../../api/types.ts';
import { harmless } from '../../lib/text.ts';
import { onActionEnded } from '../../ui/action.tsx';
import { Sat } from '../../ui/amount.tsx';
import { Badge, words } from '../../ui/badge.tsx';
import { Id } from '../../ui/id.tsx';
import { Facts } from '../../ui/panel.tsx';
import { Warnings, withCode } from '../../ui/states.tsx';
import { Ago } from '../../ui/time.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { Listing } from '../payments/listing.tsx';
import { Utxos } from './utxos.tsx';

/** The wallet has no event for an unconfirmed transaction of its own. */
const REFRESH_MS = 3_000;

export function Wallet() {
  const client = currentClient();
  return (
    <Listing
      title="On-chain wallet"
      empty="No transactions yet."
      type="block"
      everyMs={REFRESH_MS}
      action={
        <>
          <Deposit client={client} />
          <Withdraw client={client} />
          <Utxos client={client} />
        </>
      }
      head={[
        'When',
        'Kind',
        { number: 'Amount' },
        { number: 'Fee' },
        { number: 'Confirmations' },
        'Transaction',
        'Label',
      ]}
      load={async (page, abort) => {
        const { total, transactions } = await client.call('transactions', page, abort);
        return { total, items: transactions };
      }}
      row={(transaction) => <Row key={transaction.txid} of={transaction} />}
    >
      <Balance client={client} />
    </Listing>
  );
}

function Balance({ client }: { readonly client: NodeClient }) {
  const loader = useLoader(
    'balance',
    (abort) => client.call('balance', {}, abort),
    ({ type }, node) => isViewed(node) && type === 'block',
    REFRESH_MS,
  );
  useLayoutEffect(() => onActionEnded(() => loader.invalidate()), [loader]);
  // The list below says why the node does not answer.
  if (loader.data.value === undefined) return null;
  const { confirmedSat, unconfirmedSat, frozenSat, reservedForFeesSat, warning, depositNote } =
    loader.data.value.onchain;
  const { unspendable = [] } = loader.data.value;
  return (
    <div class="panel stack balance">
      <Facts
        pairs={{
          Confirmed: <Sat msat={satToMsat(confirmedSat)} />,
          Unconfirmed: <Sat msat={satToMsat(unconfirmedSat)} />,
          'Of which frozen': frozenSat && <Sat msat={satToMsat(frozenSat)} />,
          'Fee reserve': <Sat msat={satToMsat(reservedForFeesSat)} />,
        }}
      />
      {unspendable.map(({ cause, text }) => (
        <p key={cause} class="muted">
          {withCode(`${text}.`)}
        </p>
      ))}
      <DepositNote text={depositNote} />
      <Warnings texts={[warning]} />
    </div>
  );
}

function Row({ of }: { readonly of: Output<'transactions'>['transactions'][number] }) {
  const { txid, time, kind, inSat, outSat, feeSat, confirmations, label = '' } = of;
  return (
    <tr>
      <td>{time === undefined ? <Badge tone="busy">unconfirmed</Badge> : <Ago timeMs={time * 1_000} />}</td>
      <th scope="row">{words(kind)}</th>
      <td class="number">
        <Sat msat={satToMsat(inSat) - satToMsat(outSat)} />
      </td>
      <td class="number">{feeSat !== undefined && <Sat msat={satToMsat(feeSat)} />}</td>
      <td class="number">{confirmations}</td>
      <td>
        <Id of={txid} what="txid" />
      </td>
      <td class="long">{harmless(label)}</td>
    </tr>
  );
}
