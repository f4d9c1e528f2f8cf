import { randomBytes } from 'node:crypto';
import { chmodSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { systemClock } from '../../../common/runtime/clock.ts';
import { backoff } from '../../../common/runtime/tasks.ts';
import { admitWithoutLedger, type Admission } from '../admission/cashier.ts';
import type { BrowserCashier } from '../browser/browser-cashier.ts';
import { folderStore } from '../credit/folder-store.ts';
import { openPaywallFolder } from '../credit/folder.ts';
import { PaywallError } from '../errors.ts';
import type { PaidRequest } from '../http/paid-request.ts';
import { openLedger } from '../open-ledger.ts';
import type { CheckedOptions } from '../options.ts';
import type { Tariff } from '../prices.ts';
import { outOfOrder } from '../visit/served.ts';
import { FollowerSession } from './follower-session.ts';
import { LeaderLink } from './leader-link.ts';
import { shopOf } from './messages.ts';
import { RemoteServed } from './remote-served.ts';
import { socketIn, type SocketAddress } from './socket.ts';

/** A request waits this long for a leader. One that ends may wait 20 seconds for its node before it gives way. */
const LEADER_TIMEOUT_MS = 30_000;
const FIRST_WAIT_MS = 10;
const LONGEST_WAIT_MS = 1_000;

type Role =
  | { readonly type: 'leader'; readonly leader: Leader }
  | { readonly type: 'follower' }
  | { readonly type: 'closed'; readonly ended: Promise<void> };

/**
 * Admits the requests of one process of an app. The process that has the lock of the folder is the leader: it alone
 * keeps the ledger, so no credit is spent twice. The others follow and ask it, and one of them takes over when it ends.
 */
export class SharedCashier {
  readonly #options: CheckedOptions;
  #role: Role;
  /** A follower that has taken over keeps a link too, to itself, for the requests that were under way. */
  #link: LeaderLink | undefined;
  #finding: Promise<LeaderLink | undefined> | undefined;
  /** Why the last attempt to reach the leader failed, and the last such reason that the developer has heard. */
  #obstacle = 'it does not answer';
  #told: string | undefined;

  /** Throws `StorageError` for a folder that cannot be used. */
  constructor(options: CheckedOptions) {
    this.#options = options;
    const leader = tryToLead(options);
    this.#role = leader === undefined ? { type: 'follower' } : { type: 'leader', leader };
    if (leader === undefined) this.#finding = this.#find();
  }

  admit(request: PaidRequest, tariff: Tariff): Admission | Promise<Admission> {
    const role = this.#role;
    const admission = admitWithoutLedger(request, tariff);
    if (admission !== undefined) return admission;
    if (role.type === 'leader') return role.leader.cashier.admit(request, tariff);
    return role.type === 'closed' ? outOfOrder : RemoteServed.admit(request, tariff, () => this.#findLeader());
  }

  /** The constructor has opened the folder, or found that another process keeps it. */
  async ready(): Promise<void> {}

  /** A follower has none: they are the leader's. */
  async runChores(): Promise<void> {
    if (this.#role.type === 'leader') await this.#role.leader.runChores();
  }

  close(): Promise<void> {
    const role = this.#role;
    if (role.type === 'closed') return role.ended;
    this.#link?.close();
    const ended = role.type === 'leader' ? role.leader.close() : Promise.resolve();
    this.#role = { type: 'closed', ended };
    return ended;
  }

  async #findLeader(): Promise<LeaderLink | undefined> {
    if (this.#link?.hasEnded === false) return this.#link;
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<'late'>((resolve) => (timer = setTimeout(resolve, LEADER_TIMEOUT_MS, 'late')));
    const link = await Promise.race([this.#finding, late]).finally(() => clearTimeout(timer));
    return link === 'late' ? this.#tell() : link;
  }

  /** Looks for the leader, also while no request waits: only a leader tells the node what stream channels have paid. */
  async #find(): Promise<LeaderLink | undefined> {
    for (let waitMs = FIRST_WAIT_MS; this.#role.type !== 'closed'; waitMs = backoff(waitMs, LONGEST_WAIT_MS)) {
      try {
        const leader = this.#role.type === 'follower' ? tryToLead(this.#options) : undefined;
        if (leader !== undefined) this.#role = { type: 'leader', leader };
        const link = await this.#connect();
        if (link !== undefined) return link;
      } catch (error) {
        this.#obstacle = `it cannot be reached (${(error as Error).message}). It may have an older version of Runnel`;
      }
      await sleep(waitMs, undefined, { ref: false });
    }
    return undefined;
  }

  async #connect(): Promise<LeaderLink | undefined> {
    const link = new LeaderLink(this.#options.folder);
    const [theirs, ours] = [await link.shop, shopOf(this.#options)];
    if (theirs !== ours) {
      this.#obstacle = `it sells for ${theirs}, and this one for ${ours}. Give each app a \`folder\` for all its processes`;
      this.#tell();
    }
    if (theirs !== ours || this.#role.type === 'closed') return void link.close();
    link.onEnd.add(() => void (this.#finding = this.#find()));
    this.#link = link;
    this.#told = undefined;
    return link;
  }

  #tell(): undefined {
    if (this.#told === this.#obstacle) return;
    this.#told = this.#obstacle;
    const message = `nothing is sold here while another process has locked ${this.#options.folder}: ${this.#obstacle}`;
    this.#options.onProblem(new PaywallError('paywall_in_use', message));
  }
}

/** The process that keeps the folder of a paywall, for itself and for the followers. */
export interface Leader {
  readonly cashier: BrowserCashier;
  runChores(): Promise<void>;
  close(): Promise<void>;
}

/** Makes this process the leader. Returns undefined if another one is. Throws `StorageError`. */
function tryToLead(options: CheckedOptions): Leader | undefined {
  const folder = openPaywallFolder(options.folder, randomBytes, false, options.onProblem);
  if (folder === undefined) return undefined;
  const ledger = openLedger(options, (checker) => folderStore(folder, systemClock, () => checker.nextVerdict));
  const { cashier } = ledger;
  const sessions = new Set<FollowerSession>();
  const server = createServer((socket) => {
    const session = new FollowerSession(socket.unref(), cashier, options);
    sessions.add(session);
    socket.on('close', () => sessions.delete(session));
  }).unref();
  // Where no socket can be made, one process still sells. A second one says that it cannot reach the first.
  server.on('error', () => undefined);
  let address: SocketAddress | undefined;
  try {
    address = socketIn(options.folder);
    // A leader that crashed has left its socket.
    rmSync(address.path, { force: true });
    // Without `exclusive`, the primary of node:cluster would listen in place of this process.
    server.listen({ path: address.path, exclusive: true });
    chmodSync(address.path, 0o600);
  } catch {
    server.close();
  }
  return {
    cashier,
    runChores: () => ledger.runChores(),
    async close() {
      server.close();
      address?.release();
      await Promise.all([...sessions].map((session) => session.handOver(() => ledger.idle())));
      await ledger.close();
    },
  };
}
