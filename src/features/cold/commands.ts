/** The commands for openings by PSBT and for cold storage. */
import { userPath } from '../../adapters/files/paths.ts';
import { readFileBytes } from '../../adapters/files/read-file.ts';
import { commands, type Call } from '../../cli/command.ts';
import { exitStatus, NotDoneError } from '../../cli/exit.ts';
import { withChannels } from '../../cli/lists/channel-list.ts';
import { formatSat } from '../../common/amounts.ts';
import { perVbyte } from '../../common/feerates.ts';
import { InputError } from '../../common/input/errors.ts';
import { looksLikePsbt, psbtText } from '../../common/input/psbt-text.ts';
import { list, paragraph, table } from '../../common/text.ts';
import type { Output } from '../all/contract.ts';
import { MAX_PSBT_BYTES } from './limits.ts';

// Reads the PSBT that a command names: a file, standard input, or the text itself.

/** Base64 makes a binary file a third larger, and the request has other fields too. */
const MAX_FILE_BYTES = MAX_PSBT_BYTES / 2;

/** Returns the input of a method with the text of its PSBT. Throws `NotDoneError`. */
async function withPsbt<Input extends { readonly psbt: string }>(input: Input): Promise<Input> {
  const { psbt: word } = input;
  if (looksLikePsbt(word)) return input;
  try {
    if (word === '-') return { ...input, psbt: psbtText(await standardInput(), 'standard input') };
    return { ...input, psbt: psbtText(readFileBytes(userPath(word), MAX_FILE_BYTES), word) };
  } catch (error) {
    if (!(error instanceof InputError) || error.code === 'invalid_psbt') throw error;
    throw new NotDoneError(exitStatus.failed, error.code, error.message);
  }
}

async function standardInput(): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > MAX_FILE_BYTES)
      throw new InputError('file_too_large', `standard input: expected at most ${MAX_FILE_BYTES} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

type Opening = Output<'psbtCancel'>;

function stateOf({ state, reason, confirmations, expiresAtHeight }: Opening): string {
  if (state === 'awaitingOwner') return `waits for your signature until block ${expiresAtHeight}`;
  if (state === 'cancelled') return `cancelled, since ${reason}`;
  return confirmations === 0 ? 'broadcast' : `confirmed, confirmations: ${confirmations}`;
}

function renderOpening(opening: Opening & { readonly warning?: string | undefined }): string {
  const { fundingTxid, feeSat, channels, warning } = opening;
  const outputs = table(
    ['NODE ID', 'AMOUNT', 'FUNDING ADDRESS'],
    channels.map(({ nodeId, amountSat, address }) => [nodeId.slice(0, 12), formatSat(amountSat), address]),
    '',
  );
  return `${list({ funding: fundingTxid, state: stateOf(opening), fee: formatSat(feeSat), warning })}\n\n${outputs}`;
}

const renderOpenings = ({ openings }: Output<'psbtList'>): string =>
  openings.map(renderOpening).join('\n\n') || 'No opening by PSBT is under way; `runnel psbt open` begins one.';

/** This goes to standard error, so that standard output has the PSBT alone. */
function adviseSigning(opening: Opening, { out, surroundings, note }: Call<unknown>): void {
  if (out === undefined && surroundings.terminal === undefined) return;
  const advice =
    'The peers have signed. Sign this PSBT, not your draft, and check that your wallet shows these addresses. Then give ' +
    'it to `runnel psbt send`, or let the wallet broadcast it. Never modify it or fee-bump it by RBF: the funds would be lost.';
  note(`${renderOpening(opening)}\n\n${paragraph(advice)}\n`);
}

function renderCold({ nextAddress, walletSat, channelsSat, movedSat, rule, moves, waitsFor }: Output<'cold'>): string {
  return list({
    hot: `${formatSat(walletSat + channelsSat)}: ${formatSat(walletSat)} in the wallet, ${formatSat(channelsSat)} in open channels`,
    'cold storage':
      nextAddress === undefined ? 'none: name it with `descriptor` under [cold] in runneld.toml' : undefined,
    'next address': nextAddress && `${nextAddress.address} (index ${nextAddress.index})`,
    moved: nextAddress === undefined && movedSat === 0n ? undefined : formatSat(movedSat),
    rule:
      rule === undefined
        ? nextAddress && 'none: only closes, sweeps and penalties go to cold storage'
        : `keep at most ${formatSat(rule.keepHotSat)} hot, and pay at most ${perVbyte(rule.maxFeeratePerKw)}`,
    'in transit': moves.map(
      ({ amountSat, channelId }) =>
        `${formatSat(amountSat)} from ${channelId === undefined ? 'the wallet' : `channel ${channelId.slice(0, 16)}`}`,
    ),
    'waits for': waitsFor,
  });
}

export const cold = commands({
  topic: { word: 'cold', title: 'Cold funds', after: 'splicing' },
  groups: { psbt: 'Open channels with the UTXOs of an external wallet, which signs a PSBT' },
  entries: {
    psbtOpen: {
      text: ({ psbt }) => psbt,
      arrange: withChannels,
      answer: async ({ client, input }) => client.psbtOpen(await withPsbt(input)),
      after: adviseSigning,
    },
    psbtSend: { text: renderOpening, answer: async ({ client, input }) => client.psbtSend(await withPsbt(input)) },
    psbtList: { text: renderOpenings },
    psbtShow: { text: ({ psbt }) => psbt, after: adviseSigning },
    psbtCancel: { text: renderOpening },
    cold: { text: renderCold },
  },
});
