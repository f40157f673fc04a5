/** Removed nodes of rqlite and NATS rejoin when they are started again, and so may a Valkey server that was dead. */
import { Effect } from "effect"

import { Overrides } from "../drain/Overrides.ts"
import { agentsWith } from "./groupDelegates.ts"
import { MemberDrivers } from "./MemberDrivers.ts"
import { hasLeft, intentsOf, type Operation } from "./Operation.ts"
import { orderDrain } from "./parts/drainPart.ts"
import { stepInEngine } from "./parts/enginePart.ts"

/** Reads each group once, and returns a problem for each decommissioned node that is a member again. Also renews a drain that was taken back. */
export const watchDecommissioned = Effect.fnUntraced(function* (all: ReadonlyArray<Operation>) {
  const left = all.filter(hasLeft)
  if (left.length === 0) return []
  const { drained } = yield* (yield* Overrides).latest()
  for (const operation of left)
    if (operation.drain !== undefined && !drained.includes(operation.node)) yield* orderDrain(operation)
  const listed = yield* listedIds(left)
  return (yield* Effect.forEach(left, (operation) => returnOf(operation, listed))).flat()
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
      .map(({ group }) => `group ${group}`),
    ...engines.map(({ engine }) => `the ${engine} cluster`)
  ]
  const remedy = `run coterie decommission ${node} again and then stop its engine, or keep it with coterie recommission ${node}`
  return places.length === 0
    ? []
    : [`${node} was decommissioned, and is back in ${places.join(" and ")}; ${remedy}`]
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
