/** The first tables of a paywall in PostgreSQL. Ids and hashes are in hex. */
export const TABLES: string = `
  CREATE TABLE runnel_paywall.paywall (
    is_only boolean PRIMARY KEY DEFAULT true CHECK (is_only),
    -- A folder that was imported remembers this, and goes to no other database.
    id text NOT NULL DEFAULT gen_random_uuid(),
    -- Authenticates macaroons and challenges: whoever has it can make credit.
    root_key bytea NOT NULL,
    -- Tells the node whose reports these are.
    source text NOT NULL,
    -- The name of the shop. It is NULL between an import and the first start.
    name text,
    is_importing boolean NOT NULL DEFAULT false,
    -- Numbers of reports only grow, whatever the clock says.
    last_report bigint NOT NULL DEFAULT 0
  );
  -- Credits and stream channels. Whoever changes an account, or a row that belongs to it, locks its row here first.
  CREATE TABLE runnel_paywall.accounts (
    id text PRIMARY KEY,
    -- Only an account that is 'open' or 'refunding' pays.
    state text NOT NULL DEFAULT 'open',
    -- The sum of a credit's top-ups, or the highest total that a channel's payer has signed.
    paid_msat bigint NOT NULL,
    spent_msat bigint NOT NULL DEFAULT 0,
    refunded_msat bigint NOT NULL DEFAULT 0,
    refunding_msat bigint NOT NULL DEFAULT 0,
    -- The payer's invoice for what is left, if it gave one ahead.
    return_invoice text,
    -- NULL for a credit. From then on, any instance is to tell the node of the channel.
    report_at timestamptz,
    CHECK (least(spent_msat, refunded_msat, refunding_msat) >= 0),
    CHECK (spent_msat + refunded_msat + refunding_msat <= paid_msat)
  ) WITH (fillfactor = 70);
  CREATE INDEX ON runnel_paywall.accounts (report_at) WHERE report_at IS NOT NULL;
  -- What each instance has reserved for its requests under way.
  CREATE TABLE runnel_paywall.holds (
    account_id text NOT NULL,
    instance text NOT NULL,
    held_msat bigint NOT NULL,
    expires_at timestamptz NOT NULL,
    PRIMARY KEY (account_id, instance)
  ) WITH (fillfactor = 50);
  CREATE TABLE runnel_paywall.top_ups (
    payment_hash text PRIMARY KEY,
    credit_id text NOT NULL,
    paid_msat bigint NOT NULL,
    -- With routing fees.
    refunded_msat bigint NOT NULL DEFAULT 0
  );
  CREATE INDEX ON runnel_paywall.top_ups (credit_id);
  CREATE TABLE runnel_paywall.refunds (
    -- An invoice may be too long for an index.
    invoice_hash bytea PRIMARY KEY,
    return_invoice text NOT NULL,
    -- NULL while the refund is under way.
    paid_msat bigint,
    credit_id text,
    payment_hash text,
    reserved_msat bigint,
    -- Only the latest attempt may declare that the refund has failed.
    attempt text,
    retry_at timestamptz
  );
  CREATE INDEX ON runnel_paywall.refunds (retry_at) WHERE paid_msat IS NULL;
  CREATE TABLE runnel_paywall.streams (
    -- The output that holds the money: <txid>:<output index>.
    channel text PRIMARY KEY,
    account_id text NOT NULL UNIQUE REFERENCES runnel_paywall.accounts ON DELETE CASCADE,
    capacity_sat bigint NOT NULL,
    expiry_height integer NOT NULL,
    payee_key bytea NOT NULL,
    payee_salt bytea NOT NULL,
    payer_key bytea NOT NULL,
    refund_key bytea NOT NULL,
    needs_key_proof boolean NOT NULL,
    has_signed_nothing boolean NOT NULL DEFAULT false
  );
  -- The lowest signed total that covers what a channel has spent, and the higher ones.
  CREATE TABLE runnel_paywall.vouchers (
    account_id text NOT NULL REFERENCES runnel_paywall.accounts ON DELETE CASCADE,
    total_msat bigint NOT NULL,
    signature bytea NOT NULL,
    PRIMARY KEY (account_id, total_msat)
  );
  -- Requests with an idempotency key. They are paid for once.
  CREATE TABLE runnel_paywall.answers (
    account_id text NOT NULL,
    key bytea NOT NULL,
    -- The run of a handler that claimed the key last. No other one may charge for it.
    run text,
    claimed_until timestamptz,
    -- True if a repetition waits, so that an answer that still flows is to end.
    is_awaited boolean NOT NULL DEFAULT false,
    -- NULL until the first debit.
    paid_at timestamptz,
    request_hash bytea,
    spent_msat bigint NOT NULL DEFAULT 0,
    -- How often the handler ran again for it.
    repeats integer NOT NULL DEFAULT 0,
    is_redirect boolean NOT NULL DEFAULT false,
    -- Status and headers as JSON. NULL if the answer is not kept.
    head text,
    body bytea,
    PRIMARY KEY (account_id, key)
  ) WITH (fillfactor = 70);
  -- Sales that are in no report yet. Each instance has rows of its own, so that none waits for another.
  CREATE TABLE runnel_paywall.sales (
    instance text NOT NULL,
    route text NOT NULL,
    minute integer NOT NULL,
    requests bigint NOT NULL,
    amount_msat bigint NOT NULL,
    PRIMARY KEY (instance, route, minute)
  ) WITH (fillfactor = 50);
  -- Reports that the node has not counted yet.
  CREATE TABLE runnel_paywall.reports (
    report bigint NOT NULL,
    route text NOT NULL,
    minute integer NOT NULL,
    requests bigint NOT NULL,
    amount_msat bigint NOT NULL,
    PRIMARY KEY (report, route, minute)
  );
  CREATE TABLE runnel_paywall.quotes (
    currency text NOT NULL,
    rate text NOT NULL,
    until_ms bigint NOT NULL,
    PRIMARY KEY (currency, rate, until_ms)
  );
`;
