/** A run without violations proves something only while the checker still finds planted mistakes. */
import { assert, it } from "vitest"

import { costlyMistakes, whyNotFound } from "./findMistake.ts"

it.for(costlyMistakes)("a run fails with the mistake %s, and passes without it", async (mistake) => {
  assert.isUndefined(await whyNotFound(mistake))
})
