/** Lists the wallet's UTXOs, and freezes them. */
import { useLayoutEffect } from 'preact/hooks';
import { satToMsat } from '../../../../common/short-amounts.ts';
import type { NodeClient, Output } from '../../api/types.ts';
import { may } from '../../state/rights.ts';
import { ActionButton, onActionEnded } from '../../ui/action.tsx';
import { Sat } from '../../ui/amount.tsx';
import { Badge } from '../../ui/badge.tsx';
import { DialogButton, Result } from '../../ui/dialog.tsx';
import { Id } from '../../ui/id.tsx';
import { Loaded } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';

/** Anybody can fill a wallet with small UTXOs. */
const MAX_ROWS = 200;

export const Utxos = ({ client }: { readonly client: NodeClient }) => (
  <DialogButton needs="utxos" title="UTXOs">
    <UtxoList client={client} />
  </DialogButton>
);

function UtxoList({ client }: { readonly client: NodeClient }) {
  const loader = useLoader(
    'utxos',
    (abort) => client.call('utxos', {}, abort),
    ({ type }) => type === 'block' || type === 'deposit',
  );
  useLayoutEffect(() => onActionEnded(() => loader.invalidate()), [loader]);
  return (
    <Result>
      <p>The node never spends a frozen UTXO. To choose UTXOs for a transaction, copy their outpoints into its form.</p>
      <Loaded from={loader}>
        {({ utxos }) => (
          <>
            <table>
              <thead>
                <tr>
                  <th>Outpoint</th>
                  <th class="number">Amount</th>
                  <th>State</th>
                </tr>
              </thead>
              <tbody>
                {utxos.slice(-MAX_ROWS).map((utxo) => (
                  <Row key={utxo.outpoint} client={client} utxo={utxo} />
                ))}
              </tbody>
            </table>
            {utxos.length > MAX_ROWS && (
              <p class="muted">
                These are the latest {MAX_ROWS}. <code>runnel utxos</code> lists all.
              </p>
            )}
          </>
        )}
      </Loaded>
    </Result>
  );
}

function Row({ client, utxo }: { readonly client: NodeClient; readonly utxo: Output<'utxos'>['utxos'][number] }) {
  const { outpoint, amountSat, confirmations, reserved, frozen } = utxo;
  const method = frozen ? 'unfreezeutxo' : 'freezeutxo';
  const state = frozen ? 'frozen' : reserved ? 'reserved' : confirmations === 0 ? 'unconfirmed' : undefined;
  const act = async (): Promise<undefined> => void (await client.call(method, { utxos: [outpoint] }));
  return (
    <tr>
      <td>
        <Id of={outpoint} what="outpoint" />
      </td>
      <td class="number">
        <Sat msat={satToMsat(amountSat)} />
      </td>
      <td>
        {state !== undefined && <Badge tone="busy">{state}</Badge>}{' '}
        {may(method) && (frozen || state === undefined) && (
          <ActionButton act={act}>{frozen ? 'Unfreeze' : 'Freeze'}</ActionButton>
        )}
      </td>
    </tr>
  );
}
