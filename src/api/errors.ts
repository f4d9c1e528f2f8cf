import type { z } from 'zod';
import type { RunnelError } from '../../protocols/errors.ts';
import { abridged, firstProblems, MAX_PROBLEMS } from '../common/input/error-size.ts';
import { ApiError, ConnectionError, kindOfStatus, type ErrorKind } from './api-error.ts';
import type { ErrorBody } from './error-body.ts';

export type { ErrorBody };
export { ApiError, ConnectionError, errorKinds, kindOfStatus, type ErrorKind } from './api-error.ts';

/** Does the work of the schema `errorBody`, since every command loads this file, and most need no zod. */
function isErrorBody(json: unknown): json is ErrorBody {
  const { code, message, details, hint = '' } = Object(json) as Record<string, unknown>;
  const hasDetails = typeof details === 'object' && details !== null && !Array.isArray(details);
  return hasDetails && [code, message, hint].every((text) => typeof text === 'string');
}

/**
 * Returns the error in an answer whose status is not 200. It is a `ConnectionError` if the answer does not come from a
 * Runnel node.
 */
export function errorOfAnswer(url: string, status: number, json: unknown): ApiError {
  if (!isErrorBody(json)) {
    return new ConnectionError(
      'bad_answer',
      url,
      `the response from ${url} is not from a Runnel node: HTTP status ${status}`,
    );
  }
  const { code, message, details, hint } = json;
  return new ApiError(kindOfStatus(status), code, message, { details, hint });
}

/** Describes a fault of an input. `field` is the path of the wrong field, or empty for the whole input. */
export interface InputProblem {
  readonly field: string;
  readonly message: string;
}

/** Makes the error for a wrong input, with the first of its problems. */
export function invalidRequest(problems: readonly InputProblem[]): ApiError {
  const lines = problems.map(({ field, message }) => (field === '' ? message : `${field}: ${message}`));
  const first = problems
    .slice(0, MAX_PROBLEMS)
    .map(({ field, message }) => ({ field: abridged(field), message: abridged(message) }));
  return new ApiError('invalid', 'invalid_request', firstProblems(lines).join('; '), { details: { problems: first } });
}

export function problemsOf({ issues }: z.ZodError): InputProblem[] {
  return issues.map(({ path, message }) => ({ field: path.join('.'), message }));
}

/**
 * Adds kinds and hints to the errors of the node's parts, which know neither HTTP nor the CLI. The kind of an error
 * without an entry is `refused`.
 */
