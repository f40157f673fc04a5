/** What engines share that do not list their groups: the configuration names each group's local node, over HTTP. */
import type { Schema } from "effect"

import { loginProblems } from "../config/checks/backendProblems.ts"
import { httpOrigin, listOf, name, once, optional, required, section } from "../config/configValues.ts"
import { localNode, type Login } from "../config/sections/engineKeys.ts"

export const httpSchemes = { http: { isSecure: false, port: 80 }, https: { isSecure: true, port: 443 } }

/** The keys `url` and `groups`. `example` is a usual URL. */
export const groupedKeys = (example: string) => ({
  url: optional(httpOrigin(example), localNode),
  groups: optional(
    listOf(
      section({
        name: required(name(128), "Name of the group in status, metrics and decisions."),
        url: required(httpOrigin(example), "Address of the group's local engine node.")
      }),
      1000
    ).check(once(({ name }) => name, "name")),
    "Several groups, each with its local engine node, instead of `url`."
  )
})

const sources = ["url", "groups", "dataFolder"] as const

/** Exactly one key must name the groups, or none if a feature finds them. `needed` lists the keys that the engine has. */
export const groupedProblems = (
  engine: Login & Partial<Record<(typeof sources)[number], unknown>>,
  needed: string,
  agent?: { readonly findsGroups: boolean }
): ReadonlyArray<Schema.FilterIssue> => {
  const [first, ...others] = sources.filter((source) => engine[source] !== undefined)
  return [
    ...(first === undefined && agent?.findsGroups !== true ? [`needs ${needed}`] : []),
    ...others.map((source) => ({ path: [source], issue: `cannot be combined with ${first}` })),
    ...loginProblems(engine)
  ]
}
