import { assert, it } from "vitest"

import { computedAmong } from "../../../../src/engines/rqlite/core/computedColumns.ts"

const isComputedByNode = (column) => computedAmong([column]).computed.length > 0

it.each([
  ["CURRENT_TIMESTAMP", true],
  ["datetime('now', 'localtime')", true],
  ["unixepoch()", true],
  ["strftime('%s')", true],
  ["lower(hex(randomblob(16)))", true],
  ["date('2020-01-01')", false],
  ["'random'", false],
  ["null", false]
])("each node computes the default %s by itself: %s", (fallback, expected) =>
  assert.strictEqual(isComputedByNode(["orders", "created", fallback, "null"]), expected)
)

it("a trigger that reads the clock concerns the columns that it sets, and not those that it selects by", () => {
  const trigger =
    "CREATE TRIGGER touch AFTER UPDATE ON orders BEGIN UPDATE orders SET updated = CURRENT_TIMESTAMP WHERE id = NEW.id; END"
  assert.isTrue(isComputedByNode(["orders", "updated", "null", trigger]))
  assert.isFalse(isComputedByNode(["orders", "id", "null", trigger]))
})

it("a trigger that inserts a whole row concerns every column of that table, and no other table", () => {
  const trigger =
    "CREATE TRIGGER log AFTER UPDATE ON orders BEGIN INSERT INTO audit VALUES (NEW.id, datetime('now')); END"
  assert.isTrue(isComputedByNode(["audit", "at", "null", trigger]))
  assert.isFalse(isComputedByNode(["orders", "id", "null", trigger]))
})

const id = (kind) => ["users", "id", "random()", "null", kind]

it("a computed value spreads to indexes, to copies by a trigger, and to the order of a table without a rowid", () => {
  const copy = "CREATE TRIGGER t AFTER INSERT ON users BEGIN INSERT INTO audit (who) VALUES (NEW.id); END"
  const others = [
    ["audit", "who", "null", copy, "null"],
    ["audit", "note", "null", copy, "null"],
    ["search_data", "block", "null", "null", "index"],
    ["users", "name", "null", "null", "null"]
  ]
  assert.sameMembers(
    [...computedAmong([id("null"), ...others]).derived],
    ["audit.who", "search_data.block", "search_data"]
  )
  assert.include(computedAmong([id("sortKey"), ...others]).derived, "users.name")
  assert.isUndefined(computedAmong(others).derived)
})
