/** Reads a stretch of time as people write it. */

const SECONDS_PER = { '': 1, s: 1, m: 60, h: 3_600, d: 86_400, w: 604_800, y: 31_536_000 } as const;
const DURATION = /^([0-9]{1,10}) ?([smhdwy]?|(?:sec|second|min|minute|hour|day|week|year)s?)$/i;

/**
 * Reads `90`, `90s`, `15m`, `12h`, `30d`, `2w` or `2 weeks` as seconds. A year has 365 days. Returns undefined for
 * anything else.
 */
export function parseSeconds(text: string): number | undefined {
  const [, digits, unit = ''] = DURATION.exec(text.trim()) ?? [];
  return digits === undefined
    ? undefined
    : Number(digits) * SECONDS_PER[unit.slice(0, 1).toLowerCase() as keyof typeof SECONDS_PER];
}
