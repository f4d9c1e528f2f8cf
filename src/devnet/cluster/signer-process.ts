/** Gives the first node of a cluster a validating signer, as `--signer` asks. */
import { randomBytes } from 'node:crypto';
import { existsSync, copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RunnelError } from '../../../protocols/errors.ts';
import { generateMnemonic } from '../../bitcoin/keys/mnemonic.ts';
import { formatSat } from '../../common/amounts.ts';
import { PAIRING_FILE } from '../../daemon/data-files.ts';
import { OWNER_FILE } from '../../daemon/signer/files.ts';
import { checkSignerSettings, readSignerSettings, SETTINGS_FILE, settingsText } from '../../daemon/signer/settings.ts';
import { ApiError } from '../../sdk/client/client.ts';
import type { ChainProcess } from './chain-process.ts';
import { nameOf } from './names.ts';
import type { NodeProcess } from './node-process.ts';
import type { ClusterOptions } from './options.ts';
import { freePorts } from './ports.ts';
import type { ManagedProcess, ProcessGroup } from './process.ts';
import type { StateFolder } from './state.ts';
import { waitUntil } from './wait.ts';

export const SIGNED_NODE = nameOf(0);
const NAME = `${SIGNED_NODE}-signer`;
const POLICY = {
  daily_limit_sat: 100_000_000,
  daily_fee_limit_sat: 1_000_000,
  daily_channels: 100,
  max_forwards_sat: 100_000_000,
  max_htlcs: 483,
};
/** Nobody has the keys of this wallet, or of the thief's address. */
const DESCRIPTOR =
  'wpkh(tpubDDpKQB9Q6h3WJ86LyWRE8E2iEq1afhLkQ9WczYcJieVHzdWhnLKNhmWhNDgyUS9wvHnTvhjXez48DNurEurpiYn5jfxbigQNNiPomDqRXTu/0/*)';
const THIEF = 'bcrt1qqurswpc8qurswpc8qurswpc8qurswpc8dxm0gk';
const PATIENCE_MS = 60_000;

/** Throws `RunnelError` if the other options rule a signer out. */
export function assertSignerFits({ given }: ClusterOptions): void {
  const other = ['standby', 'tower', 'from', 'file', 'graph', 'liquidity'].find((name) => given.has(name));
  if (other !== undefined) throw new RunnelError('has_signer', `--signer does not work with --${other}: leave one out`);
}

/** Starts the signer of the first node, which must not run yet, if one is wanted or a kept cluster has one. */
export async function startClusterSigner(
  group: ProcessGroup,
  state: StateFolder,
  chain: ChainProcess,
  isWanted: boolean,
): Promise<SignerProcess | undefined> {
  const [folder, nodeFolder] = [state.dataDir(NAME), state.dataDir(SIGNED_NODE)];
  if (!existsSync(folder) && !isWanted) return undefined;
  if (!existsSync(folder) && existsSync(nodeFolder))
    throw new RunnelError('has_seed', `${SIGNED_NODE} of this cluster holds her own keys: leave --signer out`);
  return SignerProcess.start(group, chain, { name: NAME, folder, nodeFolder, logPath: state.logPath(NAME) });
}

type Place = Readonly<Record<'name' | 'folder' | 'nodeFolder' | 'logPath', string>>;

export class SignerProcess {
  readonly folder: string;
  readonly address: string;
  readonly #start: () => ManagedProcess;
  #process: ManagedProcess | undefined;

  private constructor(group: ProcessGroup, { name, folder, logPath }: Place, port: number | undefined) {
    this.folder = folder;
    this.address = `127.0.0.1:${port}`;
    this.#start = () => group.start({ name, program: 'signer', args: ['--datadir', folder], logPath });
  }

  /** Makes a new signer and pairs the node's folder with it, unless the signer's folder exists. */
  static async start(group: ProcessGroup, chain: ChainProcess, place: Place): Promise<SignerProcess> {
    const signer = new SignerProcess(group, place, (await freePorts(1))[0]);
    const { folder, nodeFolder } = place;
    const ofRun = { listen: signer.address, rpcUrl: chain.url, rpcCookieFile: chain.cookieFile };
    if (existsSync(folder))
      writeFileSync(join(folder, SETTINGS_FILE), settingsText({ ...readSignerSettings(folder), ...ofRun }));
    else {
      const { makeSigner } = await import('../../daemon/signer/make-signer.ts');
      const settings = checkSignerSettings(
        { network: 'regtest', descriptor: DESCRIPTOR, ...POLICY, ...ofRun },
        '.',
        NAME,
      );
      makeSigner({ folder, settings, mnemonic: generateMnemonic((size) => new Uint8Array(randomBytes(size))) });
      mkdirSync(nodeFolder, { recursive: true, mode: 0o700 });
      copyFileSync(join(folder, PAIRING_FILE), join(nodeFolder, PAIRING_FILE));
    }
    await signer.restart();
    return signer;
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  async kill(): Promise<void> {
    await this.#process?.kill();
  }

  async restart(): Promise<void> {
    await this.#process?.stop();
    const ready = join(this.folder, OWNER_FILE);
    rmSync(ready, { force: true });
    const started = (this.#process = this.#start());
    await waitUntil(`${started.name} is up`, PATIENCE_MS, () => {
      started.assertRunning();
      return existsSync(ready) ? undefined : 'it reads the chain';
    });
  }
}

/** Lets the node try to exceed its limit, and kills the signer. Returns what did not go as it should. */
export async function checkSigner(
  signer: SignerProcess,
  { client, name }: NodeProcess,
  say: (text: string) => void,
): Promise<string[]> {
  const problems: string[] = [];
  const expectRefusal = async (what: string, cause: string, attempt: Promise<unknown>): Promise<void> => {
    const outcome: unknown = await attempt.catch((error: unknown) => error);
    if (outcome instanceof ApiError && outcome.message.includes(cause)) say(`${what}: ${outcome.message}`);
    else problems.push(`${what}, and nothing refuses that because of ${cause}`);
  };
  const reaches = (state: RegExp): Promise<void> =>
    waitUntil(`${name}'s link to her signer is ${state.source}`, PATIENCE_MS, async () =>
      state.test((await client.getinfo()).signer?.state ?? '') ? undefined : 'it is not',
    );
  const { remainingSat = 0n } = (await client.getinfo()).signer ?? {};
  const amountSat = remainingSat + 1n;
  await expectRefusal(
    `${name} sends ${formatSat(amountSat)} to a thief`,
    'spending_limit',
    client.withdraw({ address: THIEF, amountSat }),
  );
  const { channels } = await client.channels();
  const pay = () => client.keysend({ nodeId: channels[0]?.nodeId ?? '', amountMsat: 1_000n });
  await signer.kill();
  await reaches(/unreachable|connecting/);
  await expectRefusal(`${NAME} is killed, and ${name} pays`, 'unreachable', pay());
  await signer.restart();
  await reaches(/signing/);
  const { status } = await pay();
  say(`${NAME} is back, and ${name} pays again: ${status}`);
  return status === 'succeeded' ? problems : [...problems, `${name} cannot pay after her signer's restart`];
}
