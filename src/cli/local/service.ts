/** `runnel service` prints or installs the unit with which systemd runs the node or its validating signer. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { Option } from 'commander';
import { buildOnFirstUse } from '../../adapters/process/first-use.ts';
import { shellWord } from '../../adapters/process/shell.ts';
import { json } from '../../common/text.ts';
import { dataDirectory } from '../../daemon/config/data-directory.ts';
import { programPath } from '../../devnet/cluster/programs.ts';
import { exitStatus, NotDoneError, UsageError } from '../exit.ts';
import type { LocalVerb } from './local-verbs.ts';

export interface SystemdService {
  /** The absolute paths of Node.js and of the compiled program: `runneld`, or the signer. */
  readonly node: string;
  readonly daemon: string;
  readonly dataDir: string;
  /** The account that the system's manager runs the program as. Undefined for a user's own manager. */
  readonly user: string | undefined;
  readonly isSigner?: boolean;
}

const unitName = ({ isSigner }: SystemdService): string => (isSigner ? 'runnel-signer' : 'runnel');
const commandOf = ({ isSigner }: SystemdService): string => (isSigner ? 'service --signer' : 'service');

/** Returns the text of the unit. Its settings are those of systemd.exec(5) and systemd.service(5). */
export function systemdUnit(service: SystemdService): string {
  const { dataDir, user, isSigner } = service;
  return `# Made by \`runnel ${commandOf(service)}\`. Keep your changes apart from it: systemctl ${user === undefined ? '--user ' : ''}edit ${unitName(service)}

[Unit]
Description=${isSigner ? "Runnel's validating signer" : 'Runnel, a Lightning node'}
${user === undefined ? '' : systemOnlyOrder(service)}
[Service]
${isSigner ? signerSettings(service) : nodeSettings(service)}
NoNewPrivileges=true
LockPersonality=true
RestrictNamespaces=true
RestrictRealtime=true
RestrictSUIDSGID=true
# AF_UNIX is for ${isSigner ? 'the lookup of host names' : 'systemd-notify'}, and AF_NETLINK lists the machine's own addresses.
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
${user === undefined ? '' : systemOnlyLimits(dataDir)}
[Install]
WantedBy=${user === undefined ? 'default.target' : 'multi-user.target'}
`;
}

const nodeSettings = ({ node, daemon, dataDir, user }: SystemdService): string => `Type=notify
# The daemon's messages are sent by the program systemd-notify.
NotifyAccess=all
ExecStart=${path(node)} ${argument(daemon)} --datadir ${argument(dataDir)}
ExecReload=/bin/kill -HUP $MAINPID
${user === undefined ? '' : `User=${user}\n`}UMask=0077
SyslogIdentifier=runneld
Restart=on-failure
RestartSec=30
# Flags or configuration are wrong. A restart would not help.
RestartPreventExitStatus=2
# An upgrade may have to change a large database first.
TimeoutStartSec=10min
# The node stops in order within 20 s, or ends as in a crash, which harms no data.
TimeoutStopSec=30
# Only the daemon is asked to stop. A systemd-notify that it has just started goes on.
KillMode=mixed
`;

const signerSettings = ({ node, daemon, dataDir, user }: SystemdService): string => `Type=exec
ExecStart=${path(node)} ${argument(daemon)} --datadir ${argument(dataDir)}
${user === undefined ? '' : `User=${user}\n`}UMask=0077
SyslogIdentifier=runnel-signer
# Nobody enforces the channels while the signer is down, and its node cannot pay.
Restart=on-failure
RestartSec=5
# signer.toml or the passphrase is wrong. A restart would not help.
RestartPreventExitStatus=2
# The signer stores each step before it answers, so even a kill harms no data.
TimeoutStopSec=30
# A core dump would contain the seed.
LimitCORE=0
`;

/** A user's own manager does not have these units, and cannot mount a disk. */
const systemOnlyOrder = ({ dataDir, isSigner }: SystemdService): string => `Wants=network-online.target
After=network-online.target bitcoind.service
# Without its disk, the data folder would be empty, and ${isSigner ? 'the signer would stay down' : 'the node would make a new seed'}.
RequiresMountsFor=${path(dataDir)}
`;

