import type { LocalVerb } from '../../../cli/local/local-verbs.ts';
import { formatSat } from '../../../common/amounts.ts';
import { localTime } from '../../../common/local-time.ts';
import { json, list, table } from '../../../common/text.ts';
import { signerFolder } from '../../../daemon/signer/files.ts';
import type { SignerReport } from '../report.ts';
import { askSigner } from './ask.ts';
import { maxLossText } from './max-loss-text.ts';

const LOCKED_OUT = {
  closing: 'locked out; the signer closes the channels, and keeps only a reserve for their fees',
  sweeping: 'locked out; the signer moves all funds to your descriptor',
};

const DONE = 'locked out; the signer is done, and all funds have gone to your descriptor';

export async function showStatus({
  namedDataDir,
  json: asJson,
  surroundings,
}: Parameters<LocalVerb['run']>[0]): Promise<void> {
  const report = await askSigner(signerFolder(namedDataDir));
  if (asJson) return surroundings.out(`${json(report)}\n`);
  const { custody, wallet, channels, alarms } = report;
  const isDone = channels.length === 0 && wallet.confirmedSat + wallet.unconfirmedSat === 0n;
  const facts = list({
    'node id': report.nodeId,
    block: report.height,
    wallet: `${formatSat(wallet.confirmedSat)}, and ${formatSat(wallet.unconfirmedSat)} unconfirmed`,
    ...(custody === 'serving' ? limitsOf(report) : { node: isDone ? DONE : LOCKED_OUT[custody] }),
  });
  const rows = channels.map((channel) => [
    channel.shortChannelId ?? channel.channelId.slice(0, 12),
    channel.state === 'failed' ? 'force closing' : channel.state,
    formatSat(channel.capacitySat),
    formatSat(channel.balanceSat),
    String(channel.numHtlcs),
    formatSat(channel.maxLossSat),
  ]);
  const heads = ['CHANNEL', 'STATE', 'CAPACITY', 'BALANCE', 'HTLCS', 'MAX LOSS'];
  const raised = alarms.map(({ code, message }) => `Alarm ${code}: ${message}`).join('\n');
  surroundings.out(
    `${[facts, table(heads, rows, 'The signer has no channel.'), raised].filter(Boolean).join('\n\n')}\n`,
  );
}

function limitsOf({
  policy,
  remaining,
  wallet,
  channels,
  maxLoss,
  approvals,
}: SignerReport): Parameters<typeof list>[0] {
  const approved = approvals.map(
    ({ kind, subject, amountSat, expiresAtMs }) =>
      `the ${kind} ${subject}, up to ${formatSat(amountSat)}, until ${localTime(expiresAtMs)}`,
  );
  return {
    'deposit address': wallet.address,
    'payments left': `${formatSat(remaining.paymentsSat)} of ${formatSat(policy.dailyLimitSat)} a day`,
    'fees left': `${formatSat(remaining.feesSat)} of ${formatSat(policy.dailyFeeLimitSat)} a day`,
    'channels left': `${remaining.channels} of ${policy.dailyChannels} a day`,
    approved: approved.length === 0 ? undefined : approved,
    'a thief costs': maxLossText(maxLoss, channels.filter(({ maxLossSat }) => maxLossSat > 0n).length),
  };
}
