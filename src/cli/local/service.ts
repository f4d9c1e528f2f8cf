/** `runnel service` prints or installs the unit with which systemd runs the node. */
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
import { exitStatus, NotDoneError } from '../exit.ts';
import type { LocalVerb } from './local-verbs.ts';

// Writes the unit with which systemd runs a node.

export interface SystemdService {
  /** The absolute paths of Node.js and of the compiled `runneld`. */
  readonly node: string;
  readonly daemon: string;
  readonly dataDir: string;
  /** The account that the system's manager runs the node as. Undefined for a user's own manager. */
  readonly user: string | undefined;
}

/** Returns the text of the unit. Its settings are those of systemd.exec(5) and systemd.service(5). */
export function systemdUnit({ node, daemon, dataDir, user }: SystemdService): string {
  return `# Made by \`runnel service\`. Keep your changes apart from it: systemctl ${user === undefined ? '--user ' : ''}edit runnel

[Unit]
Description=Runnel, a Lightning node
${user === undefined ? '' : systemOnlyOrder(dataDir)}
[Service]
Type=notify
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

NoNewPrivileges=true
LockPersonality=true
RestrictNamespaces=true
RestrictRealtime=true
RestrictSUIDSGID=true
# AF_UNIX is for systemd-notify, and AF_NETLINK lists the machine's own addresses.
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
${user === undefined ? '' : systemOnlyLimits(dataDir)}
[Install]
WantedBy=${user === undefined ? 'default.target' : 'multi-user.target'}
`;
}

/** A user's own manager does not have these units, and cannot mount a disk. */
const systemOnlyOrder = (dataDir: string): string => `Wants=network-online.target
After=network-online.target bitcoind.service
# Without its disk, the data folder would be empty, and the node would make a new seed.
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
  summary: 'Print the systemd unit that runs the node, or install it',
  description:
    'The service runs the node of the data folder (--datadir), as the owner of that folder. If there is no such folder ' +
    `yet, it uses ${OWN_FOLDER} and a user of its own, ${OWN_USER}. With --install the command says which file it wrote, ` +
    'and what to run next. It starts nothing itself.',
  example: 'sudo runnel service --install',
  args: [],
  options: [
    new Option('--install', 'Write the unit to /etc/systemd/system, or with --user to ~/.config/systemd/user'),
    new Option('--user', "Make a unit for your own user's systemd, which needs no root"),
    new Option('--force', 'Replace a unit that differs, such as one that you edited'),
  ],
  async run({ options, json: asJson, dataDir: named, surroundings }) {
    if (process.platform !== 'linux') {
      const hint = "start `runneld` with this system's own service manager";
      throw new NotDoneError(exitStatus.failed, 'unit_not_written', 'systemd runs only on Linux', hint);
    }
    const isUsers = options.user === true;
    const isNew = !isUsers && !existsSync(named) && named === dataDirectory(undefined, {});
    const dataDir = isNew ? OWN_FOLDER : named;
    const daemon = programPath('runneld');
    // The service may not write to a checkout, so it could not build these itself.
    await buildOnFirstUse('charts');
    const service = { node: process.execPath, daemon, dataDir, user: isUsers ? undefined : ownerOf(dataDir) };
    const unit = systemdUnit(service);
    if (options.install !== true) {
      surroundings.out(asJson ? `${json({ unit })}\n` : unit);
      return;
    }
    const file = join(isUsers ? join(homedir(), '.config/systemd/user') : '/etc/systemd/system', 'runnel.service');
    install(file, unit, { isForced: options.force === true, dataDir });
    const next = await nextSteps(service);
    const who = service.user === undefined ? '' : ` as the user ${service.user}`;
    surroundings.out(
      asJson
        ? `${json({ file, next })}\n`
        : `Wrote ${file}: it runs the node in ${dataDir}${who}.\n\nNext:\n${next.map((step) => `  ${step}\n`).join('')}`,
    );
  },
};

function ownerOf(dataDir: string): string {
  if (!existsSync(dataDir)) return OWN_USER;
  const { uid } = statSync(dataDir);
  return execFileSync('id', ['-nu', String(uid)], { encoding: 'utf8' }).trim();
}

/** Throws `NotDoneError` if the file exists with another text, or cannot be written. */
function install(file: string, unit: string, how: { readonly isForced: boolean; readonly dataDir: string }): void {
  if (!how.isForced && existsSync(file) && readFileSync(file, 'utf8') !== unit) {
    const hint = '--force replaces it; `runnel service` prints the new unit, to compare';
    throw new NotDoneError(exitStatus.failed, 'unit_exists', `${file} exists and differs: it was left as it is`, hint);
  }
  try {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, unit, { mode: 0o644 });
  } catch (error) {
    const words = [process.execPath, programPath('runnel'), '--datadir', how.dataDir, 'service', '--install'];
    const hint = `run it as root: sudo ${words.map((word) => shellWord(word)).join(' ')} (or add --user)`;
    throw new NotDoneError(exitStatus.failed, 'unit_not_written', `${file}: ${(error as Error).message}`, hint);
  }
}

/** Returns the commands that are still needed until systemd runs the node. */
async function nextSteps({ dataDir, user }: SystemdService): Promise<string[]> {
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
  const systemctl = user === undefined ? 'systemctl --user' : 'sudo systemctl';
  steps.push(`${systemctl} daemon-reload`, `${systemctl} enable --now runnel`);
  if (user === undefined) steps.push('loginctl enable-linger    # runs it also while you are not logged in');
  steps.push(`journalctl ${user === undefined ? '--user ' : ''}-u runnel -f    # its log`);
  return steps;
}
