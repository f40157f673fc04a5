/** Starts the feature `restart`. */
import { Effect, Layer } from "effect"

import { Caller } from "../../api/Caller.ts"
import { serve } from "../../api/Routes.ts"
import { Status } from "../../runtime/status/Status.ts"
import { RestartApi } from "./api.ts"
import { stopped } from "./core/rules.ts"
import { handOverHere } from "./handOverHere.ts"
import { readNodes } from "./readNodes.ts"
import { openTurns, type TurnRequest } from "./turns.ts"

const caller = Caller.useSync(({ who }) => who.slice(0, 128))

export const restartLayer = Layer.effectDiscard(
  Effect.gen(function* () {
    const askLeader = yield* openTurns
    const ask = (request: TurnRequest) =>
      Effect.map(askLeader(request), (found) => ({
        schema: "restart/v1" as const,
        unfinished: found ?? undefined
      }))
    yield* (yield* Status).reportFindings("restart", {
      read: Effect.match(Effect.timeout(askLeader({ _tag: "show" }), "500 millis"), {
        onSuccess: (unfinished) => ({ findings: stopped.find(unfinished ?? {}) }),
        // A missing leader is a finding of its own.
        onFailure: () => ({ findings: [] })
      }),
      // A note causes no event, so agents at rest need not ask.
      watch: () => Effect.never
    })
    yield* serve(RestartApi, {
      nodes: ({ query }) => readNodes(query.reading, query.of?.split(",")),
      handOver: ({ payload }) => handOverHere(payload),
      show: () => ask({ _tag: "show" }),
      claim: ({ payload }) => Effect.flatMap(caller, (by) => ask({ _tag: "claim", by, ...payload })),
      renew: ({ payload }) => ask({ _tag: "renew", ...payload }),
      cancel: () => ask({ _tag: "cancel" })
    })
  })
)
