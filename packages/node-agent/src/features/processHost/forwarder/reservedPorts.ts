/**
 * Every node remembers the ports of all groups. Its new replicas avoid them, and any coordinator knows which port was
 * freed longest ago.
 */
import { join } from "node:path"

import { Effect, Schema, Semaphore } from "effect"

import { readJson, writeJson } from "../jsonFile.ts"

/** A later version may only add fields, and they must be optional. */
const Content = Schema.Struct({
  schema: Schema.Literal("group-ports/v1"),
  current: Schema.Array(Schema.Int),
  /** Oldest first. */
  freed: Schema.Array(Schema.Int)
})

export type ReservedPorts = Effect.Success<ReturnType<typeof reservedPorts>>

/** If the file is lost or cannot be written, ports only come up for reuse sooner. */
export const reservedPorts = Effect.fnUntraced(function* (stateDirectory: string) {
  const path = join(stateDirectory, "group-ports.json")
  const stored = yield* Effect.orElseSucceed(readJson(path, Content), () => undefined)
  let content: typeof Content.Type = stored ?? { schema: "group-ports/v1", current: [], freed: [] }
  const lock = yield* Semaphore.make(1)
  return {
    current: () => content.current,
    freed: () => content.freed,
    set: Effect.fnUntraced(function* (current: ReadonlyArray<number>) {
      if (current.join() === content.current.join()) return
      const freed = new Set([...content.freed, ...content.current])
      for (const port of current) freed.delete(port)
      content = { ...content, current, freed: [...freed] }
      yield* lock.withPermit(Effect.suspend(() => Effect.ignore(writeJson(path, content))))
    })
  }
})
