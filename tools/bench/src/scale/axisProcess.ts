/** Runs one axis at one size, so that the memory and the compiled code of other runs play no part. */
import { Effect, Logger } from "effect"

import { axisOf } from "./axes.ts"
import type { AxisRun } from "./Axis.ts"

const { name } = JSON.parse(process.argv[2] ?? "{}") as { readonly name: string }
const abandoned = new AbortController()

const measure = async (run: AxisRun): Promise<void> => {
  const running = Effect.provide(Effect.scoped(axisOf(name).run(run)), Logger.layer([]))
  process.send?.(await Effect.runPromise(running, { signal: abandoned.signal }))
}

process.once("message", (run: AxisRun) => void measure(run))
process.once("disconnect", () => abandoned.abort())
process.send?.("ready")