/** A user's own manager lacks the rights for these. */
const systemOnlyLimits = (dataDir: string): string => `CapabilityBoundingSet=
PrivateDevices=true
PrivateTmp=true
ProtectClock=true
ProtectControlGroups=true
ProtectHostname=true
ProtectKernelLogs=true
ProtectKernelModules=true
ProtectKernelTunables=true
# This also makes home folders read-only. They are not hidden, since bitcoind's cookie may be in one.
ProtectSystem=strict
ReadWritePaths=${path(dataDir)}
`;

/** Quotes a path as systemd.syntax(7) wants it. A percent sign would begin a specifier. */
function path(text: string): string {
  const escaped = text.replaceAll('%', '%%');
  return /^[\w/.@%+=:,-]+$/.test(text) ? escaped : `"${escaped.replace(/[\\"]/g, '\\$&')}"`;
}

/** Quotes an argument. A dollar sign would begin a variable there. */
const argument = (text: string): string => path(text).replaceAll('$', '$$$$');

/** The account and the data folder of a node that has neither yet. */
const OWN_USER = 'runnel';
const OWN_FOLDER = '/var/lib/runnel';

export const serviceVerb: LocalVerb = {
  words: 'service',
  summary: 'Print the systemd unit that runs the node or its signer, or install it',
  description:
    'The service runs the node of the data folder (--datadir), as the owner of that folder. If there is no such folder ' +
    `yet, it uses ${OWN_FOLDER} and a user of its own, ${OWN_USER}. With --install the command says which file it wrote, ` +
    'and what to run next. It starts nothing itself.\n\n' +
    'With --signer the unit is runnel-signer. It runs the validating signer that `runnel signer init` has made in ' +
    '~/.runnel-signer, or in --datadir. An encrypted seed then needs passphrase_file in signer.toml.',
  example: 'sudo runnel service --install',
  args: [],
  options: [
    new Option('--install', 'Write the unit to /etc/systemd/system, or with --user to ~/.config/systemd/user'),
    new Option('--user', "Make a unit for your own user's systemd, which needs no root"),
    new Option('--force', 'Replace a unit that differs, such as one that you edited'),
    new Option('--signer', 'Make the unit of a validating signer, and not of a node'),
  ],
  async run({ options, json: asJson, dataDir: named, namedDataDir, surroundings }) {
    if (process.platform !== 'linux') {
      const hint = "start `runneld` with this system's own service manager";
      throw new NotDoneError(exitStatus.failed, 'unit_not_written', 'systemd runs only on Linux', hint);
    }
    const [isUsers, isSigner] = [options.user === true, options.signer === true];
    const isNew = !isUsers && !existsSync(named) && named === dataDirectory(undefined, {});
    const { signerFolder } = await import('../../daemon/signer/files.ts');
    const dataDir = isSigner ? signerFolder(namedDataDir) : isNew ? OWN_FOLDER : named;
    await checkFolder(dataDir, isSigner);
    const daemon = programPath(isSigner ? 'signer' : 'runneld');
    // The service may not write to a checkout, so it could not build these itself.
    if (!isSigner) await buildOnFirstUse('charts');
    const user = isUsers ? undefined : ownerOf(dataDir);
    const service: SystemdService = { node: process.execPath, daemon, dataDir, user, isSigner };
    const unit = systemdUnit(service);
    if (options.install !== true) {
      surroundings.out(asJson ? `${json({ unit })}\n` : unit);
      return;
    }
    const units = isUsers ? join(homedir(), '.config/systemd/user') : '/etc/systemd/system';
    const file = join(units, `${unitName(service)}.service`);
    const next = [...(await (isSigner ? signerSteps : nodeSteps)(service)), ...systemdSteps(service)];
    install(file, unit, service, options.force === true);
    const who = service.user === undefined ? '' : ` as the user ${service.user}`;
    surroundings.out(
      asJson
        ? `${json({ file, next })}\n`
        : `Wrote ${file}: it runs the ${isSigner ? 'signer' : 'node'} in ${dataDir}${who}.\n\nNext:\n${next.map((step) => `  ${step}\n`).join('')}`,
    );
  },
};

/** Throws unless the folder fits the program. A node in a signer's folder would have the seed that must be kept from it. */
async function checkFolder(dataDir: string, isSigner: boolean): Promise<void> {
  const { SETTINGS_FILE } = await import('../../daemon/signer/settings.ts');
  if (existsSync(join(dataDir, SETTINGS_FILE)) === isSigner) return;
  if (!isSigner) throw new UsageError(`${dataDir} is a signer's folder: add --signer`, 'runnel service --signer');
  const hint =
    'make one with `runnel signer init`, or name its folder with --datadir; under sudo, ~ is the home of root';
  throw new NotDoneError(exitStatus.failed, 'unit_not_written', `there is no signer in ${dataDir}`, hint);
}

