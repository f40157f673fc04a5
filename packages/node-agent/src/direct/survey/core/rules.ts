/** The notes that only `coterie check` gives: they are about the address and the credentials that it was given. */
import { fewOf, type Rule, rule } from "@coterie/election/rules"

import { votersOf } from "../../../engines/core/survival.ts"
import type { PolledGroup } from "../../../engines/groups/core/polledGroups.ts"

/** What the nodes of an engine with groups have shown. */
export interface CheckFacts {
  readonly title: string
  readonly usualPort: number | undefined
  /** The node that was asked first. */
  readonly url: string
  /** With the address that each advertises to clients. */
  readonly nodes: ReadonlyArray<{ readonly name: string; readonly url: string }>
  readonly views: ReadonlyArray<PolledGroup>
}

const when = (holds: boolean) => (holds ? [{ members: [] }] : [])

const addressOf = (url: string): string => url.replace(/^.*:\/\//, "")

const noGroups = rule({
  code: "check.noGroups",
  level: "note",
  detect: ({ views }: CheckFacts) => when(views.length === 0),
  summary: (_, { nodes }) => `this user sees no group with several replicas on ${fewOf(nodes.map(({ name }) => name))}`,
  page: {
    meaning: "The engine has no replicated group that this user may see, so there is no leader to place yet.",
    seen: "Every node answers, and none lists a group.",
    remedy: "If you expected some, log in as a user of the account that has them."
  }
})

const oneVoter = rule({
  code: "check.oneVoter",
  level: "note",
  detect: ({ views }: CheckFacts) => when(views.length > 0 && views.every((group) => votersOf(group).length === 1)),
  summary: () => "there is only one voter, so leadership has nowhere to go",
  remedy: "if you expected more, run check at another member too",
  page: {
    meaning: "Each group has a single voter, and stops when that voter does.",
    seen: "The node that was asked lists no other voter.",
    remedy: "If you expected more, run `check` at another member too: this node may have founded a cluster of its own."
  }
})

const peerPort = rule({
  code: "check.peerPort",
  level: "note",
  detect: ({ nodes, url, views }: CheckFacts) =>
    when(
      nodes.every((node) => node.url !== url) &&
        views.some(({ copies }) => copies.some(({ address }) => address === addressOf(url)))
    ),
  summary: (_, { title, url }) => `${addressOf(url)} is the port for ${title}'s peers`,
  remedy: (_, { usualPort }) => `clients and agents use another one, usually ${usualPort}`,
  page: {
    meaning: "The address that was given is a member's port for replication, at which etcd answers some requests too.",
    seen: "The address is a member's peer address, and no member advertises it to clients.",
    remedy: "Give the port for clients."
  }
})

/** In the order of the manual. */
export const checkRules: ReadonlyArray<Rule<CheckFacts>> = [noGroups, oneVoter, peerPort]
