/**
 * The function that does all that an instance's requests ask of their accounts, in one statement. `batches.ts` has the
 * form of its input and its output.
 *
 * No money depends on a clock. A hold only keeps others away, and each debit is checked again under the account's lock.
 * So an instance whose hold has expired charges only what is still free, and otherwise withholds its answer.
 *
 * The tables are small when a plan is made, and may then grow fast. So the planner is told to use their indexes.
 *
 * The server does not notice that an instance has given up on a statement. Without `lock_timeout`, each batch would leave
 * a session behind while an account stays locked, and would charge afterwards for answers that were withheld.
 */
export const BATCH_FUNCTION: string = `
  CREATE FUNCTION runnel_paywall.check_settings() RETURNS void LANGUAGE plpgsql AS $$
  BEGIN
    IF current_setting('fsync') = 'off' THEN
      RAISE 'fsync is off, so a crash could bring back credit that was spent. Turn it on';
    ELSIF current_setting('synchronous_commit') = 'off' THEN
      RAISE 'synchronous_commit is off, so a crash could bring back credit that was spent. Turn it on';
    ELSIF current_setting('synchronous_commit') = 'local' AND current_setting('synchronous_standby_names') <> '' THEN
      RAISE 'synchronous_commit is local, so a failover could bring back credit that was spent. Set it to on';
    ELSIF current_setting('server_encoding') NOT IN ('UTF8', 'SQL_ASCII') THEN
      RAISE 'the encoding is %, so one odd character could fail the requests of all buyers. Use a database in UTF8',
        current_setting('server_encoding');
    ELSIF current_setting('transaction_isolation') <> 'read committed' THEN
      RAISE 'default_transaction_isolation is %, at which instances would fail each other. Set it to read committed',
        current_setting('transaction_isolation');
    END IF;
    -- Only a warning tells that this transaction's wait for the replica was cancelled.
    PERFORM set_config('client_min_messages', 'warning', true);
  END $$;

  CREATE FUNCTION runnel_paywall.add_voucher(id text, total bigint, signed bytea) RETURNS void LANGUAGE sql AS $$
    -- A payer may sign so many totals ahead of what it spends before some of them are forgotten.
    DELETE FROM runnel_paywall.vouchers WHERE account_id = id AND total_msat >=
      (SELECT total_msat FROM runnel_paywall.vouchers WHERE account_id = id ORDER BY total_msat OFFSET 999 LIMIT 1);
    INSERT INTO runnel_paywall.vouchers VALUES (id, total, signed) ON CONFLICT DO NOTHING;
  $$;

  -- Returns what was paid under the key, or that another run has it. A kept answer needs no claim.
  CREATE FUNCTION runnel_paywall.claim_key(id text, claimed bytea, claimer text, until timestamptz, kept interval)
  RETURNS json LANGUAGE plpgsql AS $$
  DECLARE
    answer runnel_paywall.answers;
  BEGIN
    SELECT * INTO answer FROM runnel_paywall.answers WHERE account_id = id AND key = claimed FOR UPDATE;
    IF answer.head IS NULL AND answer.claimed_until > clock_timestamp() THEN
      UPDATE runnel_paywall.answers SET is_awaited = true WHERE account_id = id AND key = claimed AND NOT is_awaited;
      RETURN '"busy"';
    ELSIF answer.paid_at IS NULL OR answer.paid_at <= now() - kept THEN
      IF FOUND THEN DELETE FROM runnel_paywall.answers WHERE account_id = id AND key = claimed; END IF;
      INSERT INTO runnel_paywall.answers (account_id, key, run, claimed_until) VALUES (id, claimed, claimer, until);
      RETURN '"new"';
    ELSIF answer.head IS NULL THEN
      UPDATE runnel_paywall.answers SET run = claimer, claimed_until = until, is_awaited = false
        WHERE account_id = id AND key = claimed;
    END IF;
    RETURN json_build_object('requestHash', encode(answer.request_hash, 'hex'), 'spentMsat', answer.spent_msat::text,
      'repeats', answer.repeats, 'isRedirect', answer.is_redirect, 'head', answer.head,
      'body', encode(answer.body, 'base64'));
  END $$;

  CREATE FUNCTION runnel_paywall.run_batch(me text, batch jsonb, lease interval, kept interval)
  RETURNS SETOF json LANGUAGE plpgsql SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off
  SET plan_cache_mode = force_generic_plan SET lock_timeout = '5s' AS $$
  DECLARE
    part jsonb;
    item jsonb;
    account runnel_paywall.accounts;
    hold runnel_paywall.holds;
    until timestamptz; claim_until timestamptz;
    paid bigint; spent bigint; others bigint; mine bigint;
    room numeric; held numeric; amount numeric;
    is_good boolean;
    is_repeated boolean := false;
    debits boolean[]; wants boolean[]; claims json[]; stops text[];
    stream json;
    routes text[] := '{}'; counts integer[] := '{}'; amounts bigint[] := '{}';
  BEGIN
    PERFORM runnel_paywall.check_settings();
    -- The parts are in the order of their ids, so two instances never wait for each other in a circle.
    FOR part IN SELECT jsonb_array_elements(batch) LOOP
      SELECT * INTO account FROM runnel_paywall.accounts WHERE id = part->>'id' FOR NO KEY UPDATE;
      IF NOT FOUND THEN
        RETURN NEXT 'null'::json;
        CONTINUE;
      END IF;
      until := clock_timestamp() + lease;
      -- A repetition that has waited for the key of a dead instance then finds its hold gone too.
      claim_until := until + interval '2 seconds';
      paid := account.paid_msat; spent := account.spent_msat;
      debits := '{}'; wants := '{}'; claims := '{}'; stops := '{}'; stream := NULL;

      FOR i IN 0 .. jsonb_array_length(part->'vouchers') - 1 LOOP
        item := part->'vouchers'->i;
        CONTINUE WHEN account.state <> 'open' OR (item->>'totalMsat')::bigint <= paid;
        paid := item->>'totalMsat';
        PERFORM runnel_paywall.add_voucher(account.id, paid, decode(item->>'signature', 'hex'));
      END LOOP;

      others := 0; mine := NULL;
      FOR hold IN SELECT * FROM runnel_paywall.holds WHERE account_id = account.id LOOP
        IF hold.instance = me THEN mine := hold.held_msat;
        ELSIF hold.expires_at > clock_timestamp() THEN others := others + hold.held_msat;
        END IF;
      END LOOP;
      room := greatest(0, paid - spent - account.refunded_msat - account.refunding_msat - others);

      -- Taking each debit by its index would copy all of them each time, with their answers.
      FOR item IN SELECT jsonb_array_elements(part->'debits') LOOP
        amount := item->>'spentMsat';
        is_good := amount <= room;
        IF is_good AND item ? 'run' THEN
          UPDATE runnel_paywall.answers SET spent_msat = greatest(spent_msat, (item->>'allMsat')::bigint),
              paid_at = coalesce(paid_at, now()),
              request_hash = coalesce(request_hash, decode(item->>'requestHash', 'hex')),
              is_redirect = coalesce((item->>'isRedirect')::boolean, is_redirect),
              head = coalesce(item->>'head', head), body = coalesce(decode(item->>'body', 'base64'), body)
            WHERE account_id = account.id AND key = decode(item->>'key', 'hex') AND run = item->>'run';
          is_good := FOUND;
        END IF;
        debits := debits || is_good;
        CONTINUE WHEN NOT is_good;
        room := room - amount; spent := spent + amount;
        routes := routes || (item->>'route'); counts := counts || (item->>'requests')::integer;
        amounts := amounts || amount::bigint;
      END LOOP;

      held := least((part->>'heldMsat')::numeric, room);
      FOR i IN 0 .. jsonb_array_length(part->'wantsMsat') - 1 LOOP
        amount := part->'wantsMsat'->>i;
        is_good := account.state IN ('open', 'refunding') AND held + amount <= room;
        wants := wants || is_good;
        IF is_good THEN held := held + amount; END IF;
      END LOOP;
      -- An empty hold stays until it expires: an update leaves nothing in the index, and a deletion would.
      IF mine IS NOT NULL AND mine + held > 0 THEN
        UPDATE runnel_paywall.holds SET held_msat = held, expires_at = until
          WHERE account_id = account.id AND instance = me;
        IF NOT FOUND THEN mine := NULL; END IF;
      END IF;
      IF mine IS NULL AND held > 0 THEN INSERT INTO runnel_paywall.holds VALUES (account.id, me, held, until); END IF;

      FOR i IN 0 .. jsonb_array_length(part->'releases') - 1 LOOP
        item := part->'releases'->i;
        UPDATE runnel_paywall.answers SET claimed_until = NULL
          WHERE account_id = account.id AND key = decode(item->>'key', 'hex') AND run = item->>'run';
      END LOOP;
      FOR i IN 0 .. jsonb_array_length(part->'renewals') - 1 LOOP
        item := part->'renewals'->i;
        UPDATE runnel_paywall.answers SET claimed_until = claim_until
          WHERE account_id = account.id AND key = decode(item->>'key', 'hex') AND run = item->>'run'
          RETURNING NOT is_awaited INTO is_good;
        IF is_good IS NOT TRUE THEN stops := stops || (item->>'run'); END IF;
      END LOOP;
      FOR i IN 0 .. jsonb_array_length(part->'claims') - 1 LOOP
        item := part->'claims'->i;
        claims := array_append(claims,
          runnel_paywall.claim_key(account.id, decode(item->>'key', 'hex'), item->>'run', claim_until, kept));
        is_repeated := is_repeated OR json_typeof(claims[i + 1]) = 'object';
      END LOOP;

      IF paid > account.paid_msat OR spent > account.spent_msat THEN
        UPDATE runnel_paywall.accounts SET paid_msat = paid, spent_msat = spent,
            report_at = CASE WHEN report_at > now() AND spent > spent_msat THEN now() ELSE report_at END
          WHERE id = account.id;
      END IF;
      IF account.report_at IS NOT NULL THEN
        DELETE FROM runnel_paywall.vouchers WHERE account_id = account.id AND total_msat < spent;
        SELECT json_build_object('needsKeyProof', needs_key_proof, 'hasSignedNothing', has_signed_nothing,
            'due', (SELECT json_build_object('totalMsat', total_msat::text, 'signature', encode(signature, 'hex'))
              FROM runnel_paywall.vouchers WHERE account_id = account.id ORDER BY total_msat LIMIT 1),
            'latest', (SELECT json_build_object('totalMsat', total_msat::text, 'signature', encode(signature, 'hex'))
              FROM runnel_paywall.vouchers WHERE account_id = account.id ORDER BY total_msat DESC LIMIT 1))
          INTO stream FROM runnel_paywall.streams WHERE account_id = account.id;
      END IF;
      RETURN NEXT json_build_object('state', account.state, 'paidMsat', paid::text,
        'spentMsat', (spent + account.refunded_msat)::text, 'othersMsat', others::text,
        'freeMsat', (room - held)::text, 'returnInvoice', account.return_invoice, 'stream', stream,
        'debits', debits, 'wants', wants, 'claims', claims, 'stops', stops);
    END LOOP;

    -- Without a debit, nothing here has to outlast a crash of the server. But a repetition is served for an earlier debit,
    -- which the replica may still lack, and a commit waits for all before it. The setting ends with the transaction.
    IF cardinality(routes) = 0 AND NOT is_repeated THEN
      PERFORM set_config('synchronous_commit', 'off', true);
    ELSIF cardinality(routes) > 0 THEN
      INSERT INTO runnel_paywall.sales AS sales
        SELECT me, route, floor(extract(epoch FROM now()) / 60), sum(requests), sum(amount_msat)
          FROM unnest(routes, counts, amounts) AS sold (route, requests, amount_msat) GROUP BY route
        ON CONFLICT (instance, route, minute) DO UPDATE
          SET requests = sales.requests + excluded.requests, amount_msat = sales.amount_msat + excluded.amount_msat;
    END IF;
  END $$;
`;
