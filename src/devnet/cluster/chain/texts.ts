/** Says in words how a chain is set. Command line, dashboard and a mesh's story share this, so it loads no schemas. */
import { perVbyte } from '../../../common/feerates.ts';

export interface AutoMine {
  readonly everySeconds: number;
  readonly whenWaiting: boolean;
}

/** The feerates of a spike, in sat/kw. */
export interface Spike {
  readonly miners?: number | undefined;
  readonly minimum?: number | undefined;
  readonly estimate?: number | undefined;
}

export function autoMineText({ everySeconds, whenWaiting }: AutoMine): string {
  const when = [everySeconds > 0 && `every ${everySeconds} s`, whenWaiting && 'whenever a transaction waits'];
  return `blocks are mined ${when.filter(Boolean).join(', and ') || 'only on command'}`;
}

export function feesText({ miners, minimum, estimate }: Spike): string {
  const parts = [
    miners !== undefined && `miners accept ${perVbyte(miners)} or more`,
    minimum !== undefined && `the mempool accepts ${perVbyte(minimum)} or more`,
    estimate !== undefined && `the estimate is ${perVbyte(estimate)}`,
  ];
  return parts.filter(Boolean).join(', ') || 'there is no fee spike';
}

/** Returns a time such as `14 d 3 h`. */
export function durationText(seconds: number): string {
  const parts = [
    [Math.floor(seconds / 86_400), 'd'],
    [Math.floor(seconds / 3_600) % 24, 'h'],
    [Math.floor(seconds / 60) % 60, 'min'],
    [seconds % 60, 's'],
  ] as const;
  return parts.flatMap(([count, unit]) => (count === 0 ? [] : `${count} ${unit}`)).join(' ') || '0 s';
}
