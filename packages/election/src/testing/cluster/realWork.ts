/** Nodes may write real files and load modules. The clock waits for both, so a slow machine lets no lease expire. */
import { createHook } from "node:async_hooks"
import { setImmediate as nextTurn, setTimeout as pause } from "node:timers/promises"

import { Effect } from "effect"

/** Holds the clock while `load` runs. A test runner may load modules through another thread. */
export type Hold = <A>(load: () => A | Promise<A>) => Promise<A>

/** Watches the file operations of this process until the scope closes. */
export const watchRealWork = Effect.gen(function* () {
  const open = new Set<unknown>()
  let hasWorked = false
  const begin = (work: unknown) => void (open.add(work), (hasWorked = true))
  const end = (work: unknown) => void open.delete(work)
  const hook = createHook({
    init: (id, type) => void (/^(FSREQ|FILEHANDLECLOSEREQ)/.test(type) && begin(id)),
    before: end,
    // An operation with an invalid argument never calls back.
    destroy: end,
    trackPromises: false
  })
  yield* Effect.acquireRelease(
    Effect.sync(() => hook.enable()),
    () => Effect.sync(() => hook.disable())
  )
  const untilQuiet = async () => {
    while (hasWorked) {
      for (let turns = 0; open.size > 0; turns++) await (turns < 100 ? nextTurn() : pause(1))
      hasWorked = false
      // A fiber may yield before its next operation.
      await nextTurn()
      await nextTurn()
    }
  }
  return {
    idle: Effect.suspend(() => (hasWorked ? Effect.promise(untilQuiet) : Effect.void)),
    hold: <A>(load: () => A | Promise<A>): Promise<A> => {
      const loading = Promise.try(load)
      begin(loading)
      return loading.finally(() => end(loading))
    }
  }
})
