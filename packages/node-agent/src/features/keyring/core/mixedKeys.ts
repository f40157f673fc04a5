/** Decides when it is a problem that the agents encrypt with different keys. */
import { fewOf } from "@coterie/election/rules"

/** What one agent holds; undefined if it did not answer. */
interface Ring {
  readonly node: string
  readonly keys: ReadonlyArray<{ readonly keyId: string; readonly primary: boolean }> | undefined
}

/** A sentence if the agents that answered encrypt with different keys: a rotation is in progress, was left halfway, or was undone by a restart. */
export const mixedKeys = (rings: ReadonlyArray<Ring>): ReadonlyArray<string> => {
  const sealing = rings.flatMap(({ keys = [], node }) =>
    keys.filter(({ primary }) => primary).map(({ keyId }) => ({ keyId, node }))
  )
  const byKey = [...Map.groupBy(sealing, ({ keyId }) => keyId)]
  if (byKey.length < 2) return []
  const uses = byKey.map(([keyId, users]) => `${keyId} on ${fewOf(users.map(({ node }) => node))}`)
  return [
    `the agents encrypt with different keys (${uses.join("; ")}): finish the rotation, and put the new key first in every membership.keys_file`
  ]
}
