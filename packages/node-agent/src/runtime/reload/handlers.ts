/** Reloads on request, and reports the outcome in the status, the log, the events and a metric. */
import { Effect, Fiber, Metric } from "effect"

import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { serve, serveNotThere } from "../../api/Routes.ts"
import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { EventLog } from "../events/EventLog.ts"
import { reloadFailed } from "../status/core/rules.ts"
import { Status } from "../status/Status.ts"
import { ReloadGroup, ReloadRefused } from "./api.ts"
import { describeChange } from "./describeChange.ts"
import { type Reloaded, Reloader, type ReloadFailed } from "./Reloader.ts"

const lastReloadSuccessful = Metric.gauge("config_last_reload_successful", {
  description: "0 after a reload of the configuration has failed, until one succeeds"
})

/** Reloads, and reports how that ended. */
export const reloadAndReport = (reloader: Reloader) =>
  reloader.reload.pipe(Effect.tap(reportSuccess), Effect.tapError(reportFailure))

const reportSuccess = Effect.fnUntraced(function* ({ changes, notes }: Reloaded) {
  const described = changes.map(describeChange)
  yield* Metric.update(lastReloadSuccessful, 1)
  yield* Effect.logInfo("reloaded the configuration", { event: "config.reloaded", changes: described, notes })
  const reason = described.join("; ") || "nothing has changed"
  yield* (yield* EventLog).record({ _tag: "notice", notice: "ConfigReloaded", reason })
})

const reportFailure = Effect.fnUntraced(function* (failure: ReloadFailed) {
  const { problems, reason } = failure
  yield* Metric.update(lastReloadSuccessful, 0)
  yield* Effect.logError(`the reload failed, and ${unchanged}`, {
    event: "config.reload_failed",
    reason,
    problems
  })
  yield* (yield* EventLog).record({ _tag: "notice", notice: "ReloadFailed", reason: summary(failure) })
})

const unchanged = "the previous configuration stays in use"

const summary = ({ problems: [first = "", ...others] }: ReloadFailed): string =>
  others.length === 0 ? first : `${first} (and ${others.length} more)`

/** Serves `/v1/reload`, and shows a failed reload in the status. */
export const serveReload = Effect.gen(function* () {
  const reloader = yield* Reloader
  if (reloader === undefined)
    return yield* serveNotThere(ReloadGroup, "this agent was configured in code, so it has nothing to reload")
  const { node } = yield* CurrentConfig
  const scope = yield* Effect.scope
  yield* Metric.update(lastReloadSuccessful, 1)
  yield* (yield* Status).reportFindings("reload", {
    read: Effect.map(reloader.lastFailure, (failure) => ({
      findings: reloadFailed.find({ agent: node.id, error: failure && summary(failure) })
    }))
  })
  yield* serve(ReloadGroup, {
    reload: () =>
      // In the agent's scope: a caller that hangs up must not stop a reload halfway.
      Effect.flatMap(Effect.forkIn(reloadAndReport(reloader), scope), Fiber.join).pipe(
        Effect.mapBoth({
          onSuccess: (reloaded) => jsonAnswer({ schema: "reload/v1", node: node.id, ...reloaded }),
          onFailure: ({ problems, reason }) =>
            new ReloadRefused({ detail: [...problems, unchanged].join("\n"), reason, problems })
        })
      )
  })
})