const known: readonly {
  readonly code: RegExp;
  readonly message?: RegExp;
  readonly kind?: ErrorKind;
  readonly hint?: string;
}[] = [
  { code: /^storage_full$/, kind: 'unavailable', hint: 'free some space on the disk of the data folder' },
  {
    code: /^leadership_lost$/,
    kind: 'unavailable',
    hint: 'check the outcome on the leader, or repeat the call there with the same invoice or idempotency key',
  },
  {
    code: /^signer_unreachable$/,
    kind: 'unavailable',
    hint: 'start the signer with `runnel signer run` on its machine, and try again',
  },
  {
    code: /^signer_limit$/,
    kind: 'refused',
    hint: "on the signer's machine, allow this with `runnel signer approve <invoice or address>`, or raise daily_limit_sat in signer.toml and restart the signer; or wait until earlier payments are 24 hours old",
  },
  { code: /^signer_/, kind: 'refused' },
  { code: /^postgres_/, kind: 'unavailable' },
  { code: /^storage_/, kind: 'unavailable' },
  // In these cases bitcoind has responded, and the message itself says what to do.
  {
    code: /^chain_unavailable$/,
    message: / (refuses this node|is still starting|does not accept the credentials): /,
    kind: 'unavailable',
  },
  {
    code: /^(chain_unavailable|chain_answer)$/,
    kind: 'unavailable',
    hint:
      'check that bitcoind is running, and that chain.rpc_url and the RPC credentials are correct; a light node ' +
      'needs Bitcoin peers, which `runnel getinfo` shows',
  },
  { code: /^(network_stopped|stream_failed)$/, kind: 'unavailable' },
  { code: /^chain_moving$/, kind: 'unavailable' },
  { code: /^stream_unknown$/, kind: 'notFound', hint: 'see `runnel streams --all`' },
  {
    code: /^chain_old$/,
    kind: 'unavailable',
    hint: 'try again after the next block; `runnel overview` says what is wrong',
  },
  { code: /^(token_expired|token_revoked)$/, kind: 'unauthorized', hint: 'ask the owner of the node for a new token' },
  { code: /^tower_unknown$/, kind: 'notFound', hint: '`runnel towers` shows the towers of this node' },
  { code: /^tower_exists$/, kind: 'conflict' },
  { code: /^hook_exists$/, kind: 'conflict', hint: "stop the other program, which may use lnd's API, and try again" },
  {
    code: /^tower_unreachable$/,
    kind: 'unavailable',
    hint: 'check that the tower is running, that its port is open, and that the tower URI is correct',
  },
  { code: /^token_unknown$/, kind: 'notFound', hint: '`runnel token list` shows all tokens' },
  { code: /^token_name_taken$/, kind: 'conflict', hint: 'choose another name, or revoke the old token first' },
  {
    code: /^invoice_of_another$/,
    kind: 'forbidden',
    hint: 'settle the invoice with the token that created it, or with the full-access token',
  },
  {
    code: /^budget_exceeded$/,
    message: /of the payer's daily limit/,
    kind: 'forbidden',
    hint:
      'raise the daily limit (`budget.perDaySat` or `perHostDaySat`), or wait until ' +
      'earlier payments are 24 hours old',
  },
  {
    code: /^budget_exceeded$/,
    kind: 'forbidden',
    hint: 'the owner of the node can create a token with a larger budget',
  },
  {
    code: /^(peer_unreachable|peer_refused|peer_identity_mismatch)$/,
    kind: 'unavailable',
    hint: 'check that the other node is running, and that its id and address are correct',
  },
  {
    code: /^peer_unknown_address$/,
    kind: 'refused',
    hint: 'add the address: `runnel connect <node id>@<host>:<port>`',
  },
  {
    code: /^(not_connected|peer_not_connected)$/,
    kind: 'refused',
    hint: 'connect first: `runnel connect <node id>`, or `runnel connect <node id>@<host>:<port>`',
  },
  {
    code: /^(insufficient_funds|open_failed|splice_refused)$/,
    message: /the chosen UTXOs have/,
    kind: 'refused',
    hint: 'choose more UTXOs with --utxo, or a smaller amount; `runnel utxos` lists them',
  },
  {
    code: /^circle_invalid$/,
    message: /can receive at most/,
    hint: "move less, or into a channel with more balance on the peer's side; `runnel channels` shows it as RECEIVABLE",
  },
  {
    code: /^insufficient_funds$/,
    kind: 'refused',
    hint: '`runnel balance` shows the wallet balance; deposit more to an address from `runnel newaddress`',
  },
  {
    code: /^transaction_too_large$/,
    hint: 'send less, or merge UTXOs with `runnel consolidate` and wait for a confirmation',
  },
  {
    code: /^splice_refused$/,
    message: /is pending, and|another splice .* being negotiated/,
    kind: 'conflict',
    hint:
      'wait until `runnel pending` no longer lists the splice; `runnel bumpfee <txid>` raises the fee of a splice ' +
      'that you initiated',
  },
  {
    code: /^splice_refused$/,
    message: /is (offline|reestablishing|quiescent)/,
    kind: 'unavailable',
    hint: 'try again once `runnel channels` shows the channel as online; `runnel connect` connects to the peer',
  },
  {
    code: /^splice_refused$/,
    message: /does not offer splicing/,
    hint: 'open a second channel with this peer, or close this one and open another',
  },
  {
    code: /^splice_refused$/,
    message: /a capacity of at most/,
    hint: 'add less, or raise channel.max_funding_sat; the peer must allow that capacity too',
  },
  {
    code: /^splice_refused$/,
    message: /to keep at least/,
    hint: 'our balance in the channel must pay the fee and stay above the channel reserve: set a lower feerate',
  },
  { code: /^splice_refused$/, hint: 'no money has moved; `runnel channel <channel>` shows the state of the channel' },
  {
    code: /^splice_failed$/,
    hint: 'this attempt has moved no money, and you can try again; `runnel journal <channel>` shows its messages',
  },
  { code: /^(nothing_to_merge|utxo_unavailable)$/, hint: '`runnel utxos` lists the UTXOs' },
  { code: /^needs_other_utxos$/, hint: 'choose a lower feerate, or allow other UTXOs with `--add-utxos`' },
  {
    code: /^invoice_bad_field$/,
    message: /^description: expected at most/,
    kind: 'invalid',
    hint: 'shorten the description: a non-ASCII character takes 2 to 4 bytes',
  },
  { code: /^invoice_unknown_feature$/, hint: 'ask the payee for an ordinary invoice, without this feature' },
  {
    code: /^invoice_(not_bech32|unknown_prefix|bad_amount|truncated|bad_field|missing_field|conflicting_fields|bad_signature)$/,
    kind: 'invalid',
    hint: 'check that the invoice is complete and unchanged',
  },
  {
    code: /^bolt12_(bad_text|malformed|missing_field|bad_signature|bad_proof)$/,
    kind: 'invalid',
    hint: 'check that the code is complete and unchanged',
  },
  { code: /^bolt12_(too_long|bad_amount|bad_quantity)$/, kind: 'invalid' },
  {
    code: /^(amount_invalid|amount_not_asked|amp_unsupported|circle_invalid|route_invalid|preimage_wrong|records_invalid|split_invalid)$/,
    kind: 'invalid',
  },
  {
    code: /^invoice_needs_amp$/,
    kind: 'invalid',
    hint: 'pay it with `runnel pay --amp`, or ask for an ordinary invoice',
  },
  { code: /^payment_in_flight$/, hint: 'do not pay again yet; `runnel payment <payment hash>` shows the outcome' },
  {
    code: /^payment_archived$/,
    kind: 'conflict',
    hint: 'an invoice is never paid twice; `zgrep <payment hash> archive/*.gz` in the data folder shows the preimage',
  },
  {
    code: /^invoice_unknown$/,
    message: /`archive`/,
    hint: '`zgrep <payment hash> archive/*.gz` in the data folder shows the invoice; to refund it, make a new payment',
  },
  { code: /^payee_is_self$/, kind: 'invalid', hint: '`runnel rebalance` moves money between your own channels' },
  { code: /^paths_unusable$/, kind: 'refused', hint: 'ask the payee for a new invoice' },
  { code: /^parts_required$/, kind: 'invalid' },
  { code: /^probe_blinded$/, kind: 'invalid', hint: 'probe the first node of a path; `runnel decode` shows them' },
  { code: /^no_blinded_path$/, kind: 'conflict', hint: '`runnel channels` shows which channels are open' },
  {
    code: /^payment_hash_taken$/,
    kind: 'conflict',
    hint: '`runnel invoices <payment hash>` shows the other invoice, unless it is archived',
  },
  {
    code: /^invoice_settling$/,
    kind: 'unavailable',
    hint: 'try again once the peer is connected; `runnel peers` lists the connected peers',
  },
  {
    code: /^return_invoice_own$/,
    kind: 'invalid',
    hint: 'ask the payer for a new invoice; the payment hash is enough to identify the invoice that you refund',
  },
  {
    code: /^rate_no_source$/,
    hint: 'set sources with --rates-sources <list>, such as kraken,coinbase,bitstamp, or fixed:100000usd for testing',
  },
  {
    code: /^rate_unavailable$/,
    kind: 'unavailable',
    hint:
      'give the amount in sat, or add a source to the setting rates.sources; if a source is down, try again in a ' +
      'minute',
  },
  {
    code: /^rate_disputed$/,
    kind: 'unavailable',
    hint: 'try again in a minute, or remove the faulty source from the setting rates.sources',
  },
  {
    code: /^rate_jumped$/,
    kind: 'unavailable',
    hint: 'if the new rate is right, accept it with `runnel acceptrate <currency>`',
  },
  { code: /^rate_out_of_bounds$/, kind: 'unavailable', hint: 'if the rate is right, change the setting rates.bounds' },
  { code: /^rate_exceeded$/, hint: 'nothing was paid; to pay that much anyway, set --amount <sat>' },
  { code: /^offer_unknown$/, kind: 'notFound', hint: '`runnel offers` shows the offers of this node' },
  { code: /^payout_unknown$/, kind: 'notFound', hint: '`runnel payouts` shows the payouts of this node' },
  { code: /^offer_invalid$/, kind: 'invalid', hint: 'for example: `runnel offer 1000 coffee`' },
  { code: /^payout_paid$/, kind: 'conflict' },
  { code: /^code_own$/, kind: 'invalid', hint: 'use the code on another node' },
  { code: /^cannot_hide$/, hint: "open a channel to such a peer, or reveal this node's id in the code with --public" },
  {
    code: /^request_(unreachable|unanswered)$/,
    kind: 'unavailable',
    hint: 'the other node must be online: try again later, or first `runnel connect` to it or to a node near it',
  },
  {
    code: /^(request_refused|request_invalid_answer|payment_hash_used)$/,
    hint: 'contact the issuer of the code, or ask for a new code',
  },
  {
    code: /^idempotency_key_taken$/,
    kind: 'conflict',
    hint: 'repeat the first call with the same parameters, or use a new key for a different payment',
  },
  { code: /^(refund_exceeds|return_invoice_used)$/, kind: 'conflict' },
  {
    code: /^label_taken$/,
    kind: 'conflict',
    hint: '`runnel invoices --label <label>` shows the other invoice, unless it is archived',
  },
  {
    code: /^preimage_missing$/,
    kind: 'invalid',
    hint: 'give the preimage: `runnel settleinvoice <payment hash> <preimage>`',
  },
  {
    code: /^amount_missing$/,
    kind: 'invalid',
    hint: 'give the amount: with --amount <sat> for `pay`, or after the target for `probe`',
  },
  {
    code: /^listen_failed$/,
    kind: 'unavailable',
    hint:
      'choose another port: with --listen for the mesh (such as /ip4/0.0.0.0/tcp/9746), or with --lightning-listen ' +
      'for Lightning peers (such as 0.0.0.0:9745)',
  },
  {
    code: /^address_no_resolver$/,
    hint: 'start the node with --addresses-resolver <system, or the IP address of a DNS resolver>, or ask the payee for an invoice',
  },
  { code: /^already_paid$/, kind: 'conflict' },
  { code: /^address_unreachable$/, kind: 'unavailable', hint: 'nothing was paid; try again later' },
  { code: /^address_unknown$/, kind: 'notFound', hint: 'check how the address is spelt' },
  { code: /^address_forbidden$/, hint: 'if the server is your own, add it to the setting addresses.private_hosts' },
  { code: /^address_(unproven|bad_answer)$/, hint: 'nothing was paid; ask the payee for an offer or an invoice' },
  { code: /^fee_estimate_unavailable$/, kind: 'unavailable', hint: 'set a feerate with --feerate <feerate>' },
  {
    code: /^backup_not_restored$/,
    hint:
      'if the database is the wrong one, move runnel.db away with all runnel.db-* files, and start with ' +
      '`runneld --restore-backup <file>`; keep channel.backup, since its channels cannot be found without it',
  },
  {
    code: /^stream_waiting$/,
    kind: 'unavailable',
    hint: 'try again after the next block, or in a moment if the peer has just connected; `runnel streams` shows the channel',
  },
  {
    code: /^stream_busy$/,
    kind: 'unavailable',
    hint: 'wait until the payee has acknowledged the earlier payments, and then pay again',
  },
  {
    code: /^(stream_closing|stream_exhausted)$/,
    hint: 'open another stream channel: `runnel stream open <node id> <sat>`',
  },
  {
    code: /^stream_refused$/,
    hint: 'the peer can claim only the amount already paid: the rest is refunded after the expiry at the latest',
  },
  {
    code: /^stream_no_answer$/,
    kind: 'unavailable',
    hint: 'only Runnel nodes accept stream channels: ask the operator of the other node',
  },
  { code: /^stream_unanswered$/, kind: 'unavailable', hint: 'do not pay again: `runnel streams` shows the total' },
  {
    code: /^message_no_way$/,
    kind: 'unavailable',
    hint: 'connect to a node that forwards onion messages: `runnel connect <node id>@<host>:<port>`',
  },
  { code: /^message_not_hidden$/, hint: 'open a channel to another public node, or send without `--way hidden`' },
  { code: /^message_peer_busy$/, kind: 'unavailable', hint: 'try again in a moment' },
  { code: /^(message_too_large|message_bad_path)$/, kind: 'invalid' },
  { code: /^backup_of_another_network$/, hint: 'choose the network of the backup with --network' },
  {
    code: /^invalid_policy$/,
    message: /ppm/,
    kind: 'invalid',
    hint: 'set both --min-ppm and --max-ppm, with --min-ppm as the lower fee',
  },
  { code: /^invalid_/, kind: 'invalid' },
];

const entryOf = (error: RunnelError): (typeof known)[number] | undefined =>
  known.find(({ code, message }) => code.test(error.code) && message?.test(error.message) !== false);

/**
 * Returns the kind of a typed error. An error without an entry above is a decision of the node: it understood the
 * request and refused it.
 */
export function kindOf(error: RunnelError): ErrorKind {
  if (error instanceof ApiError) return error.kind;
  return entryOf(error)?.kind ?? 'refused';
}

/** Returns the hint for a typed error, if there is one. */
export function hintOf(error: RunnelError): string | undefined {
  if (error instanceof ApiError && error.hint !== undefined) return error.hint;
  return entryOf(error)?.hint;
}
