/** Lets one process at a time install or build in a checkout. It uses no package, since none may be installed yet. */
import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const RENEW_MS = 1_000;
const EXPIRY_MS = 60_000;

/**
 * @param {string} folder
 * @param {string} ticket The name of a file, which is the id of the process that wrote it.
 * @returns {boolean}
 */
function isHeld(folder, ticket) {
  try {
    // Another process may have got the id of a killed one, but it does not renew the ticket.
    if (statSync(join(folder, ticket)).mtimeMs < Date.now() - EXPIRY_MS) return false;
    return process.kill(Number(ticket), 0);
  } catch (error) {
    return /** @type {NodeJS.ErrnoException} */ (error).code === 'EPERM';
  }
}

/**
 * Each process writes a ticket before it looks for other tickets, so two processes cannot both miss each other. The
 * ticket of a killed process is ignored. A single lock file would have to be taken over, which two could do at once.
 *
 * @template Result
 * @param {string} folder
 * @param {() => Promise<Result>} work
 * @returns {Promise<Result>}
 */
export async function withLock(folder, work) {
  const own = join(folder, String(process.pid));
  mkdirSync(folder, { recursive: true });
  for (let tries = 1; ; tries++) {
    writeFileSync(own, '');
    const other = readdirSync(folder).find((ticket) => ticket !== String(process.pid) && isHeld(folder, ticket));
    if (other === undefined) break;
    rmSync(own);
    if (tries === 5) process.stderr.write(`Waiting for another build (${join(folder, other)} names its process) …\n`);
    await sleep(100 + 200 * Math.random());
  }
  const renewal = setInterval(() => writeFileSync(own, ''), RENEW_MS);
  try {
    for (const ticket of readdirSync(folder))
      if (!isHeld(folder, ticket)) rmSync(join(folder, ticket), { force: true });
    return await work();
  } finally {
    clearInterval(renewal);
    rmSync(own, { force: true });
  }
}
