import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { sumOf } from '../../../../protocols/units.ts';
import { pastedWord } from '../../../common/input/clean.ts';
import { localTime } from '../../../common/local-time.ts';
import { counted } from '../../dashboard/lib/text.ts';
import { Sat } from '../../dashboard/ui/amount.tsx';
import { Id } from '../../dashboard/ui/id.tsx';
import { Pager } from '../../dashboard/ui/pager.tsx';
import { Facts, Panel, Table } from '../../dashboard/ui/panel.tsx';
import { SequenceLink } from '../../dashboard/ui/sequence-link.tsx';
import { OutcomeBadge } from '../../dashboard/views/sequence/outcome-badge.tsx';
import type { ListedPayment } from '../payment-list.ts';

const PAGE = 25;
const PAID: ReadonlySet<ListedPayment['outcome']> = new Set(['paid', 'claimed']);

/** Lists the HTLCs of a file, with their sums. Each leads to the entry that added it, and to its sequence. */
export function Payments(props: {
  readonly payments: readonly ListedPayment[];
  readonly onEntry: (sequence: number) => void;
}) {
  const { payments, onEntry } = props;
  const offset = useSignal(0);
  const wanted = useSignal('');
  useEffect(() => void (offset.value = 0), [wanted.value]);
  const found = payments.filter(({ paymentHash }) => paymentHash.startsWith(wanted.value));
  const paid = (direction: ListedPayment['direction']) => {
    const all = payments.filter((each) => each.direction === direction && PAID.has(each.outcome));
    return (
      <>
        <Sat msat={sumOf(all.map(({ amountMsat }) => amountMsat))} /> in {counted(all.length, 'HTLC')}
      </>
    );
  };
  return (
    <Panel title="Payments">
      <div class="stack">
        <Facts pairs={{ 'We paid the peer': paid('offered'), 'The peer paid us': paid('received') }} />
        <input
          class="screen-only"
          type="search"
          aria-label="Payment hash, or its first digits"
          placeholder="Payment hash, or its first digits"
          onInput={({ currentTarget }) => (wanted.value = pastedWord(currentTarget.value).toLowerCase())}
        />
        <Table label="Table of payments" head={['Entry', 'When', 'From', { number: 'Sat' }, 'Payment hash', 'End']}>
          {found.slice(offset.value, offset.value + PAGE).map((payment, index) => (
            <tr key={index}>
              <th scope="row">
                <button type="button" class="quiet" onClick={() => onEntry(payment.sequence)}>
                  {payment.sequence}
                </button>
              </th>
              <td>{localTime(payment.timeMs)}</td>
              <td>{payment.direction === 'offered' ? 'us' : 'the peer'}</td>
              <td class="number">
                <Sat msat={payment.amountMsat} unit={false} />
              </td>
              <td>
                <Id of={payment.paymentHash} what="payment hash" /> <SequenceLink paymentHash={payment.paymentHash} />
              </td>
              <td>
                <OutcomeBadge outcome={payment.outcome} />
              </td>
            </tr>
          ))}
        </Table>
      </div>
      <Pager offset={offset} size={PAGE} total={found.length} back="Earlier" on="Later" />
    </Panel>
  );
}
