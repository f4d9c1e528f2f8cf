/** Reads a stretch of time as people write it. */

const SECONDS_PER = { '': 1, s: 1, m: 60, h: 3_600, d: 86_400, w: 604_800 } as const;
const DURATION = /^([0-9]{1,10}) ?([smhdw]?|(?:sec|second|min|minute|hour|day|week)s?)$/i;

/** Reads `90`, `90s`, `15m`, `12h`, `30d`, `2w` or `2 weeks` as seconds. Returns undefined for anything else. */
export function parseSeconds(text: string): number | undefined {
  const [, digits, unit = ''] = DURATION.exec(text.trim()) ?? [];
  return digits === undefined
    ? undefined
    : Number(digits) * SECONDS_PER[unit.slice(0, 1).toLowerCase() as keyof typeof SECONDS_PER];
}
