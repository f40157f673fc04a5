/** Shows an intent that the agents' leader cannot decode in every agent's `status`. */
import { askLeader } from "@coterie/election"
import { PeerCall, PeerCalls } from "@coterie/membership"
import { Effect, Result, Schema } from "effect"

import type { Checked } from "../../../runtime/status/core/problemChanges.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { unreadableIntent } from "../core/rules.ts"
import { type Intents, openIntents, type StoreFailure } from "./Intents.ts"

const unreadableCall = PeerCall.make({ name: "intents.unreadable", reply: Schema.Array(Schema.String) })

/** A sentence for each intent that cannot be decoded; none unless this agent leads. */
const unreadableIn = ({ agents, operations, restart }: Intents) =>
  Effect.forEach([restart, operations, agents], ({ read }: { read: Effect.Effect<unknown, StoreFailure> }) =>
    Effect.match(read, {
      onSuccess: () => [],
      onFailure: (error) => (error._tag === "MutationRefused" ? [error.detail ?? error.message] : [])
    })
  ).pipe(Effect.map((lists) => lists.flat()))

const asFindings = (details: ReadonlyArray<string>) => ({ findings: unreadableIntent.find(details) })

const unknown = { findings: [], isUnknown: true }

/** Reports until the scope closes. Only the leader watches, so agents at rest send nothing. */
export const reportUnreadable = Effect.gen(function* () {
  const opened = yield* Effect.result(openIntents)
  if (Result.isFailure(opened)) return
  const { election, intents } = opened.success
  const calls = yield* PeerCalls
  const here = () => unreadableIn(intents)
  yield* unreadableCall.serve(calls, here)
  const ask = askLeader(unreadableCall, { election, calls, here })
  const ownFindings = Effect.flatMap(election.isLeader, (leads): Effect.Effect<Checked> =>
    leads ? Effect.map(here(), asFindings) : Effect.succeed(unknown)
  )
  yield* (yield* Status).reportFindings("intents", {
    // A missing leader is a finding of its own.
    read: Effect.match(Effect.timeout(Effect.suspend(ask), "500 millis"), {
      onSuccess: asFindings,
      onFailure: () => unknown
    }),
    isFromLeader: true,
    watch: (report) => Effect.forever(Effect.delay(Effect.flatMap(ownFindings, report), "30 seconds"))
  })
})
