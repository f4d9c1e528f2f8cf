/** Handles cooperative closes (BOLT 2, "Channel Close"). */
import { closingRequest } from '../../../machines/channel/closing/transaction.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { ChannelEffect } from '../../../machines/channel/effects.ts';
import { simpleClosing } from '../../../machines/channel/simple-close/closes.ts';
import {
  buildClosing,
  closingSighash,
  closingSignedByRemote,
  completeClosing,
  type BuiltClosing,
} from '../../../machines/commitment/closing-transaction.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import type { RequestOf } from '../../../protocols/signer/messages.ts';
import { minOf, toMsat, toSatFloor, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { coldScriptOf } from '../../lightning/chain/cold-payouts.ts';
import { nameOf } from '../../lightning/chain/onchain-resolver.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { signedAgain } from './commitments.ts';
import { NOTHING, type SignerContext } from './context.ts';
import { Refusal } from './rules.ts';

/**
 * Signs closing transactions that pay our balance to the owner. Whatever they pay us less is charged to the fee limit.
 * The peer can broadcast any of them at any time, so the channel accepts no update afterwards.
 */
export function close(context: SignerContext, request: RequestOf<'close'>): Uint8Array {
  const { driver, rules, ledger, store, wallet } = context;
  const channel = driver.open(request.channelIndex);
  rules.check('close_settled', channel.htlcs.size === 0, () => 'the channel still has HTLCs');
  const { built, effect } = closingsOf(channel, request);
  const isOwners = wallet.cold.owns(request.localScript);
  rules.check(
    'close_destination',
    built.every((each) => paidSat(each) === 0n) || isOwners,
    () => "our output does not pay to an address of the signer's descriptor",
  );
  const record = store.channel(channel.index);
  if (record === undefined) throw new Refusal('channel_unknown', 'the signer has no such channel');
  const { toLocalMsat } = channel.data;
  const beforeMsat = minOf(toLocalMsat, toMsat(record.payoutSat ?? channel.data.fundingSatoshis));
  const payoutSat = built.map(paidSat).reduce(minOf, toSatFloor(beforeMsat));
  const feeMsat = beforeMsat - toMsat(payoutSat);
  ledger.expectRoom('fees', feeMsat, 'the cooperative close');
  shutDown(context, channel);
  ledger.chargeClose(feeMsat);
  store.updateChannel(channel.index, { payoutSat: isOwners ? payoutSat : 0n });
  if (payoutSat !== record.payoutSat) {
    const text = `signed a cooperative close, which costs ${formatSat(toSatFloor(toLocalMsat) - payoutSat)} of our balance`;
    store.log.add('close', text, { channel: nameOf(channel), amountMsat: toMsat(payoutSat) });
  }
  const [first] = built;
  if (request.remoteSignature === undefined || first === undefined) return signedAgain(channel, effect);
  const signature = channel.keys.channel.signMutualClose(closingSighash(first));
  return completeClosing(first, signature, request.remoteSignature).toBuffer();
}

const paidSat = ({ outputs }: BuiltClosing): Sat => outputs.find(({ payee }) => payee === 'local')?.amountSat ?? 0n;

/** Builds the transactions from the signer's own balances, and the effect that would sign the same transactions. */
export function closingsOf(
  { data }: LiveChannel,
  { localScript, remoteScript, feeSatoshis, form, remoteSignature }: RequestOf<'close'>,
): { readonly built: readonly BuiltClosing[]; readonly effect: ChannelEffect } {
  try {
    if (form.type === 'simple') {
      const { closer, locktime, variants } = form;
      const [closerScriptpubkey, closeeScriptpubkey] =
        closer === 'local' ? [localScript, remoteScript] : [remoteScript, localScript];
      const terms = { closer, closerScriptpubkey, closeeScriptpubkey, feeSatoshis, locktime };
      const built = variants.map((variant) => simpleClosing(data, { terms, variant }));
      return { built, effect: { type: 'sendCloseSignatures', terms, variants } };
    }
    const channel = { ...negotiated(data), localShutdownScript: localScript, remoteShutdownScript: remoteScript };
    const closing = closingRequest(channel, feeSatoshis, remoteSignature === undefined ? 'local' : 'remote');
    const built =
      remoteSignature === undefined
        ? buildClosing(closing.parameters, feeSatoshis)
        : closingSignedByRemote(closing.parameters, feeSatoshis, remoteSignature);
    return { built: [built], effect: { type: 'sendClosingSigned', closing, feeRange: form.feeRange } };
  } catch (error) {
    throw error instanceof RunnelError ? new Refusal('channel_state', error.message) : error;
  }
}

/** Takes the statechart past both `shutdown` messages. The closing signatures that it then makes are never sent. */
function shutDown({ driver, wallet }: SignerContext, channel: LiveChannel): void {
  if (channel.data.remoteShutdownScript !== undefined) return;
  const scriptpubkey = coldScriptOf(wallet, channel) ?? NOTHING;
  driver.tell(channel, { type: 'close', scriptpubkey, feeratePerKw: channel.data.feeratePerKw });
  driver.hear(channel, { type: 'shutdown', scriptpubkey });
}
