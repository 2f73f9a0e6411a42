-- A bank whose transfers become events, and the tables of their projection (docs/guides/integrations.md#postgresql).
CREATE TABLE accounts (name text PRIMARY KEY, cents bigint NOT NULL CHECK (cents >= 0));
INSERT INTO accounts VALUES ('cash', 100000), ('rent', 0), ('savings', 0);

-- The id is random, because a restored database gives out its numbers again. One row holds all events of a transfer,
-- so the relay never separates them.
CREATE TABLE outbox (
  number bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  id uuid NOT NULL DEFAULT gen_random_uuid(),
  topic text NOT NULL,
  events jsonb NOT NULL CHECK (octet_length(events::text) <= 16384)  -- [[key, data], ...]
);

CREATE PROCEDURE transfer(payer text, payee text, amount bigint) LANGUAGE plpgsql AS $$
BEGIN
  PERFORM FROM accounts WHERE name IN (payer, payee) ORDER BY name FOR UPDATE;
  UPDATE accounts SET cents = cents - amount WHERE name = payer;
  IF NOT FOUND THEN RAISE 'unknown account: %', payer; END IF;
  UPDATE accounts SET cents = cents + amount WHERE name = payee;
  IF NOT FOUND THEN RAISE 'unknown account: %', payee; END IF;
  -- The row gets its number while the accounts are locked, so the events of an account are in order.
  INSERT INTO outbox (topic, events)
    VALUES ('entries', jsonb_build_array(jsonb_build_array(payer, -amount), jsonb_build_array(payee, amount)));
END $$;

CALL transfer('cash', 'rent', 950);

CREATE TABLE totals (account text PRIMARY KEY, entries bigint NOT NULL, cents bigint NOT NULL);
CREATE TABLE progress (projection text PRIMARY KEY, next text NOT NULL);
INSERT INTO progress VALUES ('totals', 'earliest');
