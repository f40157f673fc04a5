/** What the libraries' layers need of the agents' election. */
import { hash } from "node:crypto"

import { Election, LeaderNote } from "@coterie/election"
import { Context, Effect, Layer } from "effect"

import type { ClusterServices } from "../../peers/PeerNetwork.ts"
import { AgentElection } from "./AgentElection.ts"

/**
 * A name may be too long for a call, or unfit for a file. The hash also keeps these notes apart from those of
 * `namedNotes`. Stored data depends on this.
 */
const noteNameOf = (name: string): string =>
  `${name.replaceAll(/[^a-z\d]/g, "-").slice(0, 32)}-${hash("sha256", name).slice(0, 12)}`

const needsName = "in an agent, a LeaderNote needs a name; open the note that its method named returns"

/** `Election` and `LeaderNote`, as far as the strategy has them. */
export const electedServices = Effect.gen(function* () {
  const { election, namedNotes } = yield* AgentElection
  const services = yield* Effect.context<ClusterServices>()
  const elected: Context.Context<never> = election ? Context.make(Election, election) : Context.empty()
  if (namedNotes === undefined) return elected
  const all: Context.Context<never> = Context.add(elected, LeaderNote, {
    open: Effect.die(new Error(needsName)),
    named: (name) =>
      Effect.flatMap(Effect.scope, (scope) =>
        Effect.provideContext(Layer.buildWithScope(namedNotes.layer(noteNameOf(name)), scope), services)
      ).pipe(Effect.map(Context.get(LeaderNote)), Effect.orDie)
  })
  return all
})
