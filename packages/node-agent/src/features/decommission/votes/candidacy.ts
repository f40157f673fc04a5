/** Every agent tells the leader whether it can hold a vote, and stores its appointment as a spare. */
import { PeerCall } from "@coterie/membership"
import { Duration, Effect, Schema } from "effect"

import type { ConfigWith } from "../../../config/runtimeConfig.ts"
import { Health } from "../../../Health.ts"
import { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { onReload } from "../../../runtime/reload/Reloader.ts"
import type { decommissionSections } from "../config.ts"

/** The section `replicas` belongs to features that the program may lack. */
type Config = ConfigWith<typeof decommissionSections> & {
  readonly replicas?: {
    readonly host?: unknown
    readonly mode?: string
    readonly replaceAfter: Duration.Duration
  }
}

const candidacyCall = PeerCall.make({
  name: "votes.candidacy",
  reply: Schema.Struct({
    votes: Schema.Boolean,
    /** Whether it would move votes and replicas as the leader. */
    isWilling: Schema.Boolean,
    isSpare: Schema.optional(Schema.Boolean),
    unwritableMillis: Schema.optional(Schema.Finite)
  }),
  timeout: "2 seconds"
})

const appointCall = PeerCall.make({
  name: "votes.appoint",
  reply: Schema.Void,
  error: Schema.String,
  timeout: "2 seconds"
})

export type Candidacy = Effect.Success<ReturnType<typeof serveCandidacy>>

/** Responds until the scope closes. */
export const serveCandidacy = Effect.fnUntraced(function* (first: Config) {
  const { agents, calls } = yield* PeerNetwork
  const { stateDisks } = yield* AgentElection
  const health = yield* Health
  let config = first
  yield* onReload((next: Config) => Effect.succeed(Effect.sync(() => void (config = next))))
  const replaceAfterMillis = () => {
    const { decommission, replicas } = config
    const isOn = decommission.enabled && decommission.moveVotes && stateDisks !== undefined
    return isOn && replicas?.host !== undefined && replicas.mode === "act"
      ? Duration.toMillis(replicas.replaceAfter)
      : undefined
  }
  const own = Effect.gen(function* () {
    const failure = yield* stateDisks?.ownFailure ?? Effect.undefined
    // An agent that is starting may not serve its copy of the registry yet.
    const isWilling = replaceAfterMillis() !== undefined && (yield* health.startup) === undefined
    return {
      votes: agents.current().votes,
      isWilling,
      isSpare: agents.isSpare(),
      unwritableMillis: failure?.forMillis
    }
  })
  yield* candidacyCall.serve(calls, () => own)
  yield* appointCall.serve(calls, () => Effect.mapError(agents.becomeSpare, ({ message }) => message))
  return {
    /** Undefined while this agent moves no votes. */
    replaceAfterMillis,
    ask: (agent: string) => (agent === agents.part.self ? own : candidacyCall.call(calls, agent)),
    appoint: (agent: string) => appointCall.call(calls, agent)
  }
})
