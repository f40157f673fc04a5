import { assert, it } from "vitest"

import { encodeValue } from "../../../src/shards/calls/values.ts"

// A Node that writes version 16 (nodejs/node#63475) can read the calls of older ones, but they refuse its calls. Before
// we support such a Node, `encodeValue` must write a format that both read, or calls break in a rolling upgrade.
it("writes version 15 of V8's format, which every supported Node can read", () => {
  assert.deepStrictEqual(encodeValue(new Map()).slice(0, 2), Buffer.of(0xff, 15))
})
