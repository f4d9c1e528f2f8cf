/** Sets a channel's fees and limits for forwarding. */
import { useSignal } from '@preact/signals';
import { readAmountMsat } from '../../../common/input/amounts.ts';
import { readPpm } from '../../../common/input/whole-numbers.ts';
import { ApiFailure } from '../api/failure.ts';
import type { NodeClient } from '../api/types.ts';
import { Check, Field, Form } from '../ui/action.tsx';
import { DialogButton } from '../ui/dialog.tsx';
import type { Detail } from '../views/channel/shown.ts';

interface Props {
  readonly client: NodeClient;
  readonly channel: Detail;
  readonly peerName: string;
}

export const SetPolicy = (props: Props) => (
  <DialogButton needs="setpolicy" title={`Forwarding over the channel with ${props.peerName}`} button="Forwarding …">
    <PolicyForm {...props} />
  </DialogButton>
);

const msatOfText = (text: string): bigint => readAmountMsat(text, { unit: 'msat', isWholeSat: false });
const unsigned = (text: string): string => text.replace(/^-/, '');

function ppmOfText(text: string): number {
  const ppm = readPpm(text);
  if (ppm !== undefined) return ppm;
  throw new ApiFailure('invalid_input', `expected whole millionths such as 500, got "${text}"`);
}

/** Sends only the changed fields, so that a fee that follows the balance goes on doing so. */
function PolicyForm({ client, channel }: Props) {
  const { local } = channel.policies;
  const isOn = useSignal(local.forwarding !== 'off');
  const shown = useSignal({
    base: local.feeBaseMsat,
    ppm: String(local.feeProportionalMillionths),
    discountBase: unsigned(local.inboundFeeBaseMsat ?? '0'),
    discountPpm: unsigned(String(local.inboundFeeProportionalMillionths ?? 0)),
    min: local.htlcMinimumMsat,
    max: local.htlcMaximumMsat,
  }).value;
  const act = async (fields: Readonly<Record<string, string>>): Promise<string> => {
    const changed = <Value,>(name: keyof typeof shown, read: (text: string) => Value): Value | undefined => {
      const text = fields[name]?.trim() ?? '';
      return text === shown[name] ? undefined : read(text);
    };
    const amount = (text: string): string => String(msatOfText(text));
    const { channels } = await client.call('setpolicy', {
      channel: channel.channelId,
      feeBaseMsat: changed('base', amount),
      feeProportionalMillionths: changed('ppm', ppmOfText),
      inboundFeeBaseMsat: changed('discountBase', (text) => String(-msatOfText(unsigned(text)))),
      inboundFeeProportionalMillionths: changed('discountPpm', (text) => 0 - ppmOfText(unsigned(text))),
      htlcMinimumMsat: changed('min', amount),
      htlcMaximumMsat: changed('max', amount),
      forwarding: isOn.value ? 'on' : 'off',
    });
    return channels[0]?.policy.nextUpdateAt === undefined
      ? 'The policy is set'
      : 'The policy is set. Its update is delayed, since other nodes drop frequent updates.';
  };
  const field = (name: keyof typeof shown, label: string, hint?: string) => (
    <Field name={name} label={label} value={shown[name]} inputMode="numeric" required {...(hint && { hint })} />
  );
  return (
    <Form submit="Set the policy" act={act}>
      <Check name="forwarding" state={isOn}>
        Forward payments over this channel
      </Check>
      {field('base', 'Base fee in msat')}
      {field('ppm', 'Proportional fee in ppm', local.followsBalance && 'A new value stops following the balance.')}
      {field('min', 'Minimum HTLC in msat')}
      {field('max', 'Maximum HTLC in msat')}
      {field('discountBase', 'Inbound discount in msat', 'For forwards that arrive over this channel.')}
      {field('discountPpm', 'Inbound discount in ppm')}
    </Form>
  );
}
