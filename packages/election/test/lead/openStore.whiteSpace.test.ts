import { expect, it } from "vitest"

import { lead } from "../../src/lead.ts"

it("accepts a store's URL with white space around it", async () => {
  const { signal } = new AbortController()
  expect(await lead({ store: " sqlite::memory:\r\n", signal }, async () => "led")).toBe("led")
})
