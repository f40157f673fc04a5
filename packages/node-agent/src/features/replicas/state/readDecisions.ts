/** Reads the operators' decisions, which the agents' leader has stored. */
import { nodeOfReplica } from "@coterie/rebalancer/replicas"
import { Effect, Result } from "effect"

import { isUnlisted } from "../../../peers/agents/keepList.ts"
import { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { openIntents } from "../../drain/intents/Intents.ts"
import { ownDrains } from "../../drain/intents/Turn.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { Turns } from "../../drain/Turns.ts"

export interface Decisions {
  /** Without the nodes that only a restart has drained. */
  readonly drained: ReadonlySet<string>
  readonly inTurn: ReadonlySet<string>
  /** The nodes of a `decommission --dead`. */
  readonly writtenOff: ReadonlySet<string>
  /** Whether the node was taken out of the list of agents. That outlasts the record of its decommission. */
  readonly isTakenOut: (node: string) => boolean
  readonly isPaused: boolean
  /**
   * Why an intent cannot be decoded. A node may then be in its turn or written off without our knowledge, so nothing
   * moves.
   */
  readonly unreadable: string | undefined
}

/** Fails until the leader has read them. A local copy will not do: after a restart it is empty. */
export const readDecisions = Effect.gen(function* () {
  const { current, decisions } = yield* Overrides
  const { agents } = yield* PeerNetwork
  const { drained, paused } = yield* decisions?.read ?? current
  const { operations, restart, unreadable } = yield* readIntents
  // A restart's drains may begin before `Turns` shows the turn.
  const names = [...(yield* (yield* Turns).nodes), ...ownDrains(restart)]
  const inTurn = new Set(names.map((name) => nodeOfReplica(name, new Set()) ?? name))
  const writtenOff = (operations ?? [])
    .filter(({ consent, state }) => state === "running" && consent.isDead === true)
    .map(({ node }) => node)
  return {
    drained: new Set([...drained.filter((node) => !inTurn.has(node)), ...writtenOff]),
    inTurn,
    writtenOff: new Set(writtenOff),
    isTakenOut: (node) => isUnlisted(agents, node),
    isPaused: paused !== null,
    unreadable
  } satisfies Decisions
})

const noIntents = { operations: null, restart: null, unreadable: undefined }

const readIntents = Effect.gen(function* () {
  const opened = yield* Effect.result(openIntents)
  if (Result.isFailure(opened)) return noIntents
  const { operations, restart } = opened.success.intents
  return yield* Effect.all({ operations: operations.read, restart: restart.read }).pipe(
    Effect.map((stored) => ({ ...noIntents, ...stored })),
    Effect.catchTag("MutationRefused", ({ detail, message }) =>
      Effect.succeed({ ...noIntents, unreadable: detail ?? message })
    )
  )
})
