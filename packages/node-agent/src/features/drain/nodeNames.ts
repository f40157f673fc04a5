/** The names under which a node can be drained. */
import { listed } from "@coterie/election/rules"
import { Membership } from "@coterie/membership"
import type { Decided } from "@coterie/rebalancer"
import { Effect } from "effect"

import { NotThere } from "../../api/problems.ts"
import { Workloads } from "./Workloads.ts"

/** The member of this name; undefined for another name that can be drained. Fails with `NotThere` for any other. */
export const findNode = Effect.fnUntraced(function* (id: string, { drained }: Decided) {
  const members = yield* (yield* Membership).members
  const member = members.find((known) => known.id === id)
  if (member !== undefined) return member
  // A drained node may be gone by now, and must still be found to undrain it.
  if (drained.includes(id)) return undefined
  const others = (yield* (yield* Workloads).sources).flatMap(({ otherNodes }) => otherNodes ?? [])
  for (const nodes of others) if (yield* nodes.has(id)) return undefined
  const known = [
    `the members are ${listed(members.map((other) => other.id).toSorted())}`,
    ...others.map(({ hint }) => hint)
  ]
  return yield* new NotThere({ detail: `${id} is not a member; ${known.join(", and ")}` })
})

/** Other names under which the node is drained. */
export const drainedAs = Effect.fnUntraced(function* (node: string, decided: Decided) {
  const sources = yield* (yield* Workloads).sources
  return (yield* Effect.forEach(sources, (source) => source.drainedAs?.(node, decided) ?? Effect.succeed([]))).flat()
})