function ownerOf(dataDir: string): string {
  if (!existsSync(dataDir)) return OWN_USER;
  const { uid } = statSync(dataDir);
  return execFileSync('id', ['-nu', String(uid)], { encoding: 'utf8' }).trim();
}

/** Throws `NotDoneError` if the file exists with another text, or cannot be written. */
function install(file: string, unit: string, service: SystemdService, isForced: boolean): void {
  const command = commandOf(service);
  if (!isForced && existsSync(file) && readFileSync(file, 'utf8') !== unit) {
    const hint = `--force replaces it; \`runnel ${command}\` prints the new unit, to compare`;
    throw new NotDoneError(exitStatus.failed, 'unit_exists', `${file} exists and differs: it was left as it is`, hint);
  }
  try {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, unit, { mode: 0o644 });
  } catch (error) {
    const words = [
      process.execPath,
      programPath('runnel'),
      '--datadir',
      service.dataDir,
      ...command.split(' '),
      '--install',
    ];
    const hint = `run it as root: sudo ${words.map((word) => shellWord(word)).join(' ')} (or add --user)`;
    throw new NotDoneError(exitStatus.failed, 'unit_not_written', `${file}: ${(error as Error).message}`, hint);
  }
}

/** Returns the commands that are still needed before systemd can run the node. */
async function nodeSteps({ dataDir, user }: SystemdService): Promise<string[]> {
  const { lockHolder } = await import('../../adapters/files/lock.ts');
  const folder = shellWord(dataDir);
  const steps: string[] = [];
  if (user !== undefined && spawnSync('id', [user]).status !== 0) {
    steps.push(`sudo useradd --system --user-group --home-dir ${folder} --shell /usr/sbin/nologin ${user}`);
  }
  if (!existsSync(dataDir)) {
    steps.push(
      user === undefined ? `mkdir -m 700 ${folder}` : `sudo install -d -m 700 -o ${user} -g ${user} ${folder}`,
    );
  }
  if (lockHolder(dataDir) !== undefined) steps.push(`runnel --datadir ${folder} stop`);
  if (!existsSync(join(dataDir, 'runneld.toml'))) {
    const settings = '[chain]\\nrpc_cookie_file = "/path/to/.cookie"\\n';
    const write = `tee ${shellWord(join(dataDir, 'runneld.toml'))}`;
    steps.push(`printf '${settings}' | ${user === undefined ? write : `sudo -u ${user} ${write}`}    # your settings`);
  }
  return steps;
}

/** Returns the commands that are still needed before systemd can run the signer. */
async function signerSteps({ dataDir }: SystemdService): Promise<string[]> {
  const [{ lockHolder }, { seedFileState }, { readSignerSettings, SETTINGS_FILE }] = await Promise.all([
    import('../../adapters/files/lock.ts'),
    import('../../adapters/files/seed-file.ts'),
    import('../../daemon/signer/settings.ts'),
  ]);
  const steps: string[] = [];
  // A service has no terminal at which the signer could ask.
  if (readSignerSettings(dataDir).passphraseFile === undefined && seedFileState(dataDir) === 'encrypted') {
    const settings = shellWord(join(dataDir, SETTINGS_FILE));
    steps.push(`echo 'passphrase_file = "/path/to/passphrase"' >> ${settings}    # the seed is encrypted`);
  }
  const holder = lockHolder(dataDir);
  if (holder !== undefined) steps.push(`kill ${holder.pid ?? '<process id>'}    # stops the signer that runs now`);
  return steps;
}

function systemdSteps(service: SystemdService): string[] {
  const [{ user }, name] = [service, unitName(service)];
  const systemctl = user === undefined ? 'systemctl --user' : 'sudo systemctl';
  const steps = [`${systemctl} daemon-reload`, `${systemctl} enable --now ${name}`];
  if (user === undefined) steps.push('loginctl enable-linger    # runs it also while you are not logged in');
  steps.push(`journalctl ${user === undefined ? '--user ' : ''}-u ${name} -f    # its log`);
  return steps;
}
