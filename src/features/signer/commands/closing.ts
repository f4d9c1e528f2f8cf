import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { MAX_REQUESTS } from '../../../../protocols/signer/messages.ts';
import { writeFileDurably } from '../../../adapters/files/files.ts';
import { exitStatus, NotDoneError } from '../../../cli/exit.ts';
import type { LocalVerb } from '../../../cli/local/local-verbs.ts';
import { counted, json } from '../../../common/text.ts';
import { LOCKOUT_FILE, SIGNER_DATABASE_FILE, signerFolder } from '../../../daemon/signer/files.ts';
import { askSigner } from './ask.ts';

type Call = Parameters<LocalVerb['run']>[0];

export async function forceClose({
  args: [given = ''],
  namedDataDir,
  json: asJson,
  surroundings,
}: Call): Promise<void> {
  const [folder, name] = [signerFolder(namedDataDir), given.trim().toLowerCase()];
  const chosen = (await askSigner(folder)).channels.filter(
    ({ channelId, shortChannelId }) =>
      name === 'all' || name === shortChannelId || (name.length >= 6 && channelId.startsWith(name)),
  );
  if (name !== 'all' && chosen.length !== 1) {
    const message = `${counted(chosen.length, 'channel')} of the signer match ${given}`;
    throw new NotDoneError(exitStatus.failed, 'channel_unknown', message, '`runnel signer status` lists them');
  }
  const requests = chosen.map(({ channelIndex }) => ({ type: 'forceClose', channelIndex }) as const);
  while (requests.length > 0) await askSigner(folder, requests.splice(0, MAX_REQUESTS - 1));
  const done = `The signer force closes ${counted(chosen.length, 'channel')}. Leave it running until \`runnel signer status\` shows none of them.\nThe node can still use the signer. If you suspect a thief, run \`runnel signer lockout\`.`;
  surroundings.out(`${asJson ? json({ channelIds: chosen.map(({ channelId }) => channelId) }) : done}\n`);
}

export async function lockOut({ namedDataDir, json: asJson, surroundings, confirm }: Call): Promise<void> {
  const folder = signerFolder(namedDataDir);
  if (!existsSync(join(folder, SIGNER_DATABASE_FILE))) {
    const hint = "run this on the signer's machine, and name its data folder with --datadir";
    throw new NotDoneError(exitStatus.failed, 'signer_unknown', `there is no signer in ${folder}`, hint);
  }
  if (!existsSync(join(folder, LOCKOUT_FILE))) {
    if (!asJson)
      await confirm(['this cannot be undone: the signer force closes all channels, and never serves this node again']);
    writeFileDurably(join(folder, LOCKOUT_FILE), 'The signer serves its node no more: see `runnel signer status`.\n');
  }
  const { channels } = await askSigner(folder, [{ type: 'lockOut' }]).catch((error: unknown) => {
    if (!(error instanceof NotDoneError)) throw error;
    const message = `the signer will lock the node out when it next starts, but could not be told now: ${error.message}`;
    throw new NotDoneError(
      exitStatus.unreachable,
      'unreachable',
      message,
      'start or restart it now, with `runnel signer run`',
    );
  });
  const done =
    `The node is locked out. The signer force closes ${counted(channels.length, 'channel')}, and moves all funds to your descriptor.\n` +
    'Leave it running until `runnel signer status` says that it is done, which takes days.';
  surroundings.out(`${asJson ? json({ channelIds: channels.map(({ channelId }) => channelId) }) : done}\n`);
}
