/** Moves coins into and out of the on-chain wallet. */
import { useSignal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { sumOf } from '../../../../protocols/units.ts';
import { satToMsat } from '../../../common/short-amounts.ts';
import { Loader } from '../api/loader.ts';
import type { NodeClient } from '../api/types.ts';
import { satText } from '../lib/text.ts';
import { Check, Field } from '../ui/action.tsx';
import { Badge } from '../ui/badge.tsx';
import { Scannable } from '../ui/code.tsx';
import { DialogButton, Result } from '../ui/dialog.tsx';
import { Loaded, Warnings } from '../ui/states.tsx';
import { useLoader } from '../ui/use-loader.ts';
import { feerateField, listField, quoteOfLink, satField } from './fields.ts';
import { withdrawalQuote } from './quotes.ts';
import { SpendAction } from './spend-action.tsx';

export function Deposit({ client }: { readonly client: NodeClient }) {
  return (
    <DialogButton needs="newaddress" title="Deposit" class="primary">
      <NewAddress client={client} />
    </DialogButton>
  );
}

const isTaproot = (address: string): boolean => /^[a-z]+1p/.test(address);

function NewAddress({ client }: { readonly client: NodeClient }) {
  const chosen = useSignal<'p2wpkh' | 'p2tr'>();
  const type = chosen.value;
  // `useLoader` would change the address after a lost connection, while somebody compares it.
  const loader = useMemo(() => new Loader(() => client.call('newaddress', { type })), [client, type]);
  useEffect(() => () => loader.end(), [loader]);
  return (
    <Result>
      <Loaded from={loader}>
        {({ address, addressWarning, depositNote }) =>
          // A code below the warning would look like the signer's own address.
          addressWarning !== undefined ? (
            <Warnings texts={[addressWarning]} />
          ) : (
            <>
              <p>
                Send bitcoin to this address of the node's on-chain wallet. It ends in <code>{address.slice(-8)}</code>.
              </p>
              <Scannable scheme="bitcoin:" text={address} what="address" />
              <div role="status" class="asked">
                <Arrivals client={client} address={address} otherwise="Waiting for a deposit" />
              </div>
              <DepositNote text={depositNote} />
              <button type="button" onClick={() => (chosen.value = isTaproot(address) ? 'p2wpkh' : 'p2tr')}>
                {isTaproot(address) ? 'Use a native segwit address' : 'Use a Taproot address'}
              </button>
            </>
          )
        }
      </Loaded>
    </Result>
  );
}

/** Says what an address of the wallet has received. */
export function Arrivals(props: {
  readonly client: NodeClient;
  readonly address: string;
  readonly otherwise?: string;
}) {
  const { client, address, otherwise } = props;
  const loader = useLoader(
    address,
    (abort) => client.call('utxos', {}, abort),
    ({ type }) => type === 'block' || type === 'deposit',
  );
  const utxos = loader.data.value?.utxos.filter((utxo) => utxo.address === address) ?? [];
  if (utxos.length === 0) return otherwise === undefined ? null : <Badge tone="busy">{otherwise}</Badge>;
  const totalMsat = (isConfirmed: boolean): bigint =>
    sumOf(
      utxos.flatMap(({ amountSat, confirmations }) => (confirmations > 0 === isConfirmed ? satToMsat(amountSat) : [])),
    );
  return (
    <>
      {totalMsat(true) > 0n && <Badge tone="good">{satText(totalMsat(true))} have arrived on chain</Badge>}
      {totalMsat(false) > 0n && <Badge tone="busy">{satText(totalMsat(false))} are unconfirmed</Badge>}
    </>
  );
}

/** Says that the node shows no unconfirmed deposits, if that is so. */
export const DepositNote = ({ text }: { readonly text: string | undefined }) =>
  text === undefined ? null : <p class="muted">Note: {text}.</p>;

export function Withdraw({ client }: { readonly client: NodeClient }) {
  return (
    <SpendAction
      client={client}
      needs="withdraw"
      title="Withdraw"
      quote={(typed) => {
        const { address = '', all } = typed;
        return quoteOfLink(typed, address, 'chain', (fields) =>
          withdrawalQuote(client, {
            address,
            utxos: listField(fields, 'utxos'),
            feeratePerKw: feerateField(fields),
            ...(all === undefined ? { amountSat: satField(fields, 'amountSat') } : { all: true }),
          }),
        );
      }}
    >
      <Field name="address" label="Bitcoin address" required />
      <AmountOrAll all="Send all but the fee reserve" />
      <UtxosField />
      <Field name="feerate" label="Feerate in sat/vB" inputMode="decimal" hint="If empty: an estimate for 6 blocks." />
    </SpendAction>
  );
}

export const UtxosField = () => (
  <Field name="utxos" label="UTXOs to spend" hint="Outpoints from the wallet's list. If empty: the node chooses." />
);

/** `all` is the label of the checkbox. */
export function AmountOrAll({ all }: { readonly all: string }) {
  const isAll = useSignal(false);
  return (
    <>
      <Check name="all" state={isAll}>
        {all}
      </Check>
      {!isAll.value && <Field name="amountSat" label="Amount in sat" inputMode="numeric" />}
    </>
  );
}
