/**
 * `runShards` holds its lease as `node@address`, so that the others find it. `lead` holds it under the node's name
 * alone.
 */
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect, Stream } from "effect"

import type { Election } from "../../Election.ts"

/** The node and the address in the name of a holder; undefined for a holder that is not `runShards`. */
export const holderAddress = (holder: string): { readonly node: string; readonly address: string } | undefined => {
  const [, node, address] = /^(.+)@((?:[\d.]+|\[[^\]]+\]):\d+)$/.exec(holder) ?? []
  return node === undefined || address === undefined ? undefined : { node, address }
}

/** The refusal of a name that the other of the two functions uses in the same store. */
export const nameTaken = (of: "lead" | "runShards", name: string, holder: string): OptionInvalid =>
  new OptionInvalid({
    of,
    option: "name",
    detail: `name ${JSON.stringify(name)} is in use in this store by ${of === "lead" ? "runShards" : "lead"}, at ${holder}; give one of the two another name`
  })

/** Fails if the first leader that this process sees is `runShards`, which would never hand over. */
export const refuseShards = Effect.fnUntraced(function* (
  { confirmedChanges, self }: Election["Service"],
  name: string
) {
  // Processes that are named like this themselves cannot tell the two apart.
  if (confirmedChanges === undefined || holderAddress(self) !== undefined) return yield* Effect.never
  let isFirst = true
  yield* Stream.runForEach(confirmedChanges, ({ leader }) => {
    if (leader === undefined) return Effect.void
    const wasFirst = isFirst
    isFirst = false
    if (holderAddress(leader) === undefined) return Effect.void
    const taken = nameTaken("lead", name, leader)
    return wasFirst ? Effect.fail(taken) : Effect.logError(taken.message)
  })
  return yield* Effect.never
})
