import { expect, it } from "vitest"

import { keepUnknown } from "../../../../src/shards/stored/core/unknownFields.ts"

/** The older release knows every field but `x`. */
const known = (stored) => JSON.parse(JSON.stringify(stored, (name, value) => (name === "x" ? undefined : value)))

it.each([
  ["at the top", { a: 1, x: 1 }, { a: 2 }, { a: 2, x: 1 }],
  ["in a nested object", { a: { b: { c: 1, x: null } } }, { a: { b: { c: 2 } } }, { a: { b: { c: 2, x: null } } }],
  ["but not a field that the update has removed", { a: 1, b: { x: 1 }, x: 2 }, { a: 1 }, { a: 1, x: 2 }],
  ["but not in another member of a union", { _tag: "A", x: 1 }, { _tag: "B" }, { _tag: "B" }],
  ["but not in an object with another id", [{ id: 1, x: 1 }], [{ id: 2 }], [{ id: 2 }]],
  ["at the top, whose key or id has changed", { id: 1, key: "a", x: 1 }, { id: 2 }, { id: 2, x: 1 }],
  ["in an object that gets an id", { a: { x: 1 } }, { a: { id: 1 } }, { a: { id: 1, x: 1 } }],
  ["in a record that gets an entry called _tag", { a: { x: 1 } }, { a: {}, _tag: {} }, { a: { x: 1 }, _tag: {} }],
  [
    "in a queue that moves on",
    [
      { n: 1, x: 1 },
      { n: 2, x: 2 }
    ],
    [{ n: 2 }, { n: 3 }],
    [{ n: 2, x: 2 }, { n: 3 }]
  ],
  ["in equal elements, in their order", [{ x: 1 }, { x: 2 }], [{}, {}, {}], [{ x: 1 }, { x: 2 }, {}]],
  ["in an element that changes in place", [{ n: 1, x: 1 }], [{ n: 2 }, { n: 3 }], [{ n: 2, x: 1 }, { n: 3 }]],
  [
    "in elements that change and move, by their id",
    [
      { id: 1, n: 0, x: 1 },
      { id: 2, n: 0, x: 2 }
    ],
    [
      { id: 2, n: 1 },
      { id: 1, n: 1 }
    ],
    [
      { id: 2, n: 1, x: 2 },
      { id: 1, n: 1, x: 1 }
    ]
  ],
  [
    "in elements that change and move, by a text that only they have",
    [
      { to: "u", body: "a", n: 0, x: 1 },
      { to: "u", body: "b", n: 0, x: 2 }
    ],
    [{ to: "u", body: "b", n: 1 }],
    [{ to: "u", body: "b", n: 1, x: 2 }]
  ],
  [
    "in the entries of a map",
    [
      ["a", { n: 1, x: 1 }],
      ["b", { n: 1, x: 2 }]
    ],
    [["b", { n: 2 }]],
    [["b", { n: 2, x: 2 }]]
  ],
  ["but not in the entry of another key", [["a", { n: 1, x: 1 }]], [["b", { n: 1 }]], [["b", { n: 1 }]]]
])("unknown fields stay %s", (_, stored, next, expected) => {
  expect(keepUnknown(stored, known(stored), next)).toEqual(expected)
})

it("keeps fields that are called like the members of every object", () => {
  const stored = JSON.parse('{"__proto__":{"a":1},"constructor":2}')
  expect(JSON.stringify(keepUnknown(stored, {}, {}))).toBe(JSON.stringify(stored))
})
