/** What this node does about the overrides. */
import { existsSync } from "node:fs"
import { rm } from "node:fs/promises"
import { join } from "node:path"

import { replaceFile, syncDirectory } from "@coterie/membership/internal/replaceFile"
import { Effect, Stream } from "effect"

import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { openStateFolder } from "../../config/files/stateFolder.ts"
import { Health } from "../../Health.ts"
import { EventLog } from "../../runtime/events/EventLog.ts"
import { ifMissing } from "../../system/attempt.ts"
import { describeDecision } from "./describeOverride.ts"
import { Overrides } from "./Overrides.ts"

/** Drains this node while operators want it, and records each override as an event, until the scope closes. */
export const followOverrides = Effect.gen(function* () {
  const { changes, decisions } = yield* Overrides
  if (decisions === undefined) return
  const config = yield* CurrentConfig
  const events = yield* EventLog
  const health = yield* Health
  const { isThere, keep } = drainMark(yield* openStateFolder(config))
  if (isThere) yield* health.followDecision(true)
  yield* changes.pipe(
    // Until this node has heard from the others, it goes on as before its restart.
    Stream.filter(({ version }) => version > 0),
    Stream.runForEach(
      Effect.fnUntraced(function* ({ drained }) {
        const isDrained = drained.includes(config.node.id)
        if (!isDrained) yield* health.followDecision(false)
        yield* keep(isDrained)
        if (isDrained) yield* health.followDecision(true)
      })
    ),
    Effect.forkScoped
  )
  yield* Effect.forkScoped(
    Stream.runForEach(decisions.decisionsMade ?? Stream.empty, (decision) =>
      events.record({ _tag: "notice", notice: "Decision", reason: describeDecision(decision) })
    )
  )
})

/**
 * An empty file that is there while this node is drained, so that a restart takes no work before it has heard from the
 * others.
 */
const drainMark = (folder: string) => {
  const path = join(folder, "drained")
  return {
    isThere: existsSync(path),
    keep: (drained: boolean) =>
      Effect.ignore(
        Effect.tryPromise(() =>
          drained ? replaceFile(path, "") : rm(path).then(() => syncDirectory(folder), ifMissing(undefined))
        ),
        { log: "Warn" }
      )
  }
}
