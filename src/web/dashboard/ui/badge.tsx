import type { ComponentChildren } from 'preact';
import { stateTitles } from '../../statechart/titles.ts';

export type Tone = 'good' | 'busy' | 'warn' | 'bad' | 'idle';

/** Shows a state as a word. The colour only helps to find it. */
export function Badge({ tone, children }: { readonly tone: Tone; readonly children: ComponentChildren }) {
  return <span class={`badge badge-${tone}`}>{children}</span>;
}

const channelTones: Readonly<Record<string, Tone>> = {
  opening: 'busy',
  confirming: 'busy',
  normal: 'good',
  shuttingDown: 'warn',
  negotiatingClose: 'warn',
  signingClose: 'warn',
  failed: 'bad',
  fallenBehind: 'bad',
  closing: 'warn',
  closed: 'idle',
  abandoned: 'idle',
};

/** Writes `negotiatingClose` as `negotiating close`. */
export const words = (name: string): string => name.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);

/** Returns the title that the channel's statechart gives to a state of its lifecycle. */
export const channelStateName = (state: string): string => stateTitles.channel?.[state]?.toLowerCase() ?? words(state);

export function ChannelState(props: {
  readonly state: string;
  readonly connection?: string;
  readonly paused?: boolean | undefined;
  readonly waitsForFunding?: boolean | undefined;
}) {
  const { state } = props;
  const connection =
    props.paused === true ? (props.waitsForFunding ? 'funding unconfirmed' : 'quiescent') : props.connection;
  const isOffline = state === 'normal' && connection !== undefined && connection !== 'online';
  return (
    <Badge tone={isOffline ? 'warn' : (channelTones[state] ?? 'idle')}>
      {isOffline ? connection : channelStateName(state)}
    </Badge>
  );
}

const statusTones: Readonly<Record<string, Tone>> = {
  succeeded: 'good',
  settled: 'good',
  paid: 'good',
  active: 'good',
  inFlight: 'busy',
  accepted: 'busy',
  open: 'idle',
  failed: 'bad',
  lost: 'bad',
  expired: 'idle',
  canceled: 'idle',
};

export function Status({ status }: { readonly status: string }) {
  return <Badge tone={statusTones[status] ?? 'idle'}>{words(status)}</Badge>;
}
