/** Removed nodes of rqlite and NATS rejoin when they are started again, and so may a Valkey server that was dead. */
import type { Finding } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { groupPhrase } from "../../core/groupPhrase.ts"
import { livingAgents } from "../../peers/gather.ts"
import { hasLeft, intentsOf, type Operation } from "../drain/intents/Operation.ts"
import { Overrides } from "../drain/Overrides.ts"
import { undrain } from "./advance.ts"
import { returned } from "./core/rules.ts"
import { agentsWith } from "./groupDelegates.ts"
import { MemberDrivers } from "./MemberDrivers.ts"
import { orderDrain } from "./parts/drainPart.ts"
import { stepInEngine } from "./parts/enginePart.ts"

/**
 * Reads each group once, and returns a problem for each decommissioned node that is a member again. Also keeps their
 * drains up to date.
 */
export const watchDecommissioned = Effect.fnUntraced(function* (all: ReadonlyArray<Operation>) {
  const left = all.filter(hasLeft)
  if (left.length === 0) return []
  yield* renewDrains(all)
  const listed = yield* listedIds(left)
  const problems: Array<Finding> = []
  for (const operation of left) {
    const returns = yield* returnOf(operation, listed)
    problems.push(...returns)
    if (returns.length > 0) yield* keepDrained(operation)
    else if (!(yield* needsDrain(operation)) && (yield* isDrained(operation)))
      yield* undrain(operation.node, operation.by)
  }
  return problems
})

/** Drains the nodes that have left and must get no work, also after an undrain. It asks no engine. */
export const renewDrains = (all: ReadonlyArray<Operation>) =>
  Effect.forEach(all.filter(hasLeft), (one) => Effect.when(keepDrained(one), needsDrain(one)), {
    discard: true
  })

/** A replaced node has a successor, so it is drained only while its agent runs. */
const needsDrain = Effect.fnUntraced(function* ({ node, replacement }: Operation) {
  return replacement === undefined || livingAgents(yield* (yield* Membership).members).includes(node)
})

const isDrained = Effect.fnUntraced(function* ({ node }: Operation) {
  return (yield* (yield* Overrides).latest()).drained.includes(node)
})

const keepDrained = Effect.fnUntraced(function* (operation: Operation) {
  if (operation.drain !== undefined && !(yield* isDrained(operation))) yield* orderDrain(operation)
})

const returnOf = Effect.fnUntraced(function* (
  operation: Operation,
  listed: ReadonlyMap<string, ReadonlyArray<string>>
) {
  const { consent, groups, node } = operation
  const engines = yield* Effect.filter(intentsOf(operation), (intent) =>
    Effect.map(stepInEngine(intent, consent, "check"), ({ presence = "removed" }) => presence !== "removed")
  )
  const places = [
    ...groups
      .filter(({ group, old }) => listed.get(group)?.includes(old.id) === true)
      .map(({ group }) => groupPhrase(group)),
    ...engines.map(({ engine }) => `the ${engine} cluster`)
  ]
  return returned.find({ node, places })
})

/** What cannot be read lists nobody: `status` reports that already. */
const listedIds = Effect.fnUntraced(function* (left: ReadonlyArray<Operation>) {
  const { groups: delegates } = yield* MemberDrivers
  const names = new Set(left.flatMap(({ groups }) => groups.map(({ group }) => group)))
  const survey = names.size === 0 ? new Map<string, never>() : yield* delegates.survey
  const groups = yield* Effect.forEach(names, (group) =>
    Effect.match(delegates.members(group, agentsWith(group, survey)), {
      onSuccess: ({ members }) => [group, members.map(({ id }) => id)] as const,
      onFailure: () => [group, []] as const
    })
  )
  return new Map<string, ReadonlyArray<string>>(groups)
})
