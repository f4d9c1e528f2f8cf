/**
 * The functions for refunds, closings and reports. Each takes a lock and then reads, which one plain statement cannot:
 * it would see the other tables as they were before it waited for the lock.
 */
export const FUNCTIONS: string = `
  CREATE FUNCTION runnel_paywall.held_msat(id text) RETURNS numeric LANGUAGE sql AS $$
    SELECT coalesce(sum(held_msat), 0) FROM runnel_paywall.holds WHERE account_id = id AND expires_at > clock_timestamp()
  $$;

  CREATE FUNCTION runnel_paywall.begin_refund(credit text, invoice text, least_msat bigint, retry interval)
  RETURNS SETOF runnel_paywall.refunds LANGUAGE plpgsql AS $$
  DECLARE
    account runnel_paywall.accounts;
    source runnel_paywall.top_ups;
    amount bigint;
  BEGIN
    PERFORM runnel_paywall.check_settings();
    SELECT * INTO account FROM runnel_paywall.accounts WHERE id = credit FOR NO KEY UPDATE;
    -- The node pays back one payment at a time.
    SELECT * INTO source FROM runnel_paywall.top_ups WHERE credit_id = credit
      ORDER BY paid_msat - refunded_msat DESC LIMIT 1;
    IF NOT FOUND OR account.state <> 'open' THEN RETURN; END IF;
    amount := least(source.paid_msat - source.refunded_msat,
      account.paid_msat - account.spent_msat - account.refunded_msat - runnel_paywall.held_msat(credit));
    IF amount < least_msat THEN RETURN; END IF;
    RETURN QUERY INSERT INTO runnel_paywall.refunds VALUES (sha256(convert_to(invoice, 'UTF8')), invoice, NULL, credit,
      source.payment_hash, amount, gen_random_uuid(), clock_timestamp() + retry) ON CONFLICT DO NOTHING RETURNING *;
    IF FOUND THEN
      UPDATE runnel_paywall.accounts SET state = 'refunding', refunding_msat = amount WHERE id = credit;
    END IF;
  END $$;

  CREATE FUNCTION runnel_paywall.fail_refund(credit text, invoice text, failed text) RETURNS void LANGUAGE plpgsql AS $$
  BEGIN
    PERFORM FROM runnel_paywall.accounts WHERE id = credit FOR NO KEY UPDATE;
    DELETE FROM runnel_paywall.refunds
      WHERE invoice_hash = sha256(convert_to(invoice, 'UTF8')) AND attempt = failed AND paid_msat IS NULL;
    IF FOUND THEN UPDATE runnel_paywall.accounts SET state = 'open', refunding_msat = 0 WHERE id = credit; END IF;
  END $$;

  -- Any attempt may say that the node has paid, also one that was given up: it then takes what the credit still has.
  CREATE FUNCTION runnel_paywall.settle_refund(credit text, invoice text, source text, paid bigint, cost bigint)
  RETURNS boolean LANGUAGE plpgsql AS $$
  DECLARE
    hash bytea := sha256(convert_to(invoice, 'UTF8'));
    refund runnel_paywall.refunds;
  BEGIN
    PERFORM FROM runnel_paywall.accounts WHERE id = credit FOR NO KEY UPDATE;
    SELECT * INTO refund FROM runnel_paywall.refunds WHERE invoice_hash = hash FOR UPDATE;
    IF NOT FOUND THEN
      INSERT INTO runnel_paywall.refunds VALUES (hash, invoice, paid, credit, source);
    ELSIF refund.paid_msat IS NULL AND refund.credit_id = credit THEN
      UPDATE runnel_paywall.refunds SET paid_msat = paid WHERE invoice_hash = hash;
      UPDATE runnel_paywall.accounts SET state = 'open', refunding_msat = 0 WHERE id = credit;
    ELSE
      RETURN refund.credit_id IS NOT DISTINCT FROM credit;
    END IF;
    UPDATE runnel_paywall.accounts
      SET refunded_msat = least(refunded_msat + cost, paid_msat - spent_msat - refunding_msat) WHERE id = credit;
    UPDATE runnel_paywall.top_ups SET refunded_msat = least(refunded_msat + cost, paid_msat) WHERE payment_hash = source;
    RETURN true;
  END $$;

  CREATE FUNCTION runnel_paywall.close_stream(closed text, total bigint, signed bytea) RETURNS text LANGUAGE plpgsql AS $$
  DECLARE
    account runnel_paywall.accounts;
  BEGIN
    SELECT * INTO account FROM runnel_paywall.accounts WHERE id = closed FOR NO KEY UPDATE;
    IF NOT FOUND OR account.state IN ('asked', 'closing') THEN RETURN 'closed'; END IF;
    IF runnel_paywall.held_msat(closed) > 0 THEN RETURN 'busy'; END IF;
    -- One signature is good for all totals of the same number of whole satoshis.
    IF (total + 999) / 1000 <> (account.spent_msat + 999) / 1000 THEN RETURN 'notWhatWasSpent'; END IF;
    DELETE FROM runnel_paywall.vouchers WHERE account_id = closed;
    INSERT INTO runnel_paywall.vouchers VALUES (closed, greatest(total, account.spent_msat), signed);
    UPDATE runnel_paywall.accounts SET state = 'asked', paid_msat = spent_msat, report_at = now() WHERE id = closed;
    RETURN 'closed';
  END $$;

  CREATE FUNCTION runnel_paywall.recall_stream(recalled text, spent bigint, total bigint, signed bytea)
  RETURNS void LANGUAGE plpgsql AS $$
  DECLARE
    paid bigint;
  BEGIN
    SELECT paid_msat INTO paid FROM runnel_paywall.accounts WHERE id = recalled AND spent_msat < spent FOR NO KEY UPDATE;
    IF NOT FOUND THEN RETURN; END IF;
    IF total > paid THEN
      paid := total;
      PERFORM runnel_paywall.add_voucher(recalled, total, signed);
    END IF;
    UPDATE runnel_paywall.accounts SET paid_msat = paid, spent_msat = least(spent, paid) WHERE id = recalled;
  END $$;

  -- The node ignores a report whose number is not above the last one. So a new one is made only when it has all others.
  CREATE FUNCTION runnel_paywall.next_report(most integer) RETURNS SETOF runnel_paywall.reports LANGUAGE plpgsql AS $$
  DECLARE
    number bigint;
  BEGIN
    SELECT greatest(last_report + 1, floor(extract(epoch FROM now()) * 1000)) INTO number
      FROM runnel_paywall.paywall FOR UPDATE SKIP LOCKED;
    IF NOT FOUND THEN RETURN; END IF;
    RETURN QUERY SELECT * FROM runnel_paywall.reports WHERE report = (SELECT min(report) FROM runnel_paywall.reports);
    IF FOUND THEN RETURN; END IF;
    RETURN QUERY WITH taken AS (
        DELETE FROM runnel_paywall.sales WHERE (instance, route, minute) IN
          (SELECT instance, route, minute FROM runnel_paywall.sales ORDER BY minute LIMIT most FOR UPDATE SKIP LOCKED)
        RETURNING *)
      INSERT INTO runnel_paywall.reports
        SELECT number, route, minute, sum(requests), sum(amount_msat) FROM taken GROUP BY route, minute RETURNING *;
    IF FOUND THEN UPDATE runnel_paywall.paywall SET last_report = number WHERE is_only; END IF;
  END $$;
`;
