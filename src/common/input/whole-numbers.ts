export const readWhole = (text: string): number | undefined => (/^[0-9]{1,15}$/.test(text) ? Number(text) : undefined);

/** Reads a whole number whose digits may be grouped as Runnel prints them, with or without its unit. */
export const readParts = (text: string, unit: string): number | undefined =>
  readWhole(
    text
      .trim()
      .replace(new RegExp(`\\s?${unit}$`, 'i'), '')
      .replaceAll(/(?<=[0-9])[\s_](?=[0-9]{3}\b)/g, ''),
  );

/** Reads `500`, `500 ppm` or `0.05%` as millionths. */
export function readPpm(text: string): number | undefined {
  const [, whole, decimals = ''] = /^([0-9]{1,3})(?:\.([0-9]{1,4}))?\s?%$/.exec(text.trim()) ?? [];
  return whole === undefined ? readParts(text, 'ppm') : Number(whole + decimals.padEnd(4, '0'));
}
