"""Sums the events into `totals`, and saves its cursor atomically with them. `docs/examples/run outbox` starts it."""

import time

import psycopg
import weir

ADD = """INSERT INTO totals VALUES (%s, 1, %s) ON CONFLICT (account)
         DO UPDATE SET entries = totals.entries + 1, cents = totals.cents + excluded.cents"""

with weir.Client() as client, psycopg.connect(autocommit=True) as db:
    while True:
        with db.transaction():
            # The row lock lets a second copy run as a standby.
            (start,) = db.execute("SELECT next FROM progress WHERE projection = 'totals' FOR UPDATE").fetchone()
            page = client.read("entries", from_=start)
            if events := page.events:
                # A page can end inside an atomic batch. Read on, so that the table never shows half a transfer.
                while not page.is_last and (batch := events[-1].batch) and batch.remaining:
                    page = client.read("entries", from_=page.next, limit=batch.remaining)
                    events += page.events
                db.cursor().executemany(ADD, [(event.key, event.data) for event in events])
                db.execute("UPDATE progress SET next = %s WHERE projection = 'totals'", [page.next])
        if page.is_last:
            time.sleep(0.1)
