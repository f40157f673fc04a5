/** Finds out whether a drain would leave some work without any node that can take it. */
import { listed } from "@coterie/election/rules"
import { type Member, Membership } from "@coterie/membership"
import type { Decided } from "@coterie/rebalancer"
import { Effect } from "effect"

import { isDraining } from "../../peers/memberLabels.ts"
import { Workloads } from "./Workloads.ts"

/** Why the node's drain must be forced, as a clause. Undefined if it need not be, or the node is drained already. */
export const whyLastNode = Effect.fnUntraced(function* (node: string, decided: Decided) {
  if (decided.drained.includes(node)) return undefined
  const members = yield* (yield* Membership).members
  const stopping = members.filter((member) => isDraining(member) && !wasUndrained(member, decided))
  const leaving = new Set([...decided.drained, ...stopping.map(({ id }) => id)])
  const work = yield* Effect.forEach(
    yield* (yield* Workloads).sources,
    (source) => source.lastFor?.(node, leaving) ?? Effect.undefined
  )
  const named = work.filter((one) => one !== undefined)
  if (named.length > 0) return `${node} is the last node that can take ${listed(named)}`
  const [able, ...others] = members.filter(({ id, state }) => state === "alive" && !leaving.has(id))
  return able?.id === node && others.length === 0 && members.some(({ id, state }) => id !== node && state !== "left")
    ? `${node} is the last node that can take work`
    : undefined
})

/** Such a member may not have heard of its undrain yet, or the undrain is part of the same batch. */
const wasUndrained = ({ id }: Member, { record }: Decided): boolean =>
  record.some(({ decision }) => decision._tag === "undrain" && decision.node === id)

/** The refusal, for a caller that forces a drain in this way. */
export const refusalOfLast = (why: string, force: string): string =>
  `${why}; undrain or start another node first, or drain it anyway with ${force}`
