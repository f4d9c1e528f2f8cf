/** Turns a text into the modules of a QR code, for the terminal, the dashboard and the checkout alike. */
import { encodeQR } from 'qr';

/** ISO/IEC 18004 asks for a light margin of four modules, without which many readers find no code. */
const QUIET_ZONE = 4;

/** Invoices, offers, LNURLs, invitations and SegWit addresses mean the same in capitals, which take a third less room. */
const CASELESS = /^(?:(?:lightning:)?ln|runnel:join1|(?:bitcoin:)?(?:bc|tb|bcrt)1)[a-z\d]+$/;

/** Returns the rows of the code with its margin; true is dark. Throws if the text is too long for any code. */
export const qrModules = (text: string): boolean[][] =>
  // A screen does not get scratched, and less error correction gives larger modules.
  encodeQR(CASELESS.test(text) ? text.toUpperCase() : text, 'raw', { ecc: 'low', border: QUIET_ZONE });

/** Returns the dark modules as the `d` of an SVG path, in a square of `size` units. Draw it black on white. */
export function qrPath(text: string): { readonly size: number; readonly path: string } {
  const rows = qrModules(text);
  const runs = rows.flatMap((row, y) =>
    [...row.map(Number).join('').matchAll(/1+/g)].map(
      ({ index, 0: { length } }) => `M${index} ${y}h${length}v1h-${length}z`,
    ),
  );
  return { size: rows.length, path: runs.join('') };
}
