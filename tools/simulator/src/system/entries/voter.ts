/** A platform's agent without its replicas: the agents' own votes, and one note that stands for the registry of groups. */
import { LeaderNote, type OpenNote } from "@coterie/election"
import { AgentElection, defineFeature, makeAgent } from "@coterie/node-agent/compose"
import { decommission } from "@coterie/node-agent/features/decommission"
import { drain } from "@coterie/node-agent/features/drain"
import { Overrides } from "@coterie/node-agent/features/drain/Overrides"
import { groups } from "@coterie/node-agent/features/groups"
import { Context, Effect, Layer, Schema } from "effect"

export { liveFibers } from "./liveFibers.ts"

/** An agent that has started. */
export interface Voter {
  /** The fencing token while it leads. */
  readonly token: () => number | undefined
  /** Each adds an entry to its note, and resolves with all entries once that is confirmed; otherwise with undefined. */
  readonly append: Readonly<Record<"decisions" | "registry", (entry: string) => Promise<string | undefined>>>
}

/** The keys of `replicas` that the votes depend on. */
const replicas = { host: Schema.String, mode: Schema.String, replaceAfter: Schema.DurationFromMillis }

/** Runs the command line of the process. A new leader waits for `openDelayMillis` before it opens the registry. */
export const main = (openDelayMillis: () => number, onStart: (voter: Voter) => void): void => {
  const registry = defineFeature({
    name: "registry",
    config: { replicas },
    layer: () => Layer.effectDiscard(Effect.map(start(openDelayMillis), onStart))
  })
  makeAgent([drain, groups, decommission, registry]).main()
}

const start = Effect.fnUntraced(function* (openDelayMillis: () => number) {
  const { election, namedNotes } = yield* AgentElection
  const { decisions } = yield* Overrides
  if (election === undefined || namedNotes === undefined) return yield* Effect.die("the agents need voters")
  const { open } = Context.get(yield* Layer.build(namedNotes.layer("registry")), LeaderNote)
  let note: OpenNote | undefined
  const lead = Effect.gen(function* () {
    yield* Effect.sleep(openDelayMillis())
    note = yield* open
    return yield* Effect.never
  })
  yield* Effect.forkScoped(Effect.forever(Effect.ignore(election.whileLeader(lead))))
  const run = Effect.runPromiseWith(yield* Effect.context())
  const confirm = <E>(change: Effect.Effect<Schema.Json, E> | undefined) =>
    run(change ? Effect.match(change, { onSuccess: textIn, onFailure: () => undefined }) : Effect.undefined)
  return {
    token: () => (Effect.runSync(election.isLeader) ? Effect.runSync(election.leadership).term : undefined),
    append: {
      decisions: (entry) => confirm(decisions?.changeIntent?.("entries", (all) => textIn(all) + entry)),
      registry: (entry) => confirm(note?.change((all) => Effect.succeed(all + entry)))
    }
  } satisfies Voter
})

const textIn = (json: Schema.Json): string => (typeof json === "string" ? json : "")
