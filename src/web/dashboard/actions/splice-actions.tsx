/** Resizes a channel, and raises the fee of its pending splice or dual funding. */
import { useSignal } from '@preact/signals';
import { minPerVbyte } from '../../../common/feerates.ts';
import { addressIn } from '../../../common/input/bitcoin-address.ts';
import { satToMsat } from '../../../common/short-amounts.ts';
import { ApiFailure } from '../api/failure.ts';
import type { Input, NodeClient, Output } from '../api/types.ts';
import { satText } from '../lib/text.ts';
import { Check, Field } from '../ui/action.tsx';
import { feerateField, listField, optionalText, quoteOfLink, satField, type Fields } from './fields.ts';
import { feeText, highFee } from './quotes.ts';
import { SpendAction } from './spend-action.tsx';
import { newKey, type Quote } from './spending.ts';
import { AmountOrAll, UtxosField } from './wallet-actions.tsx';

interface Props {
  readonly client: NodeClient;
  readonly channel: Pick<Output<'channel'>, 'channelId' | 'capacitySat'>;
  readonly peerName: string;
}

const sats = (amountSat: string | bigint): string => satText(satToMsat(amountSat.toString()));

const Feerate = () => (
  <Field name="feerate" label="Feerate in sat/vB" inputMode="decimal" hint="If empty: an estimate for 6 blocks." />
);

const termsOf = (channel: string, fields: Fields): Input<'spliceIn'> => ({
  channel,
  ...(listField(fields, 'utxos') && { utxos: listField(fields, 'utxos') }),
  feeratePerKw: feerateField(fields),
  ...(fields.all === undefined ? { amountSat: satField(fields, 'amountSat') } : { all: true }),
});

/** Returns the estimate, and the input that keeps to it. Payments move the most that can leave, so `all` is not passed on. */
async function estimated(
  client: NodeClient,
  action: 'spliceIn' | 'spliceOut',
  terms: Input<'spliceOut'> & Input<'spliceIn'>,
) {
  const { channel, address, amountSat: asked, all, feeratePerKw: named, utxos } = terms;
  const question = { action, channel, address, amountSat: asked, all, feeratePerKw: named, utxos };
  const estimate = await client.call('estimatefee', question);
  const { amountSat, feeSat, feeratePerKw = named } = estimate;
  const totalSat = BigInt(amountSat) + BigInt(feeSat);
  return {
    estimate,
    totalSat,
    input: {
      channel,
      amountSat,
      feeratePerKw,
      maxTotalSat: totalSat.toString(),
      ...(utxos && { utxos }),
      ...newKey(client),
    },
    costs: { Amount: sats(amountSat), 'On-chain fee': feeText(feeSat, feeratePerKw) },
    warnings: [estimate.reserveWarning, highFee(satToMsat(feeSat), satToMsat(amountSat))],
  };
}

export function SpliceIn({ client, channel, peerName }: Props) {
  const quote = async (fields: Fields): Promise<Quote> => {
    const terms = termsOf(channel.channelId, fields);
    const { totalSat, input, costs, warnings } = await estimated(client, 'spliceIn', terms);
    const facts = {
      Peer: peerName,
      'New capacity': sats(BigInt(channel.capacitySat) + BigInt(input.amountSat)),
      ...costs,
      'From the wallet': sats(totalSat),
    };
    return { method: 'spliceIn', input, facts, warnings, confirm: `Splice in for ${sats(totalSat)}` };
  };
  return (
    <SpendAction
      client={client}
      needs="spliceIn"
      title={`Splice into the channel with ${peerName}`}
      button="Splice in …"
      quote={quote}
    >
      <p>The amount moves from the on-chain wallet into the channel. Payments continue while the splice confirms.</p>
      <AmountOrAll all="Add all but the fee reserve" />
      <UtxosField />
      <Feerate />
    </SpendAction>
  );
}

export function SpliceOut({ client, channel, peerName }: Props) {
  const isLeased = useSignal(false);
  const quote = async (fields: Fields): Promise<Quote> => {
    const address = optionalText(fields, 'address');
    const terms = { address, ...termsOf(channel.channelId, fields) };
    const { estimate, totalSat, input, costs, warnings } = await estimated(client, 'spliceOut', terms);
    const { leaseWarning } = estimate;
    isLeased.value = leaseWarning !== undefined;
    if (leaseWarning !== undefined && fields.breakLease === undefined)
      throw new ApiFailure('channel_leased', `${leaseWarning}: wait, or confirm that you break the lease`);
    return {
      method: 'spliceOut',
      input: { address, ...input, ...(leaseWarning !== undefined && { breakLease: true }) },
      facts: {
        Peer: peerName,
        To: address === undefined ? "this node's wallet" : addressIn(address),
        'New capacity': sats(BigInt(channel.capacitySat) - totalSat),
        ...costs,
        'From the local balance': sats(totalSat),
      },
      warnings: [...warnings, leaseWarning],
      confirm: `Splice out ${sats(totalSat)}`,
    };
  };
  return (
    <SpendAction
      client={client}
      needs="spliceOut"
      title={`Splice out of the channel with ${peerName}`}
      button="Splice out …"
      quote={(fields) => quoteOfLink(fields, fields.address ?? '', 'chain', quote)}
    >
      <p>The local balance pays the amount and the fee. Payments continue while the splice confirms.</p>
      <AmountOrAll all="Splice out all but the channel reserve" />
      <Field name="address" label="Bitcoin address" hint="If empty: this node's on-chain wallet." />
      <Feerate />
      {isLeased.value && <Check name="breakLease">Break the lease</Check>}
    </SpendAction>
  );
}

export function ReplaceFunding(props: {
  readonly client: NodeClient;
  readonly what: 'splice' | 'funding';
  readonly of: Pick<NonNullable<Output<'channel'>['splice']>, 'txid' | 'ownFeeSat' | 'leastFeeratePerKw'>;
}) {
  const { client, what } = props;
  const { txid, ownFeeSat, leastFeeratePerKw } = props.of;
  if (leastFeeratePerKw === undefined) return null;
  const least = minPerVbyte(leastFeeratePerKw);
  const quote = async (fields: Fields): Promise<Quote> => {
    const named = feerateField(fields);
    if (named !== undefined && named < leastFeeratePerKw)
      throw new ApiFailure('invalid_input', `expected a feerate of at least ${least}`);
    const estimate = await client.call('estimatefee', { action: 'bumpfee', txid, feeratePerKw: named });
    const { feeSat, amountSat, feeratePerKw = named } = estimate;
    return {
      method: 'bumpfee',
      input: { txid, feeratePerKw },
      facts: { 'Current fee': sats(ownFeeSat), 'New fee': feeText(feeSat, feeratePerKw) },
      warnings: [highFee(satToMsat(feeSat), satToMsat(amountSat))],
      confirm: `Pay a fee of ${sats(feeSat)}`,
    };
  };
  return (
    <SpendAction
      client={client}
      needs="bumpfee"
      title={`Bump the fee of the ${what} transaction`}
      button="Bump fee …"
      quote={quote}
    >
      <p>
        Both peers sign an RBF attempt. The extra fee comes from the change output of the {what} transaction, or else
        from the local balance.
      </p>
      <Field
        name="feerate"
        label="Feerate in sat/vB"
        inputMode="decimal"
        hint={`At least ${least}. If empty: an estimate for 2 blocks.`}
      />
    </SpendAction>
  );
}
