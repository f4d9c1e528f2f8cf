/**
 * Sets a process's clock ahead by the seconds in a file: at its start, and again at each SIGUSR2. Its timers do not
 * notice, as after a sleep. A rehearsal loads this first (`node --import clock.js?file=…`).
 */
import { readFileSync } from 'node:fs';

const file = new URL(import.meta.url).searchParams.get('file') ?? '';
const read = (): number => 1_000 * Number(readFileSync(file, 'utf8'));
const realNow = Date.now;
let aheadMs = read();

process.on('SIGUSR2', () => (aheadMs = read()));
Date.now = () => realNow() + aheadMs;
