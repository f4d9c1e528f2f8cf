import { msatOf } from '../../../../common/short-amounts.ts';
import type { Output } from '../../api/types.ts';
import { Sat } from '../../ui/amount.tsx';
import { DialogButton, Result } from '../../ui/dialog.tsx';
import { Id } from '../../ui/id.tsx';
import { Facts, Table } from '../../ui/panel.tsx';

/** Shows a button for the HTLCs that an invoice holds or was paid by, if it has any. */
export function InvoiceHtlcs({ of }: { readonly of: Output<'settleinvoice'> }) {
  const { htlcs, setId, ampInvoice } = of;
  if (htlcs === undefined) return null;
  return (
    <DialogButton title="HTLCs">
      <Result>
        {setId !== undefined && (
          <Facts
            pairs={{
              'Set id': <Id of={setId} what="set id" />,
              'AMP invoice': ampInvoice && <Id of={ampInvoice} what="payment hash" />,
            }}
          />
        )}
        <Table label="HTLCs" head={['Channel', { number: 'Id' }, { number: 'Amount' }, { number: 'Expiry' }, 'Status']}>
          {htlcs.map(({ channelId = '', shortChannelId, htlcId, amountMsat, cltvExpiry, status }) => (
            <tr key={`${channelId} ${htlcId}`}>
              <th scope="row">{shortChannelId ?? <Id of={channelId} what="channel id" />}</th>
              <td class="number">{htlcId}</td>
              <td class="number">
                <Sat msat={msatOf(amountMsat)} />
              </td>
              <td class="number">{cltvExpiry}</td>
              <td>{status}</td>
            </tr>
          ))}
        </Table>
      </Result>
    </DialogButton>
  );
}
