import { fewOf, rule } from "@coterie/election/rules"

/** The keys of one agent; undefined if it did not respond. */
interface Ring {
  readonly node: string
  readonly keys: ReadonlyArray<{ readonly keyId: string; readonly primary: boolean }> | undefined
}

export const mixedKeys = rule({
  code: "agent.mixedKeys",
  level: "problem",
  detect: (rings: ReadonlyArray<Ring>) => {
    const primaries = rings.flatMap(({ keys = [], node }) =>
      keys.filter(({ primary }) => primary).map(({ keyId }) => ({ keyId, node }))
    )
    const byKey = [...Map.groupBy(primaries, ({ keyId }) => keyId)]
    return byKey.length < 2 ? [] : [{ members: [], byKey }]
  },
  summary: ({ byKey }) => {
    const uses = byKey.map(([keyId, users]) => `${keyId} on ${fewOf(users.map(({ node }) => node))}`)
    return `the agents encrypt with different keys (${uses.join("; ")})`
  },
  remedy: "finish the rotation, and put the new key first in every membership.keys_file",
  page: {
    meaning: "A key rotation is in progress, was left halfway, or was undone by a restart.",
    seen: "The agents that respond name different primary keys.",
    remedy: "Finish the rotation, and put the new key first in every `membership.keys_file`."
  }
})
