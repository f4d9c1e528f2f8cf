/** Asks a running signer as its owner, with the key that the signer has written into its data folder. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fromHostPort, type NodeAddress } from '../../../../protocols/gossip/node-address.ts';
import { batch, frameJoiner, framesOf, MAX_REQUESTS, reply } from '../../../../protocols/signer/messages.ts';
import type { Request } from '../../../../protocols/signer/messages.ts';
import { decode, encode } from '../../../../protocols/wire/codec.ts';
import { TcpTowerTransport } from '../../../adapters/tcp/tower-transport.ts';
import { exitStatus, NotDoneError } from '../../../cli/exit.ts';
import type { LocalVerb } from '../../../cli/local/local-verbs.ts';
import { formatSat } from '../../../common/amounts.ts';
import { systemClock } from '../../../common/runtime/clock.ts';
import { counted, json, list, table } from '../../../common/text.ts';
import { OWNER_FILE, readOwnerAccess, signerFolder } from '../../../daemon/signer/files.ts';
import { staticKeyOf } from '../pairing.ts';
import { readReport, type SignerReport } from '../report.ts';

type Call = Parameters<LocalVerb['run']>[0];

/** Sends the requests, and returns the signer's report after them. */
export async function askSigner(folder: string, requests: readonly Request[] = []): Promise<SignerReport> {
  const hint = "on the signer's machine, start it with `runnel signer run`, or name its data folder with --datadir";
  const absent = new NotDoneError(exitStatus.unreachable, 'unreachable', `no signer is ready in ${folder}`, hint);
  if (!existsSync(join(folder, OWNER_FILE))) throw absent;
  const { address, signerId, secretKey } = readOwnerAccess(folder);
  const local = fromHostPort(
    address.replace(/^0\.0\.0\.0:/, '127.0.0.1:').replace(/^\[::\]:/, '[::1]:'),
  ) as NodeAddress;
  const joinFrames = frameJoiner();
  return new Promise((resolve, reject) => {
    const [peer, key] = [{ ...local, publicKey: signerId }, staticKeyOf(secretKey)];
    new TcpTowerTransport(systemClock)
      .dial(peer, key, AbortSignal.timeout(20_000), (connection) => {
        queueMicrotask(() => connection.send(framesOf(encode(batch, [...requests, { type: 'report' }]))));
        return {
          onMessage(frame) {
            const message = joinFrames(frame);
            const answer = message && decode(reply, message).answers?.at(-1);
            if (answer?.type === 'done') resolve(readReport(answer.result));
            if (answer !== undefined) void connection.close();
          },
          onEnd: () => reject(absent),
        };
      })
      .catch(() => reject(absent));
  });
}

export async function showStatus({ namedDataDir, json: asJson, surroundings }: Call): Promise<void> {
  const report = await askSigner(signerFolder(namedDataDir));
  if (asJson) return surroundings.out(`${json(report)}\n`);
  const { policy, remaining, wallet, channels, alarms } = report;
  const facts = list({
    'node id': report.nodeId,
    block: report.height,
    'payments left': `${formatSat(remaining.paymentsSat)} of ${formatSat(policy.dailyLimitSat)} a day`,
    'fees left': `${formatSat(remaining.feesSat)} of ${formatSat(policy.dailyFeeLimitSat)} a day`,
    'channels left': `${remaining.channels} of ${policy.dailyChannels} a day`,
    wallet: `${formatSat(wallet.confirmedSat)}, and ${formatSat(wallet.unconfirmedSat)} unconfirmed`,
    'deposit address': wallet.address,
  });
  const rows = channels.map((channel) => [
    channel.shortChannelId ?? channel.channelId.slice(0, 12),
    channel.state,
    formatSat(channel.capacitySat),
    formatSat(channel.balanceSat),
    String(channel.numHtlcs),
  ]);
  const heads = ['CHANNEL', 'STATE', 'CAPACITY', 'BALANCE', 'HTLCS'];
  const raised = alarms.map(({ code, message }) => `Alarm ${code}: ${message}`).join('\n');
  surroundings.out(
    `${[facts, table(heads, rows, 'The signer has no channel.'), raised].filter(Boolean).join('\n\n')}\n`,
  );
}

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
  const done = `The signer force closes ${counted(chosen.length, 'channel')}. Leave it running until \`runnel signer status\` shows none of them.`;
  surroundings.out(`${asJson ? json({ channelIds: chosen.map(({ channelId }) => channelId) }) : done}\n`);
}
