"""Uses the SQL console as a Python program does, and prints what it saw as JSON."""
import datetime
import json
import sys

import psycopg

url, tables = sys.argv[1], sys.argv[2:]
seen = {}
with psycopg.connect(url) as one, psycopg.connect(url, autocommit=True) as other:
    overrides = lambda: sorted(row[0] for row in other.execute("SELECT action FROM overrides"))
    seen["rows"] = {table: len(one.execute(f"SELECT * FROM {table}", binary=True).fetchall()) for table in tables}
    for _ in range(2):
        seen["prepared"] = one.execute("SELECT id, self FROM members WHERE id = ANY(%s) ORDER BY id", [["n1", "n3"]], prepare=True).fetchall()
    with one.cursor(name="server") as cursor:
        seen["cursor"] = [row[0] for row in cursor.execute("SELECT id FROM members ORDER BY id")]
    seen["routing"] = sorted(row[0] for row in one.execute("SHOW ROUTING %s", ["room-17"]))
    seen["shown"] = [one.execute(f"SHOW {what}").description[0].name for what in ["RANGES", "SCHEMA VERSION"]]
    one.execute("SET coterie.read_consistency = 'strong'")
    seen["levels"] = [each.execute("SHOW coterie.read_consistency").fetchone()[0] for each in [one, other]]
    with one.pipeline():
        one.execute("DRAIN NODE %s", ["spare';--"])
        one.execute("PIN SHARD %s OF %s TO %s", [3, "rooms", "n2"])
        one.execute("PAUSE FOR %s", [datetime.timedelta(minutes=5)])
    seen["before"] = overrides()
    one.commit()
    seen["after"] = overrides()
    try:
        other.execute("UNPIN GROUP %s", ["nothing"])
    except psycopg.errors.UndefinedObject as error:
        seen["refused"] = str(error).split(";")[0]
    # Like psycopg2, this cursor writes the values into the statement.
    with psycopg.ClientCursor(one) as cursor:
        cursor.execute("UNDRAIN NODE %s", ["spare';--"])
        cursor.execute("UNPIN SHARD %s OF %s", [3.0, b"rooms"])
        cursor.execute("PAUSE FOR %s", [datetime.timedelta(minutes=5)])
    one.execute("RESUME")
    one.commit()
    seen["end"] = overrides()
print(json.dumps(seen))
