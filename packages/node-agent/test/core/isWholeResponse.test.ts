import { assert, it } from "vitest"

import { isWholeResponse } from "../../src/core/isWholeResponse.ts"

it.each([
  ["Content-Length: 3\r\n\r\naü", true],
  ["Content-Length: 3\r\n\r\nab", false],
  ["Content-Length: 0\r\n", false],
  ["Server: x\r\n\r\nContent-Length: 0", false]
])("a response that goes on with %j is whole: %s", (rest, isWhole) =>
  assert.strictEqual(isWholeResponse(`HTTP/1.0 200 OK\r\n${rest}`), isWhole)
)
