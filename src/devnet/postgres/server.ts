/** Runs a real PostgreSQL on loopback, in a temporary folder that ends with this process. */
import { spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, chownSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { RunnelError } from '../../../protocols/errors.ts';
import { foregroundClock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { freePorts } from '../cluster/ports.ts';
import { findPostgres, NoPostgresError, runProgram, SERVER_USER, type PostgresProgram } from './programs.ts';

const USER = 'runnel';
/** This script waits until its standard input closes, which also happens when this process is killed. */
const CLEAN_UP = 'cat; "$0" stop -D "$1/data" -m immediate; rm -rf "$1"';

export class PostgresServer {
  readonly port: number;
  readonly password: string;
  readonly folder = mkdtempSync(join(tmpdir(), 'runnel-postgres-'));
  readonly #programs: string;
  readonly #cleaner: ChildProcess;

  private constructor(programs: string, port: number, password: string) {
    this.#programs = programs;
    this.port = port;
    this.password = password;
    if (SERVER_USER !== undefined) chownSync(this.folder, SERVER_USER.uid, SERVER_USER.gid);
    this.#cleaner = spawn('sh', ['-c', CLEAN_UP, join(programs, 'pg_ctl'), this.folder], {
      ...SERVER_USER,
      cwd: '/',
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    this.#cleaner.unref();
    (this.#cleaner.stdin as Socket).unref();
  }

  /** Starts an empty server with PostgreSQL's default settings. Throws `NoPostgresError` if none is installed. */
  static async create(): Promise<PostgresServer> {
    const programs = findPostgres();
    if (programs === undefined) throw new NoPostgresError();
    const [port = 0] = await freePorts(1);
    const server = new PostgresServer(programs, port, randomBytes(16).toString('hex'));
    const passwordFile = join(server.folder, 'password');
    writeFileSync(passwordFile, server.password);
    const login = ['-U', USER, '--auth=scram-sha-256', `--pwfile=${passwordFile}`];
    await server.#run('initdb', ...login, '--encoding=UTF8', '--no-sync');
    await server.start();
    return server;
  }

  /** Returns the URL of a database. */
  url(database = 'postgres'): string {
    return `postgres://${USER}:${this.password}@127.0.0.1:${this.port}/${database}`;
  }

  /** Runs one statement over a connection of its own. */
  async query<Row extends object>(sql: string, database?: string): Promise<Row[]> {
    const client = new pg.Client(this.url(database));
    client.on('error', () => {});
    await client.connect();
    try {
      return (await client.query<Row>(sql)).rows;
    } finally {
      await client.end();
    }
  }

  /** Makes an empty database, and returns its URL. */
  async createDatabase(name = `d${randomBytes(8).toString('hex')}`): Promise<string> {
    await this.query(`CREATE DATABASE ${pg.escapeIdentifier(name)}`);
    return this.url(name);
  }

  /** Changes a setting of the running server. */
  async set(name: string, value: string): Promise<void> {
    await this.query(`ALTER SYSTEM SET ${pg.escapeIdentifier(name)} = ${pg.escapeLiteral(value)}`);
    await this.query('SELECT pg_reload_conf()');
    const setting = `current_setting(${pg.escapeLiteral(name)})`;
    await this.#until(`SELECT 1 WHERE ${setting} = ${pg.escapeLiteral(value)}`, `take ${name} = ${value}`);
  }

  /** Starts a replica, without which this server acknowledges no commit from then on. */
  async addReplica(): Promise<PostgresServer> {
    const replica = await this.backup('--write-recovery-conf');
    await replica.start();
    await this.set('synchronous_standby_names', '*');
    await this.#until("SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync'", 'get a synchronous replica');
    return replica;
  }

  /** Returns a stopped server that holds what this one holds now. */
  async backup(...flags: string[]): Promise<PostgresServer> {
    const [port = 0] = await freePorts(1);
    const copy = new PostgresServer(this.#programs, port, this.password);
    await copy.#run('pg_basebackup', '-d', this.url(), '--checkpoint=fast', '--no-sync', ...flags);
    appendFileSync(join(copy.folder, 'data', 'postgresql.auto.conf'), "synchronous_standby_names = ''\n");
    return copy;
  }

  /** Makes a primary of this replica. */
  promote(): Promise<void> {
    return this.#run('pg_ctl', 'promote');
  }

  async start(): Promise<void> {
    const options = `-p ${this.port} -h 127.0.0.1 -c unix_socket_directories=`;
    const log = join(this.folder, 'log');
    try {
      await this.#run('pg_ctl', 'start', '-l', log, '-o', options);
    } catch (cause) {
      const end = readFileSync(log, 'utf8').slice(-2_000);
      throw new RunnelError('process_failed', `PostgreSQL did not start. The end of its log:\n${end}`, {}, { cause });
    }
  }

  /** Stops the server in order, or `immediate`ly as in a crash. */
  stop(mode: 'fast' | 'immediate' = 'fast'): Promise<void> {
    return this.#run('pg_ctl', 'stop', '-m', mode);
  }

  /** Ends the server, and deletes its data. */
  async remove(): Promise<void> {
    if (this.#cleaner.exitCode !== null) return;
    this.#cleaner.ref();
    this.#cleaner.stdin?.end();
    await once(this.#cleaner, 'exit');
  }

  #run(program: PostgresProgram, ...args: string[]): Promise<void> {
    return runProgram(join(this.#programs, program), ['-D', join(this.folder, 'data'), ...args]);
  }

  async #until(sql: string, what: string): Promise<void> {
    for (let attempt = 0; attempt < 600; attempt++) {
      if ((await this.query(sql)).length > 0) return;
      await sleep(foregroundClock, 50);
    }
    throw new RunnelError('process_failed', `PostgreSQL did not ${what} within 30 s: see ${join(this.folder, 'log')}`);
  }
}
