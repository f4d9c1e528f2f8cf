/** Fits the node's advice to a validating signer, which holds the funds and enforces the channels in its place. */
import { RunnelError } from '../../../protocols/errors.ts';
import { adviceOn, alarmAdvice, SIGNER_CHAIN_ADVICE } from '../../common/alarms/alarm-advice.ts';
import type { Alarm, AlarmCode } from '../../common/alarms/alarms.ts';
import { isChainAlarm } from '../../common/alarms/chain-alarms.ts';
import { depositAddress } from '../../common/deposit-address.ts';
import type { ApiNode } from '../core-parts.ts';
import { ApiError, hintOf, kindOf } from '../errors.ts';

export const ADDRESS_WARNING: string = `a compromised node could show a false address: deposit only to ${depositAddress(true)}`;

/** Returns the field `hasSigner`, by which a client words its own advice. */
export const signerMark = ({ remoteSigner }: Pick<ApiNode, 'remoteSigner'>): { hasSigner?: true } =>
  remoteSigner === undefined ? {} : { hasSigner: true };

const withSignersAddress = (advice: string): string => advice.replace(depositAddress(false), depositAddress(true));

const ADVICE_WITH_SIGNER: Readonly<Record<string, string>> = {
  unconfirmed:
    'wait until feerates fall: the transaction is rebroadcast with each block; or, unless it is a withdrawal, raise its fee with `runnel bumpfee <txid>`',
  deadline_missed:
    'keep the signer running and connected to its bitcoind: it keeps rebroadcasting; `runnel pending` shows whether the peer has spent the output',
  peer_cheated:
    'keep the signer running until `runnel pending` shows that all outputs are swept, and open no other channel with this peer',
} satisfies Partial<Record<AlarmCode, string>>;

/** Returns the code that the signer gave to an alarm which the node repeats. The alarm's key begins with that code. */
export const signerCodeOf = ({ code, key }: Alarm): string | undefined =>
  code === 'signer_alarm' ? /^(\S+) /.exec(key)?.[1] : undefined;

/** Returns the advice on an alarm of a node with a signer. */
export function adviceWithSigner(alarm: Alarm): string {
  const signerCode = signerCodeOf(alarm);
  if (signerCode === 'signer_refused') return alarmAdvice.signer_refused;
  if (signerCode !== undefined && isChainAlarm(signerCode)) return SIGNER_CHAIN_ADVICE;
  return withSignersAddress(alarm.advice ?? ADVICE_WITH_SIGNER[alarm.code] ?? adviceOn(alarm));
}

/** Corrects the deposit address in the hints of errors, which come from parts that know nothing of a signer. */
export function withSignerHint(error: unknown): unknown {
  if (!(error instanceof RunnelError)) return error;
  const given = hintOf(error) ?? '';
  const hint = withSignersAddress(given);
  if (hint === given) return error;
  return new ApiError(kindOf(error), error.code, error.message, { details: error.details, hint, cause: error });
}
