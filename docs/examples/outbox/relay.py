"""Publishes the rows of the outbox, and deletes them. `docs/examples/run outbox` starts it."""

import time

import psycopg
import weir

OLDEST = "SELECT number, id, topic, events FROM outbox ORDER BY number LIMIT 100"

with weir.Client() as client, psycopg.connect(autocommit=True) as db:
    while True:
        with db.transaction():
            db.execute("SELECT pg_advisory_xact_lock(hashtext('outbox'))")  # several relays take turns
            if rows := db.execute(OLDEST).fetchall():
                with client.batch() as batch:
                    for _, id, topic, events in rows:
                        for index, (key, data) in enumerate(events):
                            batch.publish(topic, data, id=f"{id}/{index}", key=key)
                db.execute("DELETE FROM outbox WHERE number = ANY(%s)", [[row[0] for row in rows]])
        if not rows:
            time.sleep(0.1)
