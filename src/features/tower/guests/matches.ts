import {
  stepClientBreach,
  type ClientBreachData,
  type ClientBreachEvent,
  type ClientBreachState,
  type Justice,
} from '../../../../machines/tower/client-breach.machine.ts';
import { completeJustice } from '../../../../machines/tower/lnd-justice.ts';
import { decodeJson, encodeJson } from '../../../../protocols/json.ts';
import { decryptKit } from '../../../../protocols/watchtower/lnd-blob.ts';
import type { ChainEvent } from '../../../bitcoin/chain/chain.ts';
import { lastRowId, type Database } from '../../../common/storage/database.ts';
import { messageOf } from '../../../lightning/network/errors.ts';
import type { DoorOptions } from '../tower-options.ts';
import type { Candidate, SeenCommitment, SeenCommitments } from './seen-commitments.ts';

export interface Match {
  /** No other match of this tower ever has this number. */
  readonly id: number;
  readonly commitmentId: number;
  readonly invitationId: number;
  readonly state: ClientBreachState;
  readonly data: ClientBreachData;
}

type MatchRow = Omit<Match, 'data'> & { readonly data: string };
type MatchesOptions = Pick<DoorOptions, 'database' | 'logger' | 'irrevocableDepth' | 'follower'>;

const MATCHES =
  'SELECT id, commitment_id AS commitmentId, invitation_id AS invitationId, state, data FROM guest_matches';
/** `to_local` is spent by a signature, a 1 and the script. The guest's own output has a witness of two items. */
const TO_LOCAL_WITNESS_ITEMS = 3;

/** Opens the blobs that fit a commitment, and takes the matches through their chart. Writes need a transaction. */
export class Matches {
  readonly #options: MatchesOptions;
  readonly #database: Database;
  readonly #commitments: SeenCommitments;

  constructor(commitments: SeenCommitments, options: MatchesOptions) {
    this.#options = options;
    this.#database = options.database;
    this.#commitments = commitments;
  }

  list(): Match[] {
    return this.#database.all<MatchRow>(`${MATCHES} ORDER BY id`).map(matchOf);
  }

  handleChainEvent(event: ChainEvent): void {
    if (event.type === 'blockConnected') this.#commitments.connect(event.block);
    else this.#commitments.disconnect(event.block.height);
    const { height } = event.type === 'blockConnected' ? event.block : event.below;
    for (const match of this.list()) this.#follow(match, height);
    this.#commitments.prune(height);
  }

  /** Tries some of the blobs that have a commitment's hint. */
  openBlobs(commitmentId: number): void {
    const untried = this.#commitments.takeUntried(commitmentId);
    if (untried === undefined) return;
    const { commitment, candidates } = untried;
    for (const candidate of candidates) {
      const opened = this.#open(candidate, commitment);
      if (opened === undefined) continue;
      const sql = `${MATCHES} WHERE commitment_id = ? AND invitation_id = ?`;
      const row = this.#database.get<MatchRow>(sql, commitmentId, candidate.invitationId);
      const match = row === undefined ? this.#add(commitment, candidate.invitationId, opened.data) : matchOf(row);
      // A commitment has one `to_local`. Only a transaction that a guest has made up can have a second.
      if (match.data.outputIndex !== opened.data.outputIndex) continue;
      const { state, data } = this.step(match, { type: 'blobOpened', justice: opened.justice });
      this.#follow({ ...match, state, data }, this.#options.follower.tip?.height ?? commitment.height);
    }
  }

  /** Returns the chart's step. Its effects may be performed once the transaction around this call is on disk. */
  step({ id, state, data }: Match, event: ClientBreachEvent): ReturnType<typeof stepClientBreach> {
    const next = stepClientBreach(state, data, event);
    if (next.state === 'done' || next.state === 'dropped')
      this.#database.run('DELETE FROM guest_matches WHERE id = ?', id);
    else
      this.#database.run(
        'UPDATE guest_matches SET state = ?, data = ? WHERE id = ?',
        next.state,
        encodeJson(next.data),
        id,
      );
    return next;
  }

  #follow(match: Match, height: number): void {
    const irrevocableHeight = height - this.#options.irrevocableDepth + 1;
    const spends = this.#commitments.spendsOf(match.commitmentId);
    this.step(match, { type: 'chainChanged', height, irrevocableHeight, spends });
  }

  #add({ id: commitmentId }: SeenCommitment, invitationId: number, data: ClientBreachData): Match {
    const sql = `INSERT INTO guest_matches (commitment_id, invitation_id, state, data) VALUES (?, ?, 'found', ?)`;
    this.#database.run(sql, commitmentId, invitationId, encodeJson(data));
    return { id: lastRowId(this.#database), commitmentId, invitationId, state: 'found', data };
  }

  /** Returns undefined for a blob that gives no valid transaction. Whatever a stranger's bytes throw stays here. */
  #open(
    candidate: Candidate,
    { transaction: breach, height }: SeenCommitment,
  ): { readonly justice: Justice; readonly data: ClientBreachData } | undefined {
    try {
      const txid = breach.getHash();
      const kit = decryptKit(candidate.blob, txid);
      const transaction = completeJustice(candidate, kit, breach);
      const outputIndexes = transaction.ins.map(({ index }) => index);
      const outputIndex = transaction.ins.find(({ witness }) => witness.length === TO_LOCAL_WITNESS_ITEMS)?.index ?? 0;
      const amountSat = breach.outs[outputIndex]?.value ?? 0n;
      return {
        justice: { feeratePerKw: candidate.feeratePerKw, raw: transaction.toBuffer(), outputIndexes },
        data: { txid, height, outputIndex, amountSat, deadline: height + kit.toSelfDelay, justices: [], spends: [] },
      };
    } catch (error) {
      const fields = { invitationId: candidate.invitationId, reason: messageOf(error) };
      this.#options.logger.debug(fields, "a client's blob contains no valid justice transaction");
      return undefined;
    }
  }
}

const matchOf = (row: MatchRow): Match => ({ ...row, data: decodeJson(row.data) as ClientBreachData });
