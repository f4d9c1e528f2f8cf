/** Refuses a server whose settings could bring back credit that was spent. Each start and each debit calls it. */
export const CHECK_SETTINGS: string = `
  CREATE OR REPLACE FUNCTION runnel_paywall.check_settings() RETURNS void LANGUAGE plpgsql AS $$
  BEGIN
    IF current_setting('fsync') = 'off' THEN
      RAISE 'fsync is off, so a crash could bring back credit that was spent. Turn it on';
    ELSIF current_setting('synchronous_commit') = 'off' THEN
      RAISE 'synchronous_commit is off, so a crash could bring back credit that was spent. Turn it on';
    ELSIF current_setting('synchronous_commit') IN ('local', 'remote_write')
      AND current_setting('synchronous_standby_names') <> '' THEN
      RAISE 'synchronous_commit is %, so a failover could bring back credit that was spent. Set it to on',
        current_setting('synchronous_commit');
    ELSIF current_setting('server_encoding') NOT IN ('UTF8', 'SQL_ASCII') THEN
      RAISE 'the encoding is %, so one odd character could fail the requests of all buyers. Use a database in UTF8',
        current_setting('server_encoding');
    ELSIF current_setting('transaction_isolation') <> 'read committed' THEN
      RAISE 'default_transaction_isolation is %, at which instances would fail each other. Set it to read committed',
        current_setting('transaction_isolation');
    END IF;
    -- Only a warning tells that this transaction's wait for the replica was cancelled.
    PERFORM set_config('client_min_messages', 'warning', true);
  END $$;`;
