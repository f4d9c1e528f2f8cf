/** Logs in to Tor's control port (control-spec, "PROTOCOLINFO", "AUTHCHALLENGE" and "AUTHENTICATE"). */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { harmless } from '../../../protocols/harmless-text.ts';
import type { ControlConnection } from './control-connection.ts';

const COOKIE_BYTES = 32;
const SERVER_KEY = 'Tor safe cookie authentication server-to-controller hash';
const CONTROLLER_KEY = 'Tor safe cookie authentication controller-to-server hash';

export interface ControlLogin {
  readonly password?: string | undefined;
  /** Default: the file that Tor names. */
  readonly cookieFile?: string | undefined;
}

/** Rejects with a reason that says what to set. */
export async function logIn(control: ControlConnection, login: ControlLogin, signal: AbortSignal): Promise<void> {
  const auth = (await control.ask('PROTOCOLINFO 1', signal)).find((line) => line.startsWith('AUTH ')) ?? '';
  const methods = /METHODS=(\S+)/.exec(auth)?.[1]?.split(',') ?? [];
  const named = /COOKIEFILE="((?:[^"\\]|\\.)*)"/.exec(auth)?.[1];
  const { password, cookieFile = named === undefined ? undefined : unescaped(named) } = login;
  let proof: Buffer;
  if (password !== undefined) {
    if (!methods.includes('HASHEDPASSWORD'))
      throw new Error('Tor has no HashedControlPassword: leave out tor.password');
    proof = Buffer.from(password);
  } else if (methods.includes('SAFECOOKIE') && cookieFile !== undefined) {
    proof = await safeCookieProof(control, readCookie(cookieFile), signal);
  } else if (methods.includes('COOKIE')) {
    // This method sends the file itself, so whoever has the port could otherwise read any file of 32 bytes.
    if (login.cookieFile === undefined) throw new Error('it wants a cookie without SAFECOOKIE: set tor.cookie_file');
    proof = readCookie(login.cookieFile);
  } else if (methods.includes('NULL')) {
    if (login.cookieFile !== undefined) throw new Error('Tor has no CookieAuthentication: leave out tor.cookie_file');
    proof = Buffer.alloc(0);
  } else {
    throw new Error('it wants a password: set tor.password, or CookieAuthentication 1 in the torrc');
  }
  await control.ask(`AUTHENTICATE ${proof.toString('hex')}`.trim(), signal);
}

/** Tor proves first that it knows the cookie. So a program that has taken its port gets neither a proof nor a key. */
async function safeCookieProof(control: ControlConnection, cookie: Buffer, signal: AbortSignal): Promise<Buffer> {
  const nonce = randomBytes(32);
  const [reply = ''] = await control.ask(`AUTHCHALLENGE SAFECOOKIE ${nonce.toString('hex')}`, signal);
  const field = (name: string): Buffer =>
    Buffer.from(new RegExp(`${name}=([0-9a-f]{64})`, 'i').exec(reply)?.[1] ?? '', 'hex');
  const hash = (key: string): Buffer =>
    createHmac('sha256', key).update(cookie).update(nonce).update(field('SERVERNONCE')).digest();
  const theirs = field('SERVERHASH');
  if (theirs.length === 0 || !timingSafeEqual(theirs, hash(SERVER_KEY)))
    throw new Error('it does not know the cookie: the file is that of another Tor, or the port is not that of Tor');
  return hash(CONTROLLER_KEY);
}

/** Tor writes a new cookie at each start, so the file is read for each login. */
function readCookie(path: string): Buffer {
  const shown = harmless(path.slice(0, 300));
  let cookie: Buffer | undefined;
  try {
    // A pipe would stop the node until somebody writes to it.
    const stats = statSync(path);
    if (stats.isFile() && stats.size === COOKIE_BYTES) cookie = readFileSync(path);
  } catch (cause) {
    const advice = "add this user to Tor's group (debian-tor on Debian), or set tor.cookie_file or tor.password";
    throw new Error(`its cookie ${shown} cannot be read (${(cause as NodeJS.ErrnoException).code}): ${advice}`, {
      cause,
    });
  }
  if (cookie === undefined) throw new Error(`${shown} is no cookie of Tor, which is a file of ${COOKIE_BYTES} bytes`);
  return cookie;
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' };

/** Tor escapes a path as C does, and writes each byte beyond ASCII in octal. */
function unescaped(text: string): string {
  const bytes = text.replaceAll(/\\(?:([0-7]{1,3})|(.))/g, (_, octal: string | undefined, other: string) =>
    octal === undefined ? (ESCAPES[other] ?? other) : String.fromCodePoint(Number.parseInt(octal, 8)),
  );
  return Buffer.from(bytes, 'latin1').toString();
}
