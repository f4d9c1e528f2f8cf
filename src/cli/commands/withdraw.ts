/** The command that pays addresses from the on-chain wallet. */
import { formatSat } from '../../common/amounts.ts';
import { table } from '../../common/text.ts';
import type { Input } from '../../sdk/client/client.ts';
import type { CommandOf } from '../command.ts';
import { estimateOf, type FeeQuestion } from '../estimate.ts';
import { UsageError } from '../exit.ts';
import { PAYS_ADDRESS } from '../links.ts';
import { looksLikeAddress } from '../lists/address-word.ts';
import { renderWithdrawal } from '../render/wallet.ts';
import { isAll } from '../splice-words.ts';

const questionOf = ({ address, amountSat, all, recipients, feeratePerKw, utxos }: Input<'withdraw'>): FeeQuestion =>
  recipients === undefined
    ? { action: 'withdraw', utxos, address, amountSat, all, feeratePerKw }
    : { recipients, utxos, feeratePerKw };

export const withdraw: CommandOf<'withdraw'> = {
  text: renderWithdrawal,
  link: PAYS_ADDRESS,
  // After a link with an amount comes the next address.
  read: { amountSat: (text, usual) => (isAll(text) || looksLikeAddress(text) ? text : usual(text)) },
  async arrange({ address, amountSat, recipients: more, ...rest }, { options: { file }, example, warn }) {
    const { recipientsOfFile, recipientsOfWords } = await import('../lists/recipient-list.ts');
    const words = [address, amountSat, ...(more as string[])].filter((word) => typeof word === 'string');
    if (typeof file === 'string') {
      if (words.length > 0) throw new UsageError('expected either addresses or --file, and not both', example);
      return { ...rest, recipients: recipientsOfFile(file, warn) };
    }
    const [first = '', second = ''] = words;
    if (words.length === 0 || /^-$|^[^:]*\.(?:csv|tsv|txt)$/i.test(first))
      throw new UsageError('expected an address and an amount, or a list after --file', example);
    if (words.length <= 2 && !looksLikeAddress(second))
      return { ...rest, address, ...(isAll(amountSat) ? { all: true } : { amountSat }) };
    if (words.some(isAll)) throw new UsageError('expected an amount for each of several addresses, got all', example);
    return { ...rest, recipients: recipientsOfWords(words) };
  },
  fee: (input, { dryRun }) => (dryRun === true ? undefined : questionOf(input)),
  options: {
    file: { value: 'file', help: 'Pay the addresses and amounts in this CSV or text file; - is standard input' },
    dryRun: {
      help: 'Show the recipients, the total and the fee, and send nothing',
      async run({ client, input, print, note }) {
        const estimate = await estimateOf(client, questionOf(input));
        const { recipients = [{ address: input.address ?? '', amountSat: estimate.amountSat }] } = input;
        const rows = recipients.map(({ address, amountSat }) => [address, formatSat(amountSat)]);
        note(`${table(['ADDRESS', 'AMOUNT'], rows, '')}\n\n`);
        print('estimatefee', estimate);
        note('Nothing was sent.\n');
      },
    },
  },
};
