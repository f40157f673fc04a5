import { assert, it } from "vitest"

import { stage } from "../support/provenLeaders.ts"

it.runIf(process.platform === "linux")(
  "a restarted process leads at once, and one that was running leaves a young lease to it",
  async (test) => {
    const { start } = stage(test)
    const first = start()
    const { term } = await first.tells("leads")
    const waiting = start()
    await waiting.tells("read")
    await first.kill()
    assert.isAbove((await start().tells("leads")).term, term)
    assert.isFalse(waiting.hasLed())
  }
)
