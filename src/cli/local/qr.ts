/** `runnel qr` shows a text that the user already has as a QR code. */
import { Argument } from 'commander';
import { json } from '../../common/text.ts';
import { UsageError } from '../exit.ts';
import { qrFileOption } from '../verbs.ts';
import type { LocalVerb } from './local-verbs.ts';

export const qrVerb: LocalVerb = {
  words: 'qr',
  summary: 'Show any text as a QR code, such as a link or your Lightning address',
  example: 'runnel qr lightning:alice@example.com',
  args: [new Argument('<text>', 'Text for the code')],
  options: [qrFileOption()],
  async run({ args: [text], options, ...settings }) {
    if (!text) throw new UsageError('<text>: expected a text, got nothing', qrVerb.example);
    const file = options.qrFile as string | undefined;
    const { showQr } = await import('../qr.ts');
    showQr(text, { isShown: file === undefined, file }, settings);
    if (settings.json) settings.surroundings.out(`${json({ text, file })}\n`);
  },
};
