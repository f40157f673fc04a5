import { Context, Effect } from "effect"

import { keepMemorySmall } from "./keepMemorySmall.ts"

/** See `savesMemory` of `Program`. */
export const SavesMemory = Context.Reference<boolean>("@coterie/node-agent/SavesMemory", {
  defaultValue: () => false
})

/** Run it before a daemon's code is loaded. */
export const saveMemoryIfWanted: Effect.Effect<void> = Effect.gen(function* () {
  if (yield* SavesMemory) keepMemorySmall()
})
