import { assert, it } from "vitest"

import { nats } from "../../../src/engines/nats/engine.ts"

it("the driver gets every further address that was given", () => {
  const one = "nats://a:4222"
  const two = "nats://b:4222"
  assert.deepStrictEqual(nats.address?.configFor(two, {}, [one, two]), { url: two, servers: [one] })
  assert.deepStrictEqual(nats.address?.configFor(two, {}, [one]), { url: two })
})
