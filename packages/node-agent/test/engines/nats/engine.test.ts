import { assert, it } from "vitest"

import { nats } from "../../../src/engines/nats/engine.ts"

it("the driver gets every further address that was given", () => {
  const [one, two] = ["nats://a:4222", "nats://b:4222"]
  assert.deepStrictEqual(nats.address?.configFor(two, {}, [one, two]), { url: two, servers: [one] })
  assert.deepStrictEqual(nats.address?.configFor(two, {}, [one]), { url: two })
})
